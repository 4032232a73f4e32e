package share

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// deadSegment loads the segment of replayed records. It returns nil if they are all finished.
func deadSegment(ctx context.Context, db *store.DB, partition, key int64) (*segment.Segment, error) {
	row, err := db.DeadSegment(ctx, partition, key)
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, dbcall.Wrap("read a replayed dead letter", err)
	}
	return segment.LoadRow(row)
}

// addReplay proposes a replayed record from its dead segment.
func (p *proposal) addReplay(ctx context.Context, offset, key int64) (err error) {
	if key != p.source {
		if p.read >= proposalBytesMax {
			return nil
		}
		p.dead, err = deadSegment(ctx, p.db, p.log.ID, key)
		if err != nil {
			return err
		}
		p.source = key
		if p.dead != nil {
			p.read += p.dead.Size()
		}
	}
	if p.dead == nil {
		return nil
	}
	p.next = offset
	if err := p.addSegment(p.dead, offset); err != nil {
		return err
	}
	// SQL would never finish a replayed record that is proposed as a hole, so a missing record is an error.
	if n := len(p.Lasts) - 1; p.next > offset && p.Producers[n] == store.ShareHole {
		return segment.DecodeError(key, fmt.Errorf("the replayed dead letter at offset %d is missing", offset))
	}
	return nil
}

// ReplayedIDs returns the id, key, offset and time of each of the offsets that is an unfinished replay.
func (svc *RecordLocks) ReplayedIDs(ctx context.Context, k store.ShareKey, offsets []int64) (msgs []queentype.StoredMessage, err error) {
	if len(offsets) == 0 {
		return nil, nil
	}
	replays, err := svc.db.PendingReplays(ctx, k, offsets)
	if err != nil {
		return nil, dbcall.Wrap("resolve ids", err)
	}
	var seg *segment.Segment
	for i, r := range replays {
		if i == 0 || r[1] != replays[i-1][1] {
			seg, err = deadSegment(ctx, svc.db, k.Partition, r[1])
		}
		if seg != nil {
			err = seg.Messages(r[0], 1, func(m queentype.StoredMessage) bool {
				msgs = append(msgs, queentype.StoredMessage{TransactionID: slices.Clone(m.TransactionID), Key: slices.Clone(m.Key), Offset: m.Offset, CreatedAt: m.CreatedAt})
				return false
			})
		}
		if err != nil {
			return nil, err
		}
	}
	return msgs, nil
}
