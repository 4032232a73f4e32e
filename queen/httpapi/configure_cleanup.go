package httpapi

import (
	"context"
	"maps"

	"queenmq/queen"
)

// keepCleanupPolicy adds a topic's cleanup.policy and compaction configs to a full replacement of
// its options. The request cannot name them, and resetting them would let retention delete the only
// value of a key.
func (s *Server) keepCleanupPolicy(ctx context.Context, queue string, p queen.OptionsPatch) (queen.OptionsPatch, error) {
	if p.Merge {
		return p, nil
	}
	found, err := s.engine.Queues(ctx, []queen.QueueRef{{Name: queue}})
	if err != nil {
		return p, err
	}
	o := found[0].Queue.Options
	if exists := found[0].Err == nil; !exists || o.CleanupDelete && !o.CleanupCompact {
		return p, nil
	}
	p.CleanupDelete, p.CleanupCompact, p.DirtyRatioMin = &o.CleanupDelete, &o.CleanupCompact, &o.DirtyRatioMin
	p.CompactionLagMinMs, p.CompactionLagMaxMs, p.TombstoneRetentionMs = &o.CompactionLagMinMs, &o.CompactionLagMaxMs, &o.TombstoneRetentionMs
	configs := map[string]*string{}
	for _, name := range []string{
		"cleanup.policy", "min.cleanable.dirty.ratio", "min.compaction.lag.ms", "max.compaction.lag.ms", "delete.retention.ms", "segment.bytes", "segment.ms",
	} {
		if value, ok := o.Configs[name]; ok {
			configs[name] = &value
		}
	}
	maps.Copy(configs, p.Configs)
	p.Configs = configs
	return p, nil
}
