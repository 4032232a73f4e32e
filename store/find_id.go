package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// IDRow is the result of FindID for one partition.
type IDRow struct {
	Partition int64
	Name      string
	LogStart  int64
	IndexFrom int64      // the ids of lower offsets were purged, or are those of a mirror
	Offset    int64      // -1 if the id was not found
	StoredAt  *time.Time // nil if the id was not found
	Until     *time.Time // nil unless the id is deduplicated now
	Open      bool       // its Kafka transaction has yet to commit or abort
}

// FindID searches for an id in a span of partitions. uid is set if the id has the form of a
// generated one. Partitions that cannot contain the id are omitted.
func (db *DB) FindID(ctx context.Context, span Span, hash [16]byte, uid *UID) ([]IDRow, error) {
	hi, lo := []int64{}, []int64{}
	if uid != nil {
		hi, lo = append(hi, uid.Hi), append(lo, uid.Lo)
	}
	return queryRows(ctx, db, idFindSQL, Args{
		{"queue", span.Queue}, {"from", span.From}, {"to", span.To}, {"hash", hash}, {"uid_hi", hi}, {"uid_lo", lo},
	}, pgx.RowToStructByPos[IDRow])
}
