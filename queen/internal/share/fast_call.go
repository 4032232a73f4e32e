package share

import (
	"context"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// suitsOne reports whether share_apply_one can take a write. It creates no state, and adds to no earlier grant of a lease.
func suitsOne(w *write) bool {
	addsToLease := func(want store.ShareWant) bool { return !want.First && w.call.Kind == store.GroupUnordered }
	return w.call.Reset != uuid.Nil && !slices.ContainsFunc(w.call.Wants, addsToLease)
}

// callFast calls share_apply_fast or share_apply_one, and sets the results of the writes that it has applied.
// Each write must have a plan.
func callFast(ctx context.Context, db *store.DB, key groupKey, wait, rated bool, writes []*write) error {
	args := store.FastShareCall{Queue: key.queue, Group: key.name, Kind: string(key.kind), Wait: wait, Rated: rated, Acks: []int32{1}, Wants: []int32{1}}
	// One call cannot mix writes with and without keys, so the first write decides and those that differ are skipped.
	// Writes differ only just after the group's order has changed.
	byKey := len(writes) > 0 && writes[0].before.KeyOrder
	writes = slices.DeleteFunc(slices.Clone(writes), func(w *write) bool { return w.before.KeyOrder != byKey })
	for _, w := range writes {
		addWrite(&args, w)
	}
	epoch := db.Incarnation().Epoch
	apply := db.ApplyShareFast
	if len(writes) == 1 && suitsOne(writes[0]) {
		apply = db.ApplyShareOne
	}
	rows, err := apply(ctx, &args)
	if err != nil {
		return err
	}
	for i := range rows {
		row := &rows[i]
		w := writes[row.Call-1]
		w.applied, w.fast, w.unfinishedBefore = true, true, row.UnfinishedBefore
		w.result = fastResult(row, w, args.Acks[row.Call-1])
		w.result.State = fastState(row, key.kind, epoch)
		w.result.State.KeyOrder = byKey
		if w.before.Limits.Partition == string(queentype.LimitPartitionRate) && w.before.partitionWait() > 0 { // an ack does not end it
			w.result.State.Limits = store.LimitsReached{Partition: w.before.Limits.Partition, PartitionUntil: w.before.Limits.PartitionUntil}
		}
	}
	return nil
}

func addWrite(a *store.FastShareCall, w *write) {
	for _, ack := range w.plan.acks {
		a.AckMember, a.AckFirst, a.AckLast = append(a.AckMember, ack.member), append(a.AckFirst, ack.first), append(a.AckLast, ack.last)
	}
	if w.before.KeyOrder {
		a.KeysAt, a.Keys = append(a.KeysAt, int32(len(a.Keys)+1)), append(a.Keys, w.call.Proposal.Keys...)
	}
	var total int32
	first, last := int64(0), int64(-1)
	for i, want := range w.call.Wants {
		first, last = w.call.Proposal.Firsts[0], w.call.Proposal.Lasts[0]
		records := int32(min(int64(w.plan.records[i]), last-first+1))
		a.Member, a.Session = append(a.Member, want.Member), append(a.Session, want.Session)
		a.LockMs, a.DeadLetter = append(a.LockMs, want.LockMs), append(a.DeadLetter, want.DeadLetter)
		a.Skip, a.Records = append(a.Skip, total), append(a.Records, records)
		total += records
	}
	a.Acks, a.Wants = append(a.Acks, int32(len(a.AckMember)+1)), append(a.Wants, int32(len(a.Member)+1))
	a.Call, a.Partition = append(a.Call, w.id), append(a.Partition, w.call.Partition)
	a.Reset, a.Epoch = append(a.Reset, w.call.Reset), append(a.Epoch, w.call.Epoch)
	a.First, a.Last, a.Latest = append(a.First, first), append(a.Last, last), append(a.Latest, w.plan.latest)
	a.Total, a.LocksMax = append(a.Total, total), append(a.LocksMax, int32(w.plan.locksMax))
}

// fastResult converts a row to the result of w. firstAck is the position of w's first ack among all acks of the call,
// counted from 1.
func fastResult(r *store.FastShareRow, w *write, firstAck int32) store.ShareResult {
	wants := len(w.call.Wants)
	out := store.ShareResult{
		Acked: slices.Repeat([]bool{true}, len(w.call.Acks)), Done: make([]bool, len(w.call.Done)),
		Grants: make([][]store.ShareGrant, wants), Expiries: make([][]int, wants),
	}
	for i := range out.Done {
		out.Done[i] = !slices.Contains(r.Refused, firstAck+int32(i))
	}
	next := r.NextBefore
	for i, records := range w.plan.records {
		if n := min(int64(records), r.Next-next); n > 0 {
			out.Grants[i], out.Expiries[i] = []store.ShareGrant{{First: next, Last: next + n - 1, Deliveries: 1}}, []int{0}
			next += n
		}
	}
	return out
}

// fastState returns the partition's state. epoch is the database epoch that the broker knew before the call.
func fastState(r *store.FastShareRow, kind store.GroupKind, epoch int32) store.ShareState {
	return store.ShareState{
		Kind: kind, Paused: r.Paused, Reset: r.Reset, Version: r.Version, Start: r.Start, Next: r.Next, Unfinished: r.Unfinished, Waiting: r.Waiting,
		Now: r.Now, Due: dbcall.TimeOrZero(r.Due), Epoch: min(epoch, r.StoredEpoch), StoredEpoch: r.StoredEpoch,
		LogStart: r.LogStart, LogEnd: r.LogEnd, OpenFrom: r.OpenFrom, LastAbort: r.LastAbort,
	}
}
