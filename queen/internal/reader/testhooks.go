// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package reader

import "context"

// GrantDivisor is the fraction of the free bytes that budget.Partial grants.
const GrantDivisor = 8

type Membership = membership

func (rd *Reader) MembershipChanged(ctx context.Context, was *Membership) bool {
	return rd.refreshMembership(ctx, was)
}

func (r *ResponseBudget) HasWaiters() bool { return r.bytes.Wanted() }

// Left returns the free bytes.
func (r *ResponseBudget) Left() int { return int(r.bytes.Size() - r.bytes.Held()) }

// Polled returns how many partitions and feeds all finished polls have covered.
func (rd *Reader) Polled() int { return int(rd.polled.Load()) }

func (rd *Reader) Listening() bool { return rd.requests.listening.Load() }

const SpillBytesMin = spillBytesMin

// SegmentCount returns the number of a partition's segments on disk.
func (s *disk) SegmentCount(partition int64) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.runs[partition])
}

func (s *disk) SetBytesMin(n int64) { s.bytesMin = n }
