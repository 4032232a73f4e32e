//go:build soak

package soak

import (
	"cmp"
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"queenmq/compat/internal/harness"
	"queenmq/store/storetest"
)

const (
	sampleEvery = 10 * time.Second
	// judgedFrom is the shortest run whose first half covers the warm-up. Call results, leases and the
	// id index are kept for 15 minutes, and their tables then need a few rounds of autovacuum.
	judgedFrom = time.Hour
)

func TestMain(m *testing.M) { harness.RunTests(m) }

func TestEverythingLevelsOff(t *testing.T) {
	length, err := time.ParseDuration(cmp.Or(os.Getenv("SOAK_TIME"), "1h"))
	must(t, err)
	// The load uses several times these numbers, so the counters wrap around early in the run.
	seconds := uint32(length.Seconds())
	pg := startDatabase(t, storetest.Counters{TransactionID: 1000 + 20*seconds, MultiXactID: 1 + seconds/20, MemberOffset: 1 + seconds/5})
	cluster := startServers(t, pg.URL)
	before := pg.Counters(t)
	s := soak(t, cluster, length)
	after := pg.Counters(t)

	for _, c := range []struct {
		name          string
		before, after uint32
	}{
		{"transaction ids", before.TransactionID, after.TransactionID},
		{"multixact ids", before.MultiXactID, after.MultiXactID},
		{"multixact members", before.MemberOffset, after.MemberOffset},
	} {
		used := float64(c.after - c.before)
		t.Logf("%s: from %d to %d, %.2f a second, %.3f a message", c.name, c.before, c.after, used/length.Seconds(), used/float64(s.messages.Load()))
		if c.after >= c.before {
			t.Errorf("%s did not wrap around", c.name)
		}
	}
	// This reads every row's transaction ids and multixacts, from both sides of the wraparound.
	pg.Run(t, nil, "vacuumdb", "--freeze", "--disable-page-skipping")

	table, growing := report(s.series)
	t.Logf("%d messages in %s\n%s", s.messages.Load(), length, table)
	switch {
	case length < judgedFrom:
		t.Logf("growth is not judged in a run shorter than %s", judgedFrom)
	case len(growing) > 0:
		t.Errorf("still growing in the last quarter: %s", strings.Join(growing, ", "))
	}
}

// soak runs the load on a cluster, checks that every message is consumed, and returns the samples.
func soak(t *testing.T, cluster servers, length time.Duration) *sampler {
	csv := io.Discard
	if path := os.Getenv("SOAK_SAMPLES"); path != "" {
		f, err := os.Create(path)
		must(t, err)
		t.Cleanup(func() { must(t, f.Close()) })
		csv = f
	}
	l := startLoad(t, cluster)
	s := &sampler{load: l, start: time.Now(), csv: csv, series: map[measure][]float64{}}
	l.writers.every(sampleEvery, "sample", func(ctx context.Context, _ int) error { return s.sample(ctx) })
	select {
	case <-time.After(length):
	case <-l.writers.ctx.Done():
		t.Errorf("stopped after %d errors", errorsMax)
	}
	l.finish()
	return s
}
