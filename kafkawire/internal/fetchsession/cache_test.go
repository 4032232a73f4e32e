package fetchsession

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
)

// newFetch returns a request for partition 0 of one topic.
func newFetch() *kmsg.FetchRequest {
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic, topic.Partitions = "t", []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.Topics = 11, []kmsg.FetchRequestTopic{topic}
	return req
}

func TestSessionsAreBounded(t *testing.T) {
	t.Parallel()
	cache := NewCache(2, 100)
	now := time.Unix(1000, 0)
	create := func(partitions int) int32 {
		t.Helper()
		req := newFetch()
		req.SessionEpoch = 0
		for n := int32(1); n < int32(partitions); n++ {
			p := req.Topics[0].Partitions[0]
			p.Partition = n
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
		}
		plan, code := cache.Begin(req, now, func(error) {})
		if code != 0 {
			t.Fatal(code)
		}
		id, _ := plan.Finish(make([]Result, len(plan.Partitions)), now)
		return id
	}
	first, second := create(10), create(10)
	if first == 0 || second == 0 || first == second {
		t.Fatalf("sessions %d and %d", first, second)
	}
	if id := create(10); id != 0 {
		t.Errorf("a third session %d while both are in use", id)
	}
	now = now.Add(time.Minute)
	use := newFetch()
	use.Topics, use.SessionID, use.SessionEpoch = nil, first, 1
	used, code := cache.Begin(use, now, func(error) {})
	if code != 0 {
		t.Fatal(code)
	}
	used.End()
	now = now.Add(sessionIdleMin - time.Minute)
	if id := create(10); id == 0 || cache.byID[first] == nil || cache.byID[second] != nil {
		t.Errorf("session %d did not take the place of the one idle for longest", id)
	}
	now = now.Add(time.Hour)
	if id := create(101); id != 0 {
		t.Errorf("session %d is wider than all may be", id)
	}
	if id := create(95); id == 0 || len(cache.byID) != 1 || cache.partitions != 95 {
		t.Errorf("session %d, %d sessions, %d partitions", id, len(cache.byID), cache.partitions)
	}
}

// A closed session counts against the partition limit until its request ends.
func TestClosedSessionCountsWhileItWaits(t *testing.T) {
	t.Parallel()
	cache := NewCache(2, 100)
	now := time.Unix(1000, 0)
	req := newFetch()
	req.SessionEpoch = 0
	plan, _ := cache.Begin(req, now, func(error) {})
	id, _ := plan.Finish(make([]Result, 1), now)
	use := newFetch()
	use.Topics, use.SessionID, use.SessionEpoch = nil, id, 1
	var stopped error
	waiting, _ := cache.Begin(use, now, func(err error) { stopped = err })
	if cache.evict(now.Add(time.Hour)) {
		t.Error("a session in use was evicted")
	}
	req.SessionID, req.SessionEpoch = id, epochFinal
	if _, code := cache.Begin(req, now, nil); code != errcode.None || !errors.Is(stopped, ErrClosed) || cache.partitions != 1 {
		t.Errorf("closed: code %d, the waiting request got %v, %d partitions count; want ErrClosed and 1", code, stopped, cache.partitions)
	}
	waiting.End()
	if cache.partitions != 0 || len(cache.byID) != 0 {
		t.Errorf("%d sessions with %d partitions are left", len(cache.byID), cache.partitions)
	}
}

func TestSessionEpochWraps(t *testing.T) {
	t.Parallel()
	cache := NewCache(2, 100)
	req := newFetch()
	req.SessionEpoch = 0
	plan, _ := cache.Begin(req, time.Unix(0, 0), func(error) {})
	id, _ := plan.Finish(make([]Result, 1), time.Unix(0, 0))
	cache.byID[id].epoch = math.MaxInt32
	req.Topics, req.SessionID, req.SessionEpoch = nil, id, math.MaxInt32
	if _, code := cache.Begin(req, time.Unix(0, 0), func(error) {}); code != 0 {
		t.Fatal(code)
	}
	if got := cache.byID[id].epoch; got != 1 {
		t.Errorf("after the last epoch comes %d, want 1", got)
	}
}
