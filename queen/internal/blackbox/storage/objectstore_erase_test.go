//go:build long

package storage_test

import (
	"bytes"
	"os"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// After an upgrade, all files become dirty at once. Rewriting them together would double the store.
func TestErasureIsSpreadOverTime(t *testing.T) {
	t.Parallel()
	f := openTiered(t, true)
	const files = 30
	for range files {
		f.push(10, "")
		f.Objects.Retire()
	}
	f.collectOnce()
	f.Exec(`UPDATE objects SET written = NULL, dirty_at = now() - interval '126 hours' WHERE size > 0`)
	f.collectOnce()
	if left := f.Count(`objects o JOIN object_references r ON r.object_id = o.id WHERE o.dirty_at IS NOT NULL`); left == 0 || left == files {
		t.Errorf("%d of %d files are left after three quarters of the time", left, files)
	}
}

func TestDeletedRecordsAreErasedFromASharedObject(t *testing.T) {
	t.Parallel()
	inBothStores(t, func(f fixture) {
		const secret = "personal data"
		ctx := f.T.Context()
		stored := func() (found bool) {
			for _, path := range f.files() {
				data, err := os.ReadFile(path)
				f.Must(err)
				found = found || bytes.Contains(data, []byte(secret))
			}
			return found
		}
		collectLater := func() {
			f.collect()
			storetest.NewClock(f.T, f.DB).Advance(7 * 24 * time.Hour)
			f.collect()
		}
		// A transaction goes to PostgreSQL, and the merger moves both topics into one object.
		enginetest.Transact(f.T, f.Broker, queentype.Transaction{Operations: []queentype.Operation{
			enginetest.PushOp(enginetest.Msg("q", "", "a", "a value that is longer than the other")), enginetest.PushOp(enginetest.Msg("gone", "", "b", secret)),
		}})
		f.Age()
		f.Merge()
		// The dead letter's reference to the same bytes must not hide the deleted ones.
		f.Exec(`INSERT INTO dead_segments (partition_id, end_offset, base_offset, created_at, max_timestamp, leader_epoch, records, size, header, data)
			SELECT partition_id, end_offset, base_offset, created_at, max_timestamp, leader_epoch, records, size, header, data FROM log_segments ORDER BY size DESC LIMIT 1`)
		f.push(10, "c") // a file now has padding
		files := f.files()
		collectLater()
		f.Want(f.files(), files)

		f.Exec(`UPDATE queues SET deleted_at = now() WHERE name = 'gone'`)
		f.Must(f.Retention.RetainOnce(ctx))
		f.collect()
		f.Want(stored(), true)
		collectLater()
		f.Want(stored(), false)
		f.Want(f.ids(), "[a c]")

		files = f.files()
		collectLater()
		f.Want(f.files(), files)
	})
}
