package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

type queueConvertCommand struct {
	clientFlags
	retentionFlags
	Queue  string        `arg:"" help:"Queue or topic to convert."`
	Option []string      `arg:"" optional:"" sep:"none" placeholder:"OPTION=VALUE" help:"Options to set first, such as order=key."`
	Preset string        `placeholder:"NAME" help:"Preset to apply first: jobs. Except where Kafka clients read, it deletes the messages that all groups have completed."`
	Group  []string      `short:"g" sep:"none" placeholder:"NAME" help:"Convert only this group. Can be repeated. Use __QUEUE_MODE__ for the default group (default: all HTTP groups and share groups, except those that have asked for a stricter order)."`
	Wait   time.Duration `default:"10m" placeholder:"TIME" help:"How long a group may be paused while its running jobs finish (default: ${default})."`
}

// Validate checks the syntax of the options.
func (c *queueConvertCommand) Validate() error {
	return cmp.Or(validateOptions(c.Option, false), c.clientFlags.Validate())
}

// convertedGroup is a row of the command's output.
type convertedGroup struct {
	Group  string `json:"consumerGroup"`
	Result string `json:"result"` // converted, unchanged, skipped or failed
	Paused bool   `json:"paused,omitempty"`
}

// Run sets a queue's options, and gives its groups the queue's order.
func (c *queueConvertCommand) Run(env *command.Env) error {
	ctx, release := signal.NotifyContext(env.Ctx, syscall.SIGHUP) // a lost terminal must not leave a group paused
	defer release()
	env.Ctx = ctx
	var groups []string
	if _, err := c.call(env, func(broker *client.Client) (err error) {
		groups, err = c.setOptions(env, broker)
		return err
	}); err != nil || c.DryRun {
		return err
	}
	t, rows := &table{header: []string{"RESULT", "GROUP"}, names: []string{"GROUP"}}, []convertedGroup{}
	var failures error
	for _, group := range groups {
		row := convertedGroup{Group: group, Result: "failed"}
		_, err := c.call(env, func(broker *client.Client) error { return c.convert(env, broker, &row) })
		failures, rows = errors.Join(failures, afterChanges(err)), append(rows, row)
		t.add(row.Result, group)
		if row.Paused {
			notice(env, "group %s is paused; queen group resume continues it", excerpt(group))
		}
		if env.Ctx.Err() != nil {
			break
		}
	}
	if failures != nil {
		failures = fmt.Errorf("%w\nthe queue has its new options, and a group that was not converted works as before; it is safe to repeat the command", failures)
	}
	output, err := json.Marshal(map[string]any{"queue": c.Queue, "groups": rows})
	return errors.Join(failures, err, c.show(env, output, t))
}

// setOptions sets the options, and returns the groups to convert. A mistyped name changes nothing.
func (c *queueConvertCommand) setOptions(env *command.Env, broker *client.Client) ([]string, error) {
	groups, err := c.groups(env.Ctx, broker)
	if err != nil || c.Preset == "" && c.Option == nil {
		return groups, err
	}
	before, err := broker.Queue(env.Ctx, c.Queue)
	if err != nil {
		return nil, err
	}
	old := optionValues(before.Options)
	got, err := c.configure(env, broker, api.ConfigureRequest{Queue: c.Queue, Mode: "convert", Preset: c.Preset, Options: optionsObject(c.Option)})
	if err != nil {
		return nil, err
	}
	now, change := optionValues(got.Options), "%s was %s, and is now %s"
	if c.DryRun {
		change = "%s is %s, and would be %s"
	}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		if old[name] != nil && string(old[name]) != string(now[name]) {
			notice(env, change, name, old[name], now[name])
		}
	}
	warn(env, got.Warning)
	groups, err = c.groups(env.Ctx, broker) // one may have begun meanwhile
	return groups, afterChanges(err)
}

