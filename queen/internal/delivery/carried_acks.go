package delivery

import (
	"context"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
)

// carriedAcks holds the acks of a pop that wait to share the commit of its first claim. Its
// methods accept nil, which stands for no acks.
type carriedAcks struct {
	cursor CursorAcks
	fast   *share.FastAck
	acks   []queentype.Ack
	out    []queentype.Acked

	settled   bool // out is final
	reclaimed bool // the same commit leased the partition again
}

// carry resolves the acks of a pop. If they form a single fast-path ack, it returns them unsent, to share the commit of
// the pop's claim. Otherwise it applies them at once and returns nil.
func (svc *Leases) carry(ctx context.Context, acks *queentype.PopAcks) *carriedAcks {
	if acks == nil {
		return nil
	}
	acks.Results = make([]queentype.Acked, len(acks.Acks))
	cursors := svc.ResolveAcks(ctx, acks.Acks, acks.Results)
	svc.confirmUnresolvable(ctx, acks.Results)
	if len(cursors) == 1 {
		if fast := svc.fastAckOf(&cursors[0].CursorAck); fast != nil {
			return &carriedAcks{cursor: cursors[0], fast: fast, acks: acks.Acks, out: acks.Results}
		}
	}
	svc.applyAll(ctx, cursors, acks.Results)
	svc.acceptRepeated(ctx, acks.Acks, acks.Results)
	return nil
}

// pending returns the ack if it has not been sent yet, and nil otherwise.
func (c *carriedAcks) pending() *share.FastAck {
	if c == nil || c.settled || c.fast.Sent {
		return nil
	}
	return c.fast
}

// leasedAgain notes that a fast-path claim has leased cursor. If that is the cursor of the acks, applyCarried must not
// tell the ready set that the partition is free.
func (c *carriedAcks) leasedAgain(cursor heldKey) {
	if c != nil && cursor == (heldKey{c.fast.Group, c.fast.Partition}) {
		c.reclaimed = true
	}
}

// applyCarried stores the results of the carried acks. If no shared commit has decided them, it first sends them in a
// call of their own. It is idempotent.
func (svc *Leases) applyCarried(ctx context.Context, c *carriedAcks) {
	if c == nil || c.settled {
		return
	}
	c.settled = true
	defer svc.acceptRepeated(ctx, c.acks, c.out)
	decided := svc.recordFastAck(c.fast)
	if !decided {
		svc.applyAll(ctx, []CursorAcks{c.cursor}, c.out)
		return
	}
	svc.readySet.OnSettled(c.fast.Group)
	for _, at := range c.cursor.Index {
		c.out[at].Err = dbcall.Wrap("ack", c.fast.Err)
	}
	if v := c.fast.Result; v != nil && !v.Live && !c.reclaimed {
		svc.LeaseEnded(c.fast.Group, c.fast.Partition, *v)
	}
}
