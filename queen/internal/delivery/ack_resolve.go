package delivery

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"

	"queenmq/dedup"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// reasonMax is the length in bytes at which a dead letter's reason is truncated.
const reasonMax = 4096

// ackKey groups the acks for one cursor and lease.
type ackKey struct {
	group     string
	partition int64
	lease     uuid.UUID
}

// outcomes maps ack statuses to the store's values.
var outcomes = map[queentype.AckStatus]store.Outcome{
	queentype.AckCompleted: store.Completed, queentype.AckFailed: store.Failed, queentype.AckRetry: store.GivenBack, queentype.AckDead: store.Dead, queentype.AckPostpone: store.Postponed,
}

// CursorAcks holds the acks for one cursor and their indexes in the request.
type CursorAcks struct {
	store.CursorAck
	Index []int
}

// ResolveAcks validates acks, resolves their offsets and groups them by cursor. It writes
// the errors of rejected acks to out.
func (svc *Leases) ResolveAcks(ctx context.Context, acks []queentype.Ack, out []queentype.Acked) []CursorAcks {
	byKey := map[ackKey][]int{}
	var order []ackKey
	for i, a := range acks {
		group, err := queentype.StoredHTTPGroup(a.Group)
		err = cmp.Or(err, validateAck(&a))
		if err != nil {
			out[i].Err = err
			continue
		}
		k := ackKey{group, a.PartitionID, a.LeaseID}
		if byKey[k] == nil {
			order = append(order, k)
		}
		byKey[k] = append(byKey[k], i)
	}
	var cursors []CursorAcks
	for _, k := range order {
		index := byKey[k]
		offsets, err := svc.resolve(ctx, k, acks, index)
		if err == nil {
			err = svc.admitResults(ctx, acks, index)
		}
		c := CursorAcks{CursorAck: store.CursorAck{Group: k.group, Partition: k.partition, Lease: k.lease, FromConsumer: true}}
		for n, i := range index {
			switch {
			case err != nil:
				out[i].Err = err
			case offsets[n] == unknownID:
				out[i].Err = fmt.Errorf("%w: no pending message %q in partition %d; it was already completed, belongs to another lease or has aged out",
					queentype.ErrUnresolvable, acks[i].TransactionID, k.partition)
			default:
				c.Index = append(c.Index, i)
				c.Offsets = append(c.Offsets, offsets[n])
				c.Outcomes = append(c.Outcomes, outcomes[acks[i].Status])
				c.Reasons = append(c.Reasons, cleanReason(acks[i].Reason))
				c.DelaysMs = append(c.DelaysMs, ackDelayMs(&acks[i]))
				if acks[i].Receipt {
					c.Receipts = append(c.Receipts, offsets[n])
				}
				c.addResult(&acks[i], offsets[n])
			}
		}
		if len(c.Index) > 0 {
			cursors = append(cursors, c)
		}
	}
	return cursors
}

func validateAck(a *queentype.Ack) error {
	if err := a.CheckResult(); err != nil {
		return fmt.Errorf("%w: %w", queentype.ErrInvalidRequest, err)
	}
	switch _, known := outcomes[a.Status]; {
	case !known:
		return fmt.Errorf("%w: status %q; use completed, failed, retry, postpone or dlq", queentype.ErrInvalidRequest, a.Status)
	case a.LeaseID == uuid.Nil:
		return fmt.Errorf("%w: %s", queentype.ErrInvalidRequest, queentype.NoLease)
	case a.Receipt && a.Status != queentype.AckCompleted:
		return fmt.Errorf("%w: receipt has no meaning with status %s; omit it, or use completed", queentype.ErrInvalidRequest, a.Status)
	case a.Delay == nil:
	case a.Status == queentype.AckCompleted || a.Status == queentype.AckDead:
		return fmt.Errorf("%w: a delay has no meaning with status %s; omit it, or use failed, retry or postpone", queentype.ErrInvalidRequest, a.Status)
	case *a.Delay < 0 || *a.Delay > queentype.RetryDelayMax:
		return fmt.Errorf("%w: the delay is %s, must be 0 to 90 days", queentype.ErrInvalidRequest, *a.Delay)
	}
	return nil
}

// ackDelayMs returns the delay, rounded up, or nil.
func ackDelayMs(a *queentype.Ack) *int64 {
	if a.Delay == nil {
		return nil
	}
	return new((*a.Delay + time.Millisecond - 1).Milliseconds())
}

