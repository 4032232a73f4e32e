package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"queenmq/queen/queentype"
)

// batchBytesMax limits the result of Batches, except that its first batch may have any size.
const batchBytesMax = 512 << 10

// MirrorBatches reads a topic that is still mirrored, so that a mirror can compare it with the source.
func (svc *Target) MirrorBatches(ctx context.Context, at queentype.PartitionRef, offset int64) (queentype.MirrorBatches, error) {
	q, err := svc.cfg.Catalog.Queue(ctx, at.Queue)
	if err != nil {
		return queentype.MirrorBatches{}, err
	}
	results, err := svc.cfg.Reader.Read(ctx, queentype.ReadRequest{
		Items:    []queentype.ReadItem{{Partition: at, Offset: offset, MaxBytes: batchBytesMax, CurrentEpoch: -1, LastFetchedEpoch: -1}},
		MaxBytes: batchBytesMax,
	})
	if err != nil {
		return queentype.MirrorBatches{}, err
	}
	got := &results[0]
	defer got.Release()
	if got.Err != nil && !errors.Is(got.Err, queentype.ErrOffsetOutOfRange) {
		return queentype.MirrorBatches{}, got.Err
	}
	// After the read, so that no record that was written after the promotion is returned.
	m, err := svc.find(ctx, q)
	if err != nil {
		return queentype.MirrorBatches{}, err
	}
	if m.PromotedAt != nil {
		return queentype.MirrorBatches{}, fmt.Errorf("%w: %q is promoted; read it as a consumer", queentype.ErrMirrorConflict, m.Topic)
	}
	return queentype.MirrorBatches{LogStart: got.LogStart, End: got.HighWatermark, Data: bytes.Join(got.Batches, nil)}, nil
}
