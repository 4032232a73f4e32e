package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Commit is the side on which each client commits one offset after another, for a group of its own.
type Commit struct{ *Kafka }

// Round commits until the time is over. Each commit counts as one record.
func (c *Commit) Round(ctx context.Context, t Times, m *Meter) error {
	to := m.Begin(time.Now(), t)
	return each(ctx, c.Connections, func(ctx context.Context, client int) error {
		admin := kadm.NewClient(c.producers[client].client)
		group, offsets := fmt.Sprintf("%s-%d", c.Topic, client), kadm.Offsets{}
		for start := time.Now(); start.Before(to); start = time.Now() {
			offsets.AddOffset(c.Topic, int32(client%c.Partitions), 0, -1)
			if err := admin.CommitAllOffsets(ctx, group, offsets); err != nil {
				return fmt.Errorf("commit an offset: %w", err)
			}
			m.Shard(client).Answered(start, time.Now(), 1, c.Payload.Size())
		}
		return nil
	})
}
