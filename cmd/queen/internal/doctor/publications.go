package doctor

import (
	"context"

	"queenmq/store"
)

// checkPublications only warns, because a publication may serve a move to another server.
func checkPublications(_ context.Context, f *facts, r *report) {
	skipped := r.skipIfDenied(f, store.SourcePublications)
	if skipped {
		return
	}
	for _, p := range f.db.Publications {
		r.warn(p.Warning(f.flags.DatabaseSchema.Name()))
	}
	r.otherwiseOK("none covers Queen's tables")
}
