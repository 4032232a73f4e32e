package write_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// manualFlush prepares a flush of new-1, old and new-2 for the test to send. The id old is
// already stored at offset 0.
func manualFlush(t *testing.T, e *enginetest.Broker) (f *writer.Flush, out []queentype.Pushed) {
	t.Helper()
	enginetest.PushOne(t, e, "q", "old")
	p, err := e.Catalog.EnsurePartition(t.Context(), "q", queentype.DefaultPartition)
	if err != nil {
		t.Fatal(err)
	}
	ids := []string{"new-1", "old", "new-2"}
	out = make([]queentype.Pushed, len(ids))
	var msgs []*queentype.Message
	for _, id := range ids {
		msgs = append(msgs, &queentype.Message{Queue: "q", ID: []byte(id), Value: []byte("x")})
	}
	f = writer.NewFlush(p, out, msgs)
	if !e.Writer.Prepare(t.Context(), f) {
		t.Fatal("nothing to send")
	}
	if len(f.Call().Withheld) != 1 || f.Call().Parts[0].Records != 2 {
		t.Fatalf("%d withheld, %+v; want the stored id withheld and two records", len(f.Call().Withheld), f.Call().Parts)
	}
	return f, out
}

func wantPushed(t *testing.T, out []queentype.Pushed, original uuid.UUID, status []queentype.PushStatus, offsets []int64) {
	t.Helper()
	for i, p := range out {
		if p.Status != status[i] || p.Offset != offsets[i] || p.Err != nil {
			t.Errorf("message %d: %+v, want status %v at %d", i, p, status[i], offsets[i])
		}
		if p.Status == queentype.Duplicate && p.MessageID != original {
			t.Errorf("message %d: original %s, want %s", i, p.MessageID, original)
		}
	}
}

func TestMixOfOldAndNewIDsTakesOneCall(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	old := enginetest.PushOne(t, e, "q", "old")
	before := e.Calls(t)
	var msgs []queentype.Message
	for i := range 3 {
		msgs = append(msgs, queentype.Message{Queue: "q", ID: fmt.Appendf(nil, "new-%d", i), Value: []byte("x")})
	}
	msgs[1].ID = []byte("old")
	wantPushed(t, e.Push(t.Context(), msgs), old.MessageID, []queentype.PushStatus{queentype.Queued, queentype.Duplicate, queentype.Queued}, []int64{1, 0, 2})
	if n := e.Calls(t) - before; n != 1 {
		t.Errorf("%d calls, want 1", n)
	}
	var stored []string
	for _, m := range enginetest.FetchAll(t, e, "q", "") {
		stored = append(stored, fmt.Sprintf("%d:%s", m.Offset, m.TransactionID))
	}
	equal(t, "messages", stored, "[0:old 1:new-0 2:new-2]")
}

// The first attempt stores the new messages, but its response is lost along with the
// result of the withheld message.
func TestWithheldMessageIsRecheckedAfterALostResponse(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	f, out := manualFlush(t, e)
	res, err := e.DB.Append(t.Context(), []store.Segment{*f.Call()}, true)
	if err != nil || res[0].Status != store.SegmentStored || len(res[0].Withheld) != 1 {
		t.Fatalf("%+v, %v; want it stored, and the withheld id found", res, err)
	}
	original := queentype.IDBase{Hi: res[0].Withheld[0].IDHi, Lo: res[0].Withheld[0].IDLo}.ID(0)
	f.MarkUnknown()
	again := []*writer.Flush{f}
	for range 2 {
		again, err = e.Writer.Send(t.Context(), again)
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(again) != 0 {
		t.Fatal("not done after two calls")
	}
	wantPushed(t, out, original, []queentype.PushStatus{queentype.Queued, queentype.Duplicate, queentype.Queued}, []int64{1, 0, 2})
	e.Writer.AddOpen(1) // balances the decrement in finish
}

// A withheld id that turns out to be new is stored in request order.
func TestWithheldNewMessageKeepsItsOrder(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	f, out := manualFlush(t, e)
	storetest.NewClock(t, e.DB).Advance(2 * time.Hour)
	again := []*writer.Flush{f}
	var err error
	for n := 0; len(again) > 0; n++ {
		if n == 2 {
			t.Fatal("not done after two calls")
		}
		again, err = e.Writer.Send(t.Context(), again)
		if err != nil {
			t.Fatal(err)
		}
	}
	wantPushed(t, out, uuid.UUID{}, []queentype.PushStatus{queentype.Queued, queentype.Queued, queentype.Queued}, []int64{1, 2, 3})
	e.Writer.AddOpen(1)
}
