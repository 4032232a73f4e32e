//go:build release

package storage_test

import (
	"errors"
	"slices"
	"strconv"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/groups"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestSeekPagesCoverEachPartitionOnce(t *testing.T) {
	t.Parallel()
	const page = groups.CommitRowsMax
	for total, wantPages := range map[int]int{page: 1, page + 1: 2} {
		t.Run(strconv.Itoa(total), func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			e := enginetest.Open(t, db)
			sparseQueue(t, e, db, total-300)
			var paged []queentype.Sought
			pages := 0
			for from := 0; pages == 0 || from != 0; pages++ {
				got, next, err := e.SeekPage(t.Context(), "paged", "q", from, queentype.SeekTo{End: true})
				if err != nil {
					t.Fatal(err)
				}
				paged, from = append(paged, got...), next
			}
			all, err := e.Seek(t.Context(), "g", "q", "", queentype.SeekTo{End: true})
			if err != nil || pages != wantPages || len(all) != total || !slices.Equal(all, paged) {
				t.Fatalf("%d partitions in %d pages, %d at once, %v", len(paged), pages, len(all), err)
			}
			for _, p := range []queentype.Sought{all[0], all[299], all[total-1]} {
				if one, err := e.Seek(t.Context(), "alone", "q", p.Partition, queentype.SeekTo{End: true}); err != nil || one[0] != p {
					t.Errorf("alone %+v, %v; in a page %+v", one, err, p)
				}
			}
			if got, next, err := e.SeekPage(t.Context(), "g", "q", 2_000_000, queentype.SeekTo{End: true}); len(got) != 0 || next != 0 || err != nil {
				t.Errorf("past the end: %d partitions, next %d, %v", len(got), next, err)
			}

			// Only the last partition lacks offset 0.
			enginetest.Query[int](t, db, `UPDATE log_partitions SET start_offset = 1 WHERE id = $1 RETURNING 1`, all[total-1].PartitionID)
			_, err = e.Seek(t.Context(), "refused", "q", "", queentype.SeekTo{Offset: new(int64(0))})
			moved := enginetest.Query[int](t, db, `SELECT count(*) FROM cursors WHERE group_name = 'refused'`)
			if !errors.Is(err, queentype.ErrOffsetOutOfRange) || moved != 0 {
				t.Errorf("a seek out of range moved %d partitions: %v", moved, err)
			}

			enginetest.Query[int](t, db, `UPDATE cursors SET lease_until = now() + interval '1 hour' WHERE partition_id = $1 RETURNING 1`, all[total-1].PartitionID)
			err = e.DeleteGroupOffsets(t.Context(), queentype.GroupDeletion{Group: "g", Force: true})
			if left := enginetest.Query[int](t, db, `SELECT count(*) FROM cursors WHERE group_name = 'g'`); err != nil || left != 0 {
				t.Errorf("a forced deletion left %d offsets: %v", left, err)
			}
		})
	}
}
