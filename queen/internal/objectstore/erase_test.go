package objectstore_test

import (
	"bytes"
	"os"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
)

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
			f.Exec(`UPDATE objects SET dirty_at = dirty_at - interval '7 days'`)
			f.collect()
		}
		// A transaction goes to PostgreSQL, and the merger moves both topics into one object.
		enginetest.Transact(f.T, f.Broker, queen.Transaction{Operations: []queen.Operation{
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
