package suite

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var fetchCases = []Case{
	{"fetch/empty-partitions-really-wait", reallyWaits},
	{"fetch/new-data-wakes-a-waiting-fetch", wakes},
	{"fetch/too-little-data-answers-at-the-deadline", deadlineAnswers},
	{"fetch/a-backlog-satisfies-min-bytes", backlogSatisfiesMinBytes},
	{"fetch/three-hundred-waiters-all-wake", manyWaiters},
	{"fetch/first-batch-comes-whole-whatever-the-limits", firstBatchWhole},
	{"fetch/past-the-end-is-1-at-once", pastTheEnd},
	{"fetch/clients-reset-from-past-the-end", clientsReset},
	{"fetch/middle-of-a-batch-answers-the-whole-batch", middleOfBatch},
	{"fetch/every-partition-gets-its-turn", everyPartition},
	{"fetch/marks-are-always-set", marks},
	{"fetch/unknown-topics-and-partitions", fetchUnknown},
	{"fetch/leader-epochs-are-checked", fetchEpochs},
	{"fetch/read-committed-reads-plain-records", readCommitted},
}

// namedFetch lists Fetch versions that identify topics by name: 4 (kafka-python), 11 (kcat and
// kafkajs) and 12 (the first flexible version).
var namedFetch = []int16{4, 11, 12}

// reallyWaits counts the responses that an idle consumer gets in ten seconds. A broker that ignores
// the maximum wait sends thousands. One of the three consumers uses incremental fetches, a separate
// code path that must also wait.
func reallyWaits(_ context.Context, t *T) {
	tp := t.Topic(3)
	addr := t.leader(tp.Name, 0)
	v := t.Max(kmsg.Fetch, Newest)
	const span = 10 * time.Second
	count := func(what string, spec FetchSpec, onTime int, after func(*kmsg.FetchResponse) *kmsg.FetchRequest) (n int) {
		w := t.DialTo(addr)
		req := FetchRequest(tp, spec, 0, 1, 2)
		// A broker must not wait too long either. A busy machine delays some responses, so continue
		// after the span until onTime responses in a row were on time.
		limit := spec.MaxWait * 5 / 2
		needed := onTime
		for start := time.Now(); time.Since(start) < span || needed > 0; {
			sent := time.Now()
			if sent.Sub(start) > longWait {
				t.Fatalf("%s: too few responses took at most %s", what, limit)
			}
			r := Ask[*kmsg.FetchResponse](w, req, v)
			t.WantCode(what, r.ErrorCode, 0)
			if sent.Sub(start) < span {
				n++
			}
			if time.Since(sent) <= limit {
				needed--
			} else if needed > 0 {
				needed = onTime
			}
			if after != nil {
				req = after(r)
			}
		}
		return n
	}
	half := FetchSpec{MaxWait: 500 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20}
	long := half
	long.MaxWait = 5 * time.Second
	opening := half
	opening.Open = true
	turn := int32(0)
	incremental := func(r *kmsg.FetchResponse) *kmsg.FetchRequest {
		turn++
		next := half
		next.Session, next.Turn = r.SessionID, turn
		if r.SessionID == 0 { // a broker may decline to create a session
			return FetchRequest(tp, opening, 0, 1, 2)
		}
		return FetchRequest(tp, next)
	}
	var atHalf, atLong, inSession int
	var wg sync.WaitGroup
	for _, f := range []func(){
		func() { atHalf = count("fetch at 500ms", half, 8, nil) },
		func() { atLong = count("fetch at 5s", long, 1, nil) },
		func() { inSession = count("fetch at 500ms through a session", opening, 8, incremental) },
	} {
		wg.Go(func() {
			defer func() { _ = recover() }() // Fatalf has already recorded the failure
			f()
		})
	}
	wg.Wait()
	t.Notef("%d and %d in a session at 500 ms, %d at 5 s", atHalf, inSession, atLong)
	// One request more than span / wait can start within the span, and the first response of a
	// session may return immediately.
	if atHalf > 22 {
		t.Errorf("%d responses in 10s at 500ms, want about 20", atHalf)
	}
	if inSession > 23 {
		t.Errorf("%d responses in 10s at 500ms through a session, want about 20", inSession)
	}
	if atLong > 3 {
		t.Errorf("%d responses in 10s at 5s, want 2 or 3", atLong)
	}
}

