package reader

import "sync/atomic"

// pollRequests brings the next poll forward. What is due is in watchSet and followed.
type pollRequests struct {
	wake      chan struct{} // capacity 1
	all       atomic.Bool   // everything is due
	listening atomic.Bool   // other brokers' hints arrive
}

func (r *pollRequests) signal() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Hint reports that another broker has written to partitions of a queue, or to any of them if none is
// named. Those with readers are polled at once, and Hint reports whether there are any.
func (rd *Reader) Hint(queue int64, partitions []int64) bool {
	watched, followed := rd.Watches.markDue(queue, partitions), rd.followed.markDue(queue)
	if watched || followed {
		rd.requests.signal()
	}
	return watched || followed
}

// HintAll reports that another broker may have written to any queue.
func (rd *Reader) HintAll() {
	rd.requests.all.Store(true)
	rd.requests.signal()
}

// SetListening says whether other brokers' hints arrive. While they do, the poll of all partitions only has to
// find lost hints and new log starts, and so runs less often.
func (rd *Reader) SetListening(listening bool) {
	if rd.requests.listening.Swap(listening) != listening {
		rd.HintAll()
	}
}
