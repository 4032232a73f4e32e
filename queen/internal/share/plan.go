package share

import (
	"math"
	"slices"

	"queenmq/store"
)

// plan describes how the fast path serves a call. The call's wants get consecutive records, in order.
type plan struct {
	acks     []rangeAck
	records  []int // how many records each want gets; the last wants get fewer if the proposal runs out
	locksMax int
	latest   int64 // the highest offset at which the grants may begin, if another broker has taken the first records
}

// rangeKeysMax must equal c_keys_max in share_grant, which splits a range with more keys than that.
const rangeKeysMax = 200

// rangeAck completes one range.
type rangeAck struct {
	member      string
	first, last int64
}

// planOf returns the fast path's plan for a call, or nil if the fast path would not give the same result as
// share_apply. unfinished is the number of the partition's unfinished records, as last seen.
func planOf(call *store.ShareCall, unfinished int64) *plan {
	p := &plan{locksMax: math.MaxInt32}
	for _, a := range call.Done {
		p.acks = append(p.acks, rangeAck{a.Lease.String(), a.First, a.Last})
	}
	for i := range call.Acks {
		a := &call.Acks[i]
		if len(a.Ranges) != 1 || !onlyFinishes(a) {
			return nil
		}
		p.acks = append(p.acks, rangeAck{a.Member, a.Ranges[0][0], a.Ranges[0][1]})
	}
	if len(call.Wants) == 0 {
		return p
	}
	proposed := &call.Proposal
	if len(proposed.Firsts) != 1 || proposed.Producers[0] != store.ShareCommitted {
		return nil
	}
	next, end := proposed.Firsts[0], proposed.Lasts[0]+1
	p.latest = math.MaxInt64
	for _, w := range call.Wants {
		records := w.Records
		if !w.Exact && next < end {
			records = int(min(proposed.BatchEnds[batchAt(proposed, min(next+int64(records), end)-1)]+1, end) - next)
		}
		granted := min(int64(records), end-next)
		switch {
		case w.Records <= 0:
			return nil
		case w.DeliveriesMax == 1:
			// The first delivery is also the last attempt, which only share_apply grants.
			return nil
		case proposed.Keys != nil && records > rangeKeysMax:
			// share_apply would split the range.
			return nil
		case granted > 0 && sizeOf(proposed, next, next+granted-1) > w.Bytes:
			// The fast path does not cut a grant to fit the byte limit.
			return nil
		}
		// If the grants began at a later offset, they might end within a batch or exceed the byte limit.
		if !w.Exact || sizeOf(proposed, proposed.Firsts[0], end-1) > w.Bytes {
			p.latest = proposed.Firsts[0]
		}
		p.records, p.locksMax, next = append(p.records, records), min(p.locksMax, w.LocksMax), next+granted
	}
	for _, a := range p.acks {
		unfinished -= min(a.last-a.first, unfinished-1) + 1
	}
	if unfinished+next-proposed.Firsts[0] > int64(p.locksMax) {
		return nil
	}
	return p
}

// batchAt returns the index of the batch that has a proposed offset.
func batchAt(p *store.ShareProposal, offset int64) int {
	i, _ := slices.BinarySearch(p.BatchEnds, offset)
	return i
}

// sizeOf returns the size of the batches that have the proposed offsets first to last.
func sizeOf(p *store.ShareProposal, first, last int64) int {
	size := p.BatchTotals[batchAt(p, last)]
	if i := batchAt(p, first); i > 0 {
		size -= p.BatchTotals[i-1]
	}
	return int(size)
}
