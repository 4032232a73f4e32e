package doctor

import (
	"context"
	"fmt"

	"queenmq/queen/queentype"
)

// waitingSinksShown limits the sinks that the check names.
const waitingSinksShown = 20

// checkSinks shows why processes of queen sink wait, as they have reported it to the brokers.
func checkSinks(_ context.Context, f *facts, r *report) {
	if err := f.db.WaitingSinksErr; err != nil {
		r.warn("cannot read the sinks' reports: "+err.Error(), `search the sinks' logs for "sink is waiting"`)
	}
	sinks := f.db.WaitingSinks
	for _, s := range sinks[:min(len(sinks), waitingSinksShown)] {
		problem, fix := queentype.ExplainWaitingSink(&s)
		r.warn("the "+problem, fix)
	}
	if more := len(sinks) - waitingSinksShown; more > 0 {
		r.warn(fmt.Sprintf("further sinks that wait: %d", more), "fix the sinks above, and run queen doctor again")
	}
	r.otherwiseOK("no sink reports that it waits")
}
