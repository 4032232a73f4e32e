package groups

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/task"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	roundEvery = 3 * time.Second
	idleAfter  = time.Minute // from the end of the last read
	// firstRoundWait limits how long reads wait for the first round after an idle time. The client's other partitions wait too.
	firstRoundWait = 5 * time.Second
	// repeatEvery applies to the offsets of HTTP groups that lag. Burrow drops a commit for a partition that it has yet
	// to discover, and a group that is stuck in a new partition makes no other.
	repeatEvery = 30 * time.Second
)

// OffsetsTopicConfig holds the dependencies of an OffsetsTopic.
type OffsetsTopicConfig struct {
	DB      *store.DB
	Brokers *cluster.Registry
	Catalog *catalog.Catalog
	Admin   *catalog.Admin
	Reader  *reader.Reader
	Writer  *writer.Writer
}

// offsetsListener is the part that only the Kafka listener knows. FillOffsetsTopic documents the fields.
type offsetsListener struct {
	Lists    func(*queentype.Queue) bool
	Describe func(records map[int64][]byte) []byte
}

// OffsetsTopic fills the topic. It does nothing until it has a Listener.
type OffsetsTopic struct {
	cfg            OffsetsTopicConfig
	wake           chan struct{}
	firstRoundWait time.Duration
	repeatEvery    time.Duration

	mu        sync.Mutex
	listener  *offsetsListener // guarded by mu, as are the next four
	readUntil time.Time        // the topic counts as being read until then
	filled    chan struct{}    // closed by the first round after an idle time, and then nil
	filledAt  time.Time        // when that last happened
	waitUntil time.Time        // for filled

	contents *contents // owned by the task; nil while nobody reads or looks up offsets
}

// NewOffsetsTopic returns an OffsetsTopic.
func NewOffsetsTopic(cfg OffsetsTopicConfig) *OffsetsTopic {
	return &OffsetsTopic{cfg: cfg, wake: make(chan struct{}, 1), firstRoundWait: firstRoundWait, repeatEvery: repeatEvery}
}

// FillOffsetsTopic makes the engine fill __consumer_offsets while clients read it. The Kafka listener calls it.
// The topic gets the offsets in the queues for which lists is true. describe turns the records of a group, by key, into
// the value of its record in the topic. It gets none for a group that only has offsets, and returns nil to keep the previous value.
func (svc *OffsetsTopic) FillOffsetsTopic(lists func(*queentype.Queue) bool, describe func(records map[int64][]byte) []byte) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	svc.listener = &offsetsListener{Lists: lists, Describe: describe}
}

// BeforeRead keeps the rounds running if r reads the topic. After an idle time it waits for one,
// so that a client that stops at the end of the log sees the current state.
func (svc *OffsetsTopic) BeforeRead(ctx context.Context, r *queentype.ReadRequest) {
	isTopic := svc.matcher()
	if slices.ContainsFunc(r.Items, func(item queentype.ReadItem) bool { return isTopic(item.Partition.Queue) }) {
		svc.awaitCurrent(ctx, r.MaxWait+idleAfter)
	}
}

// BeforeLookup waits for a round if the result of a query depends on it. It does not keep the rounds running, because
// exporters look up the ends of all topics.
func (svc *OffsetsTopic) BeforeLookup(ctx context.Context, queries []queentype.OffsetQuery) {
	isTopic := svc.matcher()
	if slices.ContainsFunc(queries, func(q queentype.OffsetQuery) bool {
		return q.Timestamp != queentype.AtStart && isTopic(q.Partition.Queue)
	}) {
		svc.awaitCurrent(ctx, 0)
	}
}

// awaitCurrent asks for a round and waits for it, unless the rounds are running or such a round has ended within roundEvery.
// The topic then counts as being read for readFor.
func (svc *OffsetsTopic) awaitCurrent(ctx context.Context, readFor time.Duration) {
	svc.mu.Lock()
	now := time.Now()
	if now.After(svc.readUntil) && now.Sub(svc.filledAt) >= roundEvery && svc.filled == nil && svc.listener != nil {
		svc.filled, svc.waitUntil = make(chan struct{}), now.Add(svc.firstRoundWait)
		select {
		case svc.wake <- struct{}{}:
		default:
		}
	}
	if until := now.Add(readFor); until.After(svc.readUntil) {
		svc.readUntil = until
	}
	filled, wait := svc.filled, svc.waitUntil.Sub(now)
	svc.mu.Unlock()
	if filled != nil {
		select {
		case <-filled:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// matcher returns a test for the topic that works from memory. If the topic's id is not cached, this request caches it
// for the next one.
func (svc *OffsetsTopic) matcher() func(queentype.QueueRef) bool {
	var id uuid.UUID
	if q := svc.cfg.Catalog.Cached(queentype.QueueRef{Name: queentype.OffsetsTopic}); q != nil {
		id = q.Describe().TopicID
	}
	return func(ref queentype.QueueRef) bool {
		return ref.Name == queentype.OffsetsTopic || ref.TopicID == id && id != uuid.Nil
	}
}

// Task returns the task that fills the topic.
func (svc *OffsetsTopic) Task() task.Task {
	return task.Task{Name: "consumer_offsets", Every: roundEvery, Wake: svc.wake, Round: svc.round}
}

func (svc *OffsetsTopic) round(ctx context.Context) error {
	svc.mu.Lock()
	listener, filled, filledAt := svc.listener, svc.filled, svc.filledAt
	idle := filled == nil && time.Now().After(svc.readUntil)
	svc.mu.Unlock()
	if idle || listener == nil {
		if time.Since(filledAt) >= 5*idleAfter { // or each scrape of an exporter would read the whole topic
			svc.contents = nil
		}
		return nil
	}
	err := svc.fill(ctx, listener)
	if filled != nil {
		svc.mu.Lock()
		svc.filledAt, svc.filled = time.Now(), nil
		svc.mu.Unlock()
		close(filled)
	}
	if errors.Is(err, queentype.ErrOutOfOrderSequence) || errors.Is(err, queentype.ErrUnknownQueue) || errors.Is(err, queentype.ErrUnknownQueueID) {
		return nil // another broker is filling the topic, or it was deleted
	}
	return err
}
