package kafkawire

import (
	"context"
	"errors"
	"time"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// expiryInterval is the time between offset expiry runs (Kafka:
// offsets.retention.check.interval.ms). The first run also waits this long, so consumers can
// rejoin after an outage that outlasted the retention.
func (c GroupConfig) expiryInterval() time.Duration {
	return min(max(c.OffsetsRetention/10, time.Second), 10*time.Minute)
}

// expireOffsets periodically deletes expired offsets of the groups this broker coordinates.
// Offsets expire OffsetsRetention after their group becomes empty. In a group with members,
// offsets of unsubscribed topics expire that long after their commit.
func (s *Server) expireOffsets(ctx context.Context) {
	every := time.NewTicker(s.cfg.Groups.expiryInterval())
	defer every.Stop()
	for {
		select {
		case <-every.C:
		case <-ctx.Done():
			return
		}
		if err := s.expireOnce(ctx); err != nil && ctx.Err() == nil {
			s.log.Debug("offset expiry failed; will retry", "error", err)
		}
	}
}

func (s *Server) expireOnce(ctx context.Context) error {
	g := &s.cfg.Groups
	// Activity is recorded once per run. Add one interval so that nothing expires early.
	seen := g.OffsetsRetention + g.expiryInterval()
	if err := s.engine.GroupsSeen(ctx, s.groups.TakeActive(), 2*seen); err != nil {
		return err
	}
	return s.engine.OldOffsets(ctx, g.OffsetsRetention, func(group string) error {
		at := s.engine.Coordinator(group)
		if !at.Mine || s.groups.Load(ctx, at.Fence) != errcode.None {
			return nil
		}
		topics, known, empty := s.groups.Subscriptions(group, at.Fence)
		if !empty && !known {
			return nil // the subscriptions are unknown, so keep all offsets
		}
		x := queentype.Expiry{Age: g.OffsetsRetention, Seen: seen, Live: !empty}
		for topic := range topics {
			x.Topics = append(x.Topics, topic)
		}
		n, err := s.engine.ExpireOffsets(ctx, group, at.Fence, x)
		if n > 0 {
			s.log.Info("deleted expired offsets", "group", group, "offsets", n)
		}
		if errors.Is(err, queentype.ErrNotCoordinator) {
			return nil
		}
		return err
	})
}
