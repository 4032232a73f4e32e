package client

import (
	"time"

	"queenmq/queen/api"
)

// A job that kills its worker makes the leases of all the worker's jobs expire, and nothing tells
// which job it was. So a job whose leases keep expiring is a suspect, and runs only while the worker
// holds no other job. An innocent suspect then completes, and the guilty one dies alone.
//
// A worker never keeps a suspect waiting. Another job could kill the worker and cost the suspect its
// last delivery, and an idle worker may be able to run it at once. The worker postpones the suspect's
// whole batch instead, finishes its other jobs, and pops one job from the suspect's partition.

const (
	// suspectAfter is the number of expired leases that makes a job a suspect. Fewer prove little,
	// because any killed worker causes one, and all its jobs would then run one at a time.
	suspectAfter = 3
	// suspectRecheck is how often a draining worker checks whether the suspect is still in the queue.
	suspectRecheck = 2 * time.Second
)

type isolationState int

const (
	isolationOff isolationState = iota
	// isolationDraining: the worker starts no new lease, and waits until it holds none.
	isolationDraining
	// isolationAlone: the worker's only lease is that of a suspect.
	isolationAlone
	// isolationCautious: another worker took the suspect, and may postpone it too. Pops take one job,
	// or idle workers could pass a batch back and forth for ever.
	isolationCautious
)

// isolation is the state of a session's handling of suspects.
type isolation struct {
	state            isolationState
	queue, partition string    // of the last suspect
	recheckAt        time.Time // while draining
}

func isSuspect(batch *api.Batch, m *api.LeasedMessage) bool {
	return m.ExpiredLeases >= suspectAfter || m.ExpiredLeases > 0 && batch.LastDelivery
}

// allowsPop reports whether a worker that holds the given number of leases may pop.
func (i *isolation) allowsPop(now time.Time, leases int) bool {
	return !i.seeking() || leases == 0 || i.state == isolationDraining && now.After(i.recheckAt)
}

// seeking reports whether the next pop asks for a suspect in i.partition, without waiting.
func (i *isolation) seeking() bool { return i.state == isolationDraining || i.state == isolationAlone }

// popped takes in a pop's batch, which may be empty, while the worker holds the given number of
// other leases. It returns the new state. If that is isolationDraining, the batch must be postponed.
func (i *isolation) popped(now time.Time, batch *api.Batch, leases int) isolationState {
	for n := range batch.Messages {
		if m := &batch.Messages[n]; isSuspect(batch, m) {
			*i = isolation{state: isolationDraining, queue: batch.Queue, partition: m.Partition, recheckAt: now.Add(suspectRecheck)}
			if len(batch.Messages) == 1 && leases == 0 {
				i.state = isolationAlone
			}
			return i.state
		}
	}
	switch {
	case len(batch.Messages) > 0:
		i.state = isolationOff
	case i.seeking():
		i.state = isolationCautious
	}
	return i.state
}
