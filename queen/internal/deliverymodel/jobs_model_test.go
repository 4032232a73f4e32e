//go:build long

package deliverymodel_test

import (
	"cmp"
	"fmt"
	"slices"

	"queenmq/queen/queentype"
)

// job is the part of queentype.Job that the model predicts.
type job struct {
	Offset             int64
	State              queentype.JobState
	Attempts, Failures int
	LastError, Outcome string
	Delayed, Leased    bool
}

func unfinished(state queentype.JobState) bool {
	return state != queentype.JobFinished && state != queentype.JobDead
}

// job returns a message as the group sees it.
func (pr *progress) job(offset int64) job {
	r, left := pr.record(offset), pr.unfinished()
	j := job{Offset: offset, State: queentype.JobWaiting, Attempts: r.deliveries, Failures: r.failures, LastError: r.lastError}
	switch {
	case r.lease != nil:
		j.State, j.Leased = queentype.JobRunning, true
	case !slices.Contains(left, offset):
		j = job{Offset: offset, State: queentype.JobFinished}
		for _, l := range pr.q.letters {
			if l.group == pr.g.name && l.p == pr.p && l.offset == offset && !l.hidden {
				j = job{Offset: offset, State: queentype.JobDead, Attempts: l.deliveries, Failures: l.failures, LastError: l.lastError}
			}
		}
		if j.State == queentype.JobFinished {
			j.Outcome = cmp.Or(pr.g.outcomes[place{pr.p, offset}], pr.g.removed[place{pr.p, offset}], map[bool]string{true: "skipped", false: "completed"}[pr.skipped(offset)])
			if pr.result(offset) != "" {
				j.Outcome = "completed"
			}
		}
	case r.held:
		j.State, j.LastError = queentype.JobHeld, cmp.Or(r.lastError, fmt.Sprintf("not completed after %d deliveries", r.deliveries))
	case pr.g.kind == ordered && r.replay == nil:
		j.Delayed = pr.paused
		if r.failures > 0 || r.everHeld || offset == pr.inLog()[0] && (r.deliveries > 0 || pr.paused || pr.holds()) {
			j.State = queentype.JobRetrying
		}
	case r.deliveries > 0 || r.everDelayed || r.replay != nil:
		j.State, j.Delayed = queentype.JobRetrying, r.delayed
	}
	return j
}

// knows reports whether the model can describe a job. Its message may have been deleted before the group existed.
func (pr *progress) knows(offset int64) bool {
	return pr.p.log[offset].id != "" &&
		(offset >= pr.p.start || pr.job(offset).State != queentype.JobFinished || pr.g.removed[place{pr.p, offset}] != "" && offset >= pr.p.idsFrom)
}

// retry ends the delay of a job that is retrying, or gives a held one another attempt.
func (pr *progress) retry(offset int64) {
	r := pr.record(offset)
	pr.paused, r.delayed, r.held, r.last = pr.paused && r.replay != nil, false, false, r.last && !r.held && !pr.q.options.HoldFailed
}

// cancel makes the group skip an unfinished job. leases are all that the sequence has had.
func (pr *progress) cancel(offset int64, leases []*lease) {
	heldUp := pr.job(offset).State == queentype.JobRetrying && !pr.replayed(offset)
	for _, l := range leases {
		if i := slices.Index(l.open, offset); l.progress == pr && i >= 0 {
			l.open, l.canceled = slices.Delete(l.open, i, i+1), append(l.canceled, offset)
		}
	}
	pr.finish(offset)
	pr.record(offset).canceled, pr.consumed = true, true
	pr.g.setOutcome(place{pr.p, offset}, "canceled")
	pr.reach(pr.p.start)
	if heldUp {
		pr.endLoneDelay()
	}
}

// endLoneDelay ends the retry delay of an ordered partition, unless an unfinished job has failed.
func (pr *progress) endLoneDelay() {
	pr.paused = pr.paused && slices.ContainsFunc(pr.inLog(), func(o int64) bool { return pr.record(o).failures > 0 || pr.record(o).everHeld })
}

func (g *group) setResult(at place, result string) {
	if g.results == nil {
		g.results = map[place]string{}
	}
	g.results[at] = cmp.Or(result, g.results[at]) // a replay that returns nothing keeps the result of an earlier run
}

// result returns what a finished job shows as its result.
func (pr *progress) result(offset int64) string {
	at := place{pr.p, offset}
	if pr.g.outcomes[at] != "" {
		return ""
	}
	return pr.g.results[at]
}

func (g *group) setOutcome(at place, outcome string) {
	if g.outcomes == nil {
		g.outcomes = map[place]string{}
	}
	g.outcomes[at] = outcome
}

// remove applies the deletion of the messages below an offset, before the log start rises.
func (pr *progress) remove(below int64, outcome string) {
	if pr.g.removed == nil {
		pr.g.removed = map[place]string{}
	}
	for o := pr.p.start; o < below; o++ {
		if pr.skipped(o) {
			pr.g.removed[place{pr.p, o}] = "skipped"
		}
	}
	for _, o := range pr.unfinished() {
		switch r := pr.record(o); {
		case o < pr.p.start || o >= below:
		case r.held && outcome == "expired":
			pr.deadLetter(o)
		case r.replay == nil:
			pr.g.removed[place{pr.p, o}] = outcome
		}
	}
}

// deleteLetters deletes the visible dead letters of a message, which gives its jobs an outcome.
func (q *queue) deleteLetters(at place, outcome string) {
	q.letters = slices.DeleteFunc(q.letters, func(l *letter) bool {
		same := l.p == at.p && l.offset == at.offset && !l.hidden
		if g := q.groups[l.group]; same && g != nil && g.outcomes[at] == "" && !q.unfinishedIn(g, at) {
			g.setOutcome(at, outcome)
		}
		return same
	})
}

// unfinishedIn is the rule that job states, deduplication and replays share.
func (q *queue) unfinishedIn(g *group, at place) bool {
	pr := q.progressIn(g, at.p)
	return pr.record(at.offset).lease != nil || slices.Contains(pr.unfinished(), at.offset)
}

// reach moves the group up to an offset, and past the canceled jobs that start there.
func (pr *progress) reach(offset int64) { pr.reached = pr.pastCanceled(offset) }

func (pr *progress) pastCanceled(offset int64) int64 {
	offset = max(offset, pr.reached, pr.from)
	for pr.records[offset] != nil && pr.records[offset].canceled {
		offset++
	}
	return offset
}

// lag returns the bounds of the group's lag. With record locks, a canceled job counts until the group
// reaches it. The bounds differ only if a purge has deleted all that lay before one.
func (pr *progress) lag() (least, most int) {
	least = len(pr.unfinished())
	most = least
	for o, r := range pr.records {
		if pr.g.kind != ordered && r.canceled && o >= max(pr.reached, pr.p.start) {
			most++
			if o >= pr.pastCanceled(pr.p.start) {
				least++
			}
		}
	}
	return least, most
}