// cleanReason makes a reason valid PostgreSQL text: UTF-8 without U+0000. A long one loses its
// middle, because a traceback may name the cause at either end.
func cleanReason(s string) string {
	if len(s) > reasonMax {
		const gap, end = "…", reasonMax / 4
		s = strings.ToValidUTF8(s[:reasonMax-end-len(gap)], "") + gap + strings.ToValidUTF8(s[len(s)-end:], "")
	}
	return strings.ReplaceAll(strings.ToValidUTF8(s, "\ufffd"), "\x00", "\ufffd")
}

// Placeholders that resolve returns instead of an offset.
const (
	unknownID = -1
	// underLostLease means the lease has ended. The id is not looked up, because the group
	// may have passed it and the search would cover the whole log. The store confirms the
	// loss under the cursor's lock.
	underLostLease = store.OffsetUnderLostLease
)

// resolve maps acknowledged ids to the offsets that their lease has delivered.
func (svc *Leases) resolve(ctx context.Context, k ackKey, acks []queentype.Ack, index []int) (offsets []int64, err error) {
	batch, cached := svc.leases.get(leaseKey{k.lease, k.partition})
	if !cached {
		batch, err = svc.readLease(ctx, k)
		if err != nil {
			return nil, err
		}
	}
	offsets = make([]int64, len(index))
	var missing []int
	for n, i := range index {
		var found bool
		offsets[n], found = batch.offsets[dedup.Of(acks[i].TransactionID)]
		if !found {
			offsets[n] = unknownID
			missing = append(missing, n)
		}
	}
	missing, err = svc.resolveCanceled(ctx, k, acks, index, offsets, missing)
	if len(missing) == 0 || err != nil {
		return offsets, err
	}
	if batch.offsets == nil {
		for _, n := range missing {
			offsets[n] = underLostLease
		}
		return offsets, nil
	}
	ids := make([][]byte, len(index))
	for n, i := range index {
		ids[n] = acks[i].TransactionID
	}
	return offsets, dbcall.Wrap("resolve ids", svc.resolveRemoved(ctx, k, &batch, ids, offsets, missing))
}

// lookUpIDs searches the stored id index. For each n in missing, it sets offsets[n] to the first offset of ids[n] that
// is at least from, or to unknownID.
func (svc *Leases) lookUpIDs(ctx context.Context, partition, from int64, ids [][]byte, offsets []int64, missing []int) error {
	hashes := make([][16]byte, len(missing))
	uids := make([]store.UID, 0, len(missing))
	uidOf := make([]int, 0, len(missing))
	for m, n := range missing {
		id := ids[n]
		hashes[m] = dedup.Of(id)
		if hi, lo, ok := segment.ParseID(id); ok {
			uids = append(uids, store.UID{Hi: hi, Lo: lo})
			uidOf = append(uidOf, n)
		}
	}
	byHash, byUID, err := svc.db.ResolveIDs(ctx, partition, from, hashes, uids)
	if err != nil {
		return err
	}
	for m, n := range missing {
		offsets[n] = byHash[m]
	}
	for m, n := range uidOf {
		if offsets[n] < 0 {
			offsets[n] = byUID[m]
		}
	}
	return nil
}

// readLease reads the batch of an uncached lease from the log and the dead letters. The batch is the zero value if the
// lease no longer accepts acks.
func (svc *Leases) readLease(ctx context.Context, k ackKey) (leasedBatch, error) {
	ranges, err := svc.awaitedRanges(ctx, k)
	if len(ranges) == 0 {
		return leasedBatch{}, dbcall.Wrap("resolve ids", err)
	}
	msgs, err := svc.reader.ReadIDs(ctx, k.partition, ranges)
	if err != nil {
		return leasedBatch{}, err
	}
	var logged leasedBatch
	logged.index(msgs)
	replayed, err := svc.cfg.Shares.ReplayedIDs(ctx, store.ShareKey{Partition: k.partition, Group: k.group}, logged.absent(ranges))
	if err != nil {
		return leasedBatch{}, err
	}
	return svc.leases.put(leaseKey{k.lease, k.partition}, append(msgs, replayed...)), nil
}

// awaitedRanges returns the ascending ranges of offsets for which a lease may still send acks. They include the jobs
// that were canceled under it.
func (svc *Leases) awaitedRanges(ctx context.Context, k ackKey) ([][2]int64, error) {
	if store.IsUnorderedLease(k.lease) {
		return svc.db.LeasedRanges(ctx, k.group, k.partition, k.lease, true)
	}
	return svc.db.OrderedLeaseRanges(ctx, k.group, k.partition, k.lease)
}
