// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package lag

// SetStepSize fixes the number of partitions per query.
func (svc *LagCounter) SetStepSize(n int) { svc.steps = stepSizes{n, n, n} }

// SetLargeFrom sets the number of partitions from which a queue's stored counts are used.
func (svc *LagCounter) SetLargeFrom(n int) { svc.largeFrom = n }
