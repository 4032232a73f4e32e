package httptxn

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"queenmq/queen/internal/delivery"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// resolveAcks resolves the acks to offsets, which stay valid across attempts.
func (t *transaction) resolveAcks(ctx context.Context) (*queentype.Transacted, error) {
	out := make([]queentype.Acked, len(t.acks))
	cursors := t.svc.delivery.ResolveAcks(ctx, t.acks, out)
	for i := range out {
		err := out[i].Err
		if err == nil {
			continue
		}
		if v := t.refuse(t.ackAt[i], err); v != nil {
			return v, nil
		}
		if !errors.Is(err, queentype.ErrUnresolvable) {
			return nil, err
		}
		t.unresolved, t.unresolvedAt = err, t.ackAt[i]
		// Partition id 0 does not exist, so SQL rejects this ack after its duplicate check.
		t.cursors, t.ackOf = []store.CursorAck{{Group: queentype.DefaultGroup}}, [][]int{{i}}
		return nil, nil
	}
	slices.SortFunc(cursors, func(a, b delivery.CursorAcks) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), strings.Compare(a.Group, b.Group), cmp.Compare(a.Index[0], b.Index[0]))
	})
	for _, c := range cursors {
		t.cursors, t.ackOf = append(t.cursors, c.CursorAck), append(t.ackOf, c.Index)
	}
	return nil, nil
}

// ackRefused returns the rollback for a cursor whose acks SQL rejected with err.
func (t *transaction) ackRefused(cursor int, err error) *queentype.Transacted {
	if t.unresolved != nil {
		return t.rollback(queentype.RollbackAckRejected, t.unresolvedAt, t.unresolved)
	}
	return t.rollback(queentype.RollbackAckRejected, t.ackAt[t.ackOf[cursor][0]], delivery.AckError(&t.cursors[cursor], err))
}

// notifyLeasesEnded tells the delivery service which leases the acks ended.
func (t *transaction) notifyLeasesEnded(acked []store.Acked) {
	for i, a := range acked {
		t.svc.delivery.Settled(t.cursors[i].Group)
		if !a.Live {
			t.svc.delivery.LeaseEnded(t.cursors[i].Group, t.cursors[i].Partition, a)
		}
	}
}
