package delivery

import (
	"context"

	"github.com/google/uuid"

	"queenmq/queen/queentype"
)

// reservation tracks the resources of one claim: a lease and response memory. The claim records how much of each goes
// into the response, and release frees the rest.
type reservation struct {
	svc   *Leases
	group string

	lease      uuid.UUID
	leaseState leaseState
	sent       []queentype.Popped // with leaseSurplus: the batches whose partitions stay leased
	counted    bool               // sent includes a last permitted delivery that has been counted

	response *queentype.AnswerRoom // the caller's memory reservation; may be nil
	scratch  queentype.AnswerRoom  // stands in for a nil response
	granted  int                   // reserved bytes that no decoded message uses yet
}

// leaseState says which partitions may be leased in PostgreSQL under a claim's lease id.
type leaseState uint8

const (
	leaseNone    leaseState = iota // no partition is leased
	leaseUnknown                   // any partition may be leased, because the claim's outcome is unknown
	leaseSurplus                   // partitions may be leased whose batches the consumer does not get
	leaseSent                      // the consumer gets a batch from every leased partition
)

func (r *reservation) memory() *queentype.AnswerRoom {
	if r.response != nil {
		return r.response
	}
	return &r.scratch
}

// reserveMemory waits for response memory, and reserves at most want bytes.
func (r *reservation) reserveMemory(ctx context.Context, want int) (err error) {
	r.granted, err = r.svc.responseBudget.Reserve(ctx, r.memory(), want)
	return err
}

// keepMemory keeps used bytes reserved for the response, and returns the rest to the memory budget.
func (r *reservation) keepMemory(used int) {
	r.svc.responseBudget.Adjust(r.memory(), r.granted, used)
	r.granted = 0
}

// release undoes the lease of the partitions that are not sent, and frees the unused memory. Call it once.
func (r *reservation) release(ctx context.Context) {
	svc, group := r.svc, r.group
	switch r.leaseState {
	case leaseUnknown: // the database is probably unreachable, so the pop does not wait for the undo
		svc.undos.Add(group, svc.undoCall(r.lease, nil))
	case leaseSurplus:
		svc.release(ctx, group, r.lease, r.sent)
	case leaseNone, leaseSent:
	}
	r.keepMemory(0)
}
