//go:build long

package deliverymodel_test

import (
	"slices"

	"github.com/jackc/pgx/v5"
)

// The rules of docs/sql.md.

// The results of a call of complete.
const (
	accepted      = "accepted"
	leaseLost     = "QJ001"
	completedOnce = "QJ002"
	inProgress    = "QJ003"
	calledTwice   = "55000"
)

// groupJob is a message as the job of a group, whether or not the group exists.
type groupJob struct {
	group string
	place
}

// run is a job between two seeks that cover it. At most one of its attempts may commit.
type run struct {
	groupJob
	generation int
	holder     *attempt // the open transaction that has completed it
	completed  bool     // by a commit
	orphan     bool     // that commit came while its group was deleted
	readBy     [2]bool  // the brokers whose sweeps have seen the commit
	swept      bool
}

// attempt is a worker's transaction.
type attempt struct {
	tx     pgx.Tx
	began  int      // the step
	leases []*lease // the parts of one lease
	// snapshot is nil at READ COMMITTED.
	snapshot []leasedJob
	runs     []*run // that it has completed
}

// leasedJob is what a transaction sees of a job that its lease has delivered.
type leasedJob struct {
	*run
	held, seenCompleted, queueDeleted bool
}

// completed reports whether a job is completed in SQL, although it may not be finished yet.
func (q *queue) completed(group string, at place) bool {
	r := q.runs[groupJob{group, at}]
	return r != nil && r.completed
}

// results returns the results that a call for some jobs may have, and whether it may wait for another transaction.
func (a *attempt) results(jobs []leasedJob) (results []string, waits bool) {
	all := func(is func(leasedJob) bool) bool {
		return !slices.ContainsFunc(jobs, func(j leasedJob) bool { return !is(j) })
	}
	held := all(func(j leasedJob) bool { return j.held })
	waits = held && !all(func(j leasedJob) bool { return j.holder == nil || j.holder == a })
	switch {
	case !all(func(j leasedJob) bool { return !j.queueDeleted }):
		return []string{leaseLost}, false
	case !all(func(j leasedJob) bool { return j.holder != a }):
		return []string{calledTwice}, waits
	case all(func(j leasedJob) bool { return j.seenCompleted }):
		return []string{completedOnce}, false
	case !held:
		return []string{leaseLost}, false
	case all(func(j leasedJob) bool { return j.completed }): // since the snapshot
		if len(jobs) > 1 { // which may not show that all of them are
			return []string{completedOnce, inProgress}, false
		}
		return []string{completedOnce}, false
	case waits || !all(func(j leasedJob) bool { return !j.completed }):
		return []string{inProgress}, waits
	}
	return []string{accepted}, false
}

// finishCompleted applies the sweep to a job that is completed in SQL. leases are all that the sequence has had.
func (pr *progress) finishCompleted(offset int64, leases []*lease) {
	if unfinished(pr.job(offset).State) {
		pr.cancel(offset, leases)
	}
	delete(pr.g.outcomes, place{pr.p, offset})
}
