//go:build long

package consume_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
	"queenmq/store/storetest"
)

var topicCount atomic.Int64

// topic is a topic with two partitions, and a group of the same name.
type topic struct {
	enginetest.StoredLog
	name  string
	other *enginetest.Broker // a second broker
}

// runCases gives each case a topic on one pair of brokers.
func runCases(t *testing.T, cases map[string]func(topic)) {
	t.Helper()
	db := storetest.Isolated(t)
	log, other := enginetest.OpenStoredLog(t, db), enginetest.Open(t, storetest.Open(t, db))
	for name, run := range cases {
		t.Run(name, func(t *testing.T) {
			log.T = t
			run(newTopic(log, other, fmt.Sprint("t", topicCount.Add(1))))
		})
	}
}

func newTopic(log enginetest.StoredLog, other *enginetest.Broker, name string) topic {
	q := topic{log, name, other}
	enginetest.CreateTopic(q.T, q.Broker, name, 2)
	q.set("share.auto.offset.reset", "earliest", "share.record.lock.duration.ms", "60000")
	return q
}

// elsewhere returns the topic as seen through the other broker.
func (q topic) elsewhere() topic {
	q.Broker, q.other = q.other, q.Broker
	return q
}

func (q topic) at(n int32) queentype.PartitionRef { return enginetest.At(q.name, n) }

func (q topic) set(pairs ...string) {
	change := queentype.GroupConfigChange{Set: map[string]string{}}
	for ; len(pairs) > 0; pairs = pairs[2:] {
		change.Set[pairs[0]] = pairs[1]
	}
	q.Must(q.AlterGroupConfigs(q.T.Context(), q.name, change))
}

// configure sets columns of the queue's row.
func (q topic) configure(assignments string) {
	q.Exec(`UPDATE queues SET `+assignments+` WHERE name = $1`, q.name)
	cached, err := q.Catalog.Queue(q.T.Context(), q.at(0).Queue)
	q.Must(err)
	q.Must(q.Catalog.Reload(q.T.Context(), cached))
}

func (q topic) wantErr(got, want error) {
	q.T.Helper()
	if !errors.Is(got, want) {
		q.T.Fatalf("error is %v, want %v", got, want)
	}
}

func (q topic) await(what string, done func() bool) {
	q.T.Helper()
	poll.Until(q.T, what, done)
}

// runTask runs one round of a task at each broker.
func (q topic) runTask(name string) {
	q.T.Helper()
	q.RunTask(q.T, name)
	q.other.RunTask(q.T, name)
}

// repeatTasks runs rounds of the tasks at both brokers until the case ends, so that later cases do not meet them.
func (q topic) repeatTasks(names ...string) {
	var wg sync.WaitGroup
	q.T.Cleanup(wg.Wait)
	wg.Go(func() {
		for ctx := q.T.Context(); delay.Sleep(ctx, 20*time.Millisecond) == nil; {
			for _, name := range names {
				_, _ = q.Background.RunRound(context.WithoutCancel(ctx), name), q.other.Background.RunRound(context.WithoutCancel(ctx), name)
			}
		}
	})
}

// produce appends batches of the given lengths to partition 0.
func (q topic) produce(lengths ...int) {
	for _, n := range lengths {
		enginetest.AppendBatch(q.T, q.Broker, q.at(0), enginetest.KafkaBatch(q.T, n))
	}
}

// begin appends a record in a new transaction, and returns a function that ends it.
func (q topic) begin(value string) (end func(commit bool)) {
	ctx := q.T.Context()
	p := queentype.TxnProducer{TransactionalID: uuid.NewString(), Producer: queentype.ProducerID{ID: -1, Epoch: -1}}
	var err error
	p.Producer, err = q.InitTxnProducer(ctx, p, 10*time.Minute)
	q.Must(err)
	batch := logtest.ValuesBatch(q.T, logtest.CodecNone, func(b *kmsg.RecordBatch) {
		b.Attributes, b.ProducerID, b.ProducerEpoch, b.FirstSequence = 0x10, p.Producer.ID, p.Producer.Epoch, 0
	}, []byte(value))
	q.Must(enginetest.ErrorOf(q.Append(ctx, []queentype.AppendItem{{Partition: q.at(0), Batch: batch, TransactionalID: p.TransactionalID, TxnV2: true}})[0].Result(ctx)))
	return func(commit bool) {
		q.Must(enginetest.ErrorOf(q.EndTxn(ctx, queentype.TxnEnd{TxnProducer: p, Commit: commit, V2: true})))
	}
}

