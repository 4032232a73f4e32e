package jobs

import (
	"context"

	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// addBlocker sets Job.Behind of a job that is waiting or retrying.
func (s *scope) addBlocker(ctx context.Context, j *queentype.Job) error {
	key, err := s.keyOf(ctx, j)
	if err != nil {
		return err
	}
	offsets, err := s.cfg.DB.JobBlocker(ctx, s.in(j.PartitionID), j.Offset, key)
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
	keys, err := s.keysAt(ctx, j.PartitionID, []int64{j.Offset})
	return keys[j.Offset], err
}

// keysAt returns the hashes of the keys at ascending offsets, from the group's unfinished replays or from the log.
func (s *scope) keysAt(ctx context.Context, partition int64, offsets []int64) (map[int64]int64, error) {
	replayed, err := s.cfg.Shares.ReplayedIDs(ctx, s.in(partition), offsets)
	if err != nil {
		return nil, err
	}
	keys := make(map[int64]int64, len(offsets))
	add := func(m queentype.StoredMessage) { keys[m.Offset] = share.KeyHash(m.Key) }
	for _, m := range replayed {
		add(m)
	}
	if len(keys) == len(offsets) {
		return keys, nil
	}
	return keys, s.cfg.Reader.ScanIDs(ctx, partition, rangesOf(offsets), add)
}
