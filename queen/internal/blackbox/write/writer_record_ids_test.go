//go:build long

package write_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// keyed returns a batch with one record per key ("" is null). Each value identifies its
// record.
func keyed(t *testing.T, codec int8, keys ...string) []byte {
	t.Helper()
	return logtest.EncodeBatch(t, codec, keyedRecords(keys), nil)
}

func keyedRecords(keys []string) []kmsg.Record {
	var records []kmsg.Record
	for i, k := range keys {
		r := kmsg.Record{OffsetDelta: int32(i), Value: fmt.Appendf(nil, "%s@%d", k, i), TimestampDelta64: int64(10 * i)}
		if k != "" {
			r.Key = []byte(k)
		}
		records = append(records, r)
	}
	return records
}

// sequenced is keyed as an idempotent producer sends it.
func sequenced(t *testing.T, sequence int32, keys ...string) []byte {
	t.Helper()
	return logtest.EncodeBatch(t, logtest.CodecNone, keyedRecords(keys), func(b *kmsg.RecordBatch) {
		b.ProducerID, b.ProducerEpoch, b.FirstSequence = 7, 0, sequence
	})
}

// createDedupTopic creates a topic with one partition and a dedup source.
func createDedupTopic(t *testing.T, e *enginetest.Broker, name, source string, change ...func(*queentype.QueueOptions)) {
	t.Helper()
	o := queentype.TopicOptions()
	o.DedupSource, o.DedupWindowSeconds = source, 3600
	for _, f := range change {
		f(&o)
	}
	if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: name, Partitions: 1, Options: o}); err != nil {
		t.Fatal(err)
	}
}

// storedRecords lists the stored records as "offset value".
func storedRecords(t *testing.T, e *enginetest.Broker, queue string) []string {
	t.Helper()
	var out []string
	for _, m := range enginetest.FetchAll(t, e, queue, "0") {
		out = append(out, fmt.Sprintf("%d %s", m.Offset, m.Value))
	}
	return out
}

func wantPlaces(t *testing.T, e *enginetest.Broker, queue string, want ...string) {
	t.Helper()
	if got := storedRecords(t, e, queue); !slices.Equal(got, want) {
		t.Fatalf("stored %q, want %q", got, want)
	}
}

func wantBase(t *testing.T, e *enginetest.Broker, queue string, batch []byte, want int64) {
	t.Helper()
	if got := enginetest.AppendBatch(t, e, enginetest.At(queue, 0), batch); got.BaseOffset != want {
		t.Fatalf("base offset %d, want %d", got.BaseOffset, want)
	}
}

// inEachMode runs f with the dedup cache on and off.
func inEachMode(t *testing.T, f func(t *testing.T, r *fixture)) {
	for name, mode := range map[string]func(*queen.Config){
		"cache on":  func(*queen.Config) {},
		"cache off": func(c *queen.Config) { c.DedupCacheOff = true },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			f(t, &fixture{Broker: enginetest.Open(t, db, mode), t: t, db: db, pool: storetest.Pool(t, db), mode: mode})
		})
	}
}

func TestRecordWhoseKeyIsStoredIsDropped(t *testing.T) {
	t.Parallel()
	inEachMode(t, func(t *testing.T, r *fixture) {
		createDedupTopic(t, r.Broker, "t", queentype.DedupSourceKey)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "a", "b"), 0)
		// Dropped records leave gaps, so stored record i is still at base + i.
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "b", "c", "a", "d"), 2)
		wantPlaces(t, r.Broker, "t", "0 a@0", "1 b@1", "3 c@1", "5 d@3")
		r.reopen()
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "x", "d"), 6)
		wantPlaces(t, r.Broker, "t", "0 a@0", "1 b@1", "3 c@1", "5 d@3", "6 x@0")
		if m := enginetest.FetchAll(t, r.Broker, "t", "0")[2]; string(m.TransactionID) != "c" {
			t.Fatalf("transactionId %q, want the key", m.TransactionID)
		}
	})
}

