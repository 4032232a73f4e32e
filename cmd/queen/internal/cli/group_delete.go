package cli

import (
	"context"
	"fmt"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// groupQueuesShown limits the queues that a deletion names.
const groupQueuesShown = 10

type groupDeleteCommand struct {
	clientFlags
	Group            string `arg:"" help:"Group to delete. Use __QUEUE_MODE__ for the default group."`
	Queue            string `short:"q" placeholder:"NAME" help:"Delete only the offsets for this queue. Without it, the group starts again in all its queues."`
	KeepSubscription bool   `help:"Keep the group's subscription start point, so that it restarts from there."`
	Force            bool   `help:"Delete even if consumers are running. They lose their partitions and leases, and may skip or repeat messages."`
	Yes              bool   `help:"Confirm the deletion. Without it, the command only lists the affected queues."`
}

// Run deletes a group's committed offsets.
func (c *groupDeleteCommand) Run(env *command.Env) error {
	queues := []string{c.Queue}
	if c.Queue == "" {
		queues = c.queues(env)
	}
	if !c.Yes {
		return command.Exit(command.ExitUsage, c.unconfirmed(queues))
	}
	query := url.Values{"deleteMetadata": {strconv.FormatBool(!c.KeepSubscription)}}
	if c.Force {
		query.Set("force", "true")
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		// A group with many offsets takes minutes. The broker limits the time of each step.
		ctx, cancel := context.WithTimeout(env.Ctx, time.Hour)
		defer cancel()
		_, err := broker.DeleteGroup(ctx, c.Group, c.Queue, query)
		if err == nil && len(queues) > 1 {
			notice(env, "deleted the committed offsets of %q %s", c.Group, c.scope(queues))
		}
		return oneCell("DELETED", c.Group), err
	})
}

func (c *groupDeleteCommand) unconfirmed(queues []string) error {
	fix := "confirm with --yes"
	if c.Queue == "" {
		fix = "select one queue with --queue NAME, or " + fix
	}
	return fmt.Errorf("this deletes the committed offsets of %q %s, so finished messages may be delivered again; %s", c.Group, c.scope(queues), fix)
}

// scope says in which queues the deletion acts.
func (c *groupDeleteCommand) scope(queues []string) string {
	if c.Queue != "" {
		return fmt.Sprintf("in queue %q", c.Queue)
	}
	scope := "in all its queues"
	if c.Group == api.DefaultGroup {
		scope += " that you may read"
	}
	var names []string
	for _, queue := range queues[:min(len(queues), groupQueuesShown)] {
		names = append(names, strconv.Quote(queue))
	}
	switch {
	case names == nil:
		return scope
	case len(queues) > groupQueuesShown:
		return fmt.Sprintf("%s (%s and more; queen group list shows them)", scope, strings.Join(names, ", "))
	}
	return fmt.Sprintf("%s (%s)", scope, strings.Join(names, ", "))
}

// queues returns the group's queues that the user may see, until it has more than groupQueuesShown. It
// returns none after an error, because a user may be allowed to delete a group but not to describe it.
func (c *groupDeleteCommand) queues(env *command.Env) (names []string) {
	_, err := c.call(env, func(broker *client.Client) error {
		query := url.Values{"limit": {"100"}}
		for len(names) <= groupQueuesShown {
			page, err := broker.Group(env.Ctx, c.Group, query)
			for _, q := range page.Queues {
				names = append(names, q.Queue)
			}
			if err != nil || page.Next == nil || len(page.Queues) == 0 {
				return err
			}
			// Skip the other partitions of the last queue.
			query.Set("fromQueue", names[len(names)-1])
			query.Set("fromPartition", strconv.Itoa(math.MaxInt32))
		}
		return nil
	})
	if err != nil {
		return nil
	}
	return names
}
