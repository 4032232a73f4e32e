package store

import (
	"bytes"
	"context"
	"encoding/json"
	"time"

	"github.com/google/uuid"
)

// resultErrorPrefix begins a stored result that says why the job has none. No JSON value begins so. A broker of release 0.8.0
// copies the bytes after "result": in its response, which then has a null result and the field resultError.
const resultErrorPrefix = `null,"resultError":`

// EncodeResultError returns what is stored instead of a result, for the reason why the worker could not send one.
func EncodeResultError(why string) []byte {
	text, _ := json.Marshal(why) // a string always encodes
	return append([]byte(resultErrorPrefix), text...)
}

// DecodeResult returns a stored result, or the reason of EncodeResultError.
func DecodeResult(stored []byte) (result []byte, why string) {
	text, failed := bytes.CutPrefix(stored, []byte(resultErrorPrefix))
	if !failed || json.Unmarshal(text, &why) != nil {
		return stored, ""
	}
	return nil, why
}

// ResultAt returns the stored form of a job's result, or ErrNotFound.
func (db *DB) ResultAt(ctx context.Context, k ShareKey, offset int64) ([]byte, error) {
	return only(query[[]byte](ctx, db, resultAtSQL, namedArgs{{"partition", k.Partition}, {"group", k.Group}, {"offset", offset}}))
}

// ResultQuery selects a group's results for the hash of an id.
type ResultQuery struct {
	Queue     int64
	Group     string
	Hash      uuid.UUID
	Partition string // empty for all
	Offset    *int64 // nil for all
	Limit     int
}

// ResultPlace is the partition and offset of a job that has a result.
type ResultPlace struct {
	Partition int64
	Name      string
	Offset    int64
}

// FindResults returns the partitions that have the newest results for an id, with the last such offset in each.
func (db *DB) FindResults(ctx context.Context, q ResultQuery) ([]ResultPlace, error) {
	return query[ResultPlace](ctx, db, resultsOfIDSQL, namedArgs{
		{"queue", q.Queue}, {"group", q.Group}, {"hash", q.Hash}, {"partition", q.Partition}, {"offset", q.Offset}, {"limit", q.Limit},
	})
}

// PurgeResults deletes up to rows results that their queues no longer keep. It returns the from of the next call, or 0 at the end.
func (db *DB) PurgeResults(ctx context.Context, from int64, rows int) (int64, error) {
	return only(query[int64](ctx, db, resultsPurgeSQL, namedArgs{{"from", from}, {"rows", rows}}))
}

// UnnamedResult is a result from SQL that lacks its job's id.
type UnnamedResult struct {
	ShareKey
	Offset   int64
	StoredAt time.Time
}

// UnnamedResults returns up to limit results that lack their job's id, from a time on.
func (db *DB) UnnamedResults(ctx context.Context, from time.Time, limit int) ([]UnnamedResult, error) {
	return query[UnnamedResult](ctx, db, resultsUnnamedSQL, namedArgs{{"from", from}, {"limit", limit}})
}

// NameResults adds the hashes of their jobs' ids to the results at offsets.
func (db *DB) NameResults(ctx context.Context, k ShareKey, offsets []int64, hashes []uuid.UUID) error {
	_, err := query[struct{}](ctx, db, resultsNameSQL, namedArgs{
		{"partition", k.Partition}, {"group", k.Group}, {"offsets", offsets}, {"hashes", hashes},
	})
	return err
}
