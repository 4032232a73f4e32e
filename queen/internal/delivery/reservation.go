package delivery

import (
	"context"

	"github.com/google/uuid"

	"queenmq/queen/queentype"
)

// reservation owns what one claim holds: a lease and response memory. The claim records what it
// hands on, and release returns the rest.
type reservation struct {
	svc   *Service
	group string

	lease      uuid.UUID
	leaseState leaseState
	sent       []queentype.Popped // the batches whose partitions stay leased in leaseSurplus

	response *queentype.AnswerRoom // the caller's; may be nil
	scratch  queentype.AnswerRoom  // stands in for a nil response
	granted  int                   // bytes that no decoded message accounts for yet
}

// leaseState is what PostgreSQL may hold under a claim's lease id.
type leaseState uint8

const (
	leaseNone    leaseState = iota // nothing
	leaseUnknown                   // anything, because no attempt was confirmed
	leaseSurplus                   // partitions that are not among those sent
	leaseSent                      // only the partitions that the consumer gets
)

func (r *reservation) memory() *queentype.AnswerRoom {
	if r.response != nil {
		return r.response
	}
	return &r.scratch
}

// reserveMemory waits for up to want bytes.
func (r *reservation) reserveMemory(ctx context.Context, want int) (err error) {
	r.granted, err = r.svc.responseBudget.Reserve(ctx, r.memory(), want)
	return err
}

// keepMemory leaves used bytes with the response, and returns the rest of the grant.
func (r *reservation) keepMemory(used int) {
	r.svc.responseBudget.Adjust(r.memory(), r.granted, used)
	r.granted = 0
}

// release returns what the claim has not handed on. Call it once.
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
