package kafkawire

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// sessionClient fetches through a session from the partitions of one topic.
type sessionClient struct {
	*client
	d        *testServer
	id       int32
	epoch    int32
	wait     time.Duration
	minBytes int32
}

// fetch sends a Fetch that updates and forgets the given partitions. It formats the response
// as its error code, then the number and values of each partition.
func (s *sessionClient) fetch(t *testing.T, version int16, topic string, offsets map[int32]int64, forget ...int32) string {
	t.Helper()
	req := fetchRequest(version, topic, 0, s.wait)
	id := [16]byte{}
	if version >= 13 {
		id = s.d.fake.queues[topic].TopicID
		req.Topics[0].Topic, req.Topics[0].TopicID = "", id
	}
	req.SessionID, req.SessionEpoch, req.MinBytes = s.id, s.epoch, max(s.minBytes, 1)
	part := req.Topics[0].Partitions[0]
	req.Topics[0].Partitions = nil
	for n := range int32(10) {
		if offset, ok := offsets[n]; ok {
			part.Partition, part.FetchOffset = n, offset
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, part)
		}
	}
	if len(offsets) == 0 {
		req.Topics = nil
	}
	if len(forget) > 0 {
		f := kmsg.NewFetchRequestForgottenTopic()
		f.Partitions = forget
		f.Topic = topic
		if version >= 13 {
			f.Topic, f.TopicID = "", id
		}
		req.ForgottenTopics = append(req.ForgottenTopics, f)
	}
	resp := ask[*kmsg.FetchResponse](s.client, req)
	if resp.ErrorCode == 0 {
		s.id = resp.SessionID
		s.epoch++
	}
	out := fmt.Sprint(resp.ErrorCode, ":")
	for _, rt := range resp.Topics {
		for _, p := range rt.Partitions {
			out += fmt.Sprintf(" %d[%s]", p.Partition, recordValues(t, p))
			if p.ErrorCode != 0 {
				out += fmt.Sprintf("!%d", p.ErrorCode)
			}
		}
	}
	return out
}

func TestSessionResponsesHoldOnlyChanges(t *testing.T) {
	t.Parallel()
	for _, version := range []int16{7, 12, 13, 18} {
		t.Run(fmt.Sprint("v", version), func(t *testing.T) {
			t.Parallel()
			d := open(t)
			d.fake.topic("t", 4)
			s := &sessionClient{client: d.dial(), d: d}
			f := func(what, want string, offsets map[int32]int64, forget ...int32) {
				t.Helper()
				if got := s.fetch(t, version, "t", offsets, forget...); got != want {
					t.Errorf("%s: %q, want %q", what, got, want)
				}
			}
			f("a full fetch", "0: 0[] 1[] 2[]", map[int32]int64{0: 0, 1: 0, 2: 0})
			if s.id == 0 {
				t.Fatal("no session was made")
			}
			f("no changes", "0:", nil)
			d.put("t", 1, "a")
			f("a record", "0: 1[a]", nil)
			f("not yet read on, so again", "0: 1[a]", nil)
			f("read on", "0:", map[int32]int64{1: 1})
			d.put("t", 0, "b")
			d.put("t", 3, "c")
			f("a new partition", "0: 0[b] 3[c]", map[int32]int64{3: 0})
			d.put("t", 2, "d")
			f("forgotten", "0: 2[d] 0[b]", nil, 3)
			f("an error", "0: 2[d] 0[b] 9[]!3", map[int32]int64{9: 0})
			f("the error stays", "0: 9[]!3 2[d] 0[b]", nil)
			f("all forgotten: closed", "0:", nil, 0, 1, 2, 9)
			if s.id != 0 {
				t.Errorf("an empty session stays: %d", s.id)
			}
			if n := d.sessions.Len(); n != 0 || d.sessions.Partitions() != 0 {
				t.Errorf("%d sessions with %d partitions are left", n, d.sessions.Partitions())
			}
		})
	}
}

func TestSessionErrors(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 2)
	all := map[int32]int64{0: 0, 1: 0}
	s := &sessionClient{client: d.dial(), d: d}
	f := func(what string, id, epoch int32, version int16, offsets map[int32]int64, want string) {
		t.Helper()
		s.id, s.epoch = id, epoch
		if got := s.fetch(t, version, "t", offsets); got != want {
			t.Errorf("%s: %q, want %q", what, got, want)
		}
	}
	f("an unknown session", 12345, 1, 12, nil, "70:")
	f("an epoch without a session", 0, 1, 12, all, "70:")
	f("made", 0, 0, 12, all, "0: 0[] 1[]")
	id := s.id
	f("its epoch", id, 1, 12, nil, "0:")
	f("the same epoch again", id, 1, 12, nil, "71:")
	f("a later epoch", id, 3, 12, nil, "71:")
	f("ids in a session of names", id, 2, 13, nil, "106:")
	f("still there after all that", id, 2, 12, nil, "0:")
	f("no session asked for", 0, -1, 12, all, "0: 0[] 1[]")
	if s.id != 0 {
		t.Errorf("session %d was given to one that wants none", s.id)
	}
	f("closed", id, -1, 12, nil, "0:")
	f("gone", id, 3, 12, nil, "70:")

	// A session outlives its connection.
	f("made again", 0, 0, 12, all, "0: 0[] 1[]")
	id = s.id
	_ = s.conn.Close()
	s.client = d.dial()
	f("resumed elsewhere", id, 1, 12, nil, "0:")
	f("made in its place", id, 0, 12, all, "0: 0[] 1[]")
	if s.id == id || s.id == 0 || d.sessions.Len() != 1 {
		t.Errorf("session %d in place of %d; %d sessions", s.id, id, d.sessions.Len())
	}
}

