//go:build clients && bench

package migrate

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"time"

	"queenmq/cmd/queen/bench"
	"queenmq/compat/internal/harness"
	"queenmq/compat/kafkanode"
)

const (
	backlogTopic                   = "backlog"
	backlogPartitions, recordBytes = 12, 1024
)

// TestMirrorRate measures the table mirror of compat/report. Its first pair only warms up the JVMs.
func TestMirrorRate(t *testing.T) {
	megabytes, rounds := setting(t, "MIRROR_RATE_MB", "500"), setting(t, "MIRROR_ROUNDS", "4")
	needDisk(t, 3*megabytes)
	cfg := kafkanode.AsShipped()
	cfg.StopTimeout = waitMax
	node := startNode(t, cfg)
	maker, records := startMirrorMaker(t, node.Addr), int64(megabytes)*1e6/recordBytes
	connect(t, node.Addr).writeBacklog(records)

	mirror := copier{t: t, name: "mirror", source: node.Addr, records: records, copy: func(m *migration) (began, ended time.Time, counted int64) {
		began = time.Now()
		m.copyOnce()
		return began, time.Now(), records
	}}
	other := mirror
	other.name, other.copy = "MirrorMaker", func(m *migration) (began, ended time.Time, counted int64) {
		// The time starts when the first records have arrived, which leaves out the start of the connector and its tasks.
		m.queen.create(backlogTopic, backlogPartitions)
		defer maker.copy(m.t, backlogTopic, m.queen.addr)()
		first := m.queen.awaitStored(maker.process, 1)
		if first > records/2 {
			m.t.Fatalf("%d of %d records arrived at once; raise MIRROR_RATE_MB", first, records)
		}
		began = time.Now()
		m.queen.awaitStored(maker.process, records)
		return began, time.Now(), records - first
	}
	out, err := bench.Run(t.Context(), bench.Plan{Rounds: rounds, Discard: 1}, mirror, other)
	check(t, err)
	harness.Figure(t, "Copy a backlog of 1024 B random", "%.0f MB/s, or %.2f (%.2f–%.2f) of MirrorMaker 2's %.0f MB/s", out.A.Median.BytesPerSecond/1e6,
		out.Ratio.Throughput, out.Ratio.ThroughputSpread.Min, out.Ratio.ThroughputSpread.Max, out.B.Median.BytesPerSecond/1e6)
}

// copier is a side that copies the whole backlog to a new broker in each round.
type copier struct {
	t            *testing.T
	name, source string
	records      int64
	copy         func(*migration) (began, ended time.Time, counted int64)
}

func (c copier) Name() string                { return c.name }
func (copier) Clients() int                  { return 1 }
func (copier) Prepare(context.Context) error { return nil }
func (copier) Close(context.Context) error   { return nil }

func (copier) Verify(context.Context) (bench.Verified, error) {
	return bench.Verified{}, errors.ErrUnsupported // each round checks itself
}

// Round is a subtest, whose end removes the broker.
func (c copier) Round(_ context.Context, _ bench.Times, meter *bench.Meter) error {
	passed := c.t.Run(c.name, func(t *testing.T) {
		m := newMigration(t, c.source, startBroker(t), backlogTopic)
		syscall.Sync()
		began, ended, counted := c.copy(m)
		meter.Measure(began, ended)
		meter.Shard(0).Answered(time.Time{}, began, int(counted), int(counted)*recordBytes)
		if got := m.queen.stored(); got != c.records {
			t.Fatalf("Queen has %d records, want %d", got, c.records)
		}
	})
	if !passed {
		return errors.New("the copy has failed")
	}
	return nil
}
