package suite

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var produceCases = []Case{
	{"produce/exactly-one-batch-per-partition", oneBatch},
	{"produce/lying-batches-are-refused", lyingBatches},
	{"produce/codecs-round-trip", codecsRoundTrip},
	{"produce/batches-are-stored-as-sent", storedAsSent},
	{"produce/null-is-not-empty", nullIsNotEmpty},
	{"produce/large-messages", largeMessages},
	{"produce/too-large-is-10", tooLarge},
	{"produce/acks-0-1-all", everyAcks},
	{"produce/each-partition-has-its-own-verdict", ownVerdicts},
	{"produce/unknown-topic-id-is-100", unknownTopicID},
	{"produce/auto-create-only-when-asked", autoCreate},
	{"produce/one-topic-from-twenty-clients-at-once", autoCreateRace},
}

// namedProduce lists Produce versions that identify topics by name: 7 (kcat and kafkajs), 9 (the
// first flexible version) and 12 (the last version with names).
var namedProduce = []int16{7, 9, 12}

// WantStored checks that a partition's log end offset is want.
func (t *T) WantStored(tp Topic, partition int32, want int64) {
	if got := t.endOffset(tp.Name, partition); got != want {
		t.Errorf("log end of partition %d is %d, want %d", partition, got, want)
	}
}

func oneBatch(_ context.Context, t *T) {
	tp := t.Topic(1)
	addr := t.leader(tp.Name, 0)
	a, b := Values("a").Encode(), Values("b").Encode()
	lie := Values("a", "b")
	lie.count = 3
	junk := make([]byte, 20)
	r := rand.New(rand.NewPCG(1, 2))
	for i := range junk {
		junk[i] = byte(r.Uint32())
	}
	for _, limit := range namedProduce {
		v := t.Max(kmsg.Produce, limit)
		for _, c := range []struct {
			what    string
			records []byte
			want    []int16
		}{
			{"two batches in one", append(bytes.Clone(a), b...), []int16{kerr.InvalidRecord.Code}},
			{"no bytes", []byte{}, []int16{kerr.InvalidRecord.Code}},
			{"two records that claim to be three", lie.Encode(), []int16{kerr.InvalidRecord.Code}},
			{"random bytes", junk, []int16{kerr.InvalidRecord.Code, kerr.CorruptMessage.Code}},
		} {
			got := t.DialTo(addr).Produce(tp, v, -1, Part{0, c.records})
			t.WantCode(fmt.Sprintf("v%d, %s", v, c.what), got[0].ErrorCode, c.want...)
		}
		t.nullRecords(addr, tp, v)
	}
	t.WantStored(tp, 0, 0)
	got := t.DialTo(addr).Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, a})
	t.WantCode("a valid batch after the invalid batches", got[0].ErrorCode, 0)
}

// nullRecords checks that a Produce with null records does not succeed. An error or a closed
// connection passes. So does a missing response, because Apache Kafka sends none.
func (t *T) nullRecords(addr string, tp Topic, version int16) {
	w := t.DialTo(addr)
	req := ProduceRequest(tp, -1, Part{0, nil})
	corr := w.Send(req, version)
	_ = w.Conn.SetReadDeadline(time.Now().Add(2 * time.Second))
	got, err := w.Read()
	if err != nil {
		return
	}
	if got.Corr != corr {
		t.Errorf("v%d, null records: reply to %d", version, got.Corr)
	}
	resp, err := Decode(got.Body, req)
	t.Must(err, "decode the response to null records")
	if code := firstCode(resp.(*kmsg.ProduceResponse)); code == 0 {
		t.Errorf("v%d, null records: returned success", version)
	}
}

func firstCode(r *kmsg.ProduceResponse) int16 {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			return p.ErrorCode
		}
	}
	return -1
}