// wakes checks that a waiting fetch returns a new record long before its deadline.
func wakes(ctx context.Context, t *T) {
	tp := t.Topic(1)
	addr := t.leader(tp.Name, 0)
	for _, limit := range []int16{4, 11, Newest} {
		v := t.Max(kmsg.Fetch, limit)
		// An idle machine should need at most 200 ms. The limit is ten times that.
		took := t.promptly(fmt.Sprintf("waking a v%d fetch", v), 2*time.Second, func() time.Duration {
			offset := t.endOffset(tp.Name, 0)
			w := t.DialTo(addr)
			req := FetchRequest(tp, FetchSpec{MaxWait: longWait, MinBytes: 1, MaxBytes: 1 << 20, Offset: offset}, 0)
			corr := w.Send(req, v)
			t.Pause(time.Second) // let the fetch start waiting
			got := t.DialTo(addr).Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values("wake up").Encode()})
			t.WantCode("produce", got[0].ErrorCode, 0)
			stored := time.Now()
			r := Answer[*kmsg.FetchResponse](w, req, corr)
			if len(r.Topics) != 1 || len(r.Topics[0].Partitions[0].RecordBatches) == 0 {
				t.Errorf("v%d woke up with nothing", v)
			}
			return time.Since(stored)
		})
		t.Notef("v%d %s", v, took.Round(100*time.Microsecond))
	}
}

// deadlineAnswers checks that a fetch with less than MinBytes available returns that data at its
// deadline.
func deadlineAnswers(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	got := w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values(string(make([]byte, 100))).Encode()})
	t.WantCode("produce", got[0].ErrorCode, 0)
	took := t.promptly("a fetch with a deadline of 2s", 6*time.Second, func() time.Duration {
		start := time.Now()
		p := w.Fetch(tp, t.Max(kmsg.Fetch, Newest), FetchSpec{MaxWait: 2 * time.Second, MinBytes: 100_000, MaxBytes: 1 << 20}, 0)
		if len(p.RecordBatches) < 100 {
			t.Errorf("%d bytes at the deadline, want the record", len(p.RecordBatches))
		}
		return time.Since(start)
	})
	if took < 1900*time.Millisecond {
		t.Errorf("responded after %s, want 2s", took)
	}
	t.Notef("%s", took.Round(time.Millisecond))
}

// backlogSatisfiesMinBytes checks that a fetch does not wait when the next batch would exceed its limit.
func backlogSatisfiesMinBytes(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	for range 5 {
		t.WantCode("produce", w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values(string(make([]byte, 4000))).Encode()})[0].ErrorCode, 0)
	}
	p := w.Fetch(tp, t.Max(kmsg.Fetch, Newest), FetchSpec{MaxWait: time.Hour, MinBytes: 10_000, PartMax: 10_000, MaxBytes: 1 << 20}, 0)
	if len(p.RecordBatches) < 8000 {
		t.Errorf("%d bytes, want two batches", len(p.RecordBatches))
	}
}

func manyWaiters(_ context.Context, t *T) {
	const n = 300
	tp := t.Topic(n)
	addr := t.leader(tp.Name, 0)
	v := t.Max(kmsg.Fetch, Newest)
	var woken atomic.Int32
	var wg sync.WaitGroup
	start := time.Now()
	for i := range int32(n) {
		w := t.DialTo(addr)
		req := FetchRequest(tp, FetchSpec{MaxWait: 60 * time.Second, MinBytes: 1, MaxBytes: 1 << 20}, i)
		corr := w.Send(req, v)
		wg.Go(func() {
			defer func() { _ = recover() }() // Fatalf has already recorded the failure
			r := Answer[*kmsg.FetchResponse](w, req, corr)
			if len(r.Topics) == 1 && len(r.Topics[0].Partitions[0].RecordBatches) > 0 {
				woken.Add(1)
			}
		})
	}
	t.Pause(time.Second) // let most fetches start waiting
	var parts []Part
	for i := range int32(n) {
		parts = append(parts, Part{i, Values("wake up").Encode()})
	}
	for _, p := range t.DialTo(addr).Produce(tp, t.Max(kmsg.Produce, Newest), -1, parts...) {
		t.WantCode(fmt.Sprintf("partition %d", p.Partition), p.ErrorCode, 0)
	}
	wg.Wait()
	if woken.Load() != n {
		t.Errorf("%d of %d waiters woke up with a record", woken.Load(), n)
	}
	if took := time.Since(start); took > 30*time.Second {
		t.Errorf("the last woke up after %s", took)
	}
}

