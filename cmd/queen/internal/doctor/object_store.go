package doctor

import (
	"context"
	"errors"
	"fmt"

	"queenmq/cmd/queen/internal/terminal"
	"queenmq/store"
)

func checkObjectStore(ctx context.Context, f *facts, r *report) {
	state := f.db.ObjectStore
	configured, err := f.flags.OpenStore()
	if err == nil && configured != nil {
		ctx, cancel := context.WithTimeout(ctx, objectStoreTimeout)
		defer cancel()
		err = state.Check(ctx, configured)
	}
	if err == nil && configured != nil {
		err = sampleObjects(ctx, configured)
	}
	deletion := f.db.ObjectDeletion
	obstacle, fix := deletion.Obstacle()
	switch {
	case f.db.SchemaErr != nil:
		r.skip("needs the schema")
	case errors.Is(err, store.ErrStoreNotOwned), err == nil && state.Restored:
		r.warn("another copy of this database owns the store, so new records stay in PostgreSQL", "if no other cluster uses the store, run queen storage adopt")
	case err != nil:
		r.fail(err.Error(), "check --object-store, and the store's mount or credentials")
	case !state.Recorded:
		r.skip("all records are in PostgreSQL")
	case state.BrokersWithout > 0:
		r.fail(fmt.Sprintf("brokers without the store: %d", state.BrokersWithout), "restart them with --object-store")
	case obstacle != "":
		r.warn(fmt.Sprintf("%s, so unused objects are kept: %d (%s)", obstacle, deletion.HeldObjects, terminal.ByteSize(deletion.HeldBytes)), fix)
	case configured == nil:
		r.warn(state.Location+" was not checked", "run queen doctor with --object-store")
	case !deletion.Authority:
		r.otherwiseOK("%s belongs to this database; older objects are deleted once brokers have seen that no other copy uses it", configured)
	default:
		r.otherwiseOK("%s belongs to this database", configured)
	}
}