func lyingBatches(_ context.Context, t *T) {
	tp := t.Topic(1)
	addr := t.leader(tp.Name, 0)
	v := t.Max(kmsg.Produce, Newest)
	mangled := func(f func(*kmsg.RecordBatch)) []byte {
		b := Values("a", "b")
		b.Mangle = f
		return b.Encode()
	}
	patched := func(at int, x byte) []byte {
		b := Values("a", "b").Encode()
		b[at] = x
		return b
	}
	flipped := Values("a", "b").Encode()
	flipped[len(flipped)-2] ^= 1
	zstd := Values("a", "b")
	zstd.Codec = Codec(kgo.ZstdCompression())
	cut := Values("a", "b").Encode()
	refused := []int16{kerr.InvalidRecord.Code, kerr.CorruptMessage.Code}
	for _, c := range []struct {
		what    string
		records []byte
		want    []int16
	}{
		{"a flipped bit", flipped, []int16{kerr.CorruptMessage.Code}},
		{"magic 1", patched(BatchMagicAt, 1), []int16{kerr.InvalidRecord.Code}},
		{"magic 3", patched(BatchMagicAt, 3), refused},
		{"the last byte missing", cut[:len(cut)-1], refused},
		{"a control batch", mangled(func(b *kmsg.RecordBatch) { b.Attributes |= 1 << 5 }), []int16{kerr.InvalidRecord.Code}},
		{"last offset delta too high", mangled(func(b *kmsg.RecordBatch) { b.LastOffsetDelta = 5 }), []int16{kerr.InvalidRecord.Code}},
		{"last offset delta negative", mangled(func(b *kmsg.RecordBatch) { b.LastOffsetDelta = -1 }), refused},
		{"zero records", mangled(func(b *kmsg.RecordBatch) { b.NumRecords, b.LastOffsetDelta, b.Records = 0, -1, nil }), refused},
		{"fewer records than claimed", mangled(func(b *kmsg.RecordBatch) { b.Records = b.Records[:len(b.Records)/2] }), refused},
		{"invalid gzip data", mangled(func(b *kmsg.RecordBatch) { b.Attributes |= 1 }), nil},
		{"a codec that does not exist", mangled(func(b *kmsg.RecordBatch) { b.Attributes |= 7 }), nil},
	} {
		w := t.DialTo(addr)
		req := ProduceRequest(tp, -1, Part{0, c.records})
		corr := w.Send(req, v)
		got, err := w.Read()
		if err != nil {
			t.Errorf("%s: no response: %v", c.what, err)
			continue
		}
		resp, err := Decode(got.Body, req)
		if err != nil || got.Corr != corr {
			t.Errorf("%s: reply to %d: %v", c.what, got.Corr, err)
			continue
		}
		code := firstCode(resp.(*kmsg.ProduceResponse))
		if c.want == nil {
			if code == 0 {
				t.Errorf("%s: returned success", c.what)
			}
			continue
		}
		t.WantCode(c.what, code, c.want...)
	}
	for _, acks := range []int16{2, -2} {
		got := t.DialTo(addr).Produce(tp, v, acks, Part{0, Values("x").Encode()})
		t.WantCode(fmt.Sprintf("acks=%d", acks), got[0].ErrorCode, kerr.InvalidRequiredAcks.Code)
	}
	if r, _ := t.offers(kmsg.Produce); r.Min <= 6 {
		got := t.DialTo(addr).Produce(tp, 6, -1, Part{0, zstd.Encode()})
		t.WantCode("zstd in Produce v6", got[0].ErrorCode, kerr.UnsupportedCompressionType.Code)
	}
	t.WantStored(tp, 0, 0)
}

func Codec(c kgo.CompressionCodec) *kgo.CompressionCodec { return &c }

var Codecs = []struct {
	Name  string
	Codec kgo.CompressionCodec
}{
	{"none", kgo.NoCompression()},
	{"gzip", kgo.GzipCompression()},
	{"snappy", kgo.SnappyCompression()},
	{"lz4", kgo.Lz4Compression()},
	{"zstd", kgo.ZstdCompression()},
}