// firstBatchWhole checks that a fetch returns its first batch even if the batch exceeds every size
// limit. Otherwise the consumer could never advance.
func firstBatchWhole(ctx context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	produceV := t.Max(kmsg.Produce, Newest)
	big := Values()
	big.Records = []kmsg.Record{{Value: noise(900_000, 7)}}
	sent := big.Encode()
	t.WantCode("produce", w.Produce(tp, produceV, -1, Part{0, sent})[0].ErrorCode, 0)
	for i := range 10 {
		t.WantCode("produce", w.Produce(tp, produceV, -1, Part{0, Values(fmt.Sprint(i)).Encode()})[0].ErrorCode, 0)
	}
	for _, limit := range append(namedFetch, Newest) {
		v := t.Max(kmsg.Fetch, limit)
		for _, spec := range []FetchSpec{
			{MaxBytes: 1024, PartMax: 1024},
			{MaxBytes: 1 << 20, PartMax: 1024},
			{MaxBytes: 1, PartMax: 1},
			{MaxBytes: 1024, PartMax: 1024, MinBytes: 1, MaxWait: 20 * time.Second},
		} {
			p := w.Fetch(tp, v, spec, 0)
			t.WantCode("fetch", p.ErrorCode, 0)
			if len(p.RecordBatches) < len(sent) || !bytes.Equal(p.RecordBatches[BatchMagicAt:len(sent)], sent[BatchMagicAt:]) {
				t.Errorf("v%d, limits %d and %d: %d bytes, want the first batch of %d",
					v, spec.MaxBytes, spec.PartMax, len(p.RecordBatches), len(sent))
			}
		}
	}
	reader := t.Client(kgo.ConsumeTopics(tp.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxPartitionBytes(1000), kgo.FetchMaxBytes(1000))
	if rs := t.collect(ctx, reader, 11)[0]; len(rs) != 11 || len(rs[0].Value) != 900_000 {
		t.Errorf("a consumer with small limits read %d records", len(rs))
	}
}

func pastTheEnd(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	got := w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values("a", "b", "c").Encode()})
	t.WantCode("produce", got[0].ErrorCode, 0)
	for _, limit := range append(namedFetch, Newest) {
		v := t.Max(kmsg.Fetch, limit)
		for _, offset := range []int64{4, 1000} {
			start := time.Now()
			p := w.Fetch(tp, v, FetchSpec{MaxWait: 20 * time.Second, MinBytes: 1, MaxBytes: 1 << 20, Offset: offset}, 0)
			t.WantCode(fmt.Sprintf("v%d, offset %d of 3", v, offset), p.ErrorCode, kerr.OffsetOutOfRange.Code)
			if took := time.Since(start); took > 10*time.Second {
				t.Errorf("v%d, offset %d: waited %s for it", v, offset, took)
			}
		}
		p := w.Fetch(tp, v, FetchSpec{MaxBytes: 1 << 20, Offset: 3}, 0)
		t.WantCode(fmt.Sprintf("v%d at the end", v), p.ErrorCode, 0)
	}
}

// clientsReset checks that a group whose committed offset is past the log end applies its reset
// policy.
func clientsReset(ctx context.Context, t *T) {
	tp := t.Topic(1)
	cl := t.Client(kgo.DefaultProduceTopic(tp.Name))
	for _, v := range []string{"a", "b", "c"} {
		t.Must(cl.ProduceSync(ctx, kgo.StringRecord(v)).FirstErr(), "produce")
	}
	group := t.Group()
	t.Coordinator(group)
	stale := make(kadm.Offsets)
	stale.AddOffset(tp.Name, 0, 1000, -1)
	t.Must(t.Admin().CommitAllOffsets(ctx, group, stale), "commit 1000")
	reader := t.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(tp.Name),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if rs := t.collect(ctx, reader, 3)[0]; len(rs) != 3 || string(rs[0].Value) != "a" {
		t.Errorf("read %d records after the reset", len(rs))
	}
}