func TestRecordsWithoutKeyAreAllStored(t *testing.T) {
	t.Parallel()
	inEachMode(t, func(t *testing.T, r *fixture) {
		createDedupTopic(t, r.Broker, "t", queentype.DedupSourceKey)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "", "", "a"), 0)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "", "a", ""), 3)
		wantPlaces(t, r.Broker, "t", "0 @0", "1 @1", "2 a@2", "3 @0", "5 @2")
		if m := enginetest.FetchAll(t, r.Broker, "t", "0")[0]; string(m.TransactionID) != m.ID.String() {
			t.Fatalf("transactionId %q, want the message id %s", m.TransactionID, m.ID)
		}
	})
}

func TestRepeatedKeyInABatchIsStoredOnce(t *testing.T) {
	t.Parallel()
	inEachMode(t, func(t *testing.T, r *fixture) {
		createDedupTopic(t, r.Broker, "t", queentype.DedupSourceKey)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "a", "a", "b", "a"), 0)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "b", "c", "c"), 3)
		wantPlaces(t, r.Broker, "t", "0 a@0", "2 b@2", "4 c@1")
		if got, err := r.Read(t.Context(), queentype.ReadRequest{Items: []queentype.ReadItem{{Partition: enginetest.At("t", 0), CurrentEpoch: -1, LastFetchedEpoch: -1}}, MaxBytes: 1}); err != nil || got[0].HighWatermark != 5 {
			t.Fatalf("high watermark %d, %v; want 5", got[0].HighWatermark, err)
		}
	})
}

// The fetch starts in a gap at the end of the last cached batch. Release 0.4.0 left one for dropped
// duplicates, and a mirror can still copy one.
func TestFetchContinuesAfterGaps(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	m := mirrored{enginetest.StoredLog{T: t, Broker: e}}
	enginetest.CreateTopic(t, e, "t", 1)
	m.Must(m.begin("t"))
	m.store(item(0, 3, logtest.EncodeBatch(t, logtest.CodecNone, keyedRecords([]string{"a", "b"}), func(b *kmsg.RecordBatch) { b.LastOffsetDelta = 2 })))
	m.promote()
	fetch := func(wait time.Duration) queentype.Fetched {
		t.Helper()
		f, err := e.Fetch(t.Context(), queentype.FetchRequest{
			Items:    []queentype.FetchItem{{Queue: "t", Partition: "0", Offset: 2, MaxBytes: 1}},
			MinBytes: 1, MaxBytes: 1, MaxWait: wait,
		})
		if err != nil || f[0].Err != nil {
			t.Fatal(err, f[0].Err)
		}
		return f[0]
	}
	if f := fetch(time.Millisecond); len(f.Messages) != 0 || f.HighWatermark != 3 {
		t.Fatalf("%+v, want nothing, and the end at 3", f)
	}
	got := make(chan queentype.Fetched)
	go func() { got <- fetch(time.Minute) }()
	e.UntilWaiting(t)
	wantBase(t, e, "t", keyed(t, logtest.CodecNone, "c"), 3)
	if f := <-got; len(f.Messages) != 1 || f.Messages[0].Offset != 3 {
		t.Fatalf("%+v, want the message after the gap", f)
	}
	if f := fetch(0); len(f.Messages) != 1 || f.Messages[0].Offset != 3 {
		t.Fatalf("%+v, want the message after the gap at once", f)
	}
}

