package forward

import (
	"cmp"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/peerlink"
	"queenmq/queen/queentype"
)

// The functions in this file choose the broker for a call. A nil peer means that the call runs locally.

const (
	// pushBytesMax is the size of the largest push that is forwarded. A larger push fills a commit by itself, so
	// sending it to another broker would gain nothing.
	pushBytesMax = 256 << 10
	// itemBytes estimates the encoded size of a message or an ack, without its variable-length fields.
	itemBytes = 100
)

// mayForward reports whether this broker has peers and may forward to them. It must not while it cannot reach
// PostgreSQL, because its users and ACLs may be out of date.
func (r *Router) mayForward() bool {
	if len(r.view.Load().peers) == 0 {
		return false
	}
	state := r.state()
	return state != health.Unavailable && state != health.CutOff
}

// forQueue returns the first available broker in a queue's order of preference. All brokers compute the same order, so
// they agree on the successor of a failed broker without waiting for its heartbeat to expire.
func (r *Router) forQueue(queue string) (best *peer) {
	v := r.view.Load()
	var highest, skipped uint64
	if r.status() == peerlink.Accepting {
		highest = cluster.Preference(v.spread, queue, v.self)
	}
	for _, p := range v.peers {
		switch rank := cluster.Preference(v.spread, queue, p.ID); {
		case !p.ready():
			skipped = max(skipped, rank)
		case rank > highest:
			best, highest = p, rank
		}
	}
	if skipped > highest {
		r.metrics.unavailable.Inc()
	}
	return best
}

// forLease returns the broker that issued a lease. That broker has cached the lease's message ids, and may have pops
// that wait for the lease to end.
func (r *Router) forLease(lease uuid.UUID) *peer {
	if !r.mayForward() {
		return nil
	}
	for _, p := range r.view.Load().peers {
		if !cluster.HasMark(lease, p.ID) {
			continue
		}
		if p.ready() {
			return p
		}
		r.metrics.unavailable.Inc()
	}
	return nil
}

// forPush returns the preferred broker of the first message's queue.
func (r *Router) forPush(msgs []queentype.Message) *peer {
	if !r.mayForward() || len(msgs) == 0 || sizeOfMessages(msgs) > pushBytesMax {
		return nil
	}
	return r.forQueue(msgs[0].Queue)
}

func (r *Router) forPop(pop *queentype.PopRequest) *peer {
	switch {
	case !r.mayForward() || r.cfg.Responses.Available(1) == 0 || pop.Acks != nil && sizeOfAcks(pop.Acks.Acks...) > peerlink.RequestBytesMax:
		return nil
	case len(pop.Queues) > 0: // the same broker for any order, because workers rotate their lists
		return r.forQueue(slices.MinFunc(pop.Queues, func(a, b queentype.PopQueue) int { return cmp.Compare(a.Queue, b.Queue) }).Queue)
	case pop.Queue == "":
		return r.forQueue(pop.Namespace + "\x00" + pop.Task + "\x00" + pop.Group)
	}
	return r.forQueue(pop.Queue)
}

// forAcks returns the broker that issued the first ack's lease.
func (r *Router) forAcks(acks ...queentype.Ack) *peer {
	if !r.mayForward() || len(acks) == 0 || sizeOfAcks(acks...) > peerlink.RequestBytesMax {
		return nil
	}
	return r.forLease(acks[0].LeaseID)
}

// forTransaction routes a transaction by its first ack, or by its pushes if it has no ack.
func (r *Router) forTransaction(tx *queentype.Transaction) *peer {
	if !r.mayForward() || sizeOfTransaction(tx) > peerlink.RequestBytesMax {
		return nil
	}
	var msgs []queentype.Message
	for _, op := range tx.Operations {
		if op.Ack != nil {
			return r.forAcks(*op.Ack)
		}
		msgs = append(msgs, op.Push...)
	}
	return r.forPush(msgs)
}

// The following functions estimate encoded sizes, so that a request that is too large to forward is never encoded.

func sizeOfMessages(msgs []queentype.Message) (n int) {
	for i := range msgs {
		m := &msgs[i]
		n += itemBytes + len(m.Queue) + len(m.Partition) + len(m.ID) + len(m.Key) + len(m.Value) + len(m.TraceID) + sizeOfHeaders(m.Headers)
	}
	return n
}

func sizeOfHeaders(headers []queentype.Header) (n int) {
	for _, h := range headers {
		n += itemBytes/4 + len(h.Key) + len(h.Value)
	}
	return n
}

func sizeOfAcks(acks ...queentype.Ack) (n int) {
	for i := range acks {
		n += itemBytes + len(acks[i].TransactionID) + len(acks[i].Group) + len(acks[i].Reason) + len(acks[i].Result)
	}
	return n
}

func sizeOfTransaction(tx *queentype.Transaction) (n int) {
	for _, op := range tx.Operations {
		n += sizeOfMessages(op.Push)
		if op.Ack != nil {
			n += sizeOfAcks(*op.Ack)
		}
	}
	for _, op := range tx.KV {
		n += itemBytes + len(op.Key) + len(op.Value)
	}
	for _, op := range tx.Timers {
		n += itemBytes + len(op.ID) + len(op.RecordKey) + len(op.Payload) + len(op.Cron) + len(op.TimeZone) + len(op.Author) + sizeOfHeaders(op.Headers)
	}
	return n
}