// codecsRoundTrip produces records with each codec, one partition per codec, and reads them back.
func codecsRoundTrip(ctx context.Context, t *T) {
	const n = 3000
	tp := t.Topic(int32(len(Codecs)))
	for p, c := range Codecs {
		cl := t.Client(kgo.DefaultProduceTopic(tp.Name), kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.ProducerBatchCompression(c.Codec))
		var rs []*kgo.Record
		for i := range n {
			rs = append(rs, &kgo.Record{
				Partition: int32(p), Key: fmt.Appendf(nil, "key %d", i),
				Value:     fmt.Appendf(nil, "value %d of %d, %s", i, n, c.Name),
				Headers:   []kgo.RecordHeader{{Key: "n", Value: fmt.Append(nil, i)}, {Key: "codec", Value: []byte(c.Name)}},
				Timestamp: time.UnixMilli(1_700_000_000_000 + int64(i)),
			})
		}
		t.Must(cl.ProduceSync(ctx, rs...).FirstErr(), "produce "+c.Name)
	}
	reader := t.Client(kgo.ConsumeTopics(tp.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	got := t.collect(ctx, reader, n*len(Codecs))
	for p, c := range Codecs {
		rs := got[int32(p)]
		if len(rs) != n {
			t.Errorf("%s: %d records, want %d", c.Name, len(rs), n)
			continue
		}
		for i, r := range rs {
			if r.Offset != int64(i) || string(r.Key) != fmt.Sprintf("key %d", i) ||
				string(r.Value) != fmt.Sprintf("value %d of %d, %s", i, n, c.Name) ||
				len(r.Headers) != 2 || string(r.Headers[0].Value) != fmt.Sprint(i) || string(r.Headers[1].Value) != c.Name ||
				r.Timestamp.UnixMilli() != 1_700_000_000_000+int64(i) {
				t.Errorf("%s: record %d came back as %d %q=%q %v %s", c.Name, i, r.Offset, r.Key, r.Value, r.Headers, r.Timestamp)
				break
			}
		}
	}
}

// collect polls until it has n records and returns them by partition.
func (t *T) collect(ctx context.Context, cl *kgo.Client, n int) map[int32][]*kgo.Record {
	got := make(map[int32][]*kgo.Record)
	for total := 0; total < n; {
		fs := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%d of %d records arrived", total, n)
		}
		for _, e := range fs.Errors() {
			t.Fatalf("poll %s/%d: %v", e.Topic, e.Partition, e.Err)
		}
		fs.EachRecord(func(r *kgo.Record) {
			got[r.Partition] = append(got[r.Partition], r)
			total++
		})
	}
	return got
}

// storedAsSent checks that with compression.type=producer a batch is returned byte for byte. Only
// the base offset and the leader epoch, which the CRC does not cover, may differ.
func storedAsSent(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.Produce, Newest)
	next := int64(0)
	for _, c := range Codecs {
		b := Values("one", "two two two two two two two two two two", "three")
		b.Codec = Codec(c.Codec)
		sent := b.Encode()
		p := w.Produce(tp, v, -1, Part{0, sent})
		t.WantCode("produce "+c.Name, p[0].ErrorCode, 0)
		if p[0].BaseOffset != next {
			t.Errorf("%s: base offset %d, want %d", c.Name, p[0].BaseOffset, next)
		}
		if p[0].LogAppendTime != -1 {
			t.Errorf("%s: log append time %d on a topic of create time", c.Name, p[0].LogAppendTime)
		}
		f := w.Fetch(tp, t.Max(kmsg.Fetch, Newest), FetchSpec{MaxBytes: 1 << 20, Offset: next}, 0)
		t.WantCode("fetch "+c.Name, f.ErrorCode, 0)
		switch got := f.RecordBatches; {
		case len(got) != len(sent):
			t.Errorf("%s: %d bytes came back for %d", c.Name, len(got), len(sent))
		case !bytes.Equal(got[BatchMagicAt:], sent[BatchMagicAt:]):
			t.Errorf("%s: came back as other bytes", c.Name)
		case !bytes.Equal(got[8:12], sent[8:12]) || BaseOffset(got) != next:
			t.Errorf("%s: the header came back as % x", c.Name, got[:BatchMagicAt])
		}
		next += 3
	}
}