// expire ends the group's locks and retry delays.
func (q topic) expire() {
	q.Exec(fmt.Sprintf(`SELECT FROM share_partitions WHERE group_name = '%s' FOR UPDATE;
		UPDATE share_ranges SET due_at = 'epoch' WHERE group_name = '%[1]s' AND due_at IS NOT NULL;
		SELECT share_progress_write(s) FROM share_progress s WHERE group_name = '%[1]s'`, q.name))
	p, err := q.Catalog.Partition(q.T.Context(), q.at(0))
	q.Must(err)
	q.ReadySet.OnWrite(p)
}

func (q topic) rows(table string) int { return q.Count(table + " WHERE group_name = '" + q.name + "'") }

// letters lists the dead letters as offset:value:failures:reason.
func (q topic) letters() (out []string) {
	letters, _, err := q.DeadLetters(q.T.Context(), queentype.DeadQuery{Queue: q.name})
	q.Must(err)
	for _, l := range letters {
		out = append(out, fmt.Sprintf("%d:%s:%d:%s", l.Message.Offset, l.Message.Value, l.Failures, l.Reason))
	}
	return out
}

// lag returns the group's kind, lag and number of leases.
func (q topic) lag() []any {
	count, err := q.CountQueue(q.T.Context(), q.name)
	q.Must(err)
	q.Want(len(count.Groups), 1)
	return []any{count.Groups[0].Kind, count.Groups[0].Pending, count.Groups[0].Leases}
}

func (q topic) request(member string, records int) queentype.ShareFetchRequest {
	return queentype.ShareFetchRequest{
		Consumer:   queentype.ShareConsumer{Group: q.name, Member: member, Session: uuid.UUID{member[0]}},
		Partitions: []queentype.PartitionRef{q.at(0)}, MaxRecords: records, RecordLimit: true, MaxBytes: 1 << 20,
	}
}

// send describes a response: each range as first-last x deliveries, then the batches' last offsets.
func (q topic) send(r queentype.ShareFetchRequest) string {
	got, err := q.ShareFetch(q.T.Context(), r)
	var words []string
	for _, p := range got.Partitions {
		err = errors.Join(err, p.Err)
		for _, a := range p.Acquired {
			words = append(words, fmt.Sprintf("%d-%dx%d", a.First, a.Last, a.DeliveryCount))
		}
		for _, b := range p.Batches {
			words = append(words, fmt.Sprint("b", record.LastOffset(b)))
		}
	}
	if err := errors.Join(err, errors.Join(got.AckErrs...)); err != nil {
		return err.Error()
	}
	return strings.Join(words, " ")
}

func (q topic) fetch(member string, records int) string { return q.send(q.request(member, records)) }

func acks(first, last int64, types ...queentype.ShareAckType) queentype.ShareAckBatch {
	return queentype.ShareAckBatch{First: first, Last: last, Types: types}
}

func (q topic) ack(member string, batches ...queentype.ShareAckBatch) error {
	r := q.request(member, 0)
	r.Acks = []queentype.ShareAcks{{Partition: q.at(0), Batches: batches}}
	got, err := q.ShareFetch(q.T.Context(), r)
	return errors.Join(append(got.AckErrs, err)...)
}

// position returns the start offset and lag of partition 0.
func (q topic) position() []int64 {
	got, err := q.ShareOffsets(q.T.Context(), q.name, []queentype.PartitionRef{q.at(0)})
	q.Must(err)
	return []int64{got[0].Start, got[0].Lag}
}
