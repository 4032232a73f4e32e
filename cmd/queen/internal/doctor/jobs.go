package doctor

import (
	"cmp"
	"context"
	"fmt"
)

// jobGroupsShown limits the groups that the check names.
const jobGroupsShown = 20

func checkJobs(_ context.Context, f *facts, r *report) {
	if f.db.SchemaErr != nil {
		r.skip("needs the schema")
		return
	}
	if f.db.JobsErr != nil {
		r.warn("cannot count held and expired jobs: "+f.db.JobsErr.Error(), "see queen status")
		return
	}
	for _, g := range f.db.Jobs[:min(len(f.db.Jobs), jobGroupsShown)] {
		where := fmt.Sprintf("group %q in queue %q", cmp.Or(g.Group, "__QUEUE_MODE__"), g.Queue)
		if g.Held > 0 {
			r.warn(fmt.Sprintf("held jobs of %s: %d", where, g.Held),
				"see their errors with queen job list QUEUE --group GROUP --state held. After fixing the cause, run: queen job retry QUEUE --group GROUP --all-held")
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
