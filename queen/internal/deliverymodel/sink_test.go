//go:build long

package deliverymodel_test

import (
	"errors"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/queen/queentype"
)

// sinkAny acknowledges messages of a recent ordered lease with the SQL function of queen sink. All of them take effect or none,
// and none does twice, whatever has happened to the lease.
func (s *sequence) sinkAny() {
	candidates := slices.DeleteFunc(slices.Clone(s.leases), func(l *lease) bool { return l.g.kind != ordered || s.queues[l.q.name] != l.q })
	if len(candidates) == 0 {
		s.popAny()
		return
	}
	l := recent(s, candidates)
	offsets := l.awaited()
	if len(offsets) == 0 || s.chance(20) {
		offsets = l.delivered
	}
	offsets = offsets[:pick(s, 1+s.rand.IntN(len(offsets)), len(offsets))]
	r := &ackRequest{lease: l, plain: true, acks: l.acksOf(offsets, func(string) queentype.AckStatus {
		return pick(s, queentype.AckCompleted, queentype.AckCompleted, queentype.AckCompleted, queentype.AckDead)
	})}
	var runs []map[string]any
	for i, a := range r.acks {
		switch {
		case a.status == queentype.AckDead:
			runs = append(runs, map[string]any{"partition": l.p.id, "first": a.offset, "last": a.offset, "reason": ""})
		case i > 0 && r.acks[i-1].status == a.status && r.acks[i-1].offset+1 == a.offset:
			runs[len(runs)-1]["last"] = a.offset
		default:
			runs = append(runs, map[string]any{"partition": l.p.id, "first": a.offset, "last": a.offset})
		}
	}
	_, err := s.pool.Exec(s.ctx, "SELECT sink_ack($1, $2)", l.id, runs)
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && (refusal.Code == "QJ001" || refusal.Code == "QJ005") {
		err = queentype.ErrLeaseLost
	}
	if stale := slices.IndexFunc(offsets, func(o int64) bool { return !slices.Contains(l.open, o) }); stale >= 0 && err == nil {
		s.t.Fatalf("written twice: sink_ack has accepted offset %d, which its lease does not hold", offsets[stale])
	}
	if err == nil { // the dead letters of an earlier run end
		l.q.letters = slices.DeleteFunc(l.q.letters, func(d *letter) bool {
			return d.group == l.g.name && d.p == l.p && slices.Contains(offsets, d.offset)
		})
	}
	s.queueName, s.groupName = l.q.name, l.g.name
	s.acked(r, inTransaction, slices.Repeat([]error{err}, len(offsets)))
	// As the sink does, so that the broker learns that the lease has ended.
	s.send(&ackRequest{lease: l, plain: true, acks: l.acksOf(l.delivered[len(l.delivered)-1:], func(string) queentype.AckStatus { return queentype.AckPostpone })})
}
