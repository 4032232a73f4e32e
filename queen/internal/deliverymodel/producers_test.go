//go:build long

package deliverymodel_test

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
)

// noProducer is the id of a producer that is not idempotent.
var noProducer = queentype.ProducerID{ID: -1, Epoch: -1}

// producer is a Kafka producer.
type producer struct {
	queentype.ProducerID
	name      string // its transactional id, if it has one
	v2        bool
	txn       *transaction // nil unless one is open
	sequences map[*partition]int32
	last      *sentBatch // nil unless it may be resent
}

type sentBatch struct {
	item queentype.AppendItem
	base int64
}

func (pr *producer) txnProducer() queentype.TxnProducer {
	return queentype.TxnProducer{TransactionalID: pr.name, Producer: pr.ProducerID}
}

// adopt continues under an id and epoch. New ones restart the sequences.
func (pr *producer) adopt(id queentype.ProducerID) {
	if id != pr.ProducerID {
		pr.ProducerID, pr.sequences = id, map[*partition]int32{}
	}
}

func (c *cluster) encode(records []message, change func(*kmsg.RecordBatch)) []byte {
	encoded := make([]kmsg.Record, len(records))
	for i, r := range records {
		encoded[i] = kmsg.Record{OffsetDelta: int32(i), Key: []byte(r.key), Value: []byte(r.value), Headers: []kmsg.Header{{Key: "id", Value: []byte(r.id)}}}
	}
	return logtest.EncodeBatch(c.tb, logtest.CodecNone, encoded, change)
}

// nextBatch returns a producer's next batch for a partition.
func (s *sequence) nextBatch(q *queue, p *partition, records []message, pr *producer) queentype.AppendItem {
	batch := s.encode(records, func(b *kmsg.RecordBatch) {
		if pr.ProducerID != noProducer {
			b.ProducerID, b.ProducerEpoch, b.FirstSequence = pr.ID, pr.Epoch, pr.sequences[p]
		}
		if pr.name != "" {
			b.Attributes = 0x10 // transactional
		}
	})
	return queentype.AppendItem{Partition: enginetest.At(q.name, p.number), Batch: batch, TransactionalID: pr.name, TxnV2: pr.v2}
}

func (s *sequence) append(item queentype.AppendItem) (base int64, _ error) {
	got, err := s.broker.Append(s.ctx, []queentype.AppendItem{item})[0].Result(s.ctx)
	return got.BaseOffset, err
}

// produce sends a batch beside the open transactions, and checks its response. It returns the error.
func (s *sequence) produce(q *queue, p *partition, records []message, pr *producer, open []*transaction) error {
	var ids, held []string
	var holders []*transaction
	for _, r := range records {
		ids = append(ids, r.id)
		if others := q.holders(p, r.id, pr.txn, open); others != nil {
			held, holders = append(held, r.id), append(holders, others...)
		}
	}
	var want error
	if held != nil {
		want = queentype.ErrIDHeld
	}
	if held != nil && pr.txn != nil {
		w := pr.txn.partitions[p]
		w.ids, w.holders = append(w.ids, held...), holders
		pr.txn.lost = pr.txn.lost || pr.txn.deadlocked(holders)
		if pr.txn.lost {
			want = queentype.ErrIDDeadlock
		}
	}
	item := s.nextBatch(q, p, records, pr)
	base, err := s.append(item)
	s.logf("producer %d %s sends %v to %s/%s: offset %d, %v", pr.ID, pr.name, ids[:min(len(ids), 4)], q.name, p.name, base, err)
	s.wantError(err, want)
	if err == nil {
		wantBase := q.addBatch(p, records, pr.txn)
		if base != wantBase {
			s.t.Fatalf("wrong base offset, want %d", wantBase)
		}
	}
	if err == nil && pr.ProducerID != noProducer {
		pr.sequences[p] += int32(len(records))
		pr.last = &sentBatch{item, base}
	}
	for _, id := range ids {
		s.noticeUnshared(q, id)
	}
	s.checkEnds(q)
	return err
}

// addBatch stores the new records of a batch, and returns its base offset. Duplicates before the last new
// record keep their offsets. A batch of only duplicates gets the offset of its first original, if that is in its partition.
func (q *queue) addBatch(p *partition, records []message, txn *transaction) (base int64) {
	base = int64(len(p.log))
	if !slices.ContainsFunc(records, func(r message) bool { return len(q.originals(p, r.id)) == 0 }) {
		if first := q.originals(p, records[0].id)[0]; first.p == p {
			return first.offset
		}
		return -1
	}
	gap := 0
	for _, r := range records {
		if len(q.originals(p, r.id)) > 0 {
			gap++
			continue
		}
		for ; gap > 0; gap-- {
			q.add(p, message{txn: txn})
		}
		r.txn = txn
		q.add(p, r)
	}
	return base
}

