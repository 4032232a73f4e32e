//go:build long

package store_test

import (
	"testing"

	"queenmq/store/storetest"
)

// A connection keeps the plan that it made while the table was small and had no statistics.
func TestKeyLookupReadsNoOtherKeysAtAnyTableSize(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	c := consumer{t, db, storetest.Pool(t, db)}
	const keys, pagesPerKey = 100, 4
	lookUp := storetest.SQL(`SELECT keys_blocked(
		jsonb_populate_record(NULL::share_progress, '{"partition_id":1, "group_name":"g", "next_offset":0, "retries":1, "retry_from":0}'), k, k)
		FROM (SELECT ARRAY(SELECT generate_series(1, $1::bigint))) u(k)`)
	for rows := 100; rows < 30_000; rows += rows / 2 {
		c.exec(`INSERT INTO share_retries (partition_id, group_name, record_offset, deliveries, key, started)
			SELECT 1, 'g', o, 0, o % $2 + 1, false FROM generate_series((SELECT count(*) FROM share_retries), $1) o`, rows, keys)
		c.exec(`ALTER TABLE share_retries SET (autovacuum_enabled = off)`) // also discards the plans
		if pages := c.pagesOf(lookUp, keys); pages > keys*pagesPerKey {
			t.Errorf("%d keys among %d rows touch %d pages", keys, rows, pages)
		}
	}
}
