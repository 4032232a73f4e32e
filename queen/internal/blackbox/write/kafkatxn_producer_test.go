package write_test

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

const commit, abort = true, false

var topicCount atomic.Int64

// topic is a topic with two partitions and a name that no other test uses.
type topic struct {
	t    *testing.T
	e    *enginetest.Broker
	name string
}

func newTopic(t *testing.T, e *enginetest.Broker, change ...func(*queentype.QueueOptions)) topic {
	t.Helper()
	q := queentype.NewQueue{Name: fmt.Sprint("t", topicCount.Add(1)), Partitions: 2, Options: queentype.TopicOptions()}
	q.Options.DedupQueueWide = false // unless a change sets it
	for _, f := range change {
		f(&q.Options)
	}
	wantErr(t, enginetest.ErrorOf(e.CreateQueue(t.Context(), q)), nil)
	return topic{t, e, q.Name}
}

// open starts a broker on a new schema.
func openTopic(t *testing.T, change ...func(*queen.Config)) *enginetest.Broker {
	t.Helper()
	return enginetest.Open(t, enginetest.OpenNamed(t), change...)
}

func wantErr(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("error is %v, want %v", got, want)
	}
}

func equal(t *testing.T, what string, got any, want string) {
	t.Helper()
	if fmt.Sprint(got) != want {
		t.Fatalf("%s: %v, want %s", what, got, want)
	}
}

func (q topic) at(n int32) queentype.PartitionRef { return enginetest.At(q.name, n) }

func (q topic) partition(n int32) *catalog.Partition {
	p, err := q.e.Catalog.Partition(q.t.Context(), q.at(n))
	wantErr(q.t, err, nil)
	return p
}

func (q topic) exec(sql string, args ...any) {
	q.t.Helper()
	wantErr(q.t, enginetest.ErrorOf(storetest.Pool(q.t, q.e.DB).Exec(q.t.Context(), storetest.SQL(sql), args...)), nil)
}

// batch holds one record, whose key is the first byte of its value.
func batch(t *testing.T, value string, change func(*kmsg.RecordBatch)) []byte {
	t.Helper()
	return logtest.EncodeBatch(t, logtest.CodecNone, []kmsg.Record{{Key: []byte(value[:1]), Value: []byte(value)}}, change)
}

func (q topic) plain(value string) queentype.AppendItem {
	return queentype.AppendItem{Partition: q.at(0), Batch: batch(q.t, value, nil)}
}

// append writes the items for partition 0 in one segment.
func (q topic) append(items ...queentype.AppendItem) (err error) {
	release, err := q.e.Writer.AcquireBarriers(q.t.Context(), []*catalog.Partition{q.partition(0)})
	wantErr(q.t, err, nil)
	pending := q.e.Append(q.t.Context(), items)
	release()
	for _, p := range pending {
		err = errors.Join(err, enginetest.ErrorOf(p.Result(q.t.Context())))
	}
	return err
}

func (q topic) read(n int32, offset int64, wait time.Duration) queentype.ReadAnswer {
	got, err := q.e.Read(q.t.Context(), queentype.ReadRequest{
		Items:    []queentype.ReadItem{{Partition: q.at(n), Offset: offset, MaxBytes: 1 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1}},
		MinBytes: 1, MaxBytes: 1 << 20, MaxWait: wait, ReadCommitted: true,
	})
	wantErr(q.t, err, nil)
	wantErr(q.t, got[0].Err, nil)
	q.t.Cleanup(got[0].Release)
	return got[0]
}

// consume reads a partition the way a read-committed Kafka client does.
func (q topic) consume(n int32, offset int64) (values []string) {
	for r := q.read(n, offset, 0); len(r.Batches) > 0; r = q.read(n, offset, 0) {
		dropping := map[int64]bool{}
		for _, data := range r.Batches {
			var b kmsg.RecordBatch
			var rec kmsg.Record
			wantErr(q.t, b.ReadFrom(data), nil)
			wantErr(q.t, rec.ReadFrom(b.Records), nil)
			equal(q.t, "valid CRC", record.ValidCRC(data), "true")
			offset = b.FirstOffset + 1
			r.Aborted = slices.DeleteFunc(r.Aborted, func(a store.AbortedTxn) bool {
				dropping[a.ProducerID] = dropping[a.ProducerID] || a.FirstOffset < offset
				return a.FirstOffset < offset
			})
			switch control := b.Attributes&0x20 != 0; {
			case control && rec.Key[3] == 0:
				delete(dropping, b.ProducerID)
			case !control && !dropping[b.ProducerID]:
				values = append(values, string(rec.Value))
			}
		}
	}
	return values
}

