package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type groupInQueue struct {
	clientFlags
	Group string `arg:"" help:"Group to change. Use __QUEUE_MODE__ for the default group."`
	Queue string `arg:"" help:"Queue that the group reads."`
}

type groupPauseCommand struct{ groupInQueue }

// Run pauses a group.
func (c *groupPauseCommand) Run(env *command.Env) error {
	return c.set(env, (*client.Client).PauseGroup)
}

type groupResumeCommand struct{ groupInQueue }

// Run resumes a group.
func (c *groupResumeCommand) Run(env *command.Env) error {
	return c.set(env, (*client.Client).ResumeGroup)
}

func (c *groupInQueue) set(env *command.Env, send func(*client.Client, context.Context, string, string) (api.GroupPause, error)) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := send(broker, env.Ctx, c.Group, c.Queue)
		state := "resumed"
		switch {
		case got.Paused && got.Changed:
			state = "paused"
		case got.Paused:
			state = "already paused"
		case !got.Changed:
			state = "not paused"
		}
		t := &table{header: []string{"STATE", "QUEUE", "GROUP"}, names: []string{"GROUP", "QUEUE"}}
		t.add(state, got.Queue, got.Group)
		return t, err
	})
}

// pausedFooter is the last line of a table about a paused group. A column would move those that scripts select.
func pausedFooter(group, queue string) string {
	return fmt.Sprintf("paused: group %s in queue %s", excerpt(cmp.Or(group, "__QUEUE_MODE__")), excerpt(queue))
}

// notePaused adds a paused group to a table's footer.
func (t *table) notePaused(group, queue string) {
	switch line := pausedFooter(group, queue); {
	case t.footer == "":
		t.footer = line
	case !strings.Contains(t.footer, line):
		t.footer += "; " + line
	}
}