func TestLastMatchingHeaderIsTheID(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	createDedupTopic(t, e, "t", "header:order")
	batch := func(headers ...kmsg.Header) []byte {
		return logtest.EncodeBatch(t, logtest.CodecNone, []kmsg.Record{{Key: []byte("same"), Value: []byte("v"), Headers: headers}}, nil)
	}
	h := func(name, value string) kmsg.Header { return kmsg.Header{Key: name, Value: []byte(value)} }
	wantBase(t, e, "t", batch(h("other", "1"), h("order", "2"), h("order", "1")), 0)
	wantBase(t, e, "t", batch(h("order", "2")), 1)
	wantBase(t, e, "t", batch(h("order", "1")), 0)
	wantBase(t, e, "t", batch(h("Order", "1")), 2) // names are exact; without one the id is generated
	wantBase(t, e, "t", batch(h("Order", "1")), 3)
	wantBase(t, e, "t", batch(kmsg.Header{Key: "order"}), 4) // null is no id …
	wantBase(t, e, "t", batch(kmsg.Header{Key: "order"}), 5)
	if n := len(enginetest.FetchAll(t, e, "t", "0")); n != 6 {
		t.Fatalf("%d records, want 6", n)
	}
	pushed := e.Push(t.Context(), []queentype.Message{{
		Queue: "t", Partition: "0", Value: []byte("1"), Headers: []queentype.Header{{Key: "order", Value: []byte("3")}, {Key: "order", Value: []byte("2")}},
	}})
	equal(t, "a push with the header twice", pushedText(pushed), "duplicate 0@1")
}

func TestBatchOfDuplicatesReturnsTheFirstOriginal(t *testing.T) {
	t.Parallel()
	inEachMode(t, func(t *testing.T, r *fixture) {
		createDedupTopic(t, r.Broker, "t", queentype.DedupSourceKey)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "x", "a", "b"), 0)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "b", "a", "b"), 2)
		// An idempotent producer's sequence advances, and its retries are recognized.
		wantBase(t, r.Broker, "t", sequenced(t, 0, "c"), 3)
		wantBase(t, r.Broker, "t", sequenced(t, 1, "a", "b"), 1)
		wantBase(t, r.Broker, "t", sequenced(t, 3, "d", "a"), 4)
		wantBase(t, r.Broker, "t", sequenced(t, 5, "e"), 5)
		r.reopen()
		wantBase(t, r.Broker, "t", sequenced(t, 1, "a", "b"), 1)
		wantBase(t, r.Broker, "t", sequenced(t, 3, "d", "a"), 4)
		wantPlaces(t, r.Broker, "t", "0 x@0", "1 a@1", "2 b@2", "3 c@0", "4 d@0", "5 e@0")
		_, err := r.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("t", 0), Batch: sequenced(t, 9, "a")}})[0].Result(t.Context())
		if !errors.Is(err, queentype.ErrOutOfOrderSequence) {
			t.Fatalf("a gap in the sequence, with a known key: %v", err)
		}
	})
}

func TestDuplicatesAreDroppedFromEveryCodec(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	for _, codec := range logtest.AllCodecs {
		t.Run(fmt.Sprintf("codec=%d", codec), func(t *testing.T) {
			name := fmt.Sprint("t", codec)
			createDedupTopic(t, e, name, queentype.DedupSourceKey)
			wantBase(t, e, name, keyed(t, codec, "a", "b", "c"), 0)
			wantBase(t, e, name, keyed(t, codec, "d", "a", "e", "d", "f"), 3)
			wantPlaces(t, e, name, "0 a@0", "1 b@1", "2 c@2", "3 d@0", "5 e@2", "7 f@4")
			got, err := e.Read(t.Context(), queentype.ReadRequest{Items: []queentype.ReadItem{{Partition: enginetest.At(name, 0), Offset: 3, CurrentEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20}}, MaxBytes: 1 << 20})
			if err != nil || len(got[0].Batches) != 1 {
				t.Fatalf("%d batches, %v", len(got[0].Batches), err)
			}
			// Decode the remaining records with an independent implementation.
			var b kmsg.RecordBatch
			if err := b.ReadFrom(got[0].Batches[0]); err != nil {
				t.Fatal(err)
			}
			if b.NumRecords != 3 || b.LastOffsetDelta != 4 || b.FirstOffset != 3 || b.MaxTimestamp != 1040 || b.FirstTimestamp != 1000 {
				t.Fatalf("%d records to delta %d at %d, newest %d", b.NumRecords, b.LastOffsetDelta, b.FirstOffset, b.MaxTimestamp)
			}
			if string(logtest.Seal(slices.Clone(got[0].Batches[0]))) != string(got[0].Batches[0]) {
				t.Fatal("wrong length or CRC")
			}
		})
	}
}

