//go:build long

package txncheck

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCheckFindsEachAnomaly(t *testing.T) {
	t.Parallel()
	now := time.Unix(100, 0)
	a, x, y := Read{Record{0, "a"}, "in", now}, Read{Record{2, "x"}, "out", now}, Read{Record{3, "y"}, "out", now}
	txn := func(name string, change func(*Txn)) func(History, Log) {
		return func(h History, _ Log) {
			t := h.Txns[name]
			change(&t)
			h.Txns[name] = t
		}
	}
	reads := func(rs ...Read) func(History, Log) { return func(h History, _ Log) { h.Readers["reader"] = rs } }
	output := func(rs ...Record) func(History, Log) { return func(_ History, l Log) { l["out"] = rs } }
	for want, damage := range map[string]func(History, Log){
		"":                            func(History, Log) {},
		"aborted read (G1a): reader":  reads(a, Read{Record{0, "w"}, "out", now}, x, y),
		"aborted read (G1a): the log": txn("copy", func(t *Txn) { t.Outcome = Aborted }),
		"precommitted read":           txn("copy", func(t *Txn) { t.CommitAt = now.Add(1) }),
		"circular":                    txn("feed", func(t *Txn) { t.Reads = []Read{x} }),
		"lost write":                  txn("attempt", func(t *Txn) { t.Outcome = Committed }),
		"unprocessed input":           txn("copy", func(t *Txn) { t.Reads = nil }),
		"torn transaction":            output(x.Record),
		"duplicate: y is stored":      output(x.Record, y.Record, Record{4, "y"}),
		"duplicate: a was consumed":   output(Record{0, "w"}, x.Record, y.Record),
		"unexpected record":           output(x.Record, y.Record, Record{4, "z"}),
		"inconsistent offsets":        output(x.Record, Record{4, "y"}),
		"nonmonotonic poll":           reads(a, x, y, y),
		"skipped poll":                reads(a, y),
		"unseen write":                reads(a, x),
	} {
		h := History{Readers: map[string][]Read{"reader": {a, x, y}}, Txns: map[string]Txn{
			"feed":    {Writes: []string{"a"}, Outcome: Committed},
			"attempt": {Reads: []Read{a}, Writes: []string{"w"}, Outcome: Unknown},
			"copy":    {Reads: []Read{a}, Writes: []string{"x", "y"}, Outcome: Unknown},
		}}
		log := Log{"in": {a.Record}, "out": {x.Record, y.Record}}
		damage(h, log)
		got := Check(h, log, func(p string) bool { return p == "in" })
		if slices.ContainsFunc(got, func(s string) bool { return strings.HasPrefix(s, want) }) != (want != "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
