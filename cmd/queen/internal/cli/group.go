package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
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

type groupSeekCommand struct {
	clientFlags
	Group string `arg:"" help:"Group to move. Use __QUEUE_MODE__ for the default group."`
	Queue string `arg:"" help:"Queue in which to move the offsets."`

	ToEnd     bool   `help:"Seek to the end, skipping all stored messages."`
	ToStart   bool   `help:"Seek to the oldest message."`
	ToTime    string `placeholder:"TIME" help:"Seek to the first message with this timestamp or later, such as 2026-01-02T03:04:05Z, 2026-01-02 or -1h."`
	ToOffset  *int64 `placeholder:"N" help:"Seek to this offset. Requires --partition."`
	Partition string `short:"p" placeholder:"NAME" help:"Seek only in this partition."`
}

// Validate requires exactly one seek target.
func (c *groupSeekCommand) Validate() error {
	targets := 0
	for _, set := range []bool{c.ToEnd, c.ToStart, c.ToTime != "", c.ToOffset != nil} {
		if set {
			targets++
		}
	}
	switch {
	case targets != 1:
		return errors.New("specify exactly one of --to-end, --to-start, --to-time and --to-offset")
	case c.ToOffset != nil && c.Partition == "":
		return errors.New("--to-offset requires --partition")
	}
	return c.clientFlags.Validate()
}

type seekResponse struct {
	Warning string `json:"warning,omitempty"`
	api.SeekResult
}

// seekPage is client.Client.Seek with the response's warning.
func (c *groupSeekCommand) seekPage(ctx context.Context, broker *client.Client, request api.SeekRequest) (page seekResponse, _ error) {
	body, err := json.Marshal(request)
	if err != nil {
		return page, err
	}
	response, err := broker.Do(ctx, http.MethodPost, client.Path(nil, "consumer-groups", c.Group, "queues", c.Queue, "seek"), body)
	if err != nil {
		return page, err
	}
	if err := json.Unmarshal(response, &page); err != nil {
		return page, fmt.Errorf("%w: %w", client.ErrBadResponse, err)
	}
	return page, nil
}

// Run moves a group.
func (c *groupSeekCommand) Run(env *command.Env) error {
	var all seekResponse
	pages := 0
	response, err := c.call(env, func(broker *client.Client) error {
		request := api.SeekRequest{ToEnd: c.ToEnd, ToStart: c.ToStart, Timestamp: c.ToTime, Offset: c.ToOffset, Partition: c.Partition}
		if c.Partition == "" {
			request.FromPartition = new(0)
		}
		for {
			page, err := c.seekPage(env.Ctx, broker, request)
			if err != nil {
				if pages > 0 {
					notice(env, "stopped after moving the group in at least %d partitions", len(all.Partitions))
				}
				return err
			}
			pages++
			warn(env, page.Warning)
			page.Warning += all.Warning
			page.Partitions = append(all.Partitions, page.Partitions...)
			all = page
			if page.Next <= orZero(request.FromPartition) {
				return nil
			}
			request.FromPartition = &page.Next
			if page.Timestamp != nil {
				request.Timestamp = page.Timestamp.String()
			}
		}
	})
	if pages == 0 && errors.Is(err, client.ErrBadResponse) && c.wantsJSON(env) { // as in report
		return writeJSON(env, response)
	}
	if err == nil && pages > 1 {
		response, err = json.Marshal(all)
	}
	if err != nil {
		return err
	}
	t := &table{header: []string{"OFFSET", "PARTITION"}, names: []string{"PARTITION"}}
	for _, p := range all.Partitions {
		t.add(itoa(p.Offset), p.Partition)
	}
	return c.show(env, response, t)
}
