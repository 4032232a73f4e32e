package storagelimit

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"queenmq/store"
)

const mib = 1 << 20

// toastOf is a TOAST table of so many MiB, with counters in MiB of rows.
func toastOf(table string, size, inserted, deleted, dead int64) store.TablePart {
	const rows = mib / chunkBytes
	return store.TablePart{PartID: store.PartID{Table: table, Kind: toast}, Bytes: size * mib, Inserted: inserted * rows, Deleted: deleted * rows, Dead: dead * rows, Vacuumed: true, Owned: true}
}

// live is a sample that finds so many MiB, all of one queue.
func live(size int64) []store.TableSample {
	bytes := int64(float64(size*mib) / toastOverhead)
	return []store.TableSample{{ToastBytes: bytes}, {Queue: new("q"), ToastBytes: bytes}}
}

func TestUsedSpaceFollowsATable(t *testing.T) {
	unvacuumed := func(p store.TablePart) store.TablePart { p.Vacuumed = false; return p }
	var e estimator
	for _, step := range []struct {
		what              string
		part              store.TablePart
		live              int64
		used, dead, queue int64
	}{
		{"the first sample decides", toastOf("log", 500, 0, 0, 0), 100, 100, 0, 100},
		{"reusable space fills", toastOf("log", 500, 300, 0, 0), 400, 400, 0, 400},
		{"a file that grows is full, whatever the sample says", toastOf("log", 600, 500, 0, 0), 300, 600, 0, 600},
		{"it stays full", toastOf("log", 600, 500, 0, 0), 200, 600, 0, 600},
		{"deleted rows take space, and stay their queue's", toastOf("log", 600, 500, 300, 300), 300, 600, 300, 600},
		{"vacuum frees them", toastOf("log", 600, 500, 300, 0), 300, 300, 0, 300},
		{"a few new pages change nothing", toastOf("log", 601, 500, 300, 0), 300, 300, 0, 300},
		{"a crash hides dead rows, so the file grows and vacuum is due", unvacuumed(toastOf("log", 601, 0, 0, 0)), 100, 100, 0, 100},
		{"", unvacuumed(toastOf("log", 620, 19, 0, 0)), 119, 620, 501, 620},
		{"after that vacuum the sample decides again", toastOf("log", 620, 19, 0, 0), 119, 119, 0, 119},
	} {
		u := e.estimate(700*mib, []store.TablePart{step.part}, map[string][]store.TableSample{"log": live(step.live)})
		got, want := []int64{u.used, u.dead["log"], u.queues["q"]}, []int64{step.used, step.dead, step.queue}
		if !slices.EqualFunc(got, want, func(bytes, size int64) bool { return max(bytes/mib-size, size-bytes/mib) <= 2 }) {
			t.Errorf("%s: used, dead and queue are %v bytes, want %v MiB", step.what, got, want)
		}
	}
}

func TestOnlyTheQueueThatMakesTheFilesOutgrowTheLimitIsRefused(t *testing.T) {
	var e estimator
	for _, step := range []struct {
		file, live int64
		refused    bool
	}{{50, 50, false}, {101, 101, false}, {181, 181, false}, {201, 201, true}, {201, 1, false}} {
		parts := []store.TablePart{toastOf("log", 900, 0, 0, 0), toastOf("kv", step.file, step.file, step.file-step.live, 0)}
		u := e.estimate(1000*mib, parts, map[string][]store.TableSample{"log": {{}}, "kv": live(step.live)})
		if r := (refusals{}).next(1000*mib, u); r.all || r.any() != step.refused {
			t.Errorf("%+v: %+v", step, r)
		}
	}
}

func TestFilesOutgrowTheLimitByAtMostAFifth(t *testing.T) {
	many := live(210)[:1]
	for i := range 60 {
		many = append(many, store.TableSample{Queue: new(fmt.Sprint(i)), ToastBytes: many[0].ToastBytes / 60})
	}
	for what, grown := range map[string]struct {
		part   store.TablePart
		sample []store.TableSample
	}{"many queues": {toastOf("kv", 310, 310, 0, 0), many}, "dead rows": {toastOf("kv", 310, 310, 300, 300), live(10)}} {
		log := toastOf("log", 901, 0, 0, 0)
		var first estimator
		first.estimate(1000*mib, []store.TablePart{log, toastOf("kv", 100, 100, 0, 0)}, nil)
		restarted := estimator{base: first.base} // while the log is locked
		restarted.estimate(1000*mib, []store.TablePart{toastOf("kv", 100, 100, 0, 0)}, nil)
		u := restarted.estimate(1000*mib, []store.TablePart{log, grown.part}, map[string][]store.TableSample{"log": {{}}, "kv": grown.sample})
		if r := (refusals{}).next(1000*mib, u); r.all || !r.outgrown || len(r.brokers) != len(grown.sample)-1 {
			t.Errorf("%s: %+v", what, r)
		}
	}
}