func TestBatchesInOneFlushDropEachOthersKeys(t *testing.T) {
	t.Parallel()
	inEachMode(t, func(t *testing.T, r *fixture) {
		createDedupTopic(t, r.Broker, "t", queentype.DedupSourceKey)
		enginetest.AppendBatch(t, r.Broker, enginetest.At("t", 0), keyed(t, logtest.CodecNone, "k0"))
		// While one flush is in flight, the other batches join the next.
		var items []queentype.AppendItem
		for i := range 200 {
			items = append(items, queentype.AppendItem{Partition: enginetest.At("t", 0), Batch: keyed(t, logtest.CodecNone, fmt.Sprintf("k%d", i/2), fmt.Sprintf("k%d", i))})
		}
		pending := r.Append(t.Context(), items)
		base := make([]int64, len(pending))
		for i, p := range pending {
			res, err := p.Result(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			base[i] = res.BaseOffset
		}
		at := map[string]int64{} // the offset of each key
		for _, m := range enginetest.FetchAll(t, r.Broker, "t", "0") {
			if o, twice := at[string(m.Key)]; twice {
				t.Fatalf("%s is stored at %d and %d", m.Key, o, m.Offset)
			}
			at[string(m.Key)] = m.Offset
		}
		if len(at) != 200 {
			t.Fatalf("%d keys stored, want 200", len(at))
		}
		for i, b := range base {
			second := fmt.Sprintf("k%d", i)
			if b+1 == at[second] {
				continue // stored by this very batch
			}
			if first := at[fmt.Sprintf("k%d", i/2)]; b != first && at[second] >= b {
				t.Fatalf("batch %d returned %d; its keys are at %d and %d", i, b, first, at[second])
			}
		}
	})
}

func TestKafkaAndHTTPShareIDs(t *testing.T) {
	t.Parallel()
	inEachMode(t, func(t *testing.T, r *fixture) {
		createDedupTopic(t, r.Broker, "t", queentype.DedupSourceKey)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "x", "a"), 0)
		push := func(id string) queentype.Pushed {
			t.Helper()
			p := r.Push(t.Context(), []queentype.Message{{Queue: "t", Partition: "0", ID: []byte(id), Value: []byte("1")}})[0]
			if p.Err != nil {
				t.Fatal(p.Err)
			}
			return p
		}
		first := enginetest.FetchAll(t, r.Broker, "t", "0")[1]
		r.want(push("a"), queentype.Duplicate, queentype.Pushed{MessageID: first.ID, Offset: 1})
		r.want(push("b"), queentype.Queued, queentype.Pushed{})
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "b"), 2)
		// A generated id sent back as a key.
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, ""), 3)
		minted := enginetest.FetchAll(t, r.Broker, "t", "0")[3]
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "c", minted.ID.String()), 4)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, minted.ID.String()), 3)
		r.want(push(minted.ID.String()), queentype.Duplicate, queentype.Pushed{MessageID: minted.ID, Offset: 3})
		if n := len(enginetest.FetchAll(t, r.Broker, "t", "0")); n != 5 {
			t.Fatalf("%d messages, want 5", n)
		}
	})
}

