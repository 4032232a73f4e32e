package suite

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var idempotenceCases = []Case{
	{"produce/resend-answers-original-offset", resend},
	{"produce/sequence-gap-is-45", sequenceGap},
	{"produce/stale-producer-epoch-is-47", staleEpoch},
	{"produce/sequence-wraps-to-0", sequenceWraps},
	{"produce/five-in-flight-on-one-socket", fiveInFlight},
	{"produce/producer-ids-differ", producerIDs},
	{"produce/idempotent-client-in-order", idempotentClient},
}

// NewProducer returns a new producer id and epoch. It retries while a newly started broker reports
// COORDINATOR_LOAD_IN_PROGRESS.
func (t *T) NewProducer(w *Wire) (id int64, epoch int16) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.ProducerID, req.ProducerEpoch = -1, -1
	r := Ask[*kmsg.InitProducerIDResponse](w, req, t.Max(kmsg.InitProducerID, Newest))
	for r.ErrorCode == kerr.CoordinatorLoadInProgress.Code && t.Pause(100*time.Millisecond) {
		r = Ask[*kmsg.InitProducerIDResponse](w, req, t.Max(kmsg.InitProducerID, Newest))
	}
	if r.ErrorCode != 0 {
		t.Fatalf("InitProducerId returned %s", CodeName(r.ErrorCode))
	}
	return r.ProducerID, r.ProducerEpoch
}

func resend(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	id, epoch := t.NewProducer(w)
	v := t.Max(kmsg.Produce, Newest)
	sent := make(map[int32][]byte)
	for seq := int32(0); seq < 15; seq += 3 {
		sent[seq] = Values("a", "b", fmt.Sprint(seq)).From(id, epoch, seq).Encode()
		got := w.Produce(tp, v, -1, Part{0, sent[seq]})
		t.WantCode(fmt.Sprintf("sequence %d", seq), got[0].ErrorCode, 0)
		if got[0].BaseOffset != int64(seq) {
			t.Errorf("sequence %d: offset %d", seq, got[0].BaseOffset)
		}
	}
	for _, seq := range []int32{12, 3, 0, 12} {
		got := w.Produce(tp, v, -1, Part{0, sent[seq]})
		t.WantCode(fmt.Sprintf("sequence %d again", seq), got[0].ErrorCode, 0)
		if got[0].BaseOffset != int64(seq) {
			t.Errorf("sequence %d again: offset %d, want the original's %d", seq, got[0].BaseOffset, seq)
		}
	}
	t.WantStored(tp, 0, 15)
	got := w.Produce(tp, v, -1, Part{0, Values("next").From(id, epoch, 15).Encode()})
	t.WantCode("the next sequence", got[0].ErrorCode, 0)
	// The broker remembers a producer's last five batches, so it has forgotten the first of six.
	got = w.Produce(tp, v, -1, Part{0, sent[0]})
	t.WantCode("the sixth last batch again", got[0].ErrorCode, kerr.OutOfOrderSequenceNumber.Code)
	t.WantStored(tp, 0, 16)
}

func sequenceGap(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	id, epoch := t.NewProducer(w)
	v := t.Max(kmsg.Produce, Newest)
	got := w.Produce(tp, v, -1, Part{0, Values("a", "b").From(id, epoch, 0).Encode()})
	t.WantCode("sequence 0", got[0].ErrorCode, 0)
	for _, seq := range []int32{3, 1, 100} {
		got = w.Produce(tp, v, -1, Part{0, Values("c", "d").From(id, epoch, seq).Encode()})
		t.WantCode(fmt.Sprintf("sequence %d where 2 is expected", seq), got[0].ErrorCode, kerr.OutOfOrderSequenceNumber.Code)
	}
	got = w.Produce(tp, v, -1, Part{0, Values("c").From(id, epoch, 2).Encode()})
	t.WantCode("sequence 2", got[0].ErrorCode, 0)
	t.WantStored(tp, 0, 3)
}

