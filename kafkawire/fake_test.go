package kafkawire

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/queentype"
)

// fake is an in-memory Engine. Its times, ids and cluster are fixed, so responses are
// deterministic.
type fake struct {
	Engine // nil: a test adds the other methods that it needs

	cluster queentype.Cluster

	mu        sync.Mutex
	groups    coordination
	seen      map[string]time.Time // groups that had members
	changed   chan struct{}        // closed and replaced at every append
	queues    map[string]*fakeQueue
	lastID    int64
	version   int64
	producers int64
	cursors   map[string]map[string]queentype.Cursor // group, then queue id and partition number
	fail      error                                  // returned by every call while set
	created   int                                    // queues ever created
	reads     int                                    // calls of Read
	held      []func()                               // appends waiting for release, while hold is set
	hold      bool
	batches   [][]byte          // of the held appends, not copied
	contexts  []context.Context // of the appends; recorded only if not nil
}

type fakeQueue struct {
	queentype.Queue
	logs []*fakeLog
}

func newFake() *fake {
	return &fake{
		cluster: queentype.Cluster{
			ID: "AAAAAAAAAAAAAAAAAAAAAA", Self: 1, Epoch: 7,
			Brokers: []queentype.Broker{{ID: 1, Host: "queen.test", Port: 9092}},
		},
		groups:  coordination{broker: 1, epoch: 1},
		seen:    make(map[string]time.Time),
		changed: make(chan struct{}),
		queues:  make(map[string]*fakeQueue),
		cursors: make(map[string]map[string]queentype.Cursor),
	}
}

// topic creates a topic.
func (f *fake) topic(name string, partitions int) queentype.Queue {
	q, err := f.CreateQueue(context.Background(), queentype.NewQueue{Name: name, Partitions: partitions, Options: queentype.TopicOptions()})
	if err != nil {
		panic(err)
	}
	return q
}

func (f *fake) setFail(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fail = err
}

func (f *fake) Cluster() queentype.Cluster {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.cluster
	if len(c.Brokers) > 0 && !slices.ContainsFunc(c.Brokers, func(b queentype.Broker) bool { return b.Slots > 0 }) {
		c.Brokers = slices.Clone(c.Brokers)
		c.Brokers[0].Slots = groupSlots // unless a test shares them out
	}
	return c
}

// setSelf changes this broker's id.
func (f *fake) setSelf(id int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cluster.Self = id
}

// setBrokers replaces the list of live brokers.
func (f *fake) setBrokers(bs ...queentype.Broker) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cluster.Brokers = bs
}

func (f *fake) Queues(ctx context.Context, refs []queentype.QueueRef) ([]queentype.QueueAnswer, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return nil, f.fail
	}
	as := make([]queentype.QueueAnswer, len(refs))
	for i, r := range refs {
		q, err := f.find(r)
		as[i].Err = err
		if err == nil {
			as[i].Queue = q.Queue
		}
	}
	return as, nil
}

func (f *fake) CurrentQueue(ctx context.Context, name string) (queentype.Queue, error) {
	found, err := f.Queues(ctx, []queentype.QueueRef{{Name: name}})
	if err != nil {
		return queentype.Queue{}, err
	}
	return found[0].Queue, found[0].Err
}

func (f *fake) QueueExists(_ context.Context, name string) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.queues[name] != nil, f.fail
}

func (f *fake) DeleteQueues(ctx context.Context, refs []queentype.QueueRef) []queentype.QueueAnswer {
	results := make([]queentype.QueueAnswer, len(refs))
	for i, ref := range refs {
		results[i].Queue, results[i].Err = f.DeleteQueue(ctx, ref)
	}
	return results
}

func (f *fake) find(r queentype.QueueRef) (*fakeQueue, error) {
	if r.Name != "" {
		if q := f.queues[r.Name]; q != nil {
			return q, nil
		}
		return nil, fmt.Errorf("%w: %q", queentype.ErrUnknownQueue, r.Name)
	}
	for _, q := range f.queues {
		if q.TopicID == r.TopicID {
			return q, nil
		}
	}
	return nil, queentype.ErrUnknownQueueID
}

func (f *fake) CatalogVersion() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.version
}

func (f *fake) AllQueues(ctx context.Context) ([]queentype.Queue, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return nil, f.fail
	}
	var all []queentype.Queue
	for _, q := range f.queues {
		all = append(all, q.Queue)
	}
	slices.SortFunc(all, func(a, b queentype.Queue) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

func (f *fake) CreateQueue(ctx context.Context, n queentype.NewQueue) (queentype.Queue, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return queentype.Queue{}, f.fail
	}
	if f.queues[n.Name] != nil {
		return queentype.Queue{}, fmt.Errorf("%w: %q", queentype.ErrQueueExists, n.Name)
	}
	q := &fakeQueue{Queue: queentype.Queue{Name: n.Name, Partitions: n.Partitions, Fixed: true, Options: n.Options}}
	if err := n.Options.Validate(); err != nil || n.Validate {
		return q.Queue, err
	}
	f.created++
	f.lastID++
	q.ID = f.lastID
	q.TopicID = uuid.UUID{0: 0x11, 15: byte(f.lastID)}
	for range n.Partitions {
		q.logs = append(q.logs, &fakeLog{producers: make(map[int64]*fakeProducer)})
	}
	f.queues[n.Name] = q
	f.version++
	return q.Queue, nil
}

func (f *fake) Reconfigure(
	_ context.Context, name string, _ queentype.OptionsPatch, derive func(*queentype.Queue) (queentype.OptionsPatch, error),
) (queentype.Configured, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return queentype.Configured{}, f.fail
	}
	q, err := f.find(queentype.QueueRef{Name: name})
	if err != nil {
		return queentype.Configured{}, err
	}
	p, err := derive(&q.Queue)
	if err != nil {
		return queentype.Configured{}, err
	}
	if !p.Existing || !p.Merge {
		panic("the handler would create or reset a queue")
	}
	c := queentype.Configured{Queue: q.Queue, Before: q.Options}
	c.Queue.Options = p.Apply(q.Options, queentype.DefaultOptions())
	if err := c.Queue.Options.Validate(); err != nil {
		return queentype.Configured{}, err
	}
	if !p.Validate {
		q.Queue = c.Queue
	}
	return c, nil
}

func (f *fake) DeleteQueue(ctx context.Context, ref queentype.QueueRef) (queentype.Queue, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return queentype.Queue{}, f.fail
	}
	q, err := f.find(ref)
	if err != nil {
		return queentype.Queue{}, err
	}
	delete(f.queues, q.Name)
	f.version++
	return q.Queue, nil
}

func (f *fake) AddPartitions(ctx context.Context, name string, count int, validate bool) (queentype.Queue, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail != nil {
		return queentype.Queue{}, f.fail
	}
	q, err := f.find(queentype.QueueRef{Name: name})
	if err != nil {
		return queentype.Queue{}, err
	}
	if count <= q.Partitions {
		return queentype.Queue{}, queentype.ErrInvalidPartitions
	}
	f.version++
	for !validate && q.Partitions < count {
		q.Partitions++
		q.logs = append(q.logs, &fakeLog{producers: make(map[int64]*fakeProducer)})
	}
	return q.Queue, nil
}
