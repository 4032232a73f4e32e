package share

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Letter identifies a dead letter to replay. Its fields are the arguments of the SQL function replay_conflict. Hash is
// the hash of the message id. It is zero unless the queue deduplicates ids until their jobs are completed.
type Letter struct {
	Letter   int64
	Hash     [16]byte
	Copies   []int64
	Searched int64
}

// Replay makes a dead letter available to its group again. The record must be in the letter's row of dead_segments, and
// key must be the record's key.
func (svc *Service) Replay(ctx context.Context, log *catalog.Partition, group string, l Letter, key []byte) (status store.ReplayStatus, err error) {
	call := uuid.Must(uuid.NewV7())
	err = svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		status, err = svc.db.ReplayWithID(ctx, call, l.Letter, l.Hash, l.Copies, l.Searched, new(KeyHash(key)))
		return err
	})
	if status == store.ReplayDone {
		svc.Invalidate(store.ShareKey{Partition: log.ID, Group: group})
		svc.cfg.OnReleased(group, log)
	}
	return status, dbcall.Wrap("replay", err)
}

// Returned is a dead letter for ReplayMany, with its partition and its record's key.
type Returned struct {
	Letter int64
	Log    *catalog.Partition
	Key    []byte
}

type replayManyArgs struct {
	Call          uuid.UUID
	Letters, Keys []int64
}

var replayMany = store.Query[replayManyArgs, store.ReplayStatus]("share_replay_many")

// ReplayMany is Replay in one commit for dead letters of one group and queue, which must not deduplicate ids until their
// jobs are completed. It returns a status for each.
func (svc *Service) ReplayMany(ctx context.Context, group string, letters []Returned) (statuses []store.ReplayStatus, err error) {
	args := replayManyArgs{Call: uuid.Must(uuid.NewV7())}
	for _, l := range letters {
		args.Letters, args.Keys = append(args.Letters, l.Letter), append(args.Keys, KeyHash(l.Key))
	}
	err = svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		statuses, err = replayMany(ctx, svc.db, args)
		return err
	})
	notified := map[int64]bool{}
	for i, status := range statuses {
		if log := letters[i].Log; status == store.ReplayDone && !notified[log.ID] {
			notified[log.ID] = true
			svc.Invalidate(store.ShareKey{Partition: log.ID, Group: group})
			svc.cfg.OnReleased(group, log)
		}
	}
	return statuses, dbcall.Wrap("replay", err)
}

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
func (svc *Service) ReplayedIDs(ctx context.Context, k store.ShareKey, offsets []int64) (msgs []queentype.StoredMessage, err error) {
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
