package doctor

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// jobGroupsShown limits the groups that the check names.
const jobGroupsShown = 20

func checkJobs(_ context.Context, f *facts, r *report) {
	if f.db.JobsErr != nil {
		r.warn("cannot count held and expired jobs: "+f.db.JobsErr.Error(), "see queen status")
		return
	}
	for _, g := range f.db.Jobs[:min(len(f.db.Jobs), jobGroupsShown)] {
		where := fmt.Sprintf("group %q in queue %q", cmp.Or(g.Group, "__QUEUE_MODE__"), g.Queue)
		if g.Held > 0 {
			r.warn(fmt.Sprintf("held jobs of %s: %d", where, g.Held),
				"see their errors with queen job list QUEUE --group GROUP --state held. After fixing the cause, run: queen job retry QUEUE --group GROUP --all --state held")
		}
		if g.Expired > 0 {
			r.warn(fmt.Sprintf("unfinished jobs of %s that retention has deleted in the last hour: %d", where, g.Expired),
				"raise retentionSeconds or retentionBytes with queen queue set, and see why the group is behind with queen group get")
		}
	}
	if more := len(f.db.Jobs) - jobGroupsShown; more > 0 {
		r.warn(fmt.Sprintf("further groups with such jobs: %d", more), "fix the groups above, and run queen doctor again")
	}
	r.otherwiseOK("no job is held, and none has expired in the last hour")
}

// workerWarningsShown limits the warnings that the check shows.
const workerWarningsShown = 20

func checkWorkers(_ context.Context, f *facts, r *report) {
	if err := f.db.WorkerWarningsErr; err != nil {
		r.warn("cannot check the workers of job queues: "+err.Error(), "compare each job queue's workerGroups with queen group list")
		return
	}
	found := f.db.WorkerWarnings
	for i := range found[:min(len(found), workerWarningsShown)] {
		r.warn(admin.ExplainWorkerWarning(&found[i]))
	}
	if more := len(found) - workerWarningsShown; more > 0 {
		r.warn(fmt.Sprintf("further such warnings: at least %d", more), "fix the queues above, and run queen doctor again")
	}
	r.otherwiseOK("no queue keeps jobs for workers that are missing or have skipped them")
}

// idleGroupsShown limits the groups that the check names.
const idleGroupsShown = 20

func checkIdleGroups(_ context.Context, f *facts, r *report) {
	if f.db.IdleGroupsErr != nil {
		r.warn("cannot search for idle groups: "+f.db.IdleGroupsErr.Error(), "look for a group with old lag in queen group list")
		return
	}
	found := f.db.IdleGroups
	for i := range found.Groups[:min(len(found.Groups), idleGroupsShown)] {
		advice := queentype.ExplainIdleGroup(&found.Groups[i], found.Groups)
		r.warn(advice.Problem, advice.Fix+" "+advice.Command)
	}
	if more := len(found.Groups) - idleGroupsShown; more > 0 {
		r.warn(fmt.Sprintf("further idle groups: %d", more), "fix the groups above, and run queen doctor again")
	}
	if found.Unchecked > 0 {
		r.skip(fmt.Sprintf("queues beyond the limits of this check: %d; look for a group with old lag in queen group list", found.Unchecked))
	}
	r.otherwiseOK("no idle group holds deletion back")
}

const timerOverdueWarn = time.Minute

func checkTimers(_ context.Context, f *facts, r *report) {
	if f.db.TimersErr != nil {
		r.warn("cannot count the timers: "+f.db.TimersErr.Error(), "query the view timer_info as the schema's owner")
		return
	}
	t := f.db.Timers
	if t.Overdue >= timerOverdueWarn {
		r.warn(fmt.Sprintf("a timer has been due for %s", t.Overdue.Truncate(time.Second)),
			"check that a broker of this version runs, and that no open transaction in pg_stat_activity holds the timer")
	}
	if t.Failing > 0 {
		r.warn(fmt.Sprintf("failing timers: %d", t.Failing), "read the reasons with queen timer list QUEUE --failing, then change the queue or cancel the timers")
	}
	r.otherwiseOK("pending timers: %d", t.Pending)
}

const outboxAgeWarn = time.Minute

func checkOutbox(_ context.Context, f *facts, r *report) {
	if f.db.OutboxErr != nil {
		r.warn("cannot count the outbox: "+f.db.OutboxErr.Error(), "query the view outbox_backlog as the schema's owner")
		return
	}
	o := f.db.Outbox
	if o.OldestAge >= outboxAgeWarn {
		fix := "find the queue in the view outbox_backlog, and read the log of the broker with the lowest id"
		if len(f.db.Brokers) == 0 {
			fix = "start a broker"
		}
		r.warn(fmt.Sprintf("pending messages: %d; the oldest was pushed %s ago", o.Pending, o.OldestAge.Truncate(time.Second)), fix)
	}
	if o.Failed > 0 {
		r.warn(fmt.Sprintf("failed messages: %d", o.Failed), "read the reasons in the view outbox_failed, then call outbox_retry(id) or outbox_discard(id)")
	}
	r.otherwiseOK("pending messages: %d", o.Pending)
}
