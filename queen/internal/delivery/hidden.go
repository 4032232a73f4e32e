package delivery

import (
	"cmp"
	"context"
	"slices"

	"queenmq/queen/internal/segment"
	"queenmq/store"
)

// dropHidden sets offsets[i] to unknownID, for each i in index, if a read_committed consumer could not see that record
// because of an open or aborted Kafka transaction. The id index does not know about transactions.
func (svc *Service) dropHidden(ctx context.Context, partition int64, offsets []int64, index []int) error {
	index = slices.DeleteFunc(slices.Clone(index), func(i int) bool { return offsets[i] < 0 })
	if len(index) == 0 {
		return nil
	}
	marks, err := svc.db.Marks(ctx, []int64{partition})
	if err != nil {
		return err
	}
	slices.SortFunc(index, func(a, b int) int { return cmp.Compare(offsets[a], offsets[b]) })
	seg := &segment.Segment{End: -1}
	for _, i := range index {
		offset := offsets[i]
		visible := offset < marks[0].LastStable()
		if visible && offset < marks[0].Txn.AbortEnd {
			if offset > seg.End {
				seg, err = svc.visibleSegment(ctx, partition, offset)
				if err != nil {
					return err
				}
			}
			visible = slices.ContainsFunc(seg.Batches, func(b segment.Batch) bool { return b.Base <= offset && offset <= b.Last() })
		}
		if !visible {
			offsets[i] = unknownID
		}
	}
	return nil
}

// visibleSegment returns the segment at an offset, with only its committed batches. It returns an empty segment if
// there is none.
func (svc *Service) visibleSegment(ctx context.Context, partition, offset int64) (*segment.Segment, error) {
	reads, err := svc.db.ReadCommitted(ctx, []store.ReadSpan{{Partition: partition, Offset: offset, MaxBytes: 1}}, 1)
	if err != nil {
		return nil, err
	}
	r := reads[0]
	if len(r.Segments) == 0 {
		return &segment.Segment{End: max(offset, r.LogStart-1)}, nil
	}
	return segment.NewFilter(r.LastStable, r.Aborted).Load(r.Segments[0])
}
