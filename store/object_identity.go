package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"queenmq/store/objects"
)

// Errors about the identity of the object store.
var (
	// ErrWrongStore means that the configured store is not the cluster's, or none is configured.
	ErrWrongStore = errors.New("wrong object store")
	// ErrStoreNotOwned means that this database may read the store but not change it.
	ErrStoreNotOwned = errors.New("the object store is read-only, because this database is a restored copy or another copy adopted the store; " +
		"if no other cluster uses it, run queen storage adopt")
)

// StoreMarker is the name of the object that identifies a store.
const StoreMarker = "queen-store"

const markerFormat = "queen object store 1\ncluster %s\nstore %s\nowner %s\n"

// StoreIdentity is the content of the marker.
type StoreIdentity struct{ Cluster, Store, Owner uuid.UUID }

func (id StoreIdentity) encode() []byte {
	return fmt.Appendf(nil, markerFormat, id.Cluster, id.Store, id.Owner)
}

func readMarker(ctx context.Context, from objects.Store) (id StoreIdentity, err error) {
	text := id.encode() // the length is fixed
	err = from.ReadAt(ctx, StoreMarker, text, 0)
	if err != nil && !errors.Is(err, objects.ErrTruncated) {
		return id, fmt.Errorf("read the marker of %s: %w", from, err)
	}
	var cluster, store, owner []byte
	_, scanErr := fmt.Sscanf(string(text), markerFormat, &cluster, &store, &owner)
	if errors.Join(err, scanErr, id.Cluster.UnmarshalText(cluster), id.Store.UnmarshalText(store), id.Owner.UnmarshalText(owner)) != nil {
		return id, fmt.Errorf("%w: the marker %s in %s is damaged; restore it from a backup", ErrWrongStore, StoreMarker, from)
	}
	return id, nil
}

// ObjectStoreState is the database's record of its object store.
type ObjectStoreState struct {
	StoreIdentity
	Recorded       bool   // the cluster has a store
	Location       string // its URL when it was attached or adopted
	Restored       bool   // this database is a copy that has not adopted it
	BrokersWithout int    // live brokers that have no store configured
}

// objectStoreState returns the database's record of its object store.
func (db *DB) objectStoreState(ctx context.Context) (ObjectStoreState, error) {
	return only(query[ObjectStoreState](ctx, db, objectStoreReadSQL, namedArgs{{"dead_ms", BrokerDeadAfter.Milliseconds()}}))
}

// Check compares a store, which may be nil, with the record. It returns ErrWrongStore,
// ErrStoreNotOwned, the store's own error, or nil.
func (s ObjectStoreState) Check(ctx context.Context, configured objects.Store) error {
	switch {
	case configured == nil && s.Recorded:
		return fmt.Errorf("%w: this cluster keeps records in %s; set --object-store", ErrWrongStore, s.Location)
	case configured == nil:
		return nil
	case !s.Recorded:
		return fmt.Errorf("%w: this cluster does not use %s yet; start a broker with --object-store", ErrWrongStore, configured)
	}
	marker, err := readMarker(ctx, configured)
	switch {
	case errors.Is(err, objects.ErrNotFound), err == nil && (marker.Cluster != s.Cluster || marker.Store != s.Store):
		return fmt.Errorf("%w: %s lacks this cluster's marker; set --object-store to %s, and check that it is mounted", ErrWrongStore, configured, s.Location)
	case err == nil && (s.Restored || marker.Owner != s.Owner):
		return ErrStoreNotOwned
	}
	return err
}

// CheckObjectStore is ObjectStore followed by Check.
func (db *DB) CheckObjectStore(ctx context.Context, configured objects.Store) (ObjectStoreState, error) {
	state, err := db.objectStoreState(ctx)
	if err == nil {
		err = state.Check(ctx, configured)
	}
	return state, err
}

// AttachObjectStore makes a store the cluster's, unless the cluster has one already. It can
// be interrupted and run concurrently. Call CheckObjectStore afterwards.
func (db *DB) AttachObjectStore(ctx context.Context, to objects.Store) error {
	state, err := db.objectStoreState(ctx)
	if err != nil || state.Recorded {
		return err
	}
	marker, err := readMarker(ctx, to)
	if errors.Is(err, objects.ErrNotFound) {
		marker, err = only(queryRows(ctx, db, objectStoreProposeSQL, namedArgs{{"location", to.String()}}, func(row pgx.CollectableRow) (StoreIdentity, error) {
			id := StoreIdentity{Cluster: state.Cluster}
			err := row.Scan(&id.Store, &id.Owner)
			return id, err
		}))
		if errors.Is(err, ErrNotFound) {
			return nil // another broker was first
		}
		if err == nil {
			err = to.Put(ctx, StoreMarker, marker.encode())
		}
	}
	if err != nil {
		return fmt.Errorf("attach object store %s: %w", to, err)
	}
	if marker.Cluster != state.Cluster {
		return fmt.Errorf("%w: %s belongs to cluster %s; give each cluster its own directory or prefix", ErrWrongStore, to, marker.Cluster)
	}
	_, err = query[struct{}](ctx, db, objectStoreConfirmSQL, namedArgs{{"location", to.String()}, {"store", marker.Store}, {"owner", marker.Owner}})
	if err == nil {
		_ = db.beginLineage(ctx, to) // CheckObjectStore reports the cause, and brokers retry
	}
	return err
}

// AdoptObjectStore makes this database the only copy that may change the cluster's store.
func (db *DB) AdoptObjectStore(ctx context.Context, configured objects.Store) error {
	state, err := db.CheckObjectStore(ctx, configured)
	if err != nil && !errors.Is(err, ErrStoreNotOwned) {
		return err
	}
	previous, err := readMarker(ctx, configured)
	if err != nil {
		return err
	}
	state.Owner, err = only(query[uuid.UUID](ctx, db, objectStoreAdoptSQL, namedArgs{{"location", configured.String()}}))
	if err != nil {
		return err
	}
	if err := configured.Put(ctx, StoreMarker, state.encode()); err != nil {
		return err
	}
	return errors.Join(db.beginLineage(ctx, configured), configured.Delete(ctx, lineageName(previous.Owner)))
}

// beginLineage runs the first round of a new owner, in which the delete delay has no effect.
func (db *DB) beginLineage(ctx context.Context, in objects.Store) error {
	return db.RenewObjectAuthority(ctx, in, time.Hour)
}
