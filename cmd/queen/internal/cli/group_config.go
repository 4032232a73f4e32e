package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type groupConfigsCommand struct {
	clientFlags
	Group string `arg:"" help:"Group to show. It need not exist."`
}

// Run shows a group's configs.
func (c *groupConfigsCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.GroupConfigs(env.Ctx, c.Group)
		return groupConfigsTable(&got), err
	})
}

// groupConfigsTable leaves out the configs without effect, unless they are set.
func groupConfigsTable(c *api.GroupConfigs) *table {
	t := &table{header: []string{"CONFIG", "SOURCE", "VALUE"}}
	for _, name := range slices.Sorted(maps.Keys(c.Configs)) {
		switch set, unused := slices.Contains(c.Overridden, name), slices.Contains(c.NoEffect, name); {
		case set && unused:
			t.add(name, "group", c.Configs[name]+" (no effect)")
		case set:
			t.add(name, "group", c.Configs[name])
		case !unused:
			t.add(name, "default", c.Configs[name])
		}
	}
	return t
}

type groupAlterCommand struct {
	clientFlags
	Group  string   `arg:"" help:"Group to change. It need not exist."`
	Set    []string `short:"s" sep:"none" placeholder:"NAME=VALUE" help:"Config to set, such as share.record.lock.duration.ms=45s. Can be repeated."`
	Delete []string `short:"d" placeholder:"NAME" help:"Config to reset to its default. Can be repeated."`
}

// Validate requires at least one change.
func (c *groupAlterCommand) Validate() error {
	if len(c.Set)+len(c.Delete) == 0 {
		return errors.New("specify --set NAME=VALUE or --delete NAME")
	}
	return errors.Join(validatePairs("--set", c.Set), validateOnePairEach("repeat --set for each", c.Set), c.clientFlags.Validate())
}

// Run changes a group's configs.
func (c *groupAlterCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		configs, err := configChanges(c.Set, c.Delete)
		if err != nil {
			return nil, err
		}
		got, err := broker.AlterGroupConfigs(env.Ctx, c.Group, configs)
		warnNoEffect(env, got.NoEffect, configs)
		return groupConfigsTable(&got), err
	})
}

// validateOnePairEach refuses the list a=1,b=2, which Kafka's tools take.
func validateOnePairEach(fix string, pairs []string) error {
	for _, pair := range pairs {
		if strings.Count(pair, "=") > 1 {
			return fmt.Errorf("%s holds several settings; %s", excerpt(pair), fix)
		}
	}
	return nil
}

// warnNoEffect prints a notice for each of the names that changes sets.
func warnNoEffect(env *command.Env, names []string, changes map[string]*string) {
	for _, name := range names {
		if changes[name] != nil {
			notice(env, "%s is stored, but has no effect", name)
		}
	}
}