func middleOfBatch(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	for range 2 {
		got := w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values("a", "b", "c").Encode()})
		t.WantCode("produce", got[0].ErrorCode, 0)
	}
	for offset, first := range []int64{0, 0, 0, 3, 3, 3} {
		p := w.Fetch(tp, t.Max(kmsg.Fetch, Newest), FetchSpec{MaxBytes: 1 << 20, Offset: int64(offset)}, 0)
		if len(p.RecordBatches) == 0 || BaseOffset(p.RecordBatches) != first {
			t.Errorf("at %d: %d bytes, want the batch that begins at %d", offset, len(p.RecordBatches), first)
		}
	}
}

// everyPartition checks that no partition starves when each response has space for only one batch.
func everyPartition(ctx context.Context, t *T) {
	const parts, each = 4, 30
	tp := t.Topic(parts)
	w := t.DialTo(t.leader(tp.Name, 0))
	for range each {
		var ps []Part
		for p := range int32(parts) {
			b := Values()
			b.Records = []kmsg.Record{{Value: noise(2000, uint64(p))}}
			ps = append(ps, Part{p, b.Encode()})
		}
		for _, p := range w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, ps...) {
			t.WantCode("produce", p.ErrorCode, 0)
		}
	}
	reader := t.Client(kgo.ConsumeTopics(tp.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxBytes(3000), kgo.FetchMaxPartitionBytes(3000))
	for p, rs := range t.collect(ctx, reader, parts*each) {
		if len(rs) != each {
			t.Errorf("partition %d: %d records, want %d", p, len(rs), each)
		}
	}
}

func marks(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.Fetch, Newest)
	for n := int64(0); n < 3; n++ {
		p := w.Fetch(tp, v, FetchSpec{MaxBytes: 1 << 20, Offset: n}, 0)
		if p.HighWatermark != n || p.LastStableOffset != n || p.LogStartOffset != 0 {
			t.Errorf("after %d records: high watermark %d, last stable offset %d, log start %d",
				n, p.HighWatermark, p.LastStableOffset, p.LogStartOffset)
		}
		if p.PreferredReadReplica != -1 {
			t.Errorf("preferred read replica %d", p.PreferredReadReplica)
		}
		got := w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Values("x").Encode()})
		t.WantCode("produce", got[0].ErrorCode, 0)
	}
}

func fetchUnknown(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	spec := FetchSpec{MaxWait: 20 * time.Second, MinBytes: 1, MaxBytes: 1 << 20}
	start := time.Now()
	for _, limit := range append(namedFetch, Newest) {
		v := t.Max(kmsg.Fetch, limit)
		p := w.Fetch(tp, v, spec, 5)
		t.WantCode(fmt.Sprintf("v%d, partition 5 of 1", v), p.ErrorCode, kerr.UnknownTopicOrPartition.Code)
		p = w.Fetch(Topic{Name: t.name("compat-missing"), ID: [16]byte{9, 9}}, v, spec, 0)
		want := kerr.UnknownTopicOrPartition.Code
		if v >= 13 {
			want = kerr.UnknownTopicID.Code
		}
		t.WantCode(fmt.Sprintf("v%d, an unknown topic", v), p.ErrorCode, want)
	}
	if took := time.Since(start); took > 15*time.Second {
		t.Errorf("errors waited for data: %s", took)
	}
}

func fetchEpochs(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	md := MetadataOf(w, t.Max(kmsg.Metadata, Newest), tp.Name, false)
	epoch := md.Partitions[0].LeaderEpoch
	v := t.Max(kmsg.Fetch, Newest)
	p := w.Fetch(tp, v, FetchSpec{MaxBytes: 1 << 20, Epoch: epoch}, 0)
	t.WantCode("the epoch of Metadata", p.ErrorCode, 0)
	p = w.Fetch(tp, v, FetchSpec{MaxBytes: 1 << 20, Epoch: epoch + 1}, 0)
	t.WantCode("one epoch ahead", p.ErrorCode, kerr.UnknownLeaderEpoch.Code)
}

func readCommitted(ctx context.Context, t *T) {
	tp := t.Topic(1)
	cl := t.Client(kgo.DefaultProduceTopic(tp.Name))
	for range 10 {
		t.Must(cl.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(), "produce")
	}
	reader := t.Client(kgo.ConsumeTopics(tp.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	t.collect(ctx, reader, 10)
}
