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
	"queenmq/queen/queentype"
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
			svc.partitions[partitionKey{store.ShareKey{Partition: p.ID, Group: group}, store.GroupUnordered}] != nil
	})
	if n < 0 {
		return len(parts)
	}
	return n
}

// leaseWhole returns the results of the leading partitions that LeaseWhole has served, and deducts their
// messages from want. earlier holds the results of the request so far, whose locks an undo must keep.
func (svc *Service) leaseWhole(ctx context.Context, r *LeaseRequest, want *store.ShareWant, earlier []Leased) ([]Leased, error) {
	parts := r.Partitions[len(earlier):]
	parts = parts[:svc.wholeCandidates(r.Group, parts)]
	if len(parts) == 0 {
		return nil, nil
	}
	req := store.ClaimRequest{Group: r.Group, Batch: want.Records, MaxBytes: want.Bytes, Lease: r.Lease, LeaseFor: r.Duration}
	for _, p := range parts {
		req.Partitions = append(req.Partitions, p.ID)
	}
	call, requested := uuid.Must(uuid.NewV7()), time.Now()
	attempt, cancel := context.WithTimeout(context.WithoutCancel(ctx), svc.cfg.Retrier.CallTimeout)
	defer cancel()
	leases, err := svc.db.LeaseWhole(attempt, call, req)
	if err != nil && !errors.Is(err, store.ErrOutcomeUnknown) {
		return nil, nil // the general path retries, or names the partition at fault
	}
	if err == nil {
		budget := reader.NewDecodeBudget(responseSizeFactor * want.Bytes)
		if out, ok := decodeWhole(parts, leases, requested, r.Duration, budget); ok {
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
			return out, nil
		}
	}
	return nil, svc.undoWhole(ctx, r, call, earlier)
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
		out[i].Messages = withFirstDelivery(messages)
	}
	return out, true
}

func withFirstDelivery(messages []queentype.StoredMessage) []queentype.StoredMessage {
	for i := range messages {
		messages[i].DeliveryCount = 1
	}
	return messages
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
