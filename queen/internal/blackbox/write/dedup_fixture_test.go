package write_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
)

func headerIDs(o *queentype.QueueOptions) { o.DedupSource, o.DedupWindowSeconds = "header:id", 3600 }

func queueWide(o *queentype.QueueOptions) { o.DedupQueueWide = true }

func untilCompleted(o *queentype.QueueOptions) { o.DedupUntilCompleted = true }

// eachCache runs a test with the dedup cache on and off, because SQL searches differently.
func eachCache(t *testing.T, test func(*testing.T, *enginetest.Broker)) {
	t.Parallel()
	for name, off := range map[string]bool{"cache": false, "no cache": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, openTopic(t, func(c *queen.Config) { c.DedupCacheOff = off }))
		})
	}
}

// idBatch has a record without a key for each id, which is both its header "id" and its value.
func idBatch(t *testing.T, change func(*kmsg.RecordBatch), ids ...string) []byte {
	t.Helper()
	records := make([]kmsg.Record, len(ids))
	for i, id := range ids {
		records[i] = kmsg.Record{OffsetDelta: int32(i), Value: []byte(id), Headers: []kmsg.Header{{Key: "id", Value: []byte(id)}}}
	}
	return logtest.EncodeBatch(t, logtest.CodecNone, records, change)
}

// produceIDs appends a plain batch, and returns its base offset.
func (q topic) produceIDs(n int32, ids ...string) (int64, error) {
	got, err := q.e.Append(q.t.Context(), []queentype.AppendItem{{Partition: q.at(n), Batch: idBatch(q.t, nil, ids...)}})[0].Result(q.t.Context())
	return got.BaseOffset, err
}

// idItem returns a transactional batch with a sequence number.
func (p *producer) idItem(n, sequence int32, ids ...string) queentype.AppendItem {
	if !p.v2 {
		wantErr(p.t, p.add(n), nil)
	}
	data := idBatch(p.t, func(b *kmsg.RecordBatch) {
		b.Attributes, b.ProducerID, b.ProducerEpoch, b.FirstSequence = 0x10, p.Producer.ID, p.Producer.Epoch, sequence
	}, ids...)
	return queentype.AppendItem{Partition: p.at(n), Batch: data, TransactionalID: p.TransactionalID, TxnV2: p.v2, DeadlockAtCommit: p.deadlockAtCommit}
}

// sendIDs sends the producer's next batch, and expects an error, which may be nil.
func (p *producer) sendIDs(want error, n int32, ids ...string) *producer {
	p.t.Helper()
	err := p.append(p.idItem(n, p.sequences[n], ids...))
	wantErr(p.t, err, want)
	if err == nil {
		p.sequences[n] += int32(len(ids))
	}
	return p
}

// messages returns a message for each PARTITION/ID, with the id as its value.
func (q topic) messages(places ...string) (msgs []queentype.Message) {
	for _, place := range places {
		partition, id, _ := strings.Cut(place, "/")
		msgs = append(msgs, enginetest.Msg(q.name, partition, id, id))
	}
	return msgs
}

// wantPush pushes messages, and compares the results in the form STATUS PARTITION@OFFSET.
func (q topic) wantPush(want string, places ...string) {
	q.t.Helper()
	equal(q.t, fmt.Sprint("push of ", places), pushedText(q.e.Push(q.t.Context(), q.messages(places...))), want)
}

func pushedText(results []queentype.Pushed) string {
	var texts []string
	for _, r := range results {
		switch {
		case errors.Is(r.Err, queentype.ErrIDHeld):
			texts = append(texts, "held")
		case r.Err != nil:
			texts = append(texts, r.Err.Error())
		case r.Status == queentype.Duplicate:
			texts = append(texts, fmt.Sprintf("duplicate %s@%d", r.Partition, r.Offset))
		default:
			texts = append(texts, fmt.Sprintf("new %s@%d", r.Partition, r.Offset))
		}
	}
	return strings.Join(texts, ", ")
}

// committed returns the values that HTTP reads from both partitions.
func (q topic) committed() string {
	return fmt.Sprint(valuesOf(enginetest.FetchAll(q.t, q.e, q.name, "0")), valuesOf(enginetest.FetchAll(q.t, q.e, q.name, "1")))
}

func (q topic) untilCommitted(want string) {
	q.t.Helper()
	poll.Until(q.t, "the messages are "+want, func() bool { return q.committed() == want })
}

func (q topic) set(p queentype.OptionsPatch) {
	q.t.Helper()
	p.Merge = true
	wantErr(q.t, enginetest.ErrorOf(q.e.Configure(q.t.Context(), q.name, p)), nil)
}

// wantFound looks an id up, and compares the matches.
func (q topic) wantFound(id, want string) {
	q.t.Helper()
	found, err := q.e.FindID(q.t.Context(), queentype.IDQuery{Queue: q.name, ID: []byte(id)})
	wantErr(q.t, err, nil)
	var texts []string
	for _, m := range found.Matches {
		text := fmt.Sprintf("%s@%d", m.Partition, m.Offset)
		for _, flag := range []struct {
			set  bool
			word string
		}{{m.Stored, " stored"}, {m.InTransaction, " open"}, {!m.DeduplicatedUntil.IsZero(), " counts"}, {m.QueueWide, " everywhere"}} {
			if flag.set {
				text += flag.word
			}
		}
		texts = append(texts, text)
	}
	equal(q.t, "matches of "+id, strings.Join(texts, ", "), want)
}

// pushFromSQL adds messages to the outbox in one transaction.
func (q topic) pushFromSQL(places ...string) {
	q.t.Helper()
	q.exec(`SELECT push($1, to_jsonb(split_part(p, '/', 2)), transaction_id => split_part(p, '/', 2), partition_name => split_part(p, '/', 1))
	          FROM unnest($2::text[]) p`, q.name, places)
}

// schedule adds timers that are due in the given order.
func (q topic) schedule(places ...string) {
	q.t.Helper()
	var ops []queentype.TimerOp
	for i, m := range q.messages(places...) {
		ops = append(ops, queentype.TimerOp{Queue: q.name, Key: fmt.Sprint(time.Now().UnixNano(), i), Partition: m.Partition, ID: m.ID, Payload: m.Value})
	}
	enginetest.Schedule(q.t, q.e, ops...)
}

// together enqueues writes while both partitions are held, so that they share one SQL call.
func (q topic) together(items ...queentype.AppendItem) (errs []error) {
	release, err := q.e.Writer.AcquireBarriers(q.t.Context(), []*catalog.Partition{q.partition(0), q.partition(1)})
	wantErr(q.t, err, nil)
	pending := q.e.Append(q.t.Context(), items)
	release()
	for _, p := range pending {
		errs = append(errs, enginetest.ErrorOf(p.Result(q.t.Context())))
	}
	return errs
}

func (q topic) number(sql string) int { return enginetest.Query[int](q.t, q.e.DB, sql) }

func recordsBatch(t *testing.T, records ...kmsg.Record) []byte {
	t.Helper()
	return logtest.EncodeBatch(t, logtest.CodecNone, records, nil)
}