func TestTimeToLiveOfARecordOnlyShortens(t *testing.T) {
	t.Parallel()
	inEachMode(t, func(t *testing.T, r *fixture) {
		createDedupTopic(t, r.Broker, "t", queentype.DedupSourceKey)
		createDedupTopic(t, r.Broker, "u", queentype.DedupSourceKey)
		live := func(key, ms string) []byte {
			return logtest.EncodeBatch(t, logtest.CodecNone, []kmsg.Record{{Key: []byte(key), Value: []byte("v"), Headers: []kmsg.Header{{Key: segment.HeaderTTL, Value: []byte(ms)}}}}, nil)
		}
		wantBase(t, r.Broker, "t", live("short", "60000"), 0)
		wantBase(t, r.Broker, "t", live("long", "864000000"), 1)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "none"), 2)
		wantBase(t, r.Broker, "t", live("short", "1"), 0) // known, and a duplicate renews nothing
		wantBase(t, r.Broker, "u", live("ever", "9223372036854775807"), 0)
		wantBase(t, r.Broker, "u", live("ever", "9223372036854775807"), 0)
		r.age(61)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "short"), 3)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "long", "none"), 1)
		r.age(3600)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "long", "none"), 4)
		for _, bad := range []string{"", "0", "-1", "+5", "1.5", "1e3", " 1", "99999999999999999999", "x"} {
			_, err := r.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("t", 0), Batch: live("bad", bad)}})[0].Result(t.Context())
			if !errors.Is(err, queentype.ErrInvalidRecord) {
				t.Errorf("time to live %q: %v, want ErrInvalidRecord", bad, err)
			}
		}
		if n := len(enginetest.FetchAll(t, r.Broker, "t", "0")); n != 6 {
			t.Fatalf("%d records, want 6: a bad one stores nothing", n)
		}
	})
}

func TestIDExpiresBeyondTheOffsetLimit(t *testing.T) {
	t.Parallel()
	inEachMode(t, func(t *testing.T, r *fixture) {
		createDedupTopic(t, r.Broker, "t", queentype.DedupSourceKey, func(o *queentype.QueueOptions) { o.DedupMaxIDs = 3 })
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "a", "b", "c"), 0)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "a"), 0) // three back
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "d"), 3)
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "a"), 4) // four
		wantBase(t, r.Broker, "t", keyed(t, logtest.CodecNone, "c", "d"), 2)
	})
}

