package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// CopyMirrorGroup gives a group its position on the source, in each topic in which it was not used here.
// It ignores negative offsets, and topics that were never mirrored.
func (svc *Target) CopyMirrorGroup(ctx context.Context, p queentype.MirrorPosition) (g store.MirrorGroupCopy, err error) {
	name, err := queentype.StoredGroupName(p.GroupID)
	if err != nil {
		return g, err
	}
	rows, err := svc.cursorRows(ctx, p.Offsets)
	if err != nil {
		return g, err
	}
	err = svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		g, err = svc.cfg.DB.CopyMirrorGroup(ctx, name, cluster.KafkaGroup(name), p.Share, rows, p.Validate)
		return err
	})
	return g, dbcall.Wrap("copy offsets", err)
}

// cursorRows resolves the partitions, and sorts the result by them.
func (svc *Target) cursorRows(ctx context.Context, cursors []queentype.Cursor) (rows []store.CursorRow, _ error) {
	resolver := svc.cfg.Catalog.Resolver(len(cursors), func(i int) queentype.QueueRef { return cursors[i].Partition.Queue })
	for _, c := range cursors {
		p, err := resolver.Partition(ctx, c.Partition)
		switch {
		case errors.Is(err, queentype.ErrUnknownQueue) || errors.Is(err, queentype.ErrUnknownPartition) || c.Offset < 0:
		case err != nil:
			return nil, err
		case len(c.Metadata) > queentype.MetadataBytesMax:
			return nil, fmt.Errorf("%w: %d bytes in partition %d of %q, the limit is %d",
				queentype.ErrMetadataTooLarge, len(c.Metadata), p.Number, p.Queue.Name(), queentype.MetadataBytesMax)
		default:
			rows = append(rows, store.CursorRow{Partition: p.ID, Offset: c.Offset, Metadata: []byte(c.Metadata)})
		}
	}
	slices.SortStableFunc(rows, func(a, b store.CursorRow) int { return cmp.Compare(a.Partition, b.Partition) })
	return slices.CompactFunc(rows, func(a, b store.CursorRow) bool { return a.Partition == b.Partition }), nil
}
