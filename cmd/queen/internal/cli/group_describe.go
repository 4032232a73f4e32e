package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type groupDescribeCommand struct {
	clientFlags
	Group string `arg:"" help:"Group to show. Use __QUEUE_MODE__ for the default group."`
}

// groupDescription is the JSON output of group describe.
type groupDescription struct {
	api.GroupMembers
	Partitions []ownedPartition `json:"partitions"`
}

type ownedPartition struct {
	Queue  string `json:"queueName"`
	Kind   string `json:"kind,omitempty"`
	Order  string `json:"order,omitempty"`
	Paused bool   `json:"paused,omitempty"`
	api.GroupPartition
	Owners []string `json:"owners"` // member ids; several only in a share group
}

// Run shows a group with all of its partitions, in both output formats.
func (c *groupDescribeCommand) Run(env *command.Env) error {
	d := groupDescription{Partitions: []ownedPartition{}}
	_, err := c.call(env, func(broker *client.Client) (err error) {
		d.GroupMembers, err = broker.GroupMembers(env.Ctx, c.Group)
		if err != nil {
			return err
		}
		return d.readPartitions(env.Ctx, broker)
	})
	if err != nil {
		return err
	}
	if c.wantsJSON(env) {
		text, _ := json.Marshal(d) // it was decoded from JSON
		return writeJSON(env, text)
	}
	_, err = fmt.Fprint(env.Stdout, d.text(env))
	return err
}

// readPartitions lists the queues in which the group has offsets or assignments.
func (d *groupDescription) readPartitions(ctx context.Context, broker *client.Client) error {
	if err := d.readOffsets(ctx, broker, url.Values{}); err != nil {
		return err
	}
	owners := map[string]map[int][]string{} // by queue and partition number
	for _, m := range d.Members {
		for _, a := range m.Assignments {
			if owners[a.Queue] == nil {
				owners[a.Queue] = map[int][]string{}
			}
			for _, number := range a.Partitions {
				owners[a.Queue][int(number)] = append(owners[a.Queue][int(number)], m.ID)
			}
		}
	}
	uncommitted := maps.Clone(owners)
	delete(uncommitted, "") // a classic group's leader can assign any name, and this one would select all queues
	for _, p := range d.Partitions {
		delete(uncommitted, p.Queue)
	}
	for queue := range uncommitted {
		if err := d.readOffsets(ctx, broker, url.Values{"queue": {queue}}); err != nil {
			return err
		}
	}
	slices.SortStableFunc(d.Partitions, func(a, b ownedPartition) int { return cmp.Compare(a.Queue, b.Queue) })
	for i, p := range d.Partitions {
		d.Partitions[i].Owners = append([]string{}, owners[p.Queue][p.Number]...)
	}
	return nil
}

// readOffsets adds every page of a query. A group without offsets or a deleted queue adds nothing.
func (d *groupDescription) readOffsets(ctx context.Context, broker *client.Client, query url.Values) error {
	for {
		page, err := broker.Group(ctx, d.Name, query)
		if client.HasCode(err, "unknown_group") || client.HasCode(err, "unknown_queue") {
			return nil
		}
		for _, q := range page.Queues {
			for _, p := range q.Partitions {
				d.Partitions = append(d.Partitions, ownedPartition{Queue: q.Queue, Kind: q.Kind, Order: q.Order, Paused: q.Paused, GroupPartition: p})
			}
		}
		if err != nil || page.Next == nil {
			return err
		}
		query.Set("fromQueue", page.Next.FromQueue)
		query.Set("fromPartition", itoa(page.Next.FromPartition))
	}
}

// text renders the group, its members and its partitions as tables. Member ids come last in a
// row, because they differ at the end and other columns are truncated.
func (d *groupDescription) text(env *command.Env) string {
	var lag int64
	partitions := &table{header: []string{"QUEUE", "PARTITION", "OFFSET", "END", "LAG", "OWNER"}, footer: d.workersFooter()}
	for _, p := range d.Partitions {
		offset, owners := "-", strings.Join(p.Owners, ", ")
		if p.Offset != nil {
			offset = itoa(*p.Offset)
		}
		partitions.add(p.Queue, p.Partition, offset, itoa(p.HighWatermark), itoa(p.Lag), orDash(&owners))
		lag += p.Lag
		if p.Paused {
			partitions.notePaused(d.Name, p.Queue)
		}
	}
	members := &table{header: []string{"CLIENT ID", "INSTANCE ID", "HOST", "PARTITIONS", "MEMBER"}, names: []string{"MEMBER"}}
	for _, m := range d.Members {
		assigned := 0
		for _, a := range m.Assignments {
			assigned += len(a.Partitions)
		}
		members.add(orDash(&m.ClientID), orDash(m.InstanceID), m.Host, itoa(assigned), m.ID)
	}
	group := &table{header: []string{"STATE", "PROTOCOL", "ASSIGNOR", "MEMBERS", "LAG", "GROUP"}, names: []string{"GROUP"}}
	group.add(d.State, orDash(d.Protocol), orDash(d.Assignor), itoa(len(d.Members)), itoa(lag), d.Name)
	text := group.textFor(env)
	for _, t := range []*table{members, partitions} {
		if len(t.rows) > 0 {
			text += "\n" + t.textFor(env)
		}
	}
	return text
}

// workersFooter points out HTTP workers, whose group is Empty in Kafka's terms.
func (d *groupDescription) workersFooter() string {
	leased := 0
	for _, p := range d.Partitions {
		if p.LeaseExpiresAt != nil && p.Kind != "share" {
			leased++
		}
	}
	if leased == 0 {
		return ""
	}
	return fmt.Sprintf("HTTP workers hold leases in %d of %d partitions; STATE and MEMBERS cover only Kafka consumers", leased, len(d.Partitions))
}