func TestSessionOfRecreatedTopicForgetsIt(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	s := &sessionClient{client: d.dial(), d: d}
	if got := s.fetch(t, 13, "t", map[int32]int64{0: 0}); got != "0: 0[]" {
		t.Fatal(got)
	}
	if _, err := d.fake.DeleteQueue(t.Context(), queentype.QueueRef{Name: "t"}); err != nil {
		t.Fatal(err)
	}
	d.fake.topic("t", 1)
	d.put("t", 0, "new")
	if got := s.fetch(t, 13, "t", nil); got != "0: 0[]!100" {
		t.Errorf("the old id in the session: %q", got)
	}
}

// Recovery from an error is reported even if nothing else has changed.
func TestSessionReportsRecoveryFromError(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	d.put("t", 0, "a")
	c := d.dial()
	first := fetchRequest(11, "t", 1, 0)
	first.SessionEpoch = 0
	id := ask[*kmsg.FetchResponse](c, first).SessionID
	for i, epoch := range []int32{6, 7, 7} { // fenced, current, unchanged
		req := fetchRequest(11, "t", 1, 0)
		req.SessionID, req.SessionEpoch = id, int32(i+1)
		req.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch
		got := ask[*kmsg.FetchResponse](c, req)
		if want := []int{1, 1, 0}[i]; len(got.Topics) != want {
			t.Fatalf("fetch %d at epoch %d: %d topics, want %d", i, epoch, len(got.Topics), want)
		}
		if want := []int16{74, 0, 0}[i]; len(got.Topics) > 0 && fetched(got).ErrorCode != want {
			t.Errorf("fetch %d at epoch %d: code %d, want %d", i, epoch, fetched(got).ErrorCode, want)
		}
	}
}

// A partition with a backlog does not starve the others.
func TestSessionRotatesPartitions(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 3)
	for n := range int32(3) {
		d.put("t", n, strings.Repeat("x", 50))
	}
	c := d.dial()
	req := fetchRequest(11, "t", 0, 0)
	req.SessionEpoch, req.MaxBytes = 0, 1
	part := req.Topics[0].Partitions[0]
	req.Topics[0].Partitions = nil
	for n := range int32(3) {
		part.Partition = n
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, part)
	}
	resp := ask[*kmsg.FetchResponse](c, req)
	var served []int32
	for epoch := range int32(6) {
		next := fetchRequest(11, "t", 0, 0)
		next.Topics, next.SessionID, next.SessionEpoch, next.MaxBytes = nil, resp.SessionID, epoch+1, 1
		for _, p := range ask[*kmsg.FetchResponse](c, next).Topics[0].Partitions {
			if len(p.RecordBatches) > 0 {
				served = append(served, p.Partition)
			}
		}
	}
	if got := fmt.Sprint(served); got != "[0 1 2 0 1 2]" {
		t.Errorf("served %s", got)
	}
}

// A session has one waiting request across all connections. Closing the session cancels that
// request.
func TestSessionHasOneFetchInFlight(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		d.fake.topic("t", 3)
		waiting, other := d.dial(), d.dial()
		next := func(id, epoch int32) *kmsg.FetchRequest {
			req := fetchRequest(12, "t", 0, 30*time.Second)
			req.SessionID, req.SessionEpoch = id, epoch
			if epoch > 0 {
				req.Topics = nil
			}
			return req
		}
		first := next(0, 0)
		first.MaxWaitMillis = 0
		id := ask[*kmsg.FetchResponse](waiting, first).SessionID
		req := next(id, 1)
		began := time.Now()
		corr := waiting.send(req)
		synctest.Wait()
		for range 3 {
			if got := ask[*kmsg.FetchResponse](other, next(id, 2)); got.ErrorCode != errcode.InvalidFetchSessionEpoch || time.Since(began) != 0 {
				t.Errorf("a second one: code %d after %v, want %d at once", got.ErrorCode, time.Since(began), errcode.InvalidFetchSessionEpoch)
			}
		}
		d.put("t", 0, "a")
		if got := waiting.receive(req, corr).(*kmsg.FetchResponse); got.ErrorCode != 0 || recordValues(t, fetched(got)) != "a" {
			t.Errorf("the one that waited: %+v", got)
		}

		// The next one, on the other connection, and then its session is replaced.
		req = next(id, 2)
		req.Topics = next(0, 0).Topics
		req.Topics[0].Partitions[0].FetchOffset = 1
		corr = other.send(req)
		synctest.Wait()
		replace := next(id, 0)
		replace.MaxWaitMillis = 0
		if got := ask[*kmsg.FetchResponse](waiting, replace); got.ErrorCode != 0 || got.SessionID == 0 || got.SessionID == id {
			t.Errorf("in its place: %+v", got)
		}
		if got := other.receive(req, corr).(*kmsg.FetchResponse); got.ErrorCode != errcode.FetchSessionIDNotFound || time.Since(began) != 0 {
			t.Errorf("the one whose session was replaced: code %d after %v, want %d at once", got.ErrorCode, time.Since(began), errcode.FetchSessionIDNotFound)
		}
		synctest.Wait()
		if n := d.sessions.Partitions(); n != 1 || d.sessions.Len() != 1 {
			t.Errorf("%d sessions with %d partitions are left, want 1 with 1", d.sessions.Len(), n)
		}
	})
}