// nullIsNotEmpty checks that null and empty stay distinct in keys, values and header values, and
// that headers keep their order and duplicate keys.
func nullIsNotEmpty(ctx context.Context, t *T) {
	tp := t.Topic(1)
	headers := []kgo.RecordHeader{
		{Key: "h", Value: nil},
		{Key: "h", Value: []byte{}},
		{Key: "h", Value: []byte("x")},
		{Key: "é", Value: []byte{0x00, 0xff}},
		{Key: "", Value: []byte("empty key")},
	}
	sent := []*kgo.Record{
		{Key: nil, Value: nil},
		{Key: []byte{}, Value: []byte{}},
		{Key: []byte("k"), Value: nil},
		{Key: nil, Value: []byte("v")},
		{Key: []byte("k"), Value: []byte("v"), Headers: headers},
	}
	cl := t.Client(kgo.DefaultProduceTopic(tp.Name))
	t.Must(cl.ProduceSync(ctx, sent...).FirstErr(), "produce")
	reader := t.Client(kgo.ConsumeTopics(tp.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	same := func(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }
	for i, r := range t.collect(ctx, reader, len(sent))[0] {
		if !same(r.Key, sent[i].Key) || !same(r.Value, sent[i].Value) {
			t.Errorf("record %d: %#v=%#v came back as %#v=%#v", i, sent[i].Key, sent[i].Value, r.Key, r.Value)
		}
		if len(r.Headers) != len(sent[i].Headers) {
			t.Errorf("record %d: %d headers came back as %d", i, len(sent[i].Headers), len(r.Headers))
			continue
		}
		for j, h := range r.Headers {
			if w := sent[i].Headers[j]; h.Key != w.Key || !same(h.Value, w.Value) {
				t.Errorf("record %d, header %d: %q=%#v came back as %q=%#v", i, j, w.Key, w.Value, h.Key, h.Value)
			}
		}
	}
}

// noise returns n incompressible bytes.
func noise(n int, seed uint64) []byte {
	b := make([]byte, n)
	r := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)})
	_, _ = r.Read(b) // never fails
	return b
}

func largeMessages(ctx context.Context, t *T) {
	const size, n = 900_000, 12
	tp := t.Topic(2)
	cl := t.Client(kgo.DefaultProduceTopic(tp.Name), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			r := &kgo.Record{Partition: int32(i % 2), Key: fmt.Append(nil, i), Value: noise(size, uint64(i))}
			if err := cl.ProduceSync(ctx, r).FirstErr(); err != nil {
				t.Errorf("produce %d bytes: %v", size, err)
			}
		})
	}
	wg.Wait()
	reader := t.Client(kgo.ConsumeTopics(tp.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	seen := make(map[string]bool)
	for _, rs := range t.collect(ctx, reader, n) {
		for _, r := range rs {
			var i int
			if _, err := fmt.Sscan(string(r.Key), &i); err != nil || !bytes.Equal(r.Value, noise(size, uint64(i))) {
				t.Errorf("message %q came back changed (%d bytes)", r.Key, len(r.Value))
			}
			seen[string(r.Key)] = true
		}
	}
	if len(seen) != n {
		t.Errorf("%d messages of %d came back", len(seen), n)
	}
}

// tooLarge checks that max.message.bytes limits the size of the batch as sent. The default is
// 1,048,588 bytes.
func tooLarge(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.Produce, Newest)
	fits := func(n int) []byte {
		b := Values()
		b.Records = []kmsg.Record{{Value: noise(n, 1)}}
		return b.Encode()
	}
	limit := 1_048_588
	over := len(fits(1_048_000)) - 1_048_000 // batch overhead for a value of about this size
	got := w.Produce(tp, v, -1, Part{0, fits(limit - over)})
	t.WantCode("a batch of exactly the limit", got[0].ErrorCode, 0)
	got = w.Produce(tp, v, -1, Part{0, fits(limit - over + 1)})
	t.WantCode("one byte more", got[0].ErrorCode, kerr.MessageTooLarge.Code)
	t.WantStored(tp, 0, 1)
	small := "2000"
	tp = t.TopicWith(1, map[string]*string{"max.message.bytes": &small})
	w = t.DialTo(t.leader(tp.Name, 0))
	got = w.Produce(tp, v, -1, Part{0, fits(2100)})
	t.WantCode("2100 bytes where max.message.bytes is 2000", got[0].ErrorCode, kerr.MessageTooLarge.Code)
	got = w.Produce(tp, v, -1, Part{0, fits(1500)})
	t.WantCode("1500 bytes where max.message.bytes is 2000", got[0].ErrorCode, 0)
}

