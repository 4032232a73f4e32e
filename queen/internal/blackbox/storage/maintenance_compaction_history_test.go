//go:build release

package storage_test

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Two brokers compact continuously during writes. A reader that starts from offset 0 must
// see each key's latest acknowledged value or a newer one, and no deleted key. As in
// Kafka, a reader must reach a tombstone before it expires.
func TestTheLatestValueIsReadableWhileTwoBrokersCompact(t *testing.T) {
	t.Parallel()
	t.Run("small reads", func(t *testing.T) {
		t.Parallel()
		testLatestWhileCompacting(t, 3_600_000, 2000)
	})
	t.Run("one read with expiring tombstones", func(t *testing.T) {
		t.Parallel()
		testLatestWhileCompacting(t, 0, 16<<20)
	})
}

func testLatestWhileCompacting(t *testing.T, tombstoneRetentionMs int64, readBytes int) {
	db := storetest.Isolated(t)
	fast := func(c *queen.Config) { c.CompactKeysMax = 20 }
	brokers := []*enginetest.Broker{enginetest.Open(t, db, fast), enginetest.Open(t, storetest.Open(t, db), fast)}
	enginetest.CompactedTopic(t, brokers[0], "t", func(o *queentype.QueueOptions) { o.TombstoneRetentionMs = tombstoneRetentionMs })
	const keys, writes = 40, 200

	m := &latestModel{acked: map[string]int{}, tried: map[string][]int{}}
	var work, background sync.WaitGroup
	stop := make(chan struct{})
	for i := range 2 {
		work.Go(func() {
			rnd := rand.New(rand.NewPCG(7, uint64(i)))
			for n := 1; n <= writes; n++ {
				key := fmt.Sprintf("%d-%d", i, rnd.IntN(keys/2)) // one writer per key, so the order is known
				p, number := enginetest.KeyValue(key, strconv.Itoa(n)), n
				if rnd.IntN(4) == 0 {
					p.Value, number = "", -n
				}
				codec := int8(rnd.IntN(len(record.CodecNames)))
				m.try(key, number)
				if _, err := brokers[i].Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("t", 0), Batch: enginetest.PairsBatch(t, codec, p)}})[0].Result(t.Context()); err != nil {
					t.Error(err)
					return
				}
				m.ack(key, number)
			}
		})
	}
	for _, e := range brokers {
		background.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				if err := e.Compactor.CompactOnce(t.Context(), enginetest.AnyPartition); err != nil {
					t.Error(err)
					return
				}
			}
		})
		background.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				want := m.now()
				m.check(t, latestOf(t, e, readBytes), want)
			}
		})
	}
	work.Wait()
	close(stop)
	background.Wait()
	if t.Failed() {
		return
	}
	for _, e := range brokers {
		m.check(t, latestOf(t, e, readBytes), m.now())
	}
	// One more segment makes all earlier segments eligible.
	enginetest.AppendPairs(t, brokers[0], "t", enginetest.KeyValue("end", "1"))
	enginetest.CompactNow(t, brokers[0])
	expireTombstones(t, db)
	enginetest.CompactNow(t, brokers[1])
	brokers[1].LogCache.InvalidateAll()
	m.check(t, latestOf(t, brokers[1], readBytes), m.now())
	alive := 1
	for _, n := range m.now() {
		if n > 0 {
			alive++
		}
	}
	if records := enginetest.Contents(t, brokers[1], "t"); len(records) != alive {
		t.Errorf("%d records are left, want %d: the latest of each key that is not deleted: %q", len(records), alive, records)
	}
}

// latestOf reads a partition from its start, and builds the map a consumer would.
func latestOf(t *testing.T, e *enginetest.Broker, readBytes int) map[string]int {
	got := map[string]int{}
	for offset := int64(0); ; {
		a, err := e.Read(t.Context(), queentype.ReadRequest{
			Items:    []queentype.ReadItem{{Partition: enginetest.At("t", 0), Offset: offset, MaxBytes: readBytes, CurrentEpoch: -1, LastFetchedEpoch: -1}},
			MaxBytes: readBytes,
		})
		if err != nil || a[0].Err != nil {
			t.Errorf("read at %d: %v, %v", offset, err, a[0].Err)
			return got
		}
		if len(a[0].Batches) == 0 {
			if offset < a[0].HighWatermark {
				t.Errorf("nothing at %d, the log ends at %d", offset, a[0].HighWatermark)
			}
			return got
		}
		for _, b := range a[0].Batches {
			base := int64(binary.BigEndian.Uint64(b))
			if err := record.Each(b, 1<<20, func(r record.Record) error {
				if base+int64(r.OffsetDelta) < offset {
					return nil
				}
				n, err := strconv.Atoi(string(r.Value))
				if r.Value == nil {
					delete(got, string(r.Key))
					return nil
				}
				got[string(r.Key)] = n
				return err
			}); err != nil {
				t.Error(err)
				return got
			}
			offset = record.LastOffset(b) + 1
		}
	}
}

// latestModel tracks the values that a reader may see. A key's values ascend, and a
// negative value is a tombstone.
type latestModel struct {
	mu    sync.Mutex
	acked map[string]int   // the newest acknowledged
	tried map[string][]int // all that were sent
}

func (m *latestModel) try(key string, n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.tried[key] = append(m.tried[key], n)
}

func (m *latestModel) ack(key string, n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.acked[key] = n
}

func (m *latestModel) now() map[string]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.acked)
}

// check verifies that a reader saw, for each key, the write acknowledged before it started
// or a later write.
func (m *latestModel) check(t *testing.T, got, before map[string]int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for key, n := range before {
		g, ok := got[key]
		if n < 0 && !ok {
			continue // deleted
		}
		i := slices.Index(m.tried[key], n)
		if !slices.ContainsFunc(m.tried[key][i:], func(later int) bool { return ok && later == g || !ok && later < 0 }) {
			t.Errorf("%s is %d (found: %v), but %d was acknowledged earlier; writes: %v", key, g, ok, n, m.tried[key])
		}
	}
}
