//go:build long

package deliverymodel_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// path is a way to write native messages.
type path string

const (
	byPush        path = "a push"
	byTransaction path = "an HTTP transaction"
	bySQL         path = "SQL"
	byTimers      path = "timers"
)

// newPath seldom returns SQL, which waits for a poll.
func (s *sequence) newPath() path {
	if s.chance(10) {
		return bySQL
	}
	return pick(s, byPush, byPush, byPush, byTransaction, byTimers)
}

// newRecords returns up to n messages, mostly with a recurring id.
func (s *sequence) newRecords(n int) []message {
	records := make([]message, 1+s.rand.IntN(n))
	for i := range records {
		value := fmt.Sprint(s.now*10 + i)
		records[i] = message{id: pick(s, recurringIDs...), key: pick(s, "k", "l"), value: value, at: s.now}
		if s.chance(15) {
			records[i].id = "m" + value
		}
	}
	return records
}

// newWrite returns messages for some of the named partitions.
func (s *sequence) newWrite(q *queue, via path, partitions ...string) (msgs []queentype.Message) {
	name := pick(s, partitions...)
	for _, r := range s.newRecords(4) {
		if via != byTimers && s.chance(40) { // timers keep their order only in one partition
			name = pick(s, partitions...)
		}
		m := enginetest.Msg(q.name, name, r.id, r.value)
		m.Key = []byte(r.key)
		// Rows and timers are no request, so they have no rule for repeats without a window.
		if q.window() > 0 || via == byPush || via == byTransaction || q.firstCopy(msgs, &m) < 0 {
			msgs = append(msgs, m)
		}
	}
	return msgs
}

// firstCopy returns the index of the message of a request that wins over m, or -1.
func (q *queue) firstCopy(earlier []queentype.Message, m *queentype.Message) int {
	return slices.IndexFunc(earlier, func(e queentype.Message) bool {
		return bytes.Equal(e.ID, m.ID) && (e.Partition == m.Partition || q.wide())
	})
}

// response is the outcome of a write. SQL and timers have no results.
type response struct {
	results    []queentype.Pushed
	rolledBack bool // for a duplicate
	err        error
}

func (s *sequence) write(q *queue, via path, msgs []queentype.Message) {
	s.written(q, via, msgs, s.submit(s.broker, via, msgs))
}

// submit writes messages, and returns once they are stored, dropped or refused. Any goroutine may call it.
func (c *cluster) submit(b *enginetest.Broker, via path, msgs []queentype.Message) (r response) {
	switch via {
	case byPush:
		r.results = b.Router.Push(c.ctx, msgs)
		r.err = r.results[0].Err
		return r
	case byTransaction:
		got, err := b.Router.Transact(c.ctx, queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(msgs...)}})
		if got.Reason == queentype.RollbackDuplicate {
			return response{results: got.Pushed, rolledBack: true}
		}
		return response{results: got.Pushed, err: cmp.Or(err, got.Err)}
	case bySQL:
		var rows [][]string
		for _, m := range msgs {
			rows = append(rows, []string{string(m.Value), string(m.ID), m.Partition, string(m.Key)})
		}
		_, r.err = c.pool.Exec(c.ctx, `SELECT push($1, r ->> 0, transaction_id => r ->> 1, partition_name => r ->> 2, key => r ->> 3)
		                                 FROM jsonb_array_elements($2) r`, msgs[0].Queue, rows)
	case byTimers:
		var ops []queentype.TimerOp
		for i, m := range msgs {
			ops = append(ops, queentype.TimerOp{Queue: m.Queue, Key: fmt.Sprint(i), Partition: m.Partition, ID: m.ID, RecordKey: m.Key, Payload: m.Value})
		}
		_, r.err = b.Timers(c.ctx, ops)
	}
	r.err = cmp.Or(r.err, poll.Within(2*time.Minute).Retry(c.ctx, c.publish))
	return r
}

// publish runs the tasks that publish the outbox and fire timers. It fails while either has a row.
func (c *cluster) publish() error {
	for _, b := range c.all {
		_, _ = b.Background.RunRound(c.ctx, "outbox"), b.Background.RunRound(c.ctx, "timers") // a failure leaves its rows
	}
	return c.pool.QueryRow(c.ctx, `SELECT WHERE NOT EXISTS (TABLE outbox_backlog) AND NOT EXISTS (TABLE timers)`).Scan()
}

