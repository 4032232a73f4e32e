//go:build long

package write_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// gathered returns a registry's samples by "name label…". A histogram gives its count, and
// its sum under "name_sum label…".
func gathered(t *testing.T, r *prometheus.Registry) map[string]float64 {
	t.Helper()
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			labels := ""
			for _, l := range m.GetLabel() {
				labels += " " + l.GetValue()
			}
			h := m.GetHistogram()
			out[f.GetName()+labels] = m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(h.GetSampleCount())
			if h != nil {
				out[f.GetName()+"_sum"+labels] = h.GetSampleSum()
			}
		}
	}
	return out
}

// Dedup results are counted by layer, and searched offsets by dedup cache mode.
func TestDeduplicationIsCounted(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	r := prometheus.NewRegistry()
	e := enginetest.Open(t, db, func(c *queen.Config) { c.Registry = r })
	var was map[string]float64
	moved := func(what string, want map[string]float64) {
		t.Helper()
		is := gathered(t, r)
		for name, now := range is {
			if !strings.HasPrefix(name, "queen_dedup_") || strings.HasPrefix(name, "queen_dedup_cache_bytes") ||
				strings.HasPrefix(name, "queen_dedup_probe_seconds_sum") {
				continue
			}
			if now-was[name] != want[name] {
				t.Errorf("%s: %s moved by %v, want %v", what, name, now-was[name], want[name])
			}
		}
		for name := range want {
			if _, ok := is[name]; !ok {
				t.Errorf("there is no %s", name)
			}
		}
		was = is
	}
	push := func(e *enginetest.Broker, ids ...string) {
		t.Helper()
		var msgs []queentype.Message
		for _, id := range ids {
			msgs = append(msgs, queentype.Message{Queue: "q", ID: []byte(id), Value: []byte("x")})
		}
		for _, p := range e.Push(t.Context(), msgs) {
			if p.Err != nil {
				t.Fatal(p.Err)
			}
		}
	}
	const verdicts, answers, offsets, seconds = "queen_dedup_verdicts_total", "queen_dedup_cache_answers_total", "queen_dedup_probe_offsets", "queen_dedup_probe_seconds"
	moved("nothing yet", nil)
	push(e, "a", "b", "a")
	moved("a new partition", map[string]float64{
		verdicts + " ledger new": 2, verdicts + " request duplicate": 1,
		answers + " vouched": 1, offsets + " vouched": 1, seconds + " vouched": 1,
		"queen_dedup_cache_partitions": 1, "queen_dedup_cache_hashes": 2,
	})
	push(e, "c", "b")
	moved("a suspect", map[string]float64{
		verdicts + " ledger new": 1, verdicts + " ledger duplicate": 1,
		answers + " suspect": 1, offsets + " suspect": 1, offsets + "_sum suspect": 2, seconds + " suspect": 1,
		"queen_dedup_cache_hashes": 1,
	})
	if s := was[seconds+"_sum suspect"]; s <= 0 {
		t.Errorf("a call took %v s", s)
	}
	createDedupTopic(t, e, "t", queentype.DedupSourceKey)
	wantBase(t, e, "t", keyed(t, logtest.CodecNone, "k", "l", "k"), 0)
	moved("records", map[string]float64{
		verdicts + " ledger new": 2, verdicts + " flush duplicate": 1,
		answers + " vouched": 1, offsets + " vouched": 1, seconds + " vouched": 1,
		"queen_dedup_cache_partitions": 1, "queen_dedup_cache_hashes": 2,
	})
	zero := 0
	if _, err := e.Configure(t.Context(), "off", queentype.OptionsPatch{DedupWindowSeconds: &zero}); err != nil {
		t.Fatal(err)
	}
	enginetest.PushOne(t, e, "off", "a")
	moved("without a window", map[string]float64{"queen_dedup_unchecked_total": 1})
	many := make([]string, 300)
	for i := range many {
		many[i] = fmt.Sprint("id-", i)
	}
	other := enginetest.Open(t, storetest.Open(t, db))
	push(other, many...)
	push(other, "d")
	push(e, "e") // leaves a gap in the dedup cache
	poll.Until(t, "the catch-up", func() bool { return e.DedupCache.Stats().CatchUps > 0 && e.DedupCache.Stats().Hashes == 3+2+300+1+1 })
	is := gathered(t, r)
	p, err := e.Catalog.EnsurePartition(t.Context(), "q", queentype.DefaultPartition)
	if err != nil {
		t.Fatal(err)
	}
	was = is
	e.DedupCache.Forget(p.ID)
	push(e, "d")
	poll.Until(t, "the hydration", func() bool { return e.DedupCache.Stats().Hydrations > 0 && e.DedupCache.Stats().Hashes == 3+2+300+1+1 })
	moved("after eviction", map[string]float64{
		verdicts + " ledger duplicate": 1,
		answers + " cold":              1, offsets + " cold": 1, offsets + "_sum cold": 305, seconds + " cold": 1,
		"queen_dedup_cache_hydrations_total": 1,
	})
	for _, name := range []string{"suppressed_partitions", "evictions_total", "bytes", "bytes_max"} {
		if _, ok := is["queen_dedup_cache_"+name]; !ok {
			t.Errorf("there is no queen_dedup_cache_%s", name)
		}
	}
}
