//go:build long

package lineage

import (
	"cmp"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
)

const delay = 10 * time.Minute

// world is a store and a clock.
type world struct {
	now    time.Time
	record Record
}

type database struct {
	State
	epoch  int32
	served uuid.UUID
	delay  time.Duration // 0 for the default delay
}

// fork is a restart, a failover or a copy.
func (d *database) fork() *database { return &database{State: d.State, epoch: d.epoch + 1} }

func (d *database) standing() string {
	switch {
	case d.Lost:
		return "lost"
	case d.Authority && d.Epoch == d.epoch:
		return "deletes"
	}
	return "waits"
}

func (w *world) commit(d *database, read Record) (write *Record) {
	d.State, write = d.Next(Round{Now: w.now, Epoch: d.epoch, Owner: uuid.Max, Record: read, NewID: uuid.New(), Delay: cmp.Or(d.delay, delay), Served: d.served})
	d.served = uuid.Nil
	return write
}

// run runs rounds of the databases in turn for the duration span, and returns their standings.
func (w *world) run(span time.Duration, databases ...*database) string {
	var standings []string
	for end := w.now.Add(span); w.now.Before(end); w.now = w.now.Add(Interval(delay)) {
		standings = nil
		for _, d := range databases {
			if write := w.commit(d, w.record); write != nil {
				w.record = *write
			}
			standings = append(standings, d.standing())
		}
	}
	return strings.Join(standings, " ")
}

