package forward

import (
	"time"

	"queenmq/queen/internal/health"
)

// These are for the tests of other packages.

// SetCPUClock replaces the measurement of this broker's load. Call it before Start.
func (r *Router) SetCPUClock(usedPerCPU func() time.Duration) { r.usedPerCPU = usedPerCPU }

// TolerateStalls keeps forwarding on even if a slow test machine stalls the broker. Call it before Start.
func (r *Router) TolerateStalls() {
	r.state, r.stallMax = func() health.State { return health.Serving }, time.Hour
}

// Target returns the id of the broker that would serve a queue now.
func (r *Router) Target(queue string) int32 {
	if p := r.forQueue(queue); p != nil && r.mayForward() {
		return p.ID
	}
	return r.view.Load().self
}

// AsRemote returns an error as another broker gets it.
func AsRemote(err error) error { return errorOf(err).value() }
