package maintenance

import (
	"cmp"
	"context"
	"slices"

	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/store"
)

// copiesPerRound limits the rows of dead_segments that a round checks.
const copiesPerRound = 1000

// trimCopies checks the next page of the segments that were copied for dead letters.
func (svc *Trimmer) trimCopies(ctx context.Context) (failed error) {
	page, err := svc.cfg.DB.DeadCopies(ctx, svc.lastCopy, copiesPerRound)
	if err != nil {
		return err
	}
	for _, c := range page {
		svc.lastCopy = store.DeadSegmentKey{Partition: c.Partition, End: c.Key}
		if len(c.Letters) > 0 && ctx.Err() == nil {
			failed = cmp.Or(failed, svc.trimCopy(ctx, svc.lastCopy, c.Letters))
		}
	}
	if len(page) < copiesPerRound {
		svc.lastCopy = store.DeadSegmentKey{}
	}
	return failed
}

// trimCopy leaves the dead letters in a copy, and the records that the log still has, which may yet become dead letters.
func (svc *Trimmer) trimCopy(ctx context.Context, key store.DeadSegmentKey, letters []int64) error {
	rows, err := svc.cfg.DB.DeadSegments(ctx, []store.DeadSegmentKey{key}, 1)
	if err != nil || rows[0].End < 0 {
		return err
	}
	kept, err := svc.storedOffsets(ctx, key.Partition, rows[0].Base, rows[0].End)
	if err != nil {
		return err
	}
	kept = append(kept, letters...)
	slices.Sort(kept)
	edit, err := keepOffsets(rows[0], kept)
	if err != nil || edit.Records == 0 || edit.Records == rows[0].Records {
		return err
	}
	edits := []store.CompactedSegment{edit}
	return withObjects(ctx, svc.cfg.Objects, edits, func() error {
		return svc.cfg.DB.TrimDeadSegment(ctx, key, kept, &edits[0])
	})
}

// storedOffsets returns the offsets of the log's records in the segments that overlap from to last.
func (svc *Trimmer) storedOffsets(ctx context.Context, partition, from, last int64) (offsets []int64, _ error) {
	for from <= last {
		rows, _, err := svc.cfg.DB.ScanWithAborted(ctx, partition, from, 1, 1)
		if err != nil || len(rows) == 0 || rows[0].Base > last {
			return offsets, err
		}
		s, err := segment.LoadRow(rows[0])
		if err != nil {
			return nil, err
		}
		for i := range s.Batches {
			b := &s.Batches[i]
			if err := record.Each(b.Data, segment.StoredRecordsMax, func(r record.Record) error {
				offsets = append(offsets, b.Base+int64(r.OffsetDelta))
				return nil
			}); err != nil {
				return nil, err
			}
		}
		from = s.End + 1
	}
	return offsets, nil
}
