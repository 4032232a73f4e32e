package doctor

import (
	"context"
	"fmt"

	"queenmq/queen/queentype"
)

// scopeTopicsShown limits the topics that the check names.
const scopeTopicsShown = 20

// checkPartitioners shows the topics whose writers disagree on the partition of a key, and the topics whose
// deduplication depends on the partitioners.
func checkPartitioners(_ context.Context, f *facts, r *report) {
	if err := f.db.KeyDisagreementsErr; err != nil {
		r.warn("cannot read how the topics' keys are placed: "+err.Error(), `search the brokers' logs for "writers disagree"`)
	}
	for _, d := range f.db.KeyDisagreements {
		r.warn(queentype.ExplainKeyDisagreement(&d))
	}
	if err := f.db.PartitionScopeErr; err != nil {
		r.warn("cannot read the topics' deduplication scopes: "+err.Error(), "check dedupScope with queen queue get")
	}
	topics := f.db.PartitionScopeTopics
	for _, topic := range topics[:min(len(topics), scopeTopicsShown)] {
		r.warn(fmt.Sprintf("topic %q deduplicates within each partition, so writers that hash differently can store an id twice", topic),
			"run "+queentype.SetOptionsCommand(topic, "dedupScope=queue")+", or set dedupScope=partition to keep the scope")
	}
	if more := len(topics) - scopeTopicsShown; more > 0 {
		r.warn(fmt.Sprintf("further such topics: %d", more), "fix the topics above, and run queen doctor again")
	}
	r.otherwiseOK("no writers disagree on the partition of a key")
}
