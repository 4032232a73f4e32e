package cli

import (
	"fmt"
	"net/url"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type groupCommands struct {
	List        groupListCommand     `cmd:"" help:"List consumer groups and their lag."`
	Get         groupGetCommand      `cmd:"" help:"Show a group's offset and lag in each partition."`
	Describe    groupDescribeCommand `cmd:"" help:"Show a group's state and members, and each partition's offset, lag and owner."`
	Configs     groupConfigsCommand  `cmd:"" help:"Show the configs of a KIP-848 or share group."`
	AlterConfig groupAlterCommand    `cmd:"" help:"Change the configs of a KIP-848 or share group."`
	Pause       groupPauseCommand    `cmd:"" help:"Stop the deliveries to an HTTP group or share group from a queue. Running jobs finish."`
	Resume      groupResumeCommand   `cmd:"" help:"Resume a paused group."`
	Seek        groupSeekCommand     `cmd:"" help:"Move a group's committed offsets forward or backward. Running consumers continue there."`
	Delete      groupDeleteCommand   `cmd:"" help:"Delete a group's committed offsets, in one queue or in all."`
}

type groupListCommand struct {
	clientFlags
	Limit int `short:"n" default:"10000" placeholder:"N" help:"Maximum number of rows (default: ${default})."`
	Skip  int `default:"0" placeholder:"N" help:"Number of rows to skip (default: ${default})."`
}

// Run lists groups.
func (c *groupListCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.Groups(env.Ctx, url.Values{"limit": {itoa(c.Limit)}, "offset": {itoa(c.Skip)}})
		t := &table{header: []string{"GROUP", "LAG", "OLDEST", "PARTITIONS BEHIND", "LEASES", "KIND", "QUEUE"}, names: []string{"GROUP", "QUEUE"}}
		for _, g := range got {
			t.add(g.Name, itoa(g.TotalLag), oldestCell(g.OldestUnconsumedAt, g.MaxTimeLag), itoa(g.PartitionsWithLag), itoa(g.Leases), kindCell(g.Kind, g.Order), g.Queue)
		}
		if len(got) > 0 && len(got) == c.Limit {
			t.footer = fmt.Sprintf("possibly more: --skip %d", c.Skip+len(got))
		}
		for _, g := range got {
			if g.Paused {
				t.notePaused(g.Name, g.Queue)
			}
		}
		return t, err
	})
}

// oldestCell shows the age of the oldest pending message. The lag in time is only its lower bound,
// because it starts again with each retry.
func oldestCell(stored *api.Time, lagSeconds int64) string {
	if stored != nil {
		lagSeconds = max(lagSeconds, int64(time.Since(stored.Time).Seconds()))
	}
	return itoa(lagSeconds) + "s"
}

type groupGetCommand struct {
	clientFlags
	Group string `arg:"" help:"Group to show. Use __QUEUE_MODE__ for the default group."`
}

// Run shows a group. Table output includes every page; JSON output is the first page only.
func (c *groupGetCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		t := &table{header: []string{"QUEUE", "OFFSET", "END", "LAG", "OLDEST", "LEASED UNTIL", "KIND", "PARTITION"}, names: []string{"QUEUE", "PARTITION"}}
		for from := (url.Values{}); ; {
			got, err := broker.Group(env.Ctx, c.Group, from)
			addOffsets(t, c.Group, got.Queues)
			if err != nil || got.Next == nil || c.wantsJSON(env) {
				return t, err
			}
			from = url.Values{"fromQueue": {got.Next.FromQueue}, "fromPartition": {itoa(got.Next.FromPartition)}}
		}
	})
}

func addOffsets(t *table, group string, queues []api.GroupQueue) {
	for _, q := range queues {
		if q.Paused {
			t.notePaused(group, q.Queue)
		}
		for _, p := range q.Partitions {
			offset := "-"
			if p.Offset != nil {
				offset = itoa(*p.Offset)
			}
			t.add(q.Queue, offset, itoa(p.HighWatermark), itoa(p.Lag), oldestCell(p.OldestUnconsumedAt, p.TimeLag), timeCell(p.LeaseExpiresAt), kindCell(q.Kind, q.Order), p.Partition)
		}
	}
}
