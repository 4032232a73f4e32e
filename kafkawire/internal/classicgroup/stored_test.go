package classicgroup

import (
	"reflect"
	"testing"
	"time"

	"queenmq/kafkawire/internal/grouprecord"
)

var storedLimits = Limits{MembersMax: 10, BytesMax: 1 << 20}

// storedV1 must stay readable: databases contain this format.
func storedV1() grouprecord.Set {
	return grouprecord.Set{
		0: []byte("\x01\x01\x06\x02\x10consumer\x0arange\x02m"),
		1: []byte("\x01\x02\x02m\x02i\x02c\x02h\x80\xa8\xd6\xb9\x07\x80\xd0\xac\xf3\x0e\x02\x0arange\x08meta\x08mine"),
	}
}

func TestStoredFormat(t *testing.T) {
	t.Parallel()
	g, now := New(storedLimits), time.Unix(1000, 0)
	g.Join(now, 1, JoinRequest{
		NewMemberID: "m", InstanceID: "i", ClientID: "c", ClientHost: "h", ProtocolType: "consumer",
		Protocols: []Protocol{{"range", []byte("meta")}}, SessionTimeout: time.Second, RebalanceTimeout: 2 * time.Second,
	})
	g.Sync(now, 2, SyncRequest{MemberID: "m", Generation: 1, Assignments: map[string][]byte{"m": []byte("mine")}})
	if got := g.Records(); !reflect.DeepEqual(got, storedV1()) {
		t.Errorf("stored as %x", got)
	}
	if restored, err := Restore(storedLimits, now, storedV1()); err != nil || !reflect.DeepEqual(restored, g) {
		t.Errorf("restored as %+v, %v; want %+v", restored, err, g)
	}
}

// Whatever a damaged byte decodes to, the group is rejected or it expires.
func TestDamagedRecords(t *testing.T) {
	t.Parallel()
	for key, record := range storedV1() {
		for i := range len(record) * 256 {
			records, now := storedV1(), time.Unix(1000, 0)
			records[key][i/256] = byte(i)
			if g, err := Restore(storedLimits, now, records); err == nil {
				g.Tick(now.Add(time.Hour))
				if !g.Removable() {
					t.Fatalf("%x is still %s", records, g.State())
				}
			}
		}
	}
}

// takeOver replaces the group with its stored copy. Clients repeat their waiting requests.
func (w *simulation) takeOver() {
	g := New(w.g.limits)
	if records := w.g.Records(); records != nil {
		var err error
		g, err = Restore(w.g.limits, w.now, records)
		if err != nil || !reflect.DeepEqual(g.Records(), records) {
			w.t.Fatalf("%x was not restored: %v", records, err)
		}
	}
	for _, c := range w.clients {
		if c.waits != 0 {
			c.waits, c.phase = 0, map[string]string{"joining": "out", "syncing": "joined"}[c.phase]
		}
	}
	clear(w.open)
	w.g = g
	w.deliver(nil)
}
