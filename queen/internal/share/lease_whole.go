package share

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/segment"
	"queenmq/store"
)

// In a queue with many partitions, most hold a few new messages when a pop reaches them. One call then
// leases all of those, from many partitions. The general path would make three calls for each, and
// another to find it drained. A partition that needed the general path stays on it while it is in memory,
// because its pops share commits there.

// wholeFrom is the number of partitions from which a queue's pops try that call.
const wholeFrom = 257

// wholeCandidates returns how many leading partitions should try LeaseWhole.
func (svc *Service) wholeCandidates(group string, parts []*catalog.Partition) int {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	n := slices.IndexFunc(parts, func(p *catalog.Partition) bool {
		d := p.Queue.Desc.Load()
		return d.Partitions < svc.wholeFrom || d.Options.DelaySeconds > 0 || d.Options.MaxDeliveries == 1 || d.Options.CumulativeAck ||
			d.Options.MaxLeased > 0 || svc.partitions[partitionKey{store.ShareKey{Partition: p.ID, Group: group}, store.GroupUnordered}] != nil
	})
	if n < 0 {
		return len(parts)
	}
	return n
}

// wholeResult is the result of leaseWhole.
type wholeResult struct {
	leased []Leased // of the leading partitions
	served bool     // SQL found at least one simple
	// undone means that the call was taken back. The lease must get nothing more, since the undo may arrive
	// again, late. A new lease finds the partitions on the general path.
	undone bool
}

// leaseWhole tries LeaseWhole on the partitions after those of earlier, and deducts its messages from want.
func (svc *Service) leaseWhole(ctx context.Context, r *LeaseRequest, want *store.ShareWant, earlier []Leased, parts []*catalog.Partition) (wholeResult, error) {
	req := store.ClaimRequest{Group: r.Group, Batch: want.Records, MaxBytes: want.Bytes, Lease: r.Lease, LeaseFor: r.Duration}
	for _, p := range parts {
		req.Partitions = append(req.Partitions, p.ID)
	}
	call, requested := uuid.Must(uuid.NewV7()), time.Now()
	attempt, cancel := context.WithTimeout(context.WithoutCancel(ctx), svc.cfg.Retrier.CallTimeout)
	defer cancel()
	leases, err := svc.db.LeaseWhole(attempt, call, req)
	if err != nil && !errors.Is(err, store.ErrOutcomeUnknown) {
		return wholeResult{}, nil // the general path retries, or names the partition at fault
	}
	budget := reader.NewDecodeBudget(responseSizeFactor * want.Bytes)
	out, ok := decodeWhole(parts, leases, requested, r.Duration, budget)
	if err != nil || !ok {
		for _, p := range parts {
			svc.leave(svc.enter(p, r.Group, store.GroupUnordered))
		}
		return wholeResult{undone: true}, svc.undoWhole(ctx, r, call, earlier)
	}
	got := granted{bytes: budget.Used}
	for i := range out {
		if n := len(out[i].Messages); n > 0 {
			got.records += n
			svc.cfg.OnConsume(parts[i])
		}
	}
	if got.records > 0 {
		svc.metrics.commits.Inc()
		svc.metrics.acquired.Add(float64(got.records))
	}
	svc.cfg.ResponseBudget.Adjust(r.Room, 0, responseSizeFactor*got.bytes)
	got.deductFrom(want)
	if lost := slices.IndexFunc(leases, func(l store.WholeLease) bool { return l.Lost }); lost >= 0 && want.First {
		out = out[:lost] // the request has nothing yet, so it waits for that partition on the general path
	}
	return wholeResult{leased: out, served: len(leases) > 0}, nil
}

// decodeWhole reports false if the messages cannot be sent as they were leased.
func decodeWhole(parts []*catalog.Partition, leases []store.WholeLease, requested time.Time, lock time.Duration, budget *reader.DecodeBudget) ([]Leased, bool) {
	out := make([]Leased, len(leases))
	for i, l := range leases {
		out[i] = Leased{Drained: !l.Lost, Due: l.Due}
		if l.First < 0 {
			continue
		}
		segs := make([]*segment.Segment, len(l.Segments))
		for n, row := range l.Segments {
			var err error
			segs[n], err = segment.LoadRow(row)
			if err != nil {
				return nil, false
			}
		}
		messages, _, err := reader.DecodeMessages(parts[i], segs, l.First, l.Last, budget)
		late := NeedsRenewal(requested, cmp.Or(lock, time.Duration(parts[i].Queue.Desc.Load().Options.LeaseSeconds)*time.Second))
		if err != nil || int64(len(messages)) != l.Last-l.First+1 || late {
			return nil, false
		}
		for n := range messages {
			messages[n].DeliveryCount = 1
		}
		out[i].Messages = messages
	}
	return out, true
}

// undoWhole takes back what a call of LeaseWhole has leased or may yet lease, so that the general path can.
func (svc *Service) undoWhole(ctx context.Context, r *LeaseRequest, call uuid.UUID, earlier []Leased) error {
	var keep []int64
	for i := range earlier {
		keep = append(keep, r.Partitions[i].ID)
	}
	undo := func(ctx context.Context) error {
		if err := svc.db.UndoShare(ctx, &store.ShareAttempt{Call: call}); err != nil {
			return err
		}
		_, _, err := svc.db.UndoLease(ctx, r.Lease, keep)
		return err
	}
	err := svc.cfg.Retrier.UntilKnown(ctx, undo)
	if err != nil {
		svc.Undos.Add(r.Group, undo)
	}
	return dbcall.Wrap("lease messages", err)
}
