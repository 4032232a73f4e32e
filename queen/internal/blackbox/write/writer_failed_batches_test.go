//go:build long

package write_test

import (
	"errors"
	"math"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// A client sends its second batch before it learns that the first failed. If the second
// were stored, the first would be out of order forever.
func TestABatchDoesNotOvertakeAFirstOneThatFailed(t *testing.T) {
	t.Parallel()
	for name, broken := range map[string]string{ // the table to remove for each failure
		"append fails":           "producers",
		"queue lookup fails":     "queues",
		"partition lookup fails": "log_partitions",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			enginetest.CreateTopic(t, enginetest.Open(t, db), "t", 1)
			e := enginetest.Open(t, db, func(c *queen.Config) { c.WriteTimeout = time.Millisecond }) // the topic is not cached yet
			rename := func(from, to string) {
				if _, err := storetest.Pool(t, db).Exec(t.Context(), `ALTER TABLE `+from+` RENAME TO `+to); err != nil {
					t.Fatal(err)
				}
			}
			send := func(sequence int32) (queentype.Appended, error) {
				b := enginetest.IdempotentBatch(t, 7, 0, sequence, 2)
				return e.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("t", 0), Batch: b}})[0].Result(t.Context())
			}
			rename(broken, "gone")
			if _, err := send(math.MaxInt32); !writer.IsRetriable(err) {
				t.Fatalf("without a table: %v, want a retriable error", err)
			}
			rename("gone", broken)
			if res, err := send(1); !errors.Is(err, queentype.ErrOutOfOrderSequence) {
				t.Errorf("the batch after the failed batch: %+v, %v, want out of order", res, err)
			}
			for i, sequence := range []int32{math.MaxInt32, 1, 3} {
				if res, err := send(sequence); err != nil || res.BaseOffset != int64(2*i) {
					t.Errorf("sequence %d, in order: %+v, %v, want offset %d", sequence, res, err, 2*i)
				}
			}
		})
	}
}