func TestTwoBrokersStoreOneKeyOnce(t *testing.T) {
	t.Parallel()
	inEachMode(t, func(t *testing.T, r *fixture) {
		createDedupTopic(t, r.Broker, "t", queentype.DedupSourceKey)
		brokers := []*enginetest.Broker{r.Broker, enginetest.Open(t, storetest.Open(t, r.db), r.mode)}
		var pending []*queentype.Pending
		for i := range 200 {
			pending = append(pending, brokers[i%2].Append(t.Context(), []queentype.AppendItem{{
				Partition: enginetest.At("t", 0), Batch: keyed(t, logtest.CodecNone, fmt.Sprintf("k%d", i/4), fmt.Sprintf("k%d", i/2)),
			}})...)
		}
		for _, p := range pending {
			if _, err := p.Result(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		var keys []string
		for _, m := range enginetest.FetchAll(t, r.Broker, "t", "0") {
			keys = append(keys, string(m.Key))
		}
		slices.Sort(keys)
		if len(keys) != 100 || len(slices.Compact(keys)) != 100 {
			t.Fatalf("%d records stored, want each of the 100 keys once", len(keys))
		}
	})
}

// A broker with stale queue options rereads the record ids under the new dedup source.
func TestSourceSetOnAnotherBrokerHoldsAtOnce(t *testing.T) {
	t.Parallel()
	inEachMode(t, func(t *testing.T, r *fixture) {
		stale := enginetest.Open(t, storetest.Open(t, r.db), r.mode)
		enginetest.CreateTopic(t, r.Broker, "t", 1)
		wantBase(t, stale, "t", keyed(t, logtest.CodecNone, "a"), 0)
		configure := func(p queentype.OptionsPatch) {
			t.Helper()
			p.Merge = true
			if _, err := r.Configure(t.Context(), "t", p); err != nil {
				t.Fatal(err)
			}
		}
		window, zero, key, header, none := 3600, 0, queentype.DedupSourceKey, "header:h", queentype.DedupSourceNone
		configure(queentype.OptionsPatch{DedupWindowSeconds: &window, DedupSource: &key})
		wantBase(t, stale, "t", keyed(t, logtest.CodecNone, "b", "b"), 1) // the first as a key: it had none before
		wantBase(t, stale, "t", keyed(t, logtest.CodecNone, "b"), 1)
		configure(queentype.OptionsPatch{DedupSource: &header}) // the window stays
		wantBase(t, stale, "t", logtest.EncodeBatch(t, logtest.CodecNone, []kmsg.Record{{Key: []byte("b"), Headers: []kmsg.Header{{Key: "h", Value: []byte("c")}}}}, nil), 2)
		wantBase(t, stale, "t", logtest.EncodeBatch(t, logtest.CodecNone, []kmsg.Record{{Key: []byte("d"), Headers: []kmsg.Header{{Key: "h", Value: []byte("c")}}}}, nil), 2)
		configure(queentype.OptionsPatch{DedupWindowSeconds: &zero, DedupSource: &none})
		wantBase(t, stale, "t", keyed(t, logtest.CodecNone, "b", "b"), 3)
		wantBase(t, stale, "t", keyed(t, logtest.CodecNone, "e", "e"), 5)
		wantPlaces(t, stale, "t", "0 a@0", "1 b@0", "2 ", "3 b@0", "4 b@1", "5 e@0", "6 e@1")
	})
}

func TestDedupSourceRequirements(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	o := queentype.TopicOptions()
	o.DedupSource = queentype.DedupSourceKey
	if _, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "t", Partitions: 1, Options: o}); !errors.Is(err, queentype.ErrInvalidConfig) {
		t.Errorf("a source and window 0 at creation: %v", err)
	}
	for _, bad := range []string{"", "Key", "header:", "header", "headers:a", "header:" + strings.Repeat("x", 250), "header:a\x00", "header:\xff"} {
		if _, err := e.Configure(t.Context(), "q", queentype.OptionsPatch{DedupSource: &bad}); !errors.Is(err, queentype.ErrInvalidConfig) {
			t.Errorf("source %q: %v", bad, err)
		}
	}
	key, zero, minute, negative := queentype.DedupSourceKey, 0, 60, int64(-1)
	low := int64(-2)
	for name, p := range map[string]queentype.OptionsPatch{
		"replace, both":      {DedupSource: &key, DedupWindowSeconds: &zero},
		"merge, both":        {Merge: true, DedupSource: &key, DedupWindowSeconds: &zero},
		"ids below 0":        {DedupMaxIDs: &negative},
		"bytes below -1":     {RetentionBytes: &low},
		"completed too long": {CompletedRetentionSeconds: ptrTo(queentype.CompletedRetentionSecondsMax + 1)},
		"completed below 0":  {CompletedRetentionSeconds: ptrTo(-1)},
	} {
		if _, err := e.Configure(t.Context(), "q", p); !errors.Is(err, queentype.ErrInvalidConfig) {
			t.Errorf("%s: %v, want ErrInvalidConfig", name, err)
		}
	}
	if qs, err := e.AllQueues(t.Context()); err != nil || len(qs) != 0 {
		t.Fatalf("%d queues, %v: a rejected request must create nothing", len(qs), err)
	}
	// Changing one option is validated against the stored value of the other.
	if _, err := e.Configure(t.Context(), "q", queentype.OptionsPatch{DedupSource: &key, DedupWindowSeconds: &minute}); err != nil {
		t.Fatal(err)
	}
	if _, err := e.Configure(t.Context(), "q", queentype.OptionsPatch{Merge: true, DedupWindowSeconds: &zero}); !errors.Is(err, queentype.ErrInvalidConfig) {
		t.Errorf("window 0 under a source: %v", err)
	}
	if _, err := e.Configure(t.Context(), "off", queentype.OptionsPatch{DedupWindowSeconds: &zero}); err != nil {
		t.Fatal(err)
	}
	if _, err := e.Configure(t.Context(), "off", queentype.OptionsPatch{Merge: true, DedupSource: &key}); !errors.Is(err, queentype.ErrInvalidConfig) {
		t.Errorf("a source over window 0: %v", err)
	}
	if _, err := e.Configure(t.Context(), "off", queentype.OptionsPatch{Merge: true, DedupSource: &key, DedupWindowSeconds: &minute}); err != nil {
		t.Errorf("both at once: %v", err)
	}
}

func ptrTo[T any](v T) *T { return &v }
