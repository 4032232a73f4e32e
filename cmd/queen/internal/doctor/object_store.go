package doctor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/cmd/queen/internal/terminal"
	"queenmq/store"
	"queenmq/store/objects"
)

// renewalAgeMax is far above the time between renewals of the lineage record, to allow for clock skew.
const renewalAgeMax = 5 * time.Minute

func checkObjectStore(ctx context.Context, f *facts, r *report) {
	state := f.db.ObjectStore
	var renewed time.Time
	var recordErr error
	configured, err := f.flags.OpenStore()
	if err == nil && configured != nil {
		ctx, cancel := context.WithTimeout(ctx, objectStoreTimeout)
		defer cancel()
		err = state.Check(ctx, configured)
		renewed, recordErr = state.Renewed(ctx, configured)
	}
	if err == nil && configured != nil {
		err = sampleObjects(ctx, configured)
	}
	if err == nil && configured != nil {
		probeWrites(ctx, configured, f.db.ObjectDeletion.Authority, r)
	}
	deletion := f.db.ObjectDeletion
	obstacle, fix := deletion.Obstacle()
	switch {
	case errors.Is(err, store.ErrStoreNotOwned), err == nil && state.Restored:
		r.warn("another copy of this database owns the store, so new records stay in PostgreSQL", "if no other cluster uses the store, run queen storage adopt")
	case err != nil:
		r.fail(err.Error(), "check --object-store, and the store's mount or credentials")
	case !state.Recorded:
		r.skip("all records are in PostgreSQL")
	case state.BrokersWithout > 0:
		r.fail(fmt.Sprintf("brokers without the store: %d", state.BrokersWithout), "restart them with --object-store")
	case recordErr != nil:
		r.warn("no objects are deleted: "+recordErr.Error(), "check access to the store; if the record is damaged and no other cluster uses the store, run queen storage adopt")
	case obstacle != "":
		r.warn(fmt.Sprintf("%s, so unused objects are kept: %d (%s)", obstacle, deletion.HeldObjects, terminal.ByteSize(deletion.HeldBytes)), fix)
	case configured == nil:
		r.warn(state.Location+" was not checked", "run queen doctor with --object-store")
	case len(f.db.Brokers) > 0 && !renewed.IsZero() && time.Since(renewed) > renewalAgeMax:
		r.warn("brokers do not renew the store's lineage record, so a copy of the database cannot see them, and deletion does not resume after a restart",
			"free some space in the store, and let brokers overwrite queen-lineage-*")
	case !deletion.Authority:
		r.otherwiseOK("%s belongs to this database; older objects are deleted once brokers have seen that no other copy uses it", configured)
	default:
		r.otherwiseOK("%s belongs to this database", configured)
	}
}

const (
	sampledObjectsMax  = 100
	objectStoreTimeout = 10 * time.Second // without progress
)

// sampleObjects reads a byte of some objects, because a hung mount may still serve the marker
// from its cache.
func sampleObjects(ctx context.Context, from objects.Store) error {
	ctx, cancel := objects.WithStallTimeout(ctx, objectStoreTimeout)
	defer cancel()
	sampled := 0
	for info, err := range from.List(ctx) {
		if err == nil {
			err = from.ReadAt(ctx, info.Name, make([]byte, 1), 0)
		}
		if err != nil && !errors.Is(err, objects.ErrNotFound) && !errors.Is(err, objects.ErrTruncated) { // just deleted or created
			return fmt.Errorf("objects cannot be read: %w", err)
		}
		sampled++
		if sampled == sampledObjectsMax {
			break
		}
	}
	return nil
}
