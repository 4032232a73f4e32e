package suite

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var sessionCases = []Case{
	{"fetch-session/answers-only-what-changed", sessionChanges},
	{"fetch-session/forgotten-partitions-are-gone", sessionForgets},
	{"fetch-session/wrong-id-and-epoch", sessionErrors},
	{"fetch-session/new-data-wakes-an-incremental-fetch", sessionWakes},
}

// Session opens a fetch session and returns its id. A broker may always decline to create a
// session, in which case the case is skipped.
func (t *T) Session(w *Wire, tp Topic, version int16, partitions ...int32) int32 {
	r := Ask[*kmsg.FetchResponse](w, FetchRequest(tp, FetchSpec{MaxBytes: 1 << 20, Open: true}, partitions...), version)
	t.WantCode("open a session", r.ErrorCode, 0)
	if r.SessionID == 0 {
		t.Skipf("the broker keeps no fetch sessions")
	}
	if n := PartitionsIn(r); n != len(partitions) {
		t.Errorf("a full fetch of %d partitions returned %d", len(partitions), n)
	}
	return r.SessionID
}

func PartitionsIn(r *kmsg.FetchResponse) (n int) {
	for _, t := range r.Topics {
		n += len(t.Partitions)
	}
	return n
}

func sessionChanges(_ context.Context, t *T) {
	tp := t.Topic(3)
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.Fetch, Newest)
	id := t.Session(w, tp, v, 0, 1, 2)
	r := Ask[*kmsg.FetchResponse](w, FetchRequest(tp, FetchSpec{MaxBytes: 1 << 20, Session: id, Turn: 1}), v)
	if r.ErrorCode != 0 || r.SessionID != id || PartitionsIn(r) != 0 {
		t.Errorf("nothing changed: code %d, session %d of %d, %d partitions", r.ErrorCode, r.SessionID, id, PartitionsIn(r))
	}
	got := t.Dial().Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{1, Values("x").Encode()})
	t.WantCode("produce", got[0].ErrorCode, 0)
	r = Ask[*kmsg.FetchResponse](w, FetchRequest(tp, FetchSpec{MaxBytes: 1 << 20, Session: id, Turn: 2}), v)
	if PartitionsIn(r) != 1 || r.Topics[0].Partitions[0].Partition != 1 || len(r.Topics[0].Partitions[0].RecordBatches) == 0 {
		t.Errorf("partition 1 changed: returned %+v", r.Topics)
	}
	// Only the client advances the fetch offset. Until it does, the same data is returned again.
	r = Ask[*kmsg.FetchResponse](w, FetchRequest(tp, FetchSpec{MaxBytes: 1 << 20, Session: id, Turn: 3}), v)
	if PartitionsIn(r) != 1 {
		t.Errorf("the position did not move, yet %d partitions came", PartitionsIn(r))
	}
	r = Ask[*kmsg.FetchResponse](w, FetchRequest(tp, FetchSpec{MaxBytes: 1 << 20, Session: id, Turn: 4, Offset: 1}, 1), v)
	if n := PartitionsIn(r); n != 0 {
		t.Errorf("the position is at the end, yet %d partitions came: %+v", n, r.Topics)
	}
}

func sessionForgets(_ context.Context, t *T) {
	tp := t.Topic(2)
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.Fetch, Newest)
	id := t.Session(w, tp, v, 0, 1)
	req := FetchRequest(tp, FetchSpec{MaxBytes: 1 << 20, Session: id, Turn: 1})
	gone := kmsg.NewFetchRequestForgottenTopic()
	gone.Topic, gone.TopicID, gone.Partitions = tp.Name, tp.ID, []int32{0}
	req.ForgottenTopics = append(req.ForgottenTopics, gone)
	r := Ask[*kmsg.FetchResponse](w, req, v)
	t.WantCode("forget", r.ErrorCode, 0)
	for _, p := range t.Dial().Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values("x").Encode()}, Part{1, Values("y").Encode()}) {
		t.WantCode("produce", p.ErrorCode, 0)
	}
	r = Ask[*kmsg.FetchResponse](w, FetchRequest(tp, FetchSpec{MaxBytes: 1 << 20, Session: id, Turn: 2}), v)
	if PartitionsIn(r) != 1 || r.Topics[0].Partitions[0].Partition != 1 {
		t.Errorf("partition 0 is forgotten, returned %+v", r.Topics)
	}
}

func sessionErrors(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.Fetch, Newest)
	id := t.Session(w, tp, v, 0)
	code := func(session, turn int32) int16 {
		return Ask[*kmsg.FetchResponse](w, FetchRequest(tp, FetchSpec{MaxBytes: 1 << 20, Session: session, Turn: turn}, 0), v).ErrorCode
	}
	other := id ^ 0x2aaaaaaa
	t.WantCode("an unknown session", code(other, 1), kerr.FetchSessionIDNotFound.Code)
	t.WantCode("an epoch too far", code(id, 5), kerr.InvalidFetchSessionEpoch.Code)
	t.WantCode("the right one after a wrong one", code(id, 1), 0)
	t.WantCode("the same one twice", code(id, 1), kerr.InvalidFetchSessionEpoch.Code)
	t.WantCode("close it", code(id, -1), 0)
	t.WantCode("it is closed", code(id, 2), kerr.FetchSessionIDNotFound.Code)
}

func sessionWakes(_ context.Context, t *T) {
	v := t.Max(kmsg.Fetch, Newest)
	t.promptly("waking the fetch", 5*time.Second, func() time.Duration {
		tp := t.Topic(2)
		w := t.DialTo(t.leader(tp.Name, 0))
		id := t.Session(w, tp, v, 0, 1)
		req := FetchRequest(tp, FetchSpec{MaxWait: longWait, MinBytes: 1, MaxBytes: 1 << 20, Session: id, Turn: 1})
		corr := w.Send(req, v)
		t.Pause(500 * time.Millisecond)
		got := t.Dial().Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{1, Values("x").Encode()})
		t.WantCode("produce", got[0].ErrorCode, 0)
		stored := time.Now()
		r := Answer[*kmsg.FetchResponse](w, req, corr)
		if PartitionsIn(r) != 1 || r.Topics[0].Partitions[0].Partition != 1 {
			t.Errorf("woke up with %+v", r.Topics)
		}
		return time.Since(stored)
	})
}
