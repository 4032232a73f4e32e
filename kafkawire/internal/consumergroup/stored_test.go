package consumergroup

import (
	"bytes"
	"reflect"
	"testing"
	"time"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/grouprecord"
)

// storedV1 must stay readable: databases contain this format.
func storedV1() grouprecord.Set {
	const (
		padding   = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01"
		a, b      = "a" + padding, "b" + padding
		a0, a1    = "\x02" + a + "\x02\x00", "\x02" + a + "\x02\x02"
		oneSecond = "\x80\xa8\xd6\xb9\x07"
		session   = "\x00\x00"
	)
	return grouprecord.Set{
		-1: []byte("\x01\x05\x04\x02a" + a + "\x04\x02b" + b + "\x02"),
		0:  []byte("\x01\x03\x04\x04"),
		1:  []byte("\x01\x04\x02m\x02i\x02\x02r\x02c\x02h" + oneSecond + "\x0arange\x02\x02a\x02b\x02" + b + "\x02\x02\x02" + a0 + a0 + a1 + "\x04\x02\x02" + session),
		2:  []byte("\x01\x04\x02n\x00\x00\x00\x00\x00\x00\x02\x02a\x00\x00\x04\x04\x00" + a1 + "\x00\x00\x00" + session),
	}
}

func TestStoredFormat(t *testing.T) {
	t.Parallel()
	g, now, image := New(modelLimits), time.Unix(1000, 0), imageOf(map[string]int{"a": 2, "b": 1, "c": 1})
	m := &HeartbeatRequest{
		MemberID: "m", InstanceID: "i", Rack: new("r"), ClientID: "c", ClientHost: "h", RebalanceTimeout: time.Second,
		Assignor: new("range"), TopicNames: []string{"a"}, Regex: new("b"), Hides: func(string) bool { return true }, HasOwned: true,
	}
	m.Owned, m.Epoch = g.Heartbeat(now, m, image).Assignment, 1
	g.Heartbeat(now, &HeartbeatRequest{MemberID: "n", TopicNames: []string{"a"}, HasOwned: true}, image)
	g.Heartbeat(now, m, image)
	if got := g.Records(); !reflect.DeepEqual(got, storedV1()) {
		t.Errorf("stored as\n%x, want\n%x", got, storedV1())
	}
	restored, err := Restore(modelLimits, now, storedV1())
	if err != nil {
		t.Fatal(err)
	}
	if !restored.NeedsFreshImage() || !restored.NextDeadline().Equal(now.Add(time.Second)) {
		t.Errorf("needs a fresh image: %v; m must revoke by %v", restored.NeedsFreshImage(), restored.NextDeadline())
	}
	restored.Heartbeat(now, m, image)
	if restored.NeedsFreshImage() || !reflect.DeepEqual(restored.Records(), storedV1()) {
		t.Errorf("after a heartbeat: %x", restored.Records())
	}
}

// Whatever a damaged byte decodes to, the group is rejected or its members expire.
func TestDamagedRecords(t *testing.T) {
	t.Parallel()
	for key, record := range storedV1() {
		for i := range record {
			for _, b := range []byte{0, 1, 2, 4, '(', 'a', 'm', 0xff} {
				records, now := storedV1(), time.Unix(1000, 0)
				records[key][i] = b
				if g, err := Restore(modelLimits, now, records); err == nil {
					g.Tick(now.Add(time.Hour))
					if g.Len() != 0 || len(g.owners) != 0 {
						t.Fatalf("%x is still %s", records, g.State())
					}
				}
			}
		}
	}
}

func TestRetryAfterALostResponse(t *testing.T) {
	t.Parallel()
	g := New(modelLimits)
	retry := func(r *HeartbeatRequest, partitions int, refusal int16) {
		t.Helper()
		now, image := time.Unix(1000, 0), imageOf(map[string]int{"a": partitions})
		g.Heartbeat(now, r, image)
		g.ResponsesLost()
		if a := g.Heartbeat(now, r, image); a.Code != errcode.None || !a.SendAssignment || len(a.Assignment) != partitions {
			t.Errorf("the retry got %+v", a)
		}
		if a := g.Heartbeat(now, r, image); a.Code != refusal {
			t.Errorf("without a lost response: %+v, want code %d", a, refusal)
		}
	}
	retry(&HeartbeatRequest{MemberID: "m", InstanceID: "i", TopicNames: []string{"a"}, HasOwned: true}, 1, errcode.UnreleasedInstanceID)
	retry(&HeartbeatRequest{MemberID: "m", Epoch: 1, RebalanceTimeout: -1}, 2, errcode.FencedMemberEpoch)
}

// takeOver replaces the group with its stored copy.
func (w *simulation) takeOver() {
	g, err := Restore(modelLimits, w.now, w.g.Records())
	if err != nil || !reflect.DeepEqual(g.Records(), w.g.Records()) {
		w.t.Fatalf("%x was not restored: %v", w.g.Records(), err)
	}
	w.g = g
}

// heartbeat sends r and checks that the fingerprint changes exactly when the records do.
func (w *simulation) heartbeat(r *HeartbeatRequest) Response {
	records, fingerprint := w.g.Records(), w.g.Fingerprint(r.MemberID)
	a := w.g.Heartbeat(w.now, r, w.image)
	if reflect.DeepEqual(records, w.g.Records()) != bytes.Equal(fingerprint, w.g.Fingerprint(r.MemberID)) {
		w.t.Fatalf("the fingerprint of %s disagrees with the records\n%x\n%x", r.MemberID, records, w.g.Records())
	}
	return a
}