func TestWhoHoldsTheStore(t *testing.T) {
	t.Parallel()
	const short = 2 * time.Minute
	lagging := func(w *world, d *database) *database {
		standby := d.fork()
		w.run(short, d)
		return standby
	}
	vouched := func(w *world, d *database) *database {
		standby := lagging(w, d)
		w.run(short, standby) // a new broker is first
		standby.served = d.Generation
		return standby
	}
	for name, c := range map[string]struct {
		want string
		play func(*world, *database) string
	}{
		"just restarted":          {"waits", func(w *world, d *database) string { return w.run(time.Minute, d.fork()) }},
		"restarted":               {"deletes", func(w *world, d *database) string { return w.run(short, d.fork()) }},
		"instant copy":            {"lost deletes", func(w *world, d *database) string { return w.run(short, d.fork(), d) }},
		"old copy runs alone":     {"lost", func(w *world, d *database) string { return w.run(2*delay, lagging(w, d)) }},
		"old copy and a restart":  {"lost deletes", func(w *world, d *database) string { return w.run(short, lagging(w, d), d.fork()) }},
		"two instant copies":      {"lost lost deletes", func(w *world, d *database) string { return w.run(short, d.fork(), d.fork(), d) }},
		"copy of a stopped one":   {"lost lost", func(w *world, d *database) string { return w.run(short, d.fork(), d.fork()) }},
		"asynchronous failover":   {"deletes", func(w *world, d *database) string { return w.run(short, vouched(w, d)) }},
		"the old primary runs on": {"lost deletes", func(w *world, d *database) string { return w.run(short, vouched(w, d), d) }},
		"the source returns after a move": {"lost deletes", func(w *world, d *database) string {
			moved := d.fork()
			w.run(delay+short, moved)
			return w.run(short, d, moved)
		}},
		"a write from before a failover arrives late": {"deletes", func(w *world, d *database) string {
			late, promoted := w.record, d.fork()
			w.run(delay+short, promoted)
			w.record = late
			return w.run(short, promoted)
		}},
		"the source writes after its generation was dropped": {"lost", func(w *world, d *database) string {
			read, moved := w.record, d.fork()
			w.run(delay+short, moved)
			w.record = *w.commit(d, read)
			return w.run(short, moved)
		}},
		"frequent restarts": {"deletes", func(w *world, d *database) string {
			for range 3 * historyMax {
				d = d.fork()
				w.run(time.Second, d)
			}
			return w.run(short, d)
		}},
		"a copy with a short delay": {"deletes lost", func(w *world, d *database) string {
			hasty := d.fork()
			hasty.delay = 10 * time.Second
			if got := w.run(time.Minute, hasty); got != "waits" {
				return got
			}
			return w.run(short, d, hasty)
		}},
		"restarts while the store is full": {"deletes", func(w *world, d *database) string {
			for i := range 2 * historyMax {
				d = d.fork()
				if i < 2 {
					w.run(time.Second, d)
				}
				w.commit(d, w.record)
			}
			return w.run(short, d)
		}},
		"frequent restarts after an upgrade": {"deletes", func(w *world, d *database) string {
			w.record, d.State = Record{}, Upgraded(uuid.Max)
			for range 3 * historyMax {
				d = d.fork()
				w.run(2*Interval(delay), d)
				if d.NeedsVerification() {
					d.State = d.Verified(false, uuid.New())
				}
			}
			return w.run(short, d)
		}},
		"upgrade before the search": {"waits", func(w *world, d *database) string {
			w.record, d.State = Record{}, Upgraded(uuid.Max)
			return w.run(2*delay, d)
		}},
	} {
		w, d := &world{}, &database{epoch: 1}
		w.run(short, d)
		if got := c.play(w, d); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// The source and its copies restart, pause and are copied at random. Their reads, commits and
// writes interleave, and some writes fail. The source never pauses for half the delay, so no copy
// may hold the store for the whole delay, which it would need to close and delete an object.
func TestCopyNeverOutlastsARunningSource(t *testing.T) {
	t.Parallel()
	type process struct {
		*database
		copied, wakes time.Time
		read, write   *Record
	}
	for seed := range uint64(500) {
		r, w, source := rand.New(rand.NewPCG(seed, 0)), &world{}, &process{database: &database{epoch: 1}}
		w.run(time.Minute, source.database)
		all, copies := []*process{source}, int(seed%5)
		for end := w.now.Add(4 * delay); w.now.Before(end); w.now = w.now.Add(time.Second / 2) {
			switch p := all[r.IntN(len(all))]; {
			case len(all) <= copies && r.IntN(400) == 0:
				all = append(all, &process{database: p.fork(), copied: w.now})
			case w.now.Before(p.wakes):
			case p.write != nil:
				if r.IntN(10) > 0 {
					w.record = *p.write
				}
				p.write, p.wakes = nil, w.now.Add(Interval(delay))
			case p.read != nil:
				p.read, p.write = nil, w.commit(p.database, *p.read)
				if p != source && (p.Authority && w.now.Sub(p.copied) > delay || p.MayPrune(p.epoch, w.record, w.now)) {
					t.Fatalf("seed %d: a copy may delete: %+v; the source has %+v", seed, p.State, source.State)
				}
			case r.IntN(10) == 0:
				p.database = p.fork()
			case r.IntN(10) == 0 && w.now.Minute()%5 == 0:
				p.wakes = w.now.Add(time.Duration(r.Int64N(int64(delay / 4))))
			default:
				p.read = new(w.record)
			}
		}
		if got := w.run(2*time.Minute, source.database); copies == 0 && got != "deletes" {
			t.Fatalf("seed %d: a database without copies %s", seed, got)
		}
	}
}

// docs/storage.md gives these figures, because a versioned bucket keeps each write.
func TestBrokersShareTheWritesOfADay(t *testing.T) {
	t.Parallel()
	for brokers, want := range map[time.Duration]int{1: 8640, 10: 9600} {
		w, d, writes := &world{now: time.Unix(0, 0)}, &database{}, 0
		for end := w.now.Add(time.Hour); w.now.Before(end); w.now = w.now.Add(Interval(delay) / brokers) {
			if write := w.commit(d, w.record); write != nil {
				w.record = *write
				writes++
			}
		}
		if 24*writes != want {
			t.Errorf("%d brokers write the record %d times a day, want %d", brokers, 24*writes, want)
		}
	}
}

func TestRecordFormat(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 1, 2, 3, 4, 5, 678901000, time.UTC)
	r := Record{History: []Generation{{uuid.Max, math.MaxInt64, at}}, Renewed: at}
	const golden = "queen lineage 1\n" + `{"History":[{"ID":"ffffffff-ffff-ffff-ffff-ffffffffffff","Counter":9223372036854775807,` +
		`"Began":"2026-01-02T03:04:05.678901Z"}],"Renewed":"2026-01-02T03:04:05.678901Z","Disputed":false}`
	if data, err := r.Encode(); err != nil || strings.TrimRight(string(data), " ") != golden {
		t.Errorf("got %s, %v", data, err)
	}
	r.History = slices.Repeat(r.History, historyMax)
	data, _ := r.Encode()
	if got, err := Decode(data); err != nil || !reflect.DeepEqual(got, r) {
		t.Errorf("the longest record reads as %v, %v", got, err)
	}
	for _, bad := range []string{"", golden[:50], recordHeader + "{}", strings.Replace(golden, "1", "2", 1)} {
		if _, err := Decode([]byte(bad)); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}
