//go:build long

package write_test

import (
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/objects"
	"queenmq/store/storetest"
)

func TestTransactionsInEachStorageMode(t *testing.T) {
	t.Parallel()
	dir := objects.Directory(t.TempDir())
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.ObjectStore, c.DirectBytesMin = dir, 1 })
	// The end offsets of the rows; * marks a row in an object. 3 is the abort marker, and 6 is open.
	for mode, want := range map[string]string{"database": "2 3 5 6 7", "tiered": "2* 3 5* 6 7", "direct": "0* 1* 2* 3 4* 5* 6* 7*"} {
		q := newTopic(t, e, func(o *queentype.QueueOptions) { o.Configs = map[string]string{queentype.StorageConfig: mode} })
		p := q.producer(mode, true)
		p.send(0, "a").end(commit)
		p.send(0, "b").end(abort)
		p.send(0, "c").end(commit)
		p.send(0, "d").send(0, "e")
		q.exec(`UPDATE log_segments SET created_at = now() - interval '10 minutes' WHERE partition_id = $1`, q.partition(0).ID)
		wantErr(t, e.Merger.MergeOnce(t.Context(), enginetest.AnyPartition), nil)
		e.LogCache.InvalidateAll()
		equal(t, mode, enginetest.Query[string](t, e.DB, `SELECT string_agg(end_offset || CASE substr(header, 1, 2) WHEN '\x0301' THEN '*' ELSE '' END, ' ' ORDER BY end_offset)
			FROM log_segments WHERE partition_id = $1`, q.partition(0).ID), want)
		q.wantVisible("[a c]")
		p.end(commit)
		q.wantVisible("[a c d e]")
	}
}
