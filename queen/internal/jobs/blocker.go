package jobs

import (
	"context"

	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
	"queenmq/store"
)

type blockerQuery struct {
	Partition   int64
	Group       string
	Offset, Key int64
}

var jobBlocker = store.Query[blockerQuery, int64]("job_blocker")

// addBlocker sets Job.Behind of a job that is waiting or retrying.
func (s *scope) addBlocker(ctx context.Context, j *queentype.Job) error {
	key, err := s.keyOf(ctx, j)
	if err != nil {
		return err
	}
	offsets, err := jobBlocker(ctx, s.cfg.DB, blockerQuery{j.PartitionID, s.Group, j.Offset, key})
	if len(offsets) == 0 {
		return err
	}
	jobs, err := s.describe(ctx, place{j.PartitionID, j.Partition}, offsets)
	if err == nil && unfinished(jobs[0].State) {
		j.Behind = &jobs[0]
	}
	return err
}

// keyOf returns the hash of a job's key, or 0 if it cannot matter.
func (s *scope) keyOf(ctx context.Context, j *queentype.Job) (key int64, _ error) {
	if s.Kind != store.GroupUnordered && s.Kind != store.GroupShare {
		return 0, nil
	}
	replayed, err := s.cfg.Shares.ReplayedIDs(ctx, store.ShareKey{Partition: j.PartitionID, Group: s.Group}, []int64{j.Offset})
	if err != nil {
		return 0, err
	}
	if len(replayed) > 0 {
		return share.KeyHash(replayed[0].Key), nil
	}
	err = s.cfg.Reader.ScanIDs(ctx, j.PartitionID, [][2]int64{{j.Offset, j.Offset}}, func(m queentype.StoredMessage) { key = share.KeyHash(m.Key) })
	return key, err
}
