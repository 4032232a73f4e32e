package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/lineage"
	"queenmq/store/objects"
)

// This file does the I/O for package lineage.

var (
	// ErrNoAuthority means that an unknown object may belong to another copy of the database.
	ErrNoAuthority = errors.New("another copy of this database may need the object; if no other cluster uses the store, run queen storage adopt")
	// ErrAuthorityNotRecorded means that the authority was checked, but the store refused its renewal.
	ErrAuthorityNotRecorded = errors.New("cannot write the lineage record")
)

// lineageName includes the owner, so that no late write of another copy can undo an adoption.
func lineageName(owner uuid.UUID) string { return fmt.Sprintf("queen-lineage-%x", owner[:]) }

func readLineageRecord(ctx context.Context, from objects.Store, owner uuid.UUID) (r lineage.Record, err error) {
	data := make([]byte, lineage.RecordLen)
	err = from.ReadAt(ctx, lineageName(owner), data, 0)
	switch {
	case errors.Is(err, objects.ErrNotFound):
		_, err = readMarker(ctx, from) // the whole store may be unavailable
	case err == nil, errors.Is(err, objects.ErrTruncated):
		r, err = lineage.Decode(data)
		if err != nil {
			err = fmt.Errorf("%s in %s is %w; queen storage adopt replaces it", lineageName(owner), from, err)
		}
	}
	return r, err
}

// Renewed returns when a broker of any copy last wrote the store's lineage record, or zero.
func (s ObjectStoreState) Renewed(ctx context.Context, in objects.Store) (time.Time, error) {
	record, err := readLineageRecord(ctx, in, s.Owner)
	return record.Renewed, err
}

// lineageRow is the database's side of a round.
type lineageRow struct {
	text  *string // as stored
	state lineage.State
	round lineage.Round
}

func (db *DB) readLineage(ctx context.Context) (lineageRow, error) {
	return only(queryRows(ctx, db, objectLineageReadSQL, nil, func(row pgx.CollectableRow) (l lineageRow, err error) {
		err = row.Scan(&l.text, &l.round.Owner, &l.round.Epoch, &l.round.Now)
		if err == nil && l.text != nil {
			err = json.Unmarshal([]byte(*l.text), &l.state)
		} else {
			l.state = lineage.Upgraded(l.round.Owner)
		}
		l.round.Now, l.round.NewID = l.round.Now.UTC(), uuid.New()
		return l, err
	}))
}

// readRound reads both sides, if this database owns the store.
func (db *DB) readRound(ctx context.Context, in objects.Store) (lineageRow, error) {
	if _, err := db.CheckObjectStore(ctx, in); err != nil {
		return lineageRow{}, err
	}
	l, err := db.readLineage(ctx)
	if err == nil {
		l.round.Record, err = readLineageRecord(ctx, in, l.round.Owner)
	}
	return l, err
}

// replaceLineage reports false if the state has changed since it was read.
func (db *DB) replaceLineage(ctx context.Context, old lineageRow, next lineage.State) (bool, error) {
	if reflect.DeepEqual(old.state, next) {
		return true, nil
	}
	text, err := json.Marshal(next)
	if err != nil {
		return false, err
	}
	rows, err := query[struct{}](ctx, db, objectLineageWriteSQL, namedArgs{
		{"old", old.text}, {"new", string(text)}, {"owner", old.round.Owner}, {"epoch", old.round.Epoch},
	})
	return len(rows) > 0, err
}

// ObjectAuthorityInterval returns the time between calls of RenewObjectAuthority.
func ObjectAuthorityInterval(deleteDelay time.Duration) time.Duration {
	return lineage.Interval(deleteDelay)
}