// written checks the response to a write, and applies the write to the model.
func (s *sequence) written(q *queue, via path, msgs []queentype.Message, r response) {
	s.logf("write by %s, rolled back %t: %v", via, r.rolledBack, r.err)
	s.must(r.err)
	places, duplicates := make([]place, len(msgs)), 0
	for i := range msgs {
		m := &msgs[i]
		s.logf("  %s to %s/%s", m.ID, m.Queue, m.Partition)
		first, originals := q.firstCopy(msgs[:i], m), s.originalsOf(m)
		switch {
		case first >= 0:
			if r.results != nil && !r.rolledBack {
				s.wantDuplicate(r.results[i], places[first])
			}
		case len(originals) > 0:
			places[i], duplicates = originals[0], duplicates+1
			if r.results != nil {
				s.wantDuplicate(r.results[i], places[i])
			}
		case r.rolledBack:
		case r.results != nil:
			places[i] = s.stored(m, r.results[i])
		default:
			places[i] = s.store(m)
		}
		s.noticePartition(q, m.Partition)
		s.noticeUnshared(q, string(m.ID))
	}
	if r.rolledBack != (via == byTransaction && duplicates > 0) {
		s.t.Fatalf("wrong outcome for a write with %d duplicates", duplicates)
	}
	s.checkEnds(q)
}

// originalsOf returns the originals of a message, whose queue may not exist.
func (s *sequence) originalsOf(m *queentype.Message) []place {
	if q := s.queues[m.Queue]; q != nil {
		return q.originals(q.partitions[m.Partition], string(m.ID))
	}
	return nil
}

// wantDuplicate fails unless a result names one of the originals.
func (s *sequence) wantDuplicate(got queentype.Pushed, originals ...place) {
	s.t.Helper()
	named := func(at place) bool {
		return got.Partition == at.p.name && got.Offset == at.offset && (got.MessageID == uuid.Nil) == at.deleted()
	}
	if got.Status != queentype.Duplicate || !slices.ContainsFunc(originals, named) {
		s.t.Fatalf("%s is %v at %s@%d with the message id %s (%v), but its originals are %v",
			got.TransactionID, got.Status, got.Partition, got.Offset, got.MessageID, got.Err, originals)
	}
}

// stored checks the result of a push and applies it to the model. It returns where the id is.
func (s *sequence) stored(m *queentype.Message, got queentype.Pushed) place {
	s.logf("push %s to %s/%s: %v at offset %d", m.ID, m.Queue, m.Partition, got.Status, got.Offset)
	s.must(got.Err)
	if originals := s.originalsOf(m); len(originals) > 0 {
		s.wantDuplicate(got, originals[0])
		return originals[0]
	}
	at := s.store(m)
	if got.Status != queentype.Queued || got.Offset != at.offset {
		s.t.Fatalf("wrong status or offset, want a new message at %v", at)
	}
	return at
}

func (s *sequence) store(m *queentype.Message) place {
	q := s.ensureQueue(m.Queue)
	s.noticePartition(q, m.Partition)
	if q.partitions[m.Partition] == nil {
		s.t.Fatalf("%s/%s was not created", q.name, m.Partition)
	}
	return q.add(q.partitions[m.Partition], message{id: string(m.ID), key: string(m.Key), value: string(m.Value), at: s.now})
}

// noticePartition adds a partition to the model if it was created. A duplicate may create one too.
func (s *sequence) noticePartition(q *queue, name string) {
	if q.partitions[name] != nil {
		return
	}
	p := &partition{name: name, log: make([]message, q.floor), start: int64(q.floor)}
	err := s.pool.QueryRow(s.ctx, `SELECT p.id, p.number FROM log_partitions p JOIN queues q ON q.id = p.queue_id
	                                WHERE q.name = $1 AND q.deleted_at IS NULL AND p.name = $2`, q.name, name).Scan(&p.id, &p.number)
	if !errors.Is(err, pgx.ErrNoRows) {
		s.must(err)
		q.partitions[name] = p
	}
}

// checkEnds checks that each partition has as many offsets as the model.
func (s *sequence) checkEnds(q *queue) {
	partitions := sorted(q.partitions)
	for i, m := range s.marks(partitions) {
		if p := partitions[i]; m.NextOffset != int64(len(p.log)) {
			s.t.Fatalf("%s/%s ends at %d, want %d", q.name, p.name, m.NextOffset, len(p.log))
		}
	}
}

func (s *sequence) marks(partitions []*partition) []store.Mark {
	ids := make([]int64, len(partitions))
	for i, p := range partitions {
		ids[i] = p.id
	}
	marks, err := s.broker.DB.Marks(s.ctx, ids)
	s.must(err)
	return marks
}
