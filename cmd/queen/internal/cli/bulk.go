package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
)

// filterFlags select jobs or dead letters. They are pointers, so that an empty value differs from none.
type filterFlags struct {
	Group     *string `once:"" short:"g" placeholder:"NAME" help:"Consumer group. __QUEUE_MODE__ is the default group. Without this flag, a job command takes that group, and a dlq command all groups."`
	Partition *string `once:"" short:"p" placeholder:"NAME" help:"Select only this partition."`
	Error     *string `once:"" placeholder:"TEXT" help:"Select only jobs whose error contains this text, in the same case."`
	From      *string `once:"" placeholder:"TIME" help:"Select only jobs that last failed at or after this time, such as 2026-01-02T03:04:05Z or -1h."`
	To        *string `once:"" placeholder:"TIME" help:"Select only jobs that last failed before this time."`
}

// filter checks the flags as the broker will.
func (c *filterFlags) filter(use queentype.FilterUse) (api.Filter, error) {
	given := map[string]string{}
	for name, text := range map[string]*string{"partition": c.Partition, "error": c.Error, "from": c.From, "to": c.To} {
		if text != nil && (*text != "" || name == "error" || use == queentype.ToChange) {
			given[name] = *text
		}
	}
	parsed, err := queentype.ParseFilter(given, use, time.Now())
	f := api.Filter{Group: c.Group, Partition: c.Partition, Error: c.Error, From: parsed.From, To: parsed.To}
	switch {
	case err != nil:
		return f, command.Exit(command.ExitUsage, fmt.Errorf("--%w", err))
	case c.Group == nil || *c.Group != "":
	case use == queentype.ToChange:
		return f, command.Exit(command.ExitUsage, errors.New("--group is empty; name a group, or use __QUEUE_MODE__ for the default group"))
	default:
		f.Group = nil
	}
	return f, nil
}

// dryRunFlag belongs to each bulk action.
type dryRunFlag struct {
	DryRun bool `help:"Only count what the command would change."`
}

// bulkAction runs one of the client's bulk actions. It returns how much it has changed, and where it has stopped.
type bulkAction func(*client.Client, client.Progress) (changed int, _ api.BulkPosition, _ error)

// progressMin is the size from which an action logs its progress. A smaller one may take two requests, but no time.
const progressMin = 100

// runBulk shows an action's progress on stderr. done is its past participle, such as "replayed".
func (c *clientFlags) runBulk(env *command.Env, done string, action bulkAction) error {
	var bar *progressBar
	if terminal.Is(env.Stderr) {
		bar = &progressBar{w: env.Stderr, unit: done}
	}
	var changed int
	var at api.BulkPosition
	_, err := c.call(env, func(broker *client.Client) (err error) {
		changed, at, err = action(broker, func(n, total int) {
			if bar != nil {
				bar.total = total
				bar.update(n)
			} else if total >= progressMin {
				notice(env, "%d of %d %s", n, total, done)
			}
		})
		return err
	})
	bar.clear()
	switch {
	case err != nil && at.Next != "":
		return fmt.Errorf("stopped after %d %s; repeat the command for the rest: %w", changed, done, afterChanges(err))
	case client.HasCode(err, "unknown_field") || client.HasCode(err, "unknown_parameter") || client.HasCode(err, "no_such_route"):
		return fmt.Errorf("the broker is too old for this command, and has changed nothing; upgrade it, or use its own queen program: %w", err)
	}
	return err
}

// showTotal prints the result of a bulk action, which no single response has.
func (c *clientFlags) showTotal(env *command.Env, total any, t *table) error {
	text, err := json.Marshal(total)
	return cmp.Or(err, c.show(env, text, t))
}

const dryRunFooter = "this was a dry run, which has changed nothing"

// showDryRun prints what an action would cover.
func (c *clientFlags) showDryRun(env *command.Env, at api.BulkPosition) error {
	t := oneCell("MATCHED", itoa(orZero(at.Matched)))
	t.footer = dryRunFooter
	return c.showTotal(env, map[string]any{"dryRun": true, "matched": orZero(at.Matched)}, t)
}
