package store

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"
)

// KVOp is one operation on a key; see schema/functions/kv/kv_apply.sql.
type KVOp struct {
	Op    string `json:"op"` // get, put, delete, check, incr
	NS    string `json:"ns"`
	Key   string `json:"key"`
	Value string `json:"value,omitempty"` // put: JSON text
	// Expect is the version that the key must have, or 0 if the key must not exist. Nil sets no
	// condition.
	Expect *int64 `json:"expect,omitempty"`
	// TTL is the value's lifetime in seconds. With 0 it never expires.
	TTL int64 `json:"ttl,omitempty"`
	// Delta, Low and High are the decimal arguments of incr. Low and High may be empty.
	Delta string `json:"delta,omitempty"`
	Low   string `json:"low,omitempty"`
	High  string `json:"high,omitempty"`
	// Required rolls back the whole call if this operation does not apply.
	Required bool `json:"required,omitempty"`
}

// KVResult is the result of a KVOp, with the state of the key afterwards.
type KVResult struct {
	Applied bool    `json:"applied"`
	Reason  string  `json:"reason"`  // unless Applied: exists, absent, version, limit or type
	Version int64   `json:"version"` // 0 if the key does not exist
	Value   *string `json:"value"`   // also nil after a successful put
	Expires *int64  `json:"expires"` // µs since 1970; nil: never
	Updated *int64  `json:"updated"` // µs since 1970
}

// KVAnswer is the result of a call of KV.
type KVAnswer struct {
	Results []KVResult `json:"results"` // one per operation, in order
	// Lost is the index of the first required operation that did not apply, or nil. If it is set,
	// no operation took effect.
	Lost *int `json:"lost"`
}

// KV applies operations in one autocommit call. After ErrOutcomeUnknown, retry with the same call
// id and repeat set. The retry returns the first attempt's result.
func (db *DB) KV(ctx context.Context, call uuid.UUID, repeat bool, ops []KVOp) (KVAnswer, error) {
	var a KVAnswer
	text, err := json.Marshal(ops)
	if err != nil {
		return a, fmt.Errorf("apply KV operations: %w", err)
	}
	response, err := only(query[[]byte](ctx, db, kvCallSQL, namedArgs{{"call", call}, {"repeat", repeat}, {"ops", text}, {"deadline", deadlineOf(ctx, text)}}))
	if err != nil {
		return a, err
	}
	if err := json.Unmarshal(response, &a); err != nil {
		return a, fmt.Errorf("apply KV operations: %w", err)
	}
	return a, nil
}

// KVKey names one key.
type KVKey struct{ NS, Key string }

// KVPage asks for keys that begin with a prefix, in ascending byte order.
type KVPage struct {
	NS, Prefix string
	After      string // start after this key
	Rows       int    // the most keys to return
	Values     bool   // false returns only the keys
}

// KVRow is an existing key.
type KVRow struct {
	// Place is the index of the KVKey or KVPage that asked for the row. It starts at 0, and the
	// pages are numbered after the keys.
	Place     int
	Key       string
	Value     string // JSON; empty only if it was not requested or bytesMax was reached
	Version   int64
	ExpiresAt time.Time // zero: never
	UpdatedAt time.Time
}

// lastKey is the upper bound for the suffixes of a prefix: the highest code point, repeated to the
// maximum key length.
var lastKey = strings.Repeat("\U0010ffff", 1024/4)

// KVRead reads keys and pages from one snapshot, and calls each for every row. Once the values of
// the pages reach bytesMax bytes, further rows have no value. The first row of each page is exempt.
func (db *DB) KVRead(ctx context.Context, keys []KVKey, pages []KVPage, bytesMax int, each func(KVRow)) error {
	ns, key, pns, prefix, upto, after := []string{}, []string{}, []string{}, []string{}, []string{}, []string{} // nil would be NULL
	rows, vals := []int32{}, []bool{}
	for _, k := range keys {
		ns, key = append(ns, k.NS), append(key, k.Key)
	}
	for _, p := range pages {
		pns, prefix, after = append(pns, p.NS), append(prefix, p.Prefix), append(after, p.After)
		upto = append(upto, p.Prefix+lastKey)
		rows, vals = append(rows, int32(p.Rows)), append(vals, p.Values)
	}
	conn, err := db.acquire(ctx, kvReadSQL)
	if err != nil {
		return err
	}
	defer conn.Release()
	ctx, cancel := db.withResponseTimeout(ctx)
	defer cancel()
	res, err := conn.Query(ctx, kvReadSQL.text, kvReadSQL.bind(namedArgs{
		{"ns", ns},
		{"key", key},
		{"page_ns", pns},
		{"page_prefix", prefix},
		{"page_upto", upto},
		{"page_after", after},
		{"page_rows", rows},
		{"page_values", vals},
		{"bytes", bytesMax},
	})...)
	if err == nil {
		for res.Next() {
			var r KVRow
			var value *string
			var expires pgtype.Timestamptz // time.Time cannot represent infinity
			err = res.Scan(&r.Place, &r.Key, &value, &r.Version, &expires, &r.UpdatedAt)
			if err != nil {
				break
			}
			r.Place--
			if value != nil {
				r.Value = *value
			}
			r.ExpiresAt = expires.Time
			each(r)
		}
		res.Close()
		if err == nil {
			err = res.Err()
		}
	}
	return db.callError(kvReadSQL, conn.Conn(), err)
}

// PurgeKV deletes up to rowsMax keys that expired later than after, oldest first. It returns the
// number deleted, and the value of after for the next step.
func (db *DB) PurgeKV(ctx context.Context, after time.Time, rowsMax int) (deleted int, upto time.Time, err error) {
	return db.purgeAfter(ctx, kvPurgeSQL, namedArgs{{"after", after}, {"rows", rowsMax}})
}
