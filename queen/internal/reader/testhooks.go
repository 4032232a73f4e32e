// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package reader

import "context"

const GrantDivisor = grantDivisor

type Membership = membership

func (rd *Reader) MembershipChanged(ctx context.Context, was *Membership) bool {
	return rd.membershipChanged(ctx, was)
}

func (r *ResponseBudget) HasWaiters() bool { return r.hasWaiters() }

// Left returns the free bytes.
func (r *ResponseBudget) Left() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.free
}
