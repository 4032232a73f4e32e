package outbox

import "time"

const (
	pollMin     = 4 * time.Millisecond
	pollBusyMax = 25 * time.Millisecond
	pollPerRow  = 150 * time.Microsecond
	pollIdleMax = 100 * time.Millisecond
	pollUnused  = 500 * time.Millisecond
	unusedAfter = time.Hour
	// pollNotifiedMax is the longest pause while notifications arrive.
	pollNotifiedMax = time.Second
	// A silent push this long after the last notification shows that transactions overlap, that some never notify,
	// or that the listener has failed. Polls then stay frequent, also after the next notification.
	missedAfter = 20 * time.Millisecond

	// The outbox is busy from busyRate rows or notifications a second, until they fall below half of that.
	busyRate   = 300
	busyWindow = 100 * time.Millisecond
)

// pace decides when the outbox is polled. It is a pure state machine.
type pace struct {
	lastPush time.Time
	notified bool      // the last push has come with a notification
	missedAt time.Time // when a push without one last had to wait for a rare poll
	// busy means that polls alone serve better. They publish larger batches, and cost the application nothing.
	busy bool

	windowStart time.Time
	pushes      int // since windowStart
}

// observe records a poll: the rows that it has read, and the notifications that have arrived before it.
func (p *pace) observe(now time.Time, rows, notifications int) {
	p.pushes += max(rows, notifications)
	if window := now.Sub(p.windowStart); window >= busyWindow {
		rate := float64(p.pushes) / window.Seconds()
		p.busy = rate >= busyRate || p.busy && rate >= busyRate/2
		p.windowStart, p.pushes = now, 0
	}
	if rows > 0 && notifications == 0 && p.notified && now.Sub(p.lastPush) > missedAfter {
		p.missedAt = now
	}
	if rows > 0 || notifications > 0 {
		p.lastPush, p.notified = now, notifications > 0
	}
	p.notified = p.notified && !p.busy
}

// pause returns the pause after a poll that has emptied the outbox.
func (p *pace) pause(now time.Time, rows int) time.Duration {
	switch idle := now.Sub(p.lastPush); {
	case p.notified && now.Sub(p.missedAt) > unusedAfter: // a commit that has overlapped the notifying one is silent, and soon visible
		return min(pollMin+4*idle, pollNotifiedMax)
	case rows > 0: // larger batches cost PostgreSQL less
		return min(pollMin+time.Duration(rows)*pollPerRow, pollBusyMax)
	case idle > unusedAfter:
		return pollUnused
	default:
		return min(pollMin+idle/20, pollIdleMax)
	}
}
