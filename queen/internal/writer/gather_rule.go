package writer

import "time"

// A producer with a limit on its requests in flight sends one request for each response. If a
// partition's next flush starts as soon as a commit returns, those requests just miss it. They then
// split into two groups that take turns, and each request takes two commits. If the flush waits for
// them, each takes one commit and the producer's refill time.
const (
	// gatherCommitMin is the fastest commit after which a flush may wait. A wait normally ends with
	// the last batch. If that is late, the timers of an idle process add up to a millisecond.
	gatherCommitMin = time.Millisecond
	// A flush waits for at most gatherWaitPercent of the commit time, and never longer than gatherWaitMax.
	gatherWaitPercent = 50
	gatherWaitMax     = 10 * time.Millisecond
	// gatherByteTime estimates the time that a byte adds to a commit. Fewer commits do not save that
	// time, so it does not count as commit time.
	gatherByteTime = 10 * time.Nanosecond
	// gatherSmoothing divides each rise of the commit time, so that one stall changes little.
	gatherSmoothing = 8
	// gatherBatchesMin is the fewest batches in flight that can be told from evenly paced traffic.
	gatherBatchesMin = 3

	// A timely refill adds 1 to the score, and any other commit subtracts gatherMissCost. Flushes wait
	// from gatherScoreMin on.
	gatherScoreMin = 8
	gatherScoreMax = 16
	gatherMissCost = 3
)

// gatherRule decides whether a partition's next flush waits for more batches. After each commit, it
// expects as many batches as were acknowledged. It scores that prediction whether or not the flush waits,
// so it needs no trial waits. Paced traffic fails it, because its batches take a whole commit time to arrive.
type gatherRule struct {
	commitTime time.Duration // follows the fastest recent commits
	deadline   time.Time     // for the expected batches
	expected   int
	score      int
}

// commitSample describes a commit before its clients get their responses.
type commitSample struct {
	took         time.Duration
	callBytes    int // of all partitions in the call
	acknowledged int // batches in the partition's flush
	waiting      int // batches in its next segment
	// fits is set if the next segment can take as much again as was acknowledged.
	fits bool
}

// committed starts to expect the refill after a commit.
func (g *gatherRule) committed(now time.Time, c commitSample) {
	took := max(0, c.took-time.Duration(c.callBytes)*gatherByteTime)
	g.commitTime = min(took, g.commitTime+(took-g.commitTime)/gatherSmoothing)
	useful := c.fits && c.acknowledged+c.waiting >= gatherBatchesMin && g.commitTime >= gatherCommitMin
	if g.expected > 0 || !useful {
		g.score = max(0, g.score-gatherMissCost)
	}
	g.expected = 0
	if useful {
		g.expected = c.acknowledged
		g.deadline = now.Add(min(g.commitTime*gatherWaitPercent/100, gatherWaitMax))
	}
}

// arrived counts a batch.
func (g *gatherRule) arrived(now time.Time) {
	if g.expected == 0 || !now.Before(g.deadline) {
		return
	}
	g.expected--
	if g.expected == 0 {
		g.score = min(g.score+1, gatherScoreMax)
	}
}

// wait returns how much longer the next flush should wait if no batch arrives.
func (g *gatherRule) wait(now time.Time) time.Duration {
	if g.expected == 0 || g.score < gatherScoreMin {
		return 0
	}
	return max(0, g.deadline.Sub(now))
}
