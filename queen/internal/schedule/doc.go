// Package schedule decides which partition a pop tries next. It is a pure state machine: it takes events
// and the time, and has no lock, no clock and no SQL. It only proposes, and the claim decides.
//
// A [Set] has the partitions of one selection and group. Each is in one state:
//
//	absent     it has no work, as far as the set knows
//	ready      it waits for its turn
//	claiming   a pop is trying it, and it keeps its turn; a partition of an unordered group stays ready instead
//	leased     a pop of this set has leased it
//	deferred   it waits for another lease, a delay or a lock
//	limited    its own rate or lease limit is reached
//	backedOff  it could not be read
//
// A [Pop] asks for its next [Step], and reports what its SQL calls found to the step's [Attempt]. A [List] joins
// the pops of one request in several sets, and takes the attempts of the first set that has a ready partition.
//
// # The rule
//
// A ready partition is served before any other is served twice. A lease, a refusal or a failed read uses up
// a turn. A partition that a claim did not reach, or that met a limit of its whole queue, keeps its place. The rule does
// not cover the time in which another pop is trying the partition, or in which its queue is at its limit.
//
// A set holds only the front of a large backlog: from 4,000 ready partitions on it drops written ones, and
// from 10,000 on those that have had their turn. A dropped partition is ready again by the end of the next
// whole scan. While the set is in use, a scan reads at least one page per scan interval, or as soon as pops
// have made room for it.
//
// # Stale results
//
// A query may be overtaken by a write or an ack. So each result comes with the time at which its query
// began, and does not undo an event from that time on.
package schedule
