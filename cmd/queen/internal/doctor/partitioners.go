package doctor

import "context"

// checkPartitioners shows what the brokers have concluded from their samples of keys.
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
	r.otherwiseOK("no sampled writers disagree on the partition of a key")
}
