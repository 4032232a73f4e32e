package kafkawire

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/testkit/inprocess"
	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// countedReads is a real engine with the topic "t" of 10 partitions.
type countedReads struct {
	*queen.Engine
	t            *testing.T
	topicID      [16]byte
	calls, items atomic.Int64
}

func (e *countedReads) Read(ctx context.Context, r queentype.ReadRequest) ([]queentype.ReadAnswer, error) {
	e.items.Add(int64(len(r.Items)))
	e.calls.Add(1)
	return e.Engine.Read(ctx, r)
}

func openCounted(t *testing.T, cfg queen.Config) (*countedReads, *testServer) {
	t.Helper()
	cfg.DB = storetest.Isolated(t)
	e := &countedReads{Engine: inprocess.Engine(t, cfg), t: t}
	e.create()
	return e, open(t, func(c *Config) { c.Engine = e })
}

func (e *countedReads) create() {
	q, err := e.CreateQueue(e.t.Context(), queentype.NewQueue{Name: "t", Partitions: 10, Options: queentype.TopicOptions()})
	if err != nil {
		e.t.Error(err)
	}
	e.topicID = q.TopicID
}

func (e *countedReads) delete() {
	if _, err := e.DeleteQueue(e.t.Context(), queentype.QueueRef{Name: "t"}); err != nil {
		e.t.Error(err)
	}
}

func (e *countedReads) write(partition int32, value any) {
	if got := e.Push(e.t.Context(), []queentype.Message{{Queue: "t", Partition: fmt.Sprint(partition), Value: fmt.Append(nil, value)}})[0]; got.Err != nil {
		e.t.Error(got.Err)
	}
}

func allAtStart() map[int32]int64 {
	offsets := map[int32]int64{}
	for n := range int32(10) {
		offsets[n] = 0
	}
	return offsets
}

func TestWaitingFetchReadsOnlyThePartitionsThatChange(t *testing.T) {
	t.Parallel()
	e, d := openCounted(t, queen.Config{WatchFor: 10 * time.Hour})
	d.fake.topic("t", 10)
	d.fake.queues["t"].TopicID = e.topicID // sessionClient looks it up there
	s := &sessionClient{client: d.dial(), d: d, wait: time.Millisecond}
	s.fetch(t, 18, "t", allAtStart())
	s.fetch(t, 18, "t", nil)
	s.wait = time.Minute
	during := func(event func()) string {
		calls, got := e.calls.Load(), make(chan string, 1)
		go func() { got <- s.fetch(t, 18, "t", nil) }()
		poll.Until(t, "the fetch has begun", func() bool { return e.calls.Load() > calls })
		event()
		return <-got
	}
	e.items.Store(0)
	if got := during(func() { e.write(7, 1) }); got != "0: 7[1]" || e.items.Load() != 1 {
		t.Errorf("got %q from %d partition reads, want the record from one", got, e.items.Load())
	}
	s.minBytes = 1000
	if got := during(func() { e.write(8, 2); e.write(9, strings.Repeat("3", 1000)) }); !strings.Contains(got, "8[2]") || !strings.Contains(got, "9[333") {
		t.Errorf("a fetch of at least 1,000 bytes got %q", got)
	}
	s.wait = time.Millisecond
	s.fetch(t, 18, "t", nil, 1, 2, 3, 4, 5, 6, 7, 8, 9)
	s.wait = time.Minute
	if got := during(e.delete); got != "0: 0[]!100" {
		t.Errorf("after the topic's deletion: %q", got)
	}
}

// A fetch without a wait reads all partitions, and so serves as the model.
func TestReadingOnlyChangesGivesTheResponsesOfReadingAll(t *testing.T) {
	t.Parallel()
	for name, cfg := range map[string]queen.Config{
		"long sessions":    {WatchFor: 10 * time.Hour},
		"short sessions":   {WatchFor: 30 * time.Millisecond},
		"few waiter slots": {WatchFor: 10 * time.Hour, WaitersMax: 8},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e, d := openCounted(t, cfg)
			all, changes := &sessionClient{client: d.dial(), d: d}, &sessionClient{client: d.dial(), d: d, wait: time.Millisecond}
			random, ends, offsets := rand.New(rand.NewPCG(1, 2)), [10]int64{}, allAtStart()
			var forget []int32
			for step := range 300 {
				if want, got := all.fetch(t, 12, "t", offsets, forget...), changes.fetch(t, 12, "t", offsets, forget...); got != want {
					t.Fatalf("step %d: got %q, want %q", step, got, want)
				}
				offsets, forget = map[int32]int64{}, nil
				switch n, kind := random.Int32N(10), random.IntN(10); {
				case step == 200:
					e.delete()
					e.create()
					clear(ends[:])
				case kind < 3:
					e.write(n, step)
					ends[n]++
				case kind == 3:
					if err := e.Truncate(t.Context(), []queentype.Truncation{{Partition: partitionRef("t", [16]byte{}, n), Before: ends[n]}})[0].Err; err != nil {
						t.Fatal(err)
					}
				case kind == 4 && n > 0:
					forget = []int32{n}
				case kind == 5:
					offsets[n] = random.Int64N(ends[n] + 2)
				default:
					offsets[n] = ends[n]
				}
			}
		})
	}
}
