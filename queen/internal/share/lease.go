package share

import (
	"cmp"
	"context"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// responseSizeFactor is the memory per byte of a message: the message and its JSON encoding.
const responseSizeFactor = 2

// LeaseRequest asks for messages for an unordered HTTP group.
type LeaseRequest struct {
	Group           string // the stored name
	Lease           uuid.UUID
	Duration        time.Duration // 0: each queue's lease time
	Partitions      []*catalog.Partition
	Batch, MaxBytes int // over all partitions
	Room            *queentype.AnswerRoom
	Ack             *FastAck // of the group in the first partition, or nil; sent only if there is a commit to share
}

// Leased is the result for one partition.
type Leased struct {
	Messages     []queentype.StoredMessage
	Counted      bool          // Messages is a last attempt that has been counted; see MaySend
	Err          error         // of reading this partition
	Unsubscribed bool          // the group was deleted, or has another kind
	Paused       bool          // the group gets nothing from the queue
	Limited      bool          // the group has reached the queue's lease limit, perhaps with Messages
	Drained      bool          // PostgreSQL confirmed that no further message is available
	Due          time.Duration // with Drained: when a lease or delay ends; 0 if there is none
}

// Lease locks messages without waiting. It returns a result for each partition that it tried,
// in order. After an error, the caller must release the lease.
func (svc *Service) Lease(ctx context.Context, r LeaseRequest) (out []Leased, err error) {
	limit, err := svc.responseLimit(ctx, r.Room, responseSizeFactor*r.MaxBytes)
	if err != nil {
		return nil, err
	}
	want := store.ShareWant{
		Member: r.Lease.String(), Records: r.Batch, Exact: true, Bytes: limit / responseSizeFactor, First: true, LocksMax: store.AckedMax,
		Confirm: true,
	}
	var grants []granted
	for tryWhole := true; len(out) < len(r.Partitions); {
		rest := r.Partitions[len(out):]
		if n := svc.wholeCandidates(r.Group, rest); n > 0 && tryWhole {
			whole, err := svc.leaseWhole(ctx, &r, &want, out, rest[:n])
			if err != nil {
				return nil, err
			}
			tryWhole = whole.served // otherwise the rest are probably no simpler, and each attempt examines them all
			out, grants = append(out, whole.leased...), append(grants, make([]granted, len(whole.leased))...)
			if whole.undone || len(out) == len(r.Partitions) || want.Records <= 0 || want.Bytes <= 0 {
				break
			}
		}
		log := r.Partitions[len(out)]
		if len(out) > 0 {
			r.Ack = nil
		}
		options := log.Queue.Describe().Options
		want.LockMs = cmp.Or(r.Duration, time.Duration(options.LeaseSeconds)*time.Second).Milliseconds()
		want.DeliveriesMax, want.DeadLetter = options.MaxDeliveries, !options.DLQDisabled || !options.DLQAfterRetriesDisabled
		leased, got := svc.leaseFrom(ctx, log, r.Group, &want, r.Ack)
		if databaseFailed(leased.Err) {
			return nil, leased.Err
		}
		svc.cfg.ResponseBudget.Adjust(r.Room, 0, responseSizeFactor*got.bytes)
		grants = append(grants, got)
		out = append(out, leased)
		more := got.deductFrom(&want)
		if !more || leased.Paused || leased.Limited { // the other partitions are probably of the same queue
			break
		}
	}
	for i := range grants {
		if grants[i].records == 0 {
			continue
		}
		send, err := svc.confirm(ctx, &grants[i])
		if err != nil {
			return nil, err
		}
		if send {
			out[i].Counted = grants[i].counted
		} else {
			out[i].Messages = nil
		}
	}
	return out, nil
}

// leaseFrom tries a partition with the cached state, and then with the current one.
func (svc *Service) leaseFrom(ctx context.Context, log *catalog.Partition, group string, want *store.ShareWant, ack *FastAck) (Leased, granted) {
	p := svc.enter(log, group, store.GroupUnordered)
	defer svc.leave(p)
	var op operation
	for _, since := range [...]time.Time{{}, time.Now()} {
		op = operation{want: want, committed: true}
		if ack != nil && !ack.Sent {
			op.fastAck = ack
		}
		op.err = svc.refresh(ctx, since, p)
		if op.err == nil && p.hasRecords(want.LocksMax, true) {
			svc.acquire(ctx, p, &op)
		}
		if op.err != nil || op.records > 0 || op.limited || op.proposed && (!want.First || ctx.Err() != nil) {
			return Leased{Messages: op.messages, Err: op.err, Limited: op.limited}, op.granted
		}
	}
	_, s := p.view()
	if s.Paused && s.Kind == p.kind {
		return Leased{Paused: true}, granted{}
	}
	out := Leased{Unsubscribed: !s.Gone && s.Kind != p.kind, Drained: s.Gone || s.Kind == p.kind}
	due := s.Due
	if due.IsZero() || !op.ripe.IsZero() && op.ripe.Before(due) {
		due = op.ripe
	}
	if !due.IsZero() {
		out.Due = max(s.until(due), time.Millisecond)
	}
	if len(s.Available) > 0 || len(s.Retries) > 0 && s.Unfinished < int64(want.LocksMax) { // due just now
		out.Due = min(cmp.Or(out.Due, pollEvery), pollEvery)
	}
	return out, granted{}
}