func (s *topicSequence) openProducers() (open []*producer) {
	return slices.DeleteFunc(slices.Clone(s.transactional), func(pr *producer) bool { return pr.txn == nil })
}

func (s *topicSequence) openTransactions() (open []*transaction) {
	for _, pr := range s.openProducers() {
		open = append(open, pr.txn)
	}
	return open
}

func (s *topicSequence) producePlain() {
	pr := pick(s.sequence, &producer{ProducerID: noProducer}, s.idempotent)
	_ = s.produce(s.q, s.anyPartition(), s.newRecords(3), pr, s.openTransactions()) // it has checked the error
}

func (s *topicSequence) produceInTransaction() {
	s.produceAs(pick(s.sequence, s.transactional...), s.anyPartition(), s.newRecords(2))
}

// contend lets two or three transactions write a new id each, and then try the id of the next twice.
func (s *topicSequence) contend() {
	order, p, prefix := s.rand.Perm(len(s.transactional))[s.rand.IntN(2):], s.anyPartition(), fmt.Sprint("c", s.now, "-")
	for _, shift := range []int{0, 1, 1} {
		for i, n := range order {
			s.now++ // no two transactions begin in one step
			if s.q.wide() {
				p = s.anyPartition()
			}
			s.produceAs(s.transactional[n], p, []message{{id: fmt.Sprint(prefix, (i+shift)%len(order)), key: "k", value: fmt.Sprint(s.now * 10)}})
		}
	}
}

// produceAs begins a transaction if the producer has none, and usually aborts the loser of a deadlock.
func (s *topicSequence) produceAs(pr *producer, p *partition, records []message) {
	if pr.ProducerID == noProducer {
		s.initProducer(pr)
	}
	if pr.txn == nil {
		pr.txn = &transaction{began: s.now, partitions: map[*partition]*waits{}}
	}
	if pr.txn.partitions[p] == nil {
		pr.txn.partitions[p] = &waits{}
		if !pr.v2 {
			_, errs, err := s.broker.AddTxnPartitions(s.ctx, pr.txnProducer(), []queentype.PartitionRef{enginetest.At(s.q.name, p.number)})
			s.must(errors.Join(append(errs, err)...))
		}
	}
	err := s.produce(s.q, p, records, pr, s.openTransactions())
	if errors.Is(err, queentype.ErrIDDeadlock) && s.chance(60) {
		s.end(pr, false)
	}
}

// resend repeats a producer's last stored batch, which must get the same response and store nothing.
func (s *topicSequence) resend() {
	senders := slices.DeleteFunc(append(s.openProducers(), s.idempotent), func(pr *producer) bool { return pr.last == nil })
	if len(senders) == 0 {
		return
	}
	pr := pick(s.sequence, senders...)
	base, err := s.append(pr.last.item)
	s.logf("producer %d %s resends: offset %d, %v", pr.ID, pr.name, base, err)
	s.must(err)
	if base != pr.last.base {
		s.t.Fatalf("wrong base offset, want %d", pr.last.base)
	}
	s.checkEnds(s.q)
}

func (s *topicSequence) endAny() {
	if open := s.openProducers(); len(open) > 0 {
		s.endSomehow(pick(s.sequence, open...))
	}
}

// endSomehow commits, aborts or fences a transaction.
func (s *topicSequence) endSomehow(pr *producer) {
	if s.chance(75) {
		s.end(pr, s.chance(50))
		return
	}
	zombie := s.nextBatch(s.q, s.anyPartition(), s.newRecords(2), pr)
	s.logf("producer %d %s is fenced", pr.ID, pr.name)
	s.initProducer(pr)
	pr.ended(false)
	_, err := s.append(zombie)
	s.wantError(err, queentype.ErrProducerFenced)
}

func (s *topicSequence) initProducer(pr *producer) {
	id, err := s.broker.InitTxnProducer(s.ctx, queentype.TxnProducer{TransactionalID: pr.name, Producer: noProducer}, 15*time.Minute)
	s.must(err)
	pr.adopt(id)
}

func (s *topicSequence) end(pr *producer, commit bool) {
	s.logf("producer %d %s ends its transaction, commit %t", pr.ID, pr.name, commit)
	got, err := s.broker.EndTxn(s.ctx, queentype.TxnEnd{TxnProducer: pr.txnProducer(), Commit: commit, V2: pr.v2})
	s.must(err)
	pr.adopt(got.Producer)
	pr.ended(commit)
}

// ended applies the end of the producer's transaction, which puts a marker in each of its partitions.
func (pr *producer) ended(commit bool) {
	pr.txn.ended, pr.txn.aborted = true, !commit
	for p := range pr.txn.partitions {
		p.log = append(p.log, message{})
	}
	pr.txn, pr.last = nil, nil
}