func valuesOf(msgs []queentype.StoredMessage) (values []string) {
	for _, m := range msgs {
		values = append(values, string(m.Value))
	}
	return values
}

// pop pops and completes all that a group can get from partition 0, one offset at a time.
func (q topic) pop(group string) (values []string) {
	for {
		got := enginetest.PopBatch(q.t, q.e, queentype.PopRequest{Queue: q.name, Partition: "0", Group: group, Batch: 1})
		if len(got.Messages) == 0 {
			return values
		}
		enginetest.AckAll(q.t, q.e, got, queentype.AckCompleted)
		values = append(values, valuesOf(got.Messages)...)
	}
}

// wantVisible checks what each kind of reader gets from partition 0.
func (q topic) wantVisible(want string) {
	q.t.Helper()
	for _, source := range []string{"cache", "database"} {
		equal(q.t, "Kafka fetch from the "+source, q.consume(0, 0), want)
		equal(q.t, "HTTP fetch from the "+source, valuesOf(enginetest.FetchAll(q.t, q.e, q.name, "0")), want)
		q.e.LogCache.InvalidateAll()
	}
	equal(q.t, "pop", q.pop(uuid.NewString()), want)
}

// producer is a transactional client of one topic.
type producer struct {
	topic
	queentype.TxnProducer
	v2        bool
	sequences [2]int32

	deadlockAtCommit bool
}

func (q topic) producer(id string, v2 bool) *producer {
	q.t.Helper()
	p := &producer{topic: q, v2: v2, TxnProducer: queentype.TxnProducer{TransactionalID: q.name + id, Producer: queentype.ProducerID{ID: -1, Epoch: -1}}}
	wantErr(q.t, p.init(), nil)
	return p
}

func (p *producer) adopt(id queentype.ProducerID, err error) error {
	if err == nil && id != p.Producer {
		p.Producer, p.sequences = id, [2]int32{}
	}
	return err
}

func (p *producer) init() error {
	return p.adopt(p.e.InitTxnProducer(p.t.Context(), p.TxnProducer, 10*time.Minute))
}

func (p *producer) add(n int32) error {
	_, errs, err := p.e.AddTxnPartitions(p.t.Context(), p.TxnProducer, []queentype.PartitionRef{p.at(n)})
	return errors.Join(append(errs, err)...)
}

// item returns the producer's next batch for a partition.
func (p *producer) item(n int32, value string) queentype.AppendItem {
	data := batch(p.t, value, func(b *kmsg.RecordBatch) {
		b.Attributes, b.ProducerID, b.ProducerEpoch, b.FirstSequence = 0x10, p.Producer.ID, p.Producer.Epoch, p.sequences[n]
	})
	p.sequences[n]++
	return queentype.AppendItem{Partition: p.at(n), Batch: data, TransactionalID: p.TransactionalID, TxnV2: p.v2}
}

func (p *producer) send(n int32, value string) *producer {
	p.t.Helper()
	if !p.v2 {
		wantErr(p.t, p.add(n), nil)
	}
	wantErr(p.t, p.append(p.item(n, value)), nil)
	return p
}

// sendOffset commits an offset of a partition for the group that has the topic's name.
func (p *producer) sendOffset(ref queentype.PartitionRef, offset int64) error {
	return enginetest.ErrorOf(p.e.CommitTxnOffsets(p.t.Context(), p.TxnProducer, p.name, p.e.Coordinator(p.name).Fence,
		[]queentype.Cursor{{Partition: ref, Offset: offset, Epoch: -1}}, p.v2))
}

func (p *producer) tryEnd(commit bool) error {
	ended, err := p.e.EndTxn(p.t.Context(), queentype.TxnEnd{TxnProducer: p.TxnProducer, Commit: commit, V2: p.v2})
	return p.adopt(ended.Producer, err)
}

func (p *producer) end(commit bool) {
	p.t.Helper()
	wantErr(p.t, p.tryEnd(commit), nil)
}

func (p *producer) row() store.TxnRow {
	row, err := p.e.DB.FindTxn(p.t.Context(), p.TransactionalID)
	wantErr(p.t, err, nil)
	return row
}
