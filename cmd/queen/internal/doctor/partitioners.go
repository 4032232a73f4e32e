package doctor

import (
	"context"
	"fmt"
)

// checkPartitioners shows what the brokers have concluded from their samples of keys, and the topics whose
// deduplication depends on the partitioners.
func checkPartitioners(_ context.Context, f *facts, r *report) {
	if f.db.SchemaErr != nil {
		r.skip("needs the schema")
		return
	}
	if err := f.db.KeyWarningsErr; err != nil {
		r.warn("cannot read the samples of keys: "+err.Error(), `search the brokers' logs for "writers disagree"`)
	}
	for _, w := range f.db.KeyWarnings {
		r.warn(w.Problem, w.Fix)
	}
	if err := f.db.PartitionScopeErr; err != nil {
		r.warn("cannot read the topics' deduplication scopes: "+err.Error(), "check dedupScope with queen queue get")
	}
	for _, topic := range f.db.PartitionScopeTopics {
		r.warn(fmt.Sprintf("topic %q deduplicates within each partition, so writers that hash differently can store an id twice", topic),
			"run queen queue set "+topic+" dedupScope=queue, or set dedupScope=partition to keep the scope")
	}
	r.otherwiseOK("no sampled writers disagree on the partition of a key")
}
