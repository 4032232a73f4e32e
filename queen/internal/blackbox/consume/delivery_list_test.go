//go:build long

package consume_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// listOf returns a pop of one message from some queues.
func listOf(order string, names ...string) (r queentype.PopRequest) {
	for _, name := range names {
		r.Queues = append(r.Queues, queentype.PopQueue{Queue: name, Order: order})
	}
	return r
}

// runNext pops and completes a job, and returns its queue.
func runNext(t *testing.T, e *enginetest.Broker, r queentype.PopRequest) string {
	t.Helper()
	got := enginetest.PopBatch(t, e, r)
	if got.Queue != "" {
		enginetest.AckAll(t, e, got, queentype.AckCompleted)
	}
	return got.Queue
}

func TestPopTakesTheFirstListedQueueWithMessages(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	for _, order := range queentype.Orders() {
		t.Run(order, func(t *testing.T) {
			a, b, c := order+"-a", order+"-b", order+"-c"
			r := listOf(order, a, order+"-never", b, c)
			enginetest.PushTo(t, e, c, "p", 3)
			enginetest.PushTo(t, e, b, "p", 1)
			got := []string{runNext(t, e, r), runNext(t, e, r)}
			enginetest.PushTo(t, e, b, "other", 1)
			enginetest.PushTo(t, e, a, "p", 2) // creates the queue
			for range 6 {
				got = append(got, runNext(t, e, r))
			}
			if want := []string{b, c, a, a, b, c, c, ""}; !slices.Equal(got, want) {
				t.Errorf("popped from %q, want %q", got, want)
			}
		})
	}
}

func TestListedQueuesHaveTheirOwnGroupsAndLimits(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.PushTo(t, e, "q", "p", 5)
	r := queentype.PopRequest{Queues: []queentype.PopQueue{{Queue: "q", Group: "g", Batch: 2}, {Queue: "q", Order: "none", Batch: 4}}}
	var got []string
	for range 3 {
		b := enginetest.PopBatch(t, e, r)
		got = append(got, fmt.Sprintf("%s:%d:%t", b.Group, len(b.Messages), b.Unordered))
	}
	if want := []string{"g:2:false", ":4:true", ":1:true"}; !slices.Equal(got, want) {
		t.Errorf("popped %v, want %v", got, want)
	}
	r.Queues[1].Order = "key"
	if _, err := e.Pop(t.Context(), r); !errors.Is(err, queentype.ErrGroupType) || !strings.Contains(err.Error(), `"q"`) {
		t.Errorf("a pop with the wrong order: %v", err)
	}
}

// The pop never waits, because its last queue always has messages. It must still learn of the other broker's writes.
func TestBacklogDoesNotHideAnEarlierQueue(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a, b := enginetest.Open(t, db), enginetest.Open(t, db)
	r := listOf("none", "urgent", "bulk")
	for range 3 { // the first creates the queue
		enginetest.PushTo(t, a, "bulk", "p", 2)
		runNext(t, a, r)
		enginetest.PushTo(t, b, "urgent", "p", 1)
		poll.Until(t, "the urgent job runs", func() bool {
			enginetest.PushTo(t, a, "bulk", "p", 1)
			return runNext(t, a, r) == "urgent"
		})
	}
}

func TestEmptyListedQueuesCostNoQueries(t *testing.T) {
	t.Parallel()
	const queues, pops = 50, 40
	var statements atomic.Int64
	e := enginetest.Open(t, storetest.Intercept(t, storetest.Isolated(t), func(request []byte) bool {
		if bytes.Contains(request, []byte("idle-group")) {
			statements.Add(1)
		}
		return true
	}))
	e.StartTasks(e.Background.Names()...)
	var r queentype.PopRequest
	for i := range queues {
		r.Queues = append(r.Queues, queentype.PopQueue{Queue: "idle", Group: fmt.Sprint("idle-group-", i)})
	}
	r.Queues = append(r.Queues, queentype.PopQueue{Queue: "busy"})
	enginetest.CreateTopic(t, e, "idle", 1)
	enginetest.PushTo(t, e, "busy", "p", pops+1)
	runNext(t, e, r)
	statements.Store(0)
	for range pops {
		if got := runNext(t, e, r); got != "busy" {
			t.Fatalf("popped from %q", got)
		}
	}
	if n := statements.Load(); n >= pops {
		t.Errorf("%d pops sent %d statements for the empty queues", pops, n)
	}
}

// Each write wakes one waiting pop, which may then take the message of another queue.
func TestWaitingListsTakeEveryMessageOnce(t *testing.T) {
	t.Parallel()
	const workers = 24
	db := storetest.Isolated(t)
	a, b := enginetest.Open(t, db, enginetest.Forwarding), enginetest.Open(t, db, enginetest.Forwarding)
	enginetest.Link(t, a, b)
	names := []string{"a", "b", "c"}
	var wg sync.WaitGroup
	var popped sync.Map
	for i := range workers {
		r := listOf("none", slices.Concat(names[i%3:], names[:i%3])...)
		r.Wait = time.Minute
		wg.Go(func() {
			got, err := []*enginetest.Broker{a, b}[i%2].Router.Pop(t.Context(), r)
			if err != nil || len(got) != 1 || len(got[0].Messages) != 1 {
				t.Errorf("popped %+v, %v", got, err)
			} else if _, again := popped.LoadOrStore(got[0].Messages[0].ID, true); again {
				t.Errorf("popped twice: %+v", got)
			}
		})
	}
	poll.Until(t, "a pop waits", func() bool { return a.ReadySet.Waiting("c", "") })
	var msgs []queentype.Message
	for i := range workers {
		msgs = append(msgs, enginetest.Msg(names[i%3], "p", fmt.Sprint(i), "1"))
	}
	b.Push(t.Context(), msgs)
	wg.Wait()
}

func TestMissingQueueIsNotLookedUpForEachPop(t *testing.T) {
	t.Parallel()
	const pops = 1000
	var statements atomic.Int64
	e := enginetest.Open(t, storetest.Intercept(t, storetest.Isolated(t), func(request []byte) bool {
		if bytes.Contains(request, []byte("mistyped")) {
			statements.Add(1)
		}
		return true
	}))
	names := []string{"mistyped", "mistyped"}
	for range pops {
		if got := e.MissingQueues(t.Context(), names); !slices.Equal(got, names[:1]) {
			t.Fatalf("missing: %q", got)
		}
	}
	if n := statements.Load(); n >= pops {
		t.Errorf("%d lookups sent %d statements", pops, n)
	}
	enginetest.CreateTopic(t, e, "mistyped", 1)
	poll.Until(t, "the queue is found", func() bool { return e.MissingQueues(t.Context(), names) == nil })
}
