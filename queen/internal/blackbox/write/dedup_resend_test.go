//go:build release

package write_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// resend is a way to send ids to one partition twice.
type resend struct {
	name     string
	options  func(*queentype.QueueOptions)
	cold     bool // another broker gets the resend
	cacheOff bool
	shuffled bool
	partial  bool // every other id of the resend is new
}

var resends = []resend{
	{name: "warm"},
	{name: "partial", partial: true},
	{name: "shuffled", shuffled: true},
	{name: "cold", cold: true},
	{name: "cache-off", cacheOff: true},
	{name: "cache-off-shuffled", cacheOff: true, shuffled: true},
	{name: "queue-scope", options: queueWide},
	{name: "queue-scope-partial", options: queueWide, partial: true},
	{name: "until-completed", options: untilCompleted},
	{name: "compacted", options: func(o *queentype.QueueOptions) { o.CleanupCompact = true }},
}

// run sends count messages of 100 bytes twice, in requests of 5,000. It passes each of the two sends to measure.
func (r resend) run(t testing.TB, db *store.DB, kafka bool, count int, measure func(again bool, send func())) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	open := func() *enginetest.Broker {
		return enginetest.Open(t, db, func(c *queen.Config) { c.DedupCacheOff = r.cacheOff })
	}
	e, q := open(), queentype.NewQueue{Name: fmt.Sprint("t", topicCount.Add(1)), Partitions: 1, Options: queentype.TopicOptions()}
	headerIDs(&q.Options)
	if r.options != nil {
		r.options(&q.Options)
	}
	must(enginetest.ErrorOf(e.CreateQueue(t.Context(), q)))
	if q.Options.DedupUntilCompleted { // create a group
		must(enginetest.ErrorOf(e.Pop(t.Context(), queentype.PopRequest{Queue: q.Name, Group: "workers", Batch: 1})))
	}
	ids := make([]int, count)
	for i := range ids {
		ids[i] = i
	}
	measure(false, idSender(t, e, q.Name, kafka, ids, 0))
	if q.Options.CleanupCompact {
		enginetest.CompactNow(t, e)
	}
	if r.cold {
		must(e.Close(t.Context()))
		e = open()
	}
	for i := 1; r.partial && i < count; i += 2 {
		ids[i] += count
	}
	if r.shuffled {
		rand.Shuffle(count, func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	}
	measure(true, idSender(t, e, q.Name, kafka, ids, count))
	must(e.Close(t.Context()))
}

// idSender encodes the requests for ids, and returns a function that sends them in turn. It expects that each id
// below stored is a duplicate, whose original has the id as its offset.
func idSender(t testing.TB, e *enginetest.Broker, topic string, kafka bool, ids []int, stored int) func() {
	var requests []func()
	noise := rand.NewChaCha8([32]byte{})
	for part := range slices.Chunk(ids, 5000) {
		var records []kmsg.Record
		var msgs []queentype.Message
		for i, n := range part {
			id, value := fmt.Append(nil, n), make([]byte, 100)
			_, _ = noise.Read(value)
			records = append(records, kmsg.Record{OffsetDelta: int32(i), Key: id, Value: value, Headers: []kmsg.Header{{Key: "id", Value: id}}})
			msgs = append(msgs, queentype.Message{Queue: topic, Key: id, Value: value, ID: id})
		}
		if kafka {
			item := queentype.AppendItem{Partition: enginetest.At(topic, 0), Batch: logtest.EncodeBatch(t, logtest.CodecNone, records, nil)}
			requests = append(requests, func() {
				got, err := e.Append(t.Context(), []queentype.AppendItem{item})[0].Result(t.Context())
				if err != nil || slices.Max(part) < stored && got.BaseOffset != int64(part[0]) {
					t.Fatalf("the batch from id %d: %+v, %v", part[0], got, err)
				}
			})
			continue
		}
		requests = append(requests, func() {
			for i, got := range e.Push(t.Context(), msgs) {
				if old := part[i] < stored; got.Err != nil || old != (got.Status == queentype.Duplicate) || old && got.Offset != int64(part[i]) {
					t.Fatalf("id %d: %+v", part[i], got)
				}
			}
		})
	}
	return func() {
		for _, send := range requests {
			send()
		}
	}
}

func TestEachKindOfLargeResendFindsItsOriginals(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	for _, r := range resends {
		t.Run(r.name, func(t *testing.T) {
			for _, kafka := range []bool{true, false} {
				r.run(t, db, kafka, 6000, func(_ bool, send func()) { send() })
			}
		})
	}
}

// BenchmarkResend compares a resend of 100,000 ids with their first send. It calls the engine, so neither time
// includes a client or a listener.
func BenchmarkResend(b *testing.B) {
	db := storetest.OpenConfig(b, storetest.NewServerOnDisk(b).Config(b, func(*store.Config) {}))
	for _, r := range resends {
		for _, protocol := range []string{"kafka", "http"} {
			b.Run(r.name+"/"+protocol, func(b *testing.B) {
				ms := map[bool]float64{}
				for b.Loop() {
					r.run(b, db, protocol == "kafka", 100_000, func(again bool, send func()) {
						start := time.Now()
						send()
						ms[again] += time.Since(start).Seconds() * 1000
					})
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(ms[false]/float64(b.N), "first-ms")
				b.ReportMetric(ms[true]/float64(b.N), "resend-ms")
				b.ReportMetric(ms[true]/ms[false], "resend/first")
			})
		}
	}
}