func TestASmallQueueIsNotRefusedForTheRowsOfOthers(t *testing.T) {
	for what, parts := range map[string][]store.TablePart{
		"dead rows beyond the limit": {toastOf("kv", 901, 0, 0, 0), toastOf("log", 220, 220, 219, 219)},
		"uncommitted rows":           {toastOf("kv", 1, 0, 0, 0), toastOf("log", 960, 0, 0, 0)},
	} {
		var e estimator
		e.estimate(1000*mib, []store.TablePart{parts[0], toastOf("log", 100, 0, 0, 0)}, nil)
		u := e.estimate(1000*mib, parts, map[string][]store.TableSample{"kv": {{}}, "log": live(1)})
		if r := (refusals{}).next(1000*mib, u); r.any() {
			t.Errorf("%s: %+v", what, r)
		}
	}
}

func TestAQueueOfMostlyDeadRowsIsRefusedBeforeASmallOne(t *testing.T) {
	var e estimator
	e.estimate(1000*mib, []store.TablePart{toastOf("kv", 901, 0, 0, 0), toastOf("log", 100, 0, 0, 0)}, nil)
	sample := []store.TableSample{live(16)[0], live(15)[1], {Queue: new("small"), ToastBytes: mib}}
	parts := []store.TablePart{toastOf("kv", 901, 0, 0, 0), toastOf("log", 200, 200, 184, 184)}
	u := e.estimate(1000*mib, parts, map[string][]store.TableSample{"kv": {{}}, "log": sample})
	if r := (refusals{}).next(1000*mib, u); r.all || !slices.Equal(r.brokers, []string{"q"}) {
		t.Errorf("%+v", r)
	}
}

// The timers fill 45 % of the limit. The log's files have grown by 100 MiB of them that the sample still finds.
func TestPublishingTimersRefusesNoSmallQueue(t *testing.T) {
	for _, step := range []struct {
		what      string
		log, live int64
		all       bool
	}{
		{"a batch is in both tables", 110, 450, false},
		{"more than a tenth is missing", 210, 450, true},
		{"the files are full", 560, 1, true},
	} {
		var e estimator
		parts := []store.TablePart{toastOf("timers", 450, 450, 450-step.live, 450-step.live), toastOf("log", step.log, step.log, 0, 0)}
		sample := append(live(step.log), store.TableSample{Queue: new("small"), ToastBytes: mib})
		r := (refusals{}).next(1000*mib, e.estimate(1000*mib, parts, map[string][]store.TableSample{"timers": live(step.live), "log": sample}))
		if r.all != step.all || !slices.Contains(r.brokers, "q") || slices.Contains(r.brokers, "small") != step.all {
			t.Errorf("%s: %+v", step.what, r)
		}
	}
}

func TestMuchNewDataIsSampledEvenAfterASlowFailure(t *testing.T) {
	g := Guard{rounds: rounds{limit: 1000 * mib, usage: usage{free: 800 * mib}, sampleFailed: true, sampleTook: time.Hour}}
	for _, step := range []struct {
		written int64
		since   time.Duration
		due     bool
	}{{mib, 2 * time.Hour, false}, {200 * mib, 0, false}, {200 * mib, 2 * time.Hour, true}} {
		g.written, g.sampledAt = step.written, time.Now().Add(-step.since)
		if g.samplesAreDue(nil) != step.due {
			t.Errorf("want %+v", step)
		}
	}
}

func TestQueuesAreRefusedFromTheLargestDown(t *testing.T) {
	var r refusals
	for _, step := range []struct {
		free         int64
		brokers, sql []string
		all          bool
	}{
		{free: 61},
		{free: 59, brokers: []string{"large"}},
		{free: 65, brokers: []string{"large"}}, // it resumes with space to spare
		{free: 70},
		{free: 49, brokers: []string{"large", "medium"}},
		{free: 27, brokers: []string{"large", "medium"}, sql: []string{"large"}},
		{free: 0, brokers: []string{"large", "medium"}, sql: []string{"large", "medium"}, all: true},
		{free: 9, brokers: []string{"large", "medium"}, sql: []string{"large", "medium"}, all: true},
		{free: 20, brokers: []string{"large", "medium"}, sql: []string{"large", "medium"}},
	} {
		r = r.next(1000, usage{free: step.free, queues: map[string]int64{"large": 540, "medium": 30, "small": 8}})
		if r.all != step.all || !slices.Equal(r.brokers, step.brokers) || !slices.Equal(r.sql, step.sql) {
			t.Errorf("%+v: got %+v", step, r)
		}
	}
}
