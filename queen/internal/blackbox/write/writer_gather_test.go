package write_test

import (
	"context"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// pipeline appends to partition 0 of the topic "t" without waiting for the results.
type pipeline struct {
	*enginetest.Broker
	t         *testing.T
	ctx       context.Context
	partition *catalog.Partition
	inFlight  []*queentype.Pending
}

func newPipeline(t *testing.T, e *enginetest.Broker, o queentype.QueueOptions) *pipeline {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	if _, err := e.CreateQueue(ctx, queentype.NewQueue{Name: "t", Partitions: 2, Options: o}); err != nil {
		t.Fatal(err)
	}
	p, err := e.Catalog.Partition(ctx, enginetest.At("t", 0))
	if err != nil {
		t.Fatal(err)
	}
	return &pipeline{Broker: e, t: t, ctx: ctx, partition: p}
}

func (p *pipeline) send(batch []byte) {
	p.inFlight = append(p.inFlight, p.Append(p.ctx, []queentype.AppendItem{{Partition: enginetest.At("t", 0), Batch: batch}})...)
}

// receive waits for the oldest batch in flight.
func (p *pipeline) receive() queentype.Appended {
	p.t.Helper()
	res, err := p.inFlight[0].Result(p.ctx)
	if err != nil {
		p.t.Fatal(err)
	}
	p.inFlight = p.inFlight[1:]
	return res
}

func (p *pipeline) barrier() (release func()) {
	p.t.Helper()
	release, err := p.Writer.AcquireBarriers(p.ctx, []*catalog.Partition{p.partition})
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(release)
	return release
}

func TestASlowCommitExpectsAsManyBatchesAsItAcknowledged(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	p := newPipeline(t, enginetest.Open(t, db), queentype.TopicOptions())
	_, err := storetest.Pool(t, db).Exec(p.ctx, `
		CREATE FUNCTION slow_insert() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.03); RETURN NEW; END';
		CREATE TRIGGER slow_insert BEFORE INSERT ON log_segments FOR EACH ROW EXECUTE FUNCTION slow_insert()`)
	if err != nil {
		t.Fatal(err)
	}
	release := p.barrier()
	for range 4 {
		p.send(enginetest.KafkaBatch(t, 1))
	}
	release()
	p.receive()
	if n := writer.ExpectedBatches(p.partition); n != 4 {
		t.Errorf("%d batches are expected at the first response, want 4", n)
	}
}

func TestGatheringEndsOnEvents(t *testing.T) {
	t.Parallel()
	const segmentBytes = 4 << 10
	for name, event := range map[string]func(*pipeline){
		"the expected batches": func(p *pipeline) {
			p.send(enginetest.KafkaBatch(p.t, 1))
			p.send(enginetest.KafkaBatch(p.t, 1))
		},
		"a full segment": func(p *pipeline) {
			p.send(logtest.ValuesBatch(p.t, logtest.CodecNone, nil, make([]byte, segmentBytes)))
		},
		"a push":    func(p *pipeline) { p.Push(p.ctx, []queentype.Message{enginetest.Msg("t", "0", "id", "x")}) },
		"a barrier": func(p *pipeline) { p.barrier()() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.SegmentBytesMax, c.Flushers = segmentBytes, 1 })
			p := newPipeline(t, e, queentype.TopicOptions())
			writer.ExpectBatches(p.partition, 3, time.Hour)
			p.send(enginetest.KafkaBatch(t, 1))
			enginetest.AppendBatch(t, e, enginetest.At("t", 1), enginetest.KafkaBatch(t, 1)) // the only flusher is free
			if n := len(writer.PendingEntries(p.partition)); n != 1 {
				t.Fatalf("%d batches wait, want 1", n)
			}
			event(p)
			for want := int64(0); len(p.inFlight) > 0; want++ {
				res := p.receive()
				if res.BaseOffset != want {
					t.Errorf("offset %d, want %d", res.BaseOffset, want)
				}
			}
		})
	}
}

func TestCloseStoresABatchThatGathersInVain(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, enginetest.Open(t, storetest.Isolated(t)), queentype.TopicOptions())
	writer.ExpectBatches(p.partition, 3, 50*time.Millisecond)
	p.send(enginetest.KafkaBatch(t, 1))
	if err := p.Writer.Close(p.ctx); err != nil {
		t.Fatal(err)
	}
	p.receive()
}
