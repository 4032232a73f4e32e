package store

import (
	"errors"

	"github.com/jackc/pgx/v5/pgconn"
)

// IsDiskReserve reports whether embedded PostgreSQL refused a write to protect its reserve of
// disk space. Such an error is also ErrStorageFull. An immediate retry would fail too.
func IsDiskReserve(err error) bool {
	var pe *pgconn.PgError
	return errors.As(err, &pe) && pe.ConstraintName == "disk_reserve"
}