func (c *queueConvertCommand) groups(ctx context.Context, broker *client.Client) (names []string, _ error) {
	var status struct{ Groups []api.GroupLag }
	response, err := broker.Do(ctx, "GET", client.Path(url.Values{"limit": {"10000"}}, "status", "queues", c.Queue), nil)
	if err := cmp.Or(err, decodeResponse(response, &status)); err != nil {
		return nil, err
	}
	for _, g := range status.Groups {
		if c.Group == nil || slices.Contains(c.Group, g.Name) {
			names = append(names, g.Name)
		}
	}
	for _, name := range c.Group {
		if !slices.Contains(names, name) {
			return nil, command.Exit(command.ExitNotFound, fmt.Errorf("group %s does not read queue %s; see queen group list", excerpt(name), excerpt(c.Queue)))
		}
	}
	return names, nil
}

// convert pauses the group only if it has running jobs. An operator's pause stays.
func (c *queueConvertCommand) convert(env *command.Env, broker *client.Client, row *convertedGroup) error {
	query := url.Values{"queue": {c.Queue}, "limit": {"1"}}
	state, err := broker.Group(env.Ctx, row.Group, query)
	if err != nil {
		return err
	}
	row.Paused = len(state.Queues) > 0 && state.Queues[0].Paused
	err = c.attempt(env, broker, row, false)
	if client.HasCode(err, "group_not_empty") {
		err = c.awaitRunningJobs(env, broker, row)
	}
	if now, err := broker.Group(env.Ctx, row.Group, query); err == nil {
		row.Paused = len(now.Queues) > 0 && now.Queues[0].Paused
	}
	return err
}

// awaitRunningJobs repeats the conversion while the broker pauses the group for it.
func (c *queueConvertCommand) awaitRunningJobs(env *command.Env, broker *client.Client, row *convertedGroup) error {
	if !row.Paused && c.Wait > 0 {
		notice(env, "pausing group %s until its running jobs finish; if this command is killed, repeat it or use queen group resume", excerpt(row.Group))
	}
	steady := *env
	steady.Ctx = context.WithoutCancel(env.Ctx) // an interrupted request could pause the group after the last one
	deadline := time.Now().Add(c.Wait)
	var failure error
	for pause := 50 * time.Millisecond; failure == nil && time.Now().Before(deadline); pause = min(2*pause, time.Second) {
		err := c.attempt(&steady, broker, row, true)
		switch {
		case err == nil:
			return nil
		case client.HasCode(err, "group_not_empty"):
			failure = delay.Sleep(env.Ctx, pause)
		default:
			failure = err
		}
	}
	err := c.attempt(&steady, broker, row, false) // this ends the pause, even if it is refused
	if !client.HasCode(err, "group_not_empty") {
		row.Paused = row.Paused || err != nil
		return err
	}
	return cmp.Or(failure, command.Exit(command.ExitRetry, fmt.Errorf("group %s still has running jobs after %s; raise --wait, or stop its workers", excerpt(row.Group), c.Wait)))
}

func (c *queueConvertCommand) convertPath(group string) string {
	return client.Path(nil, "consumer-groups", group, "queues", c.Queue, "convert")
}

func (c *queueConvertCommand) attempt(env *command.Env, broker *client.Client, row *convertedGroup, pause bool) error {
	body := fmt.Appendf(nil, `{"pause":%t,"keepOwnOrder":%t}`, pause, c.Group == nil)
	var result struct{ Changed bool }
	err := repeatWhileUnavailable(env.Ctx, func() error {
		response, err := broker.Do(env.Ctx, "POST", c.convertPath(row.Group), body)
		return cmp.Or(err, decodeResponse(response, &result))
	})
	refusal, _ := errors.AsType[*client.Error](err)
	switch {
	case client.HasCode(err, "group_kind_conflict") && c.Group == nil:
		row.Result = "skipped"
		notice(env, "skipping a group: %s", strings.TrimPrefix(refusal.Message, queentype.ErrGroupType.Error()+": "))
	case err != nil:
		return err
	case result.Changed:
		row.Result = "converted"
	default:
		row.Result = "unchanged"
	}
	return nil
}

// repeatWhileUnavailable repeats an idempotent request through a restart or failover.
func repeatWhileUnavailable(ctx context.Context, request func() error) error {
	for deadline := time.Now().Add(requestTimeout); ; delay.Sleep(ctx, time.Second) {
		err := request()
		refusal, refused := errors.AsType[*client.Error](err)
		if err == nil || refused && refusal.Status < 500 && refusal.RetryAfter == 0 || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
	}
}