// RenewObjectAuthority shows other copies of the database that this one is running, and decides
// whether it may delete the objects that it has inherited. Call it regularly, and before DueObjects.
func (db *DB) RenewObjectAuthority(ctx context.Context, in objects.Store, deleteDelay time.Duration) error {
	for {
		served := db.servedLineage.Load()
		l, err := db.readRound(ctx, in)
		if err != nil {
			return err
		}
		if l.state.Epoch != l.round.Epoch {
			if _, err := query[struct{}](ctx, db, objectsLowerPositionsSQL, nil); err != nil {
				return err
			}
		}
		l.round.Delay = deleteDelay
		if served != nil && served.Epoch != l.round.Epoch && !served.Lost {
			l.round.Served = served.Generation
		}
		next, record := l.state.Next(l.round)
		if replaced, err := db.replaceLineage(ctx, l, next); err != nil {
			return err
		} else if !replaced {
			continue // another broker has completed a round
		}
		db.servedLineage.Store(&next)
		if record == nil {
			return nil
		}
		data, err := record.Encode()
		if err == nil {
			err = in.Put(ctx, lineageName(l.round.Owner), data)
		}
		if err != nil {
			return fmt.Errorf("%w to %s: %w", ErrAuthorityNotRecorded, in, err)
		}
		return nil
	}
}

// VerifyUpgradedStore lists the store once, a delete delay after the upgrade from a release without
// lineage records. If the upgrade was rehearsed on a copy, only the source's new objects reveal it.
func (db *DB) VerifyUpgradedStore(ctx context.Context, in objects.Store) error {
	l, err := db.readLineage(ctx)
	if err != nil || !l.state.NeedsVerification() {
		return err
	}
	// Older unknown objects are left from an earlier restore or failover.
	newest, err := only(query[uuid.UUID](ctx, db, objectNewestInheritedSQL, nil))
	if err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	foreign := false
	err = db.UnknownObjects(ctx, in, func(o objects.Info) error {
		foreign = foreign || o.Name > newest.String()
		return nil
	})
	for replaced := false; err == nil && !replaced; {
		l, err = db.readLineage(ctx)
		if err != nil || !l.state.NeedsVerification() {
			break
		}
		replaced, err = db.replaceLineage(ctx, l, l.state.Verified(foreign, l.round.NewID))
	}
	return err
}

// PruneObject deletes an object that UnknownObjects has found, or returns ErrNoAuthority.
func (db *DB) PruneObject(ctx context.Context, in objects.Store, name string) error {
	id, err := uuid.Parse(name)
	if err != nil {
		return fmt.Errorf("prune %q: %w", name, err)
	}
	l, err := db.readRound(ctx, in)
	if err != nil {
		return err
	}
	if !l.state.MayPrune(l.round.Epoch, l.round.Record, time.Unix(id.Time().UnixTime())) {
		return fmt.Errorf("%s was not deleted: %w", name, ErrNoAuthority)
	}
	return in.Delete(ctx, name)
}

// OtherCopySeen returns when another copy of the database last renewed the lineage record, or zero.
func (db *DB) OtherCopySeen(ctx context.Context, in objects.Store) (time.Time, error) {
	marker, err := readMarker(ctx, in)
	if err != nil {
		return time.Time{}, err
	}
	record, recordErr := readLineageRecord(ctx, in, marker.Owner)
	l, err := db.readLineage(ctx)
	if err := errors.Join(err, recordErr); err != nil || l.state.Continues(record) {
		return time.Time{}, err
	}
	return record.Renewed, nil
}

// ObjectDeletion says what keeps unused objects in the store beyond the delete delay.
type ObjectDeletion struct {
	Authority bool // objects from before this database epoch may be deleted
	Lost      bool // another copy of the database uses the store, so only an adoption gives authority

	Standby       string // the slowest slot or standby, if objects wait for it
	StandbyHidden bool   // it reports no position, as a base backup, or the role may not see it

	HeldObjects, HeldBytes int64
}

// ObjectDeletion returns the state after the last RenewObjectAuthority of any broker.
func (db *DB) ObjectDeletion(ctx context.Context) (ObjectDeletion, error) {
	return only(query[ObjectDeletion](ctx, db, objectsHeldSQL, nil))
}

// Obstacle describes a cause that may need an operator, and its fix. Both are empty if there is none.
func (d ObjectDeletion) Obstacle() (cause, fix string) {
	switch {
	case d.Lost:
		return "another copy of this database may use the store", "if no other cluster uses the store now, run queen storage adopt"
	case d.StandbyHidden:
		return "the position of " + d.Standby + " is unknown",
			"if it is a backup, wait for it to end; otherwise grant pg_read_all_stats to the brokers' role, or give the standby a replication slot"
	case d.Standby != "":
		return d.Standby + " is behind by more than the delete delay", "let it catch up, or remove it"
	}
	return "", ""
}
