// Package sharecheck checks the history of a share group or an unordered HTTP group. Record
// every [Delivery] of a record, and pass them to [Check] once the group is idle.
package sharecheck

import (
	"fmt"
	"time"
)

// Action is what a consumer did with a record. The values are Kafka's acknowledgement types.
type Action int8

// The values of Action.
const (
	Abandon Action = iota // no acknowledgement
	Accept
	Release
	Reject
)

// Delivery is one acquisition of a record, as its consumer saw it.
type Delivery struct {
	Count     int // the delivery count that the broker reported
	Requested time.Time
	Received  time.Time
	// HeldUntil is the latest time at which the consumer is known to have held the lock, or zero.
	HeldUntil time.Time
	Action    Action
	Confirmed time.Time // when the acknowledgement succeeded; zero if it failed or its result is unknown
}

// String returns the delivery on one short line.
func (d Delivery) String() string {
	const clock = "15:04:05.000"
	return fmt.Sprintf("{count %d, requested %s, received %s, held until %s, action %d, confirmed %s}",
		d.Count, d.Requested.Format(clock), d.Received.Format(clock), d.HeldUntil.Format(clock), d.Action, d.Confirmed.Format(clock))
}

// Check returns the violations for a record with these deliveries and this number of dead letters.
func Check(deliveries []Delivery, deadLetters int) (found []string) {
	report := func(violated bool, format string, args ...any) {
		if violated {
			found = append(found, fmt.Sprintf(format, args...))
		}
	}
	maybeAccepted := false
	for i, d := range deliveries {
		maybeAccepted = maybeAccepted || d.Action == Accept
		accepted, rejected := d.Action == Accept && !d.Confirmed.IsZero(), d.Action == Reject && !d.Confirmed.IsZero()
		report(accepted && deadLetters > 0, "accepted and dead-lettered")
		report(rejected && deadLetters == 0, "rejected without a dead letter")
		// A count may include unsent attempts that are taken back later. It never omits a sent one, so
		// counts give the order of deliveries wherever they have no gap.
		rank, repeated := 0, false
		for k, other := range deliveries {
			if other.Count <= d.Count {
				rank++
			}
			repeated = repeated || k > i && other.Count == d.Count
		}
		report(rank > d.Count && repeated, "delivery %d was granted twice", d.Count)
		for k, other := range deliveries {
			later := rank == d.Count && other.Count > d.Count || other.Requested.After(d.Received) ||
				k != i && other.Received.After(d.Received) && other.HeldUntil.After(other.Received)
			report(later && other.Received.Before(d.HeldUntil), "two live locks: deliveries %d and %d", d.Count, other.Count)
			report(later && (accepted || rejected), "acquired after it was finished")
		}
	}
	report(deadLetters > 1, "%d dead letters", deadLetters)
	report(deadLetters == 0 && !maybeAccepted, "neither accepted nor dead-lettered")
	return found
}
