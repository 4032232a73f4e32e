package store

import (
	"context"
	"errors"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// An object is registered, written, referred to, closed and deleted, in this order. Adding
// a reference and closing exclude each other through the lock on the object's row.

// IsObjectClosed reports that a call was rolled back because it referred to a closed or
// unknown object. The bytes must be written again.
func IsObjectClosed(err error) bool {
	var pe *pgconn.PgError
	return errors.As(err, &pe) && pe.ConstraintName == "object_is_open"
}

// RegisterObjects returns n new object ids. They are not closed before lease has passed.
func (db *DB) RegisterObjects(ctx context.Context, n int, lease time.Duration) ([]uuid.UUID, error) {
	ids := make([]uuid.UUID, n)
	for i := range ids {
		ids[i] = uuid.Must(uuid.NewV7())
	}
	rows, err := query[struct{}](ctx, db, objectsRegisterSQL, namedArgs{{"ids", ids}, {"lease", lease}})
	if err == nil && len(rows) != n {
		err = ErrStoreNotOwned
	}
	return ids, err
}

// ReportLateObject prevents a leak after a write that ended after the object's lease, and
// may therefore have followed its deletion.
func (db *DB) ReportLateObject(ctx context.Context, id uuid.UUID, delay time.Duration) error {
	_, err := query[struct{}](ctx, db, objectLateSQL, namedArgs{{"id", id}, {"delay", delay}})
	return err
}

// ObjectRow describes a registered object.
type ObjectRow struct {
	ID        uuid.UUID
	Idle      bool  // its lease has passed and it is not closed
	Size      int64 // -1 until it is measured
	LiveBytes int64 // referred to by segments and dead letters

	Written  int64         // Size without a file's padding, as far as that is known
	DirtyFor time.Duration // the time since MarkObjectsDirty, or negative
	Foreign  bool          // it is inherited, and another copy of the database uses the store
}

// Objects lists up to limit objects with ids above after.
func (db *DB) Objects(ctx context.Context, after uuid.UUID, limit int) ([]ObjectRow, error) {
	return queryRows(ctx, db, objectListSQL, namedArgs{{"after", after}, {"limit", limit}}, pgx.RowToStructByPos[ObjectRow])
}

// SetObjectSize records the size of an idle object.
func (db *DB) SetObjectSize(ctx context.Context, id uuid.UUID, size int64) error {
	_, err := query[struct{}](ctx, db, objectMeasureSQL, namedArgs{{"id", id}, {"size", size}})
	return err
}

// SetObjectWritten records how many bytes were appended to a file that its writer has closed.
func (db *DB) SetObjectWritten(ctx context.Context, id uuid.UUID, bytes int64) error {
	_, err := query[struct{}](ctx, db, objectWrittenSQL, namedArgs{{"id", id}, {"bytes", bytes}})
	return err
}

// MarkObjectsDirty records that objects hold bytes that nothing refers to.
func (db *DB) MarkObjectsDirty(ctx context.Context, ids []uuid.UUID) error {
	_, err := query[struct{}](ctx, db, objectsDirtySQL, namedArgs{{"ids", ids}})
	return err
}

// CloseObjects schedules the deletion of those idle objects that nothing refers to, and
// returns their number.
func (db *DB) CloseObjects(ctx context.Context, ids []uuid.UUID, delay time.Duration) (int, error) {
	return only(query[int](ctx, db, objectsCloseSQL, namedArgs{{"ids", ids}, {"delay", delay}}))
}

// DueObjects lists up to limit objects that may be deleted, and the latest due time. It leaves out
// those that a known standby or, as of RenewObjectAuthority, another copy may need. It also waits for
// the synchronous standby, which may be disconnected and have no slot.
func (db *DB) DueObjects(ctx context.Context, limit int) (ids []uuid.UUID, due time.Time, err error) {
	ids, err = queryRows(ctx, db, objectsDueSQL, namedArgs{{"limit", limit}}, func(row pgx.CollectableRow) (id uuid.UUID, err error) {
		err = row.Scan(&id, &due)
		return id, err
	})
	if err == nil && len(ids) > 0 {
		err = db.AwaitStandby(ctx)
	}
	return ids, due, err
}

// ForgetObjects removes the rows of deleted objects. due comes from DueObjects.
func (db *DB) ForgetObjects(ctx context.Context, ids []uuid.UUID, due time.Time) error {
	_, err := query[struct{}](ctx, db, objectsForgetSQL, namedArgs{{"ids", ids}, {"due", due}})
	return err
}

// ObjectSegment is a row that refers to an object.
type ObjectSegment struct {
	Partition, End int64
	Dead           bool   // the row holds dead letters
	Data           []byte // its references
}

// ObjectSegments lists up to limit rows that refer to an object. Pass the zero value or the
// last result as after.
func (db *DB) ObjectSegments(ctx context.Context, id uuid.UUID, after ObjectSegment, limit int) ([]ObjectSegment, error) {
	return queryRows(ctx, db, objectSegmentsSQL, namedArgs{
		{"id", id}, {"partition", after.Partition}, {"end", after.End}, {"dead", after.Dead}, {"limit", limit},
	}, pgx.RowToStructByPos[ObjectSegment])
}

// RelocateSegments gives each unchanged row a new reference to the same bytes, and returns
// the number of such rows.
func (db *DB) RelocateSegments(ctx context.Context, rows []ObjectSegment, to []Reference) (int, error) {
	n := len(rows)
	partition, end, dead, was, data := make([]int64, n), make([]int64, n), make([]bool, n), make([][]byte, n), make([][]byte, n)
	for i, r := range rows {
		partition[i], end[i], dead[i], was[i], data[i] = r.Partition, r.End, r.Dead, r.Data, to[i].AppendTo(nil)
	}
	return only(query[int](ctx, db, segmentsRelocateSQL, namedArgs{{"partition", partition}, {"end", end}, {"dead", dead}, {"was", was}, {"data", data}}))
}
