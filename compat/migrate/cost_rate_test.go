//go:build clients && bench

package migrate

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/bench"
	"queenmq/compat/internal/harness"
	"queenmq/compat/kafkanode"
)

// Each turn copies the same backlog to a new broker. The sides alternate (A B B A), and the first pair
// only warms up the JVMs.
func TestMirrorRate(t *testing.T) {
	megabytes, rounds := setting(t, "MIRROR_RATE_MB", "500"), setting(t, "MIRROR_ROUNDS", "4")
	needDisk(t, 6*megabytes)
	cfg := kafkanode.AsShipped()
	cfg.StopTimeout = waitMax
	node := startNode(t, cfg)
	kafka, maker := connect(t, node.Addr), startMirrorMaker(t, node.Addr)
	codecs := map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "lz4": kgo.Lz4Compression()}

	for i, load := range []struct {
		name, compression string
		kind              bench.PayloadKind
		size, megabytes   int
	}{
		{"1024 B random", "none", bench.Random, 1024, megabytes},
		{"1024 B JSON", "none", bench.JSON, 1024, megabytes},
		{"100 B JSON in lz4", "lz4", bench.JSON, 100, max(1, megabytes/2)},
	} {
		payload, err := bench.NewPayload(load.kind, load.size, uint64(time.Now().UnixNano()))
		check(t, err)
		b := backlog{topics: 1, partitions: 12, megabytes: load.megabytes, size: load.size, fill: payload.Fill, codec: codecs[load.compression]}
		topic := b.write(kafka, fmt.Sprint("load", i, "-"))[0]

		var mirrorRates, makerRates, ratios []float64
		for round := range rounds + 1 {
			var rates [2]float64
			for _, side := range []int{round % 2, 1 - round%2} {
				ok := t.Run(fmt.Sprint(load.name, "/", round, "/", []string{"mirror", "MirrorMaker"}[side]), func(t *testing.T) {
					m := newMigration(t, node.Addr, startBroker(t), topic)
					syscall.Sync()
					if side == 0 {
						rates[side] = m.mirrorRate(b.records())
					} else {
						rates[side] = m.mirrorMakerRate(maker, topic, load.compression, b.records())
					}
					if got := m.queen.stored(topic); got != b.records() {
						t.Fatalf("Queen has %d records, want %d", got, b.records())
					}
					t.Logf("%.0f records/s", rates[side])
				})
				if !ok {
					return
				}
			}
			if round > 0 {
				mirrorRates, makerRates, ratios = append(mirrorRates, rates[0]), append(makerRates, rates[1]), append(ratios, rates[0]/rates[1])
			}
		}
		toMB := float64(load.size) / 1e6
		harness.Figure(t, fmt.Sprintf("Copy %d MB of %s", load.megabytes, load.name), "%.0f MB/s, or %.2f (%.2f–%.2f) of MirrorMaker 2's %.0f MB/s",
			median(mirrorRates)*toMB, median(ratios), slices.Min(ratios), slices.Max(ratios), median(makerRates)*toMB)
		if median(ratios) < 1 {
			harness.OverLimit(t, "the mirror is slower than MirrorMaker 2")
		}
	}
}

// mirrorRate returns records per second for the whole command, from its start to its exit.
func (m *migration) mirrorRate(records int64) float64 {
	began := time.Now()
	m.copyOnce()
	return float64(records) / time.Since(began).Seconds()
}

// mirrorMakerRate returns records per second from the moment when the first records have arrived,
// which leaves out the start of the connector and its tasks.
func (m *migration) mirrorMakerRate(maker *mirrorMaker, topic, compression string, records int64) float64 {
	const interval = 50 * time.Millisecond
	m.queen.create(topic, len(m.kafka.extents(topic)))
	defer maker.copy(m.t, topic, m.queen.addr, compression)()
	first := m.queen.awaitStored(maker.process, 1, interval, topic)
	if first > records/2 {
		m.t.Fatalf("%d of %d records arrived at once; raise MIRROR_RATE_MB", first, records)
	}
	began := time.Now()
	m.queen.awaitStored(maker.process, records, interval, topic)
	return float64(records-first) / time.Since(began).Seconds()
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
