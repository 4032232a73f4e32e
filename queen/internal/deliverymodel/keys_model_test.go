//go:build long

package deliverymodel_test

import (
	"slices"

	"queenmq/queen/queentype"
)

// The rules of order by key, and of onLastFailure=hold.

func (g *group) order() string { return queentype.OrderOf(g.kind != ordered, g.byKey) }

// blocker returns the offset of the message that another must wait for, or noTarget. With order by key, that is the
// key's leased message, or else its lowest unfinished one. An ordered partition waits for its held messages.
// There, a replay holds up only later messages, and waits only for earlier ones.
func (pr *progress) blocker(offset int64) int64 {
	key := pr.p.log[offset].key
	var ahead []int64
	for o, r := range pr.records {
		if r.lease != nil {
			ahead = append(ahead, o)
		}
	}
	for _, o := range append(ahead, pr.unfinished()...) {
		if pr.g.kind == ordered && pr.record(o).held || pr.g.byKey && key != "" && pr.p.log[o].key == key {
			if o == offset || pr.g.kind == ordered && o > offset && (pr.replayed(o) || pr.replayed(offset)) {
				break
			}
			return o
		}
	}
	return noTarget
}

// holds reports whether the group has a held job in the partition, other than a replay.
func (pr *progress) holds() bool {
	return slices.ContainsFunc(pr.inLog(), func(o int64) bool { return pr.record(o).held })
}

// giveUp handles a message's last failure, and reports whether it is held.
func (pr *progress) giveUp(offset int64) bool {
	if !pr.q.options.HoldFailed {
		pr.deadLetter(offset)
		return false
	}
	r := pr.record(offset)
	r.lease, r.delayed, r.held, r.everHeld = nil, false, true, true
	pr.dropDelay()
	return true
}

// dropDelay applies the rule that a hold replaces the retry delay of an ordered partition.
func (pr *progress) dropDelay() { pr.paused = pr.paused && !pr.holds() }

// begun reports whether the group has a record that it has fetched and not finished.
func (pr *progress) begun() bool {
	return pr.leased() || slices.ContainsFunc(pr.unfinished(), func(o int64) bool { return o < pr.reached || pr.record(o).replay != nil })
}
