package httpapi

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/compat/testkit/inprocess"
	"queenmq/kafkawire"
	"queenmq/queen"
	"queenmq/queen/internal/forward"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// testEngine is a real engine that records the arguments of some calls.
type testEngine struct {
	*queen.Engine
	db   *store.DB
	pops chan struct{} // receives a value when a long poll reaches the engine

	mu         sync.Mutex // guards the writes below; tests read after the request has ended
	lastPop    queentype.PopRequest
	lastFetch  queentype.FetchRequest
	lastAcks   []queentype.Ack
	lastKV     []queentype.KVOp
	lastSeek   queentype.SeekTo
	lastTimers []queentype.TimerOp
	released   []uuid.UUID
}

// openEngine opens an engine on a new database.
func openEngine(t testing.TB) *testEngine {
	t.Helper()
	db := storetest.Isolated(t)
	e := inprocess.Engine(t, queen.Config{DB: db, Broker: queentype.BrokerConfig{ID: 4, Host: "127.0.0.1", Port: 9092}})
	return &testEngine{Engine: e, db: db, pops: make(chan struct{}, 100)}
}

// withKafka completes cfg with the topics and groups of a Kafka server on an engine.
func withKafka(t testing.TB, e *queen.Engine, cfg Config) Config {
	t.Helper()
	kafka, err := kafkawire.New(context.Background(), kafkawire.Config{Engine: e, Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(func() { must(t, kafka.Shutdown(context.Background())) })
	cfg.Topics, cfg.Groups = kafka.Topics(), kafka
	return cfg
}

// newTestServer returns a server on a new database.
func newTestServer(t testing.TB, cfg Config) (*Server, *testEngine) {
	t.Helper()
	e := openEngine(t)
	return serverOn(e, withKafka(t, e.Engine, cfg)), e
}

// localEngine also runs the calls that a broker could forward. Tests that need a fault embed it and override
// a method. Embedding the engine instead would compile a wrapper for every method of every service.
type localEngine interface {
	Engine
	forward.Calls
}

// noEngine is healthy, and panics at any other call. Tests embed it and add the methods that they need.
type noEngine struct{ localEngine }

func (noEngine) Term() context.Context { return context.Background() }

// serverOn returns a server without log output.
func serverOn(e localEngine, cfg Config) *Server {
	cfg.Logger, cfg.Version = slog.New(slog.DiscardHandler), "test"
	if cfg.RequestTimeout == 0 {
		cfg.RequestTimeout = 5 * time.Minute
	}
	cfg.ReadyTimeout = cfg.RequestTimeout
	return New(cfg, e, e)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (e *testEngine) record(f func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f()
}

func (e *testEngine) Pop(ctx context.Context, r queentype.PopRequest) ([]queentype.Popped, error) {
	if r.Room == nil {
		panic("a pop must reserve memory for its response")
	}
	e.record(func() { e.lastPop = r; e.lastPop.Room = nil })
	if r.Wait > 0 {
		select {
		case e.pops <- struct{}{}:
		default:
		}
	}
	return e.Engine.Pop(ctx, r)
}

func (e *testEngine) Fetch(ctx context.Context, r queentype.FetchRequest) ([]queentype.Fetched, error) {
	if r.Room == nil {
		panic("a fetch must reserve memory for its response")
	}
	e.record(func() { e.lastFetch = r; e.lastFetch.Room = nil })
	return e.Engine.Fetch(ctx, r)
}

func (e *testEngine) Ack(ctx context.Context, acks []queentype.Ack) []queentype.Acked {
	e.record(func() { e.lastAcks = slices.Clone(acks) })
	return e.Engine.Ack(ctx, acks)
}

func (e *testEngine) KV(ctx context.Context, ops []queentype.KVOp) (queentype.KVAnswer, error) {
	e.record(func() { e.lastKV = slices.Clone(ops) })
	return e.Engine.KV(ctx, ops)
}

func (e *testEngine) SeekPage(ctx context.Context, group, queue string, from int, to queentype.SeekTo) ([]queentype.Sought, int, error) {
	e.record(func() { e.lastSeek = to })
	return e.Engine.SeekPage(ctx, group, queue, from, to)
}

func (e *testEngine) Timers(ctx context.Context, ops []queentype.TimerOp) ([]queentype.TimerResult, error) {
	e.record(func() { e.lastTimers = slices.Clone(ops) })
	return e.Engine.Timers(ctx, ops)
}

func (e *testEngine) Release(ctx context.Context, lease uuid.UUID) {
	e.record(func() { e.released = append(e.released, lease) })
	e.Engine.Release(ctx, lease)
}

// stored returns the number of messages in each queue.
func (e *testEngine) stored(t testing.TB) map[string]int64 {
	t.Helper()
	queues, err := e.AllQueues(t.Context())
	must(t, err)
	messages := map[string]int64{}
	for _, q := range queues {
		parts, _, err := e.Partitions(t.Context(), q.Name, 0, 0)
		must(t, err)
		messages[q.Name] = 0
		for _, p := range parts {
			messages[q.Name] += p.LogEnd
		}
	}
	return messages
}

// deleteQueues deletes all queues, so that the next case of a test can reuse the database.
func (e *testEngine) deleteQueues(t testing.TB) {
	t.Helper()
	queues, err := e.AllQueues(t.Context())
	must(t, err)
	for _, q := range queues {
		_, err := e.DeleteQueue(t.Context(), queentype.QueueRef{Name: q.Name})
		must(t, err)
	}
}

// messages returns the first messages of a partition.
func (e *testEngine) messages(t testing.TB, queue, partition string) []queentype.StoredMessage {
	t.Helper()
	const all = 16 << 20
	got, err := e.Engine.Fetch(t.Context(), queentype.FetchRequest{
		Items: []queentype.FetchItem{{Queue: queue, Partition: partition, MaxBytes: all}}, MaxBytes: all,
	})
	must(t, err)
	must(t, got[0].Err)
	return got[0].Messages
}