func staleEpoch(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	id, epoch := t.NewProducer(w)
	v := t.Max(kmsg.Produce, Newest)
	send := func(epoch int16, seq int32) int16 {
		return w.Produce(tp, v, -1, Part{0, Values("x").From(id, epoch, seq).Encode()})[0].ErrorCode
	}
	t.WantCode("first", send(epoch, 0), 0)
	t.WantCode("a new epoch that does not start at 0", send(epoch+1, 1), kerr.OutOfOrderSequenceNumber.Code)
	t.WantCode("a new epoch", send(epoch+1, 0), 0)
	t.WantCode("the old epoch", send(epoch, 1), kerr.InvalidProducerEpoch.Code)
	t.WantStored(tp, 0, 2)
}

// sequenceWraps checks that sequence 0 follows 2,147,483,647. It relies on the rule that an unknown
// producer may start at any sequence.
func sequenceWraps(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	id, epoch := t.NewProducer(w)
	v := t.Max(kmsg.Produce, Newest)
	for _, c := range []struct {
		seq     int32
		records []string
		offset  int64
	}{
		{math.MaxInt32 - 1, []string{"a"}, 0},
		{math.MaxInt32, []string{"b", "c"}, 1}, // 2147483647 and 0
		{1, []string{"d"}, 3},
		{math.MaxInt32, []string{"b", "c"}, 1}, // a retry
		{2, []string{"e"}, 4},
	} {
		got := w.Produce(tp, v, -1, Part{0, Values(c.records...).From(id, epoch, c.seq).Encode()})
		t.WantCode(fmt.Sprintf("sequence %d", c.seq), got[0].ErrorCode, 0)
		if got[0].BaseOffset != c.offset {
			t.Errorf("sequence %d: offset %d, want %d", c.seq, got[0].BaseOffset, c.offset)
		}
	}
	t.WantStored(tp, 0, 5)
}

// fiveInFlight pipelines five batches of one producer without waiting for responses, and sends the
// third batch twice in a row.
func fiveInFlight(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.DialTo(t.leader(tp.Name, 0))
	id, epoch := t.NewProducer(w)
	v := t.Max(kmsg.Produce, Newest)
	var all []byte
	var reqs []kmsg.Request
	var corrs []int32
	order := []int32{0, 2, 4, 4, 6, 8}
	for _, seq := range order {
		req := ProduceRequest(tp, -1, Part{0, Values("x", "y").From(id, epoch, seq).Encode()})
		f, corr := w.frame(req, v)
		all, reqs, corrs = append(all, f...), append(reqs, req), append(corrs, corr)
	}
	w.write(all)
	for i, seq := range order {
		r := Answer[*kmsg.ProduceResponse](w, reqs[i], corrs[i])
		p := r.Topics[0].Partitions[0]
		t.WantCode(fmt.Sprintf("sequence %d", seq), p.ErrorCode, 0)
		if p.BaseOffset != int64(seq) {
			t.Errorf("sequence %d: offset %d", seq, p.BaseOffset)
		}
	}
	t.WantStored(tp, 0, 10)
}

func producerIDs(_ context.Context, t *T) {
	seen := make(map[int64]bool)
	for range 20 {
		id, epoch := t.NewProducer(t.Dial())
		if id < 0 || epoch != 0 || seen[id] {
			t.Errorf("producer id %d, epoch %d, seen before: %t", id, epoch, seen[id])
		}
		seen[id] = true
	}
}

// idempotentClient checks that franz-go's default idempotent producer keeps the order with several
// batches in flight on three partitions.
func idempotentClient(ctx context.Context, t *T) {
	const n, parts = 20_000, 3
	tp := t.Topic(parts)
	cl := t.Client(kgo.DefaultProduceTopic(tp.Name), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(8<<10))
	for i := range n {
		r := &kgo.Record{Partition: int32(i % parts), Value: fmt.Append(nil, i)}
		cl.Produce(ctx, r, func(_ *kgo.Record, err error) {
			if err != nil {
				t.Errorf("produce: %v", err)
			}
		})
	}
	t.Must(cl.Flush(ctx), "flush")
	reader := t.Client(kgo.ConsumeTopics(tp.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for p, rs := range t.collect(ctx, reader, n) {
		for i, r := range rs {
			if want := fmt.Sprint(i*parts + int(p)); string(r.Value) != want || r.Offset != int64(i) {
				t.Fatalf("partition %d offset %d holds %s, want %s", p, r.Offset, r.Value, want)
			}
		}
		t.WantStored(tp, p, int64(len(rs)))
	}
}