func everyAcks(ctx context.Context, t *T) {
	tp := t.Topic(1)
	for _, acks := range []kgo.Acks{kgo.NoAck(), kgo.LeaderAck(), kgo.AllISRAcks()} {
		opts := []kgo.Opt{kgo.DefaultProduceTopic(tp.Name), kgo.RequiredAcks(acks)}
		if acks != kgo.AllISRAcks() {
			opts = append(opts, kgo.DisableIdempotentWrite())
		}
		cl := t.Client(opts...)
		for range 100 {
			t.Must(cl.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(), "produce")
		}
	}
	reader := t.Client(kgo.ConsumeTopics(tp.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	t.collect(ctx, reader, 300)
	t.WantStored(tp, 0, 300)
}

// ownVerdicts checks that each partition of a Produce request gets its own result, so that a bad
// partition does not fail the others.
func ownVerdicts(_ context.Context, t *T) {
	tp := t.Topic(3)
	w := t.DialTo(t.leader(tp.Name, 0))
	bad := Values("x").Encode()
	bad[len(bad)-2] ^= 1
	good := Values("x").Encode()
	got := w.Produce(tp, t.Max(kmsg.Produce, Newest), -1,
		Part{0, good}, Part{1, bad}, Part{7, good}, Part{2, good})
	want := map[int32]int16{0: 0, 1: kerr.CorruptMessage.Code, 7: kerr.UnknownTopicOrPartition.Code, 2: 0}
	for _, p := range got {
		t.WantCode(fmt.Sprintf("partition %d", p.Partition), p.ErrorCode, want[p.Partition])
		delete(want, p.Partition)
	}
	if len(want) > 0 {
		t.Errorf("no response for %v", want)
	}
	for p, n := range []int64{1, 0, 1} {
		t.WantStored(tp, int32(p), n)
	}
}

func unknownTopicID(_ context.Context, t *T) {
	v := t.Max(kmsg.Produce, Newest)
	if v < 13 {
		t.Skipf("Produce by topic id is not offered")
	}
	w := t.Dial()
	got := w.Produce(Topic{ID: [16]byte{1, 2, 3}}, v, -1, Part{0, Values("x").Encode()})
	t.WantCode("Produce to an unknown ID", got[0].ErrorCode, kerr.UnknownTopicID.Code)
}

// autoCreate checks that Metadata creates a topic only if both the client and the broker allow it,
// and that the new topic then accepts records.
func autoCreate(ctx context.Context, t *T) {
	v := t.Max(kmsg.Metadata, Newest)
	produceV := t.Max(kmsg.Produce, 12) // the last version with topic names
	w := t.Dial()

	unasked := t.name("compat-unasked")
	md := MetadataOf(w, v, unasked, false)
	t.WantCode("Metadata that forbids creation", md.ErrorCode, kerr.UnknownTopicOrPartition.Code)
	got := w.Produce(Topic{Name: unasked}, produceV, -1, Part{0, Values("x").Encode()})
	t.WantCode("Produce to an unknown name", got[0].ErrorCode, kerr.UnknownTopicOrPartition.Code)
	names, err := t.Admin().ListTopics(ctx)
	t.Must(err, "list topics")
	if names.Has(unasked) {
		t.Errorf("%s was created without being requested", unasked)
	}

	t.autoCreated(w, v, t.name("compat-auto"))
	var worst time.Duration
	for range 50 {
		name := t.name("compat-auto")
		t.Cleanup(func() { t.DeleteTopic(name) })
		md := MetadataOf(w, v, name, true)
		t.WantCode("Metadata that allows creation", md.ErrorCode, 0,
			kerr.LeaderNotAvailable.Code, kerr.UnknownTopicOrPartition.Code)
		worst = max(worst, t.untilStored(w, name, produceV))
	}
	t.Notef("slowest first record after %s", worst.Round(time.Millisecond))
}

// autoCreated creates a topic through Metadata and returns its id. It skips the case if the broker
// does not auto-create topics.
func (t *T) autoCreated(w *Wire, version int16, name string) [16]byte {
	t.Cleanup(func() { t.DeleteTopic(name) })
	for tries := 0; ; tries++ {
		md := MetadataOf(w, version, name, true)
		if md.ErrorCode == 0 {
			return md.TopicID
		}
		if tries == 50 || !t.Pause(20*time.Millisecond) {
			t.Skipf("the broker does not auto-create topics: %s", CodeName(md.ErrorCode))
		}
	}
}

// untilStored produces to a new topic until it accepts a record, and returns how long that took.
func (t *T) untilStored(w *Wire, name string, version int16) time.Duration {
	start := time.Now()
	for {
		got := w.Produce(Topic{Name: name}, version, -1, Part{0, Values("x").Encode()})
		switch code := got[0].ErrorCode; code {
		case 0:
			return time.Since(start)
		case kerr.UnknownTopicOrPartition.Code, kerr.LeaderNotAvailable.Code, kerr.NotLeaderForPartition.Code:
		default:
			t.Fatalf("first produce to %s: %s", name, CodeName(code))
		}
		if time.Since(start) > 30*time.Second || !t.Pause(10*time.Millisecond) {
			t.Fatalf("%s still does not accept a record", name)
		}
	}
}

func MetadataOf(w *Wire, version int16, name string, create bool) kmsg.MetadataResponseTopic {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = create
	rt := kmsg.NewMetadataRequestTopic()
	rt.Topic = kmsg.StringPtr(name)
	req.Topics = append(req.Topics, rt)
	r := Ask[*kmsg.MetadataResponse](w, req, version)
	if len(r.Topics) != 1 {
		w.T.Fatalf("Metadata of one topic returned %d", len(r.Topics))
	}
	return r.Topics[0]
}

// autoCreateRace checks that concurrent Metadata requests for one name create a single topic.
func autoCreateRace(_ context.Context, t *T) {
	v := t.Max(kmsg.Metadata, Newest)
	probe := t.Dial()
	t.autoCreated(probe, v, t.name("compat-auto"))
	for range 5 {
		name := t.name("compat-race")
		t.Cleanup(func() { t.DeleteTopic(name) })
		ids := make(chan [16]byte, 20)
		start := make(chan struct{})
		var wg sync.WaitGroup
		for range cap(ids) {
			w := t.Dial()
			wg.Go(func() {
				defer func() { _ = recover() }() // Fatalf has already recorded the failure
				<-start
				ids <- t.autoCreated(w, v, name)
			})
		}
		close(start)
		wg.Wait()
		close(ids)
		seen := make(map[[16]byte]int)
		for id := range ids {
			seen[id]++
		}
		if len(seen) != 1 {
			t.Errorf("%d topics of one name: %v", len(seen), seen)
		}
	}
}
