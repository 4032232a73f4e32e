package cli

import (
	"net/url"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// describe looks up a queue.
func (c *clientFlags) describe(env *command.Env, queue string) (q api.Queue, err error) {
	_, err = c.call(env, func(broker *client.Client) (err error) {
		q, err = broker.Queue(env.Ctx, queue)
		return err
	})
	return q, err
}

// partitionInfo is a partition as the commands print it in JSON.
type partitionInfo struct {
	Number int    `json:"number"`
	Name   string `json:"name"`
	Start  int64  `json:"logStartOffset"`
	End    int64  `json:"highWatermark"`
	Offset int64  `json:"offset,omitempty"`       // from a lookup by time
	Purged int64  `json:"purged,omitempty"`       // from a purge
	AtMost bool   `json:"purgedAtMost,omitempty"` // Purged is an upper bound
}

// partitionPages requests all pages of a partition list, starting at a partition number.
func (c *clientFlags) partitionPages(env *command.Env, from int, request func(broker *client.Client, from int) (api.PartitionPage, error)) ([]partitionInfo, error) {
	all := []partitionInfo{}
	_, err := c.call(env, func(broker *client.Client) error {
		for {
			page, err := request(broker, from)
			for _, p := range page.Partitions {
				all = append(all, partitionInfo{
					Number: p.Number, Name: p.Name, Start: p.LogStartOffset, End: p.HighWatermark, Offset: orZero(p.Offset),
					Purged: orZero(p.Purged), AtMost: p.PurgedAtMost,
				})
			}
			if err != nil || orZero(page.Next) <= from {
				return err
			}
			from = *page.Next
		}
	})
	return all, err
}

// partitions lists all partitions of a queue.
func (c *clientFlags) partitions(env *command.Env, queue string) ([]partitionInfo, error) {
	return c.partitionPages(env, 0, func(broker *client.Client, from int) (api.PartitionPage, error) {
		return broker.Partitions(env.Ctx, queue, url.Values{"fromPartition": {itoa(from)}})
	})
}
