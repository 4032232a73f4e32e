package maintenance

import (
	"context"
	"time"

	"queenmq/queen/internal/objectstore"
	"queenmq/queen/internal/segment"
	"queenmq/store"
)

// withObjects calls keepInObjects, and then commit, which stores the edits in PostgreSQL.
func withObjects(ctx context.Context, objects *objectstore.Service, edits []store.CompactedSegment, commit func() error) error {
	if err := keepInObjects(ctx, objects, edits); err != nil {
		return err
	}
	err := commit()
	if store.IsObjectClosed(err) {
		objects.Retire()
	}
	return err
}

// keepInObjects writes the edits of segments that were in objects to a new object, and makes them
// refer to it. Otherwise one pass could bring a whole partition back into PostgreSQL. While the
// store cannot be written, the pass fails and is repeated later.
func keepInObjects(ctx context.Context, objects *objectstore.Service, edits []store.CompactedSegment) error {
	var moved []*store.CompactedSegment
	var pieces [][]byte
	for i := range edits {
		if was := (store.SegmentRow{Header: edits[i].Was}); was.InObject() && edits[i].Records > 0 {
			moved, pieces = append(moved, &edits[i]), append(pieces, edits[i].Data)
		}
	}
	if len(moved) == 0 || objects == nil {
		return nil
	}
	refs, err := objects.Write(ctx, pieces)
	if err != nil {
		return err
	}
	for i, edit := range moved {
		h, err := segment.DecodeHeader(edit.Header)
		if err != nil {
			return err
		}
		h.InObject = true
		edit.Header, edit.Data = h.AppendTo(nil), refs[i].AppendTo(nil)
	}
	return nil
}

// unwrittenRetry is how often a pass is repeated while the store's probe fails. The pass may need less space than the probe.
const unwrittenRetry = 5 * time.Minute

// stillUnwritable returns the store's problem if the partition's last pass failed to write there.
// Otherwise every round would download the partition again, only to fail at the same point.
func (svc *Compactor) stillUnwritable(partition int64) error {
	at, failed := svc.unwritten.Load(partition)
	if !failed {
		return nil
	}
	err := svc.cfg.Objects.Problem()
	if time.Since(at.(time.Time)) >= unwrittenRetry {
		err = svc.cfg.Objects.BackgroundProblem()
	}
	if err == nil {
		svc.unwritten.Delete(partition)
	}
	return err
}
