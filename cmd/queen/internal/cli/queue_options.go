package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/parse"
)

type queueSetCommand struct {
	clientFlags
	retentionFlags
	Queue   string   `arg:"" help:"Queue to create or change."`
	Option  []string `arg:"" optional:"" sep:"none" placeholder:"OPTION=VALUE" help:"Options as OPTION=VALUE, such as retryDelay=30s, retentionBytes=1GB or retentionGroups=billing,audit; queen queue get lists them. With --replace, null selects the default."`
	Replace bool     `help:"Reset all options that are not given to their defaults."`
	Preset  string   `placeholder:"NAME" help:"Set the options of a preset, except those that are given: jobs. Except where Kafka clients read, it deletes the messages that all groups have completed."`

	Namespace string `placeholder:"NAME" help:"Namespace label, which HTTP consumers can use to pop from several queues."`
	Task      string `placeholder:"NAME" help:"Task label, which HTTP consumers can use to pop from several queues."`
}

// Validate checks the syntax of the options.
func (c *queueSetCommand) Validate() error {
	return cmp.Or(validateOptions(c.Option, c.Replace), c.clientFlags.Validate())
}

func validateOptions(options []string, allowNull bool) error {
	for _, o := range options {
		name, value, found := strings.Cut(o, "=")
		if !found || name == "" {
			return fmt.Errorf("%q must be OPTION=VALUE, such as dedupWindowSeconds=86400", o)
		}
		if name == "preset" {
			return errors.New("preset is not an option; use --preset jobs")
		}
		if strings.EqualFold(value, "null") && !allowNull {
			return fmt.Errorf("%s would have no effect: give it a value, or use --replace and list every option that should differ from its default", o)
		}
		if listsGroups(name) && groupList(value) == nil {
			return fmt.Errorf("%q must list groups, such as %s=billing,audit, or be a JSON array in single quotes; '[]' removes all", o, name)
		}
	}
	return nil
}

// Run configures a queue.
func (c *queueSetCommand) Run(env *command.Env) error {
	request := api.ConfigureRequest{Queue: c.Queue, Namespace: c.Namespace, Task: c.Task, Preset: c.Preset, Options: optionsObject(c.Option)}
	if c.Replace {
		request.Mode = "replace"
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := c.configure(env, broker, request)
		warn(env, got.Warning)
		explainNewQueue(env, &got, c.Preset)
		return configuredTable(&got), err
	})
}

// optionsObject converts OPTION=VALUE pairs to JSON.
func optionsObject(pairs []string) json.RawMessage {
	var options jsonObject
	for _, o := range pairs {
		name, value, _ := strings.Cut(o, "=")
		if listsGroups(name) {
			value = string(groupList(value))
		}
		if literal, err := parse.Keyword(value, "true", "false", "null"); err == nil {
			value = literal
		}
		if json.Valid([]byte(value)) { // a number, true, null
			options.raw(name, []byte(value))
		} else {
			options.raw(name, quote(value))
		}
	}
	return options.end()
}

// listsGroups reports whether an option's value is a list.
func listsGroups(option string) bool { return option == "retentionGroups" || option == "workerGroups" }

// groupList converts names with commas between them to a JSON array. A value that starts like JSON
// must be JSON, so that an array whose quotes the shell has removed is not taken for a name. It
// returns nil for an invalid value.
func groupList(value string) []byte {
	switch start := strings.TrimSpace(value); {
	case strings.EqualFold(start, "null"):
		return []byte("null")
	case strings.HasPrefix(start, "["), strings.HasPrefix(start, `"`):
		if !json.Valid([]byte(value)) {
			return nil
		}
		return []byte(value)
	}
	var names [][]byte
	for name := range strings.SplitSeq(value, ",") {
		name = strings.TrimSpace(name)
		if name == "" {
			return nil
		}
		names = append(names, quote(name))
	}
	return slices.Concat([]byte("["), bytes.Join(names, []byte(",")), []byte("]"))
}

func configuredTable(got *api.QueueConfigured) *table {
	t := &table{header: []string{"OPTION", "VALUE"}}
	addOptions(t, got.Options)
	switch {
	case got.Deletes != nil:
		t.footer = "dry run: nothing was changed"
	case got.Created:
		t.footer = "created " + got.Queue
	case len(got.Reset) > 0:
		t.footer = "reset to default: " + strings.Join(got.Reset, ", ")
	}
	return t
}

type queueCreateCommand struct {
	clientFlags
	retentionFlags
	Queue  string   `arg:"" help:"Queue to create."`
	Option []string `arg:"" optional:"" sep:"none" placeholder:"OPTION=VALUE" help:"Options, such as retryLimit=5 or workerGroups=mailers."`

	Partitions  *int     `short:"p" placeholder:"N" help:"Run queen topic create with this number of partitions instead."`
	TopicConfig []string `short:"c" sep:"none" placeholder:"NAME=VALUE" help:"Run queen topic create with this topic config instead. Can be repeated."`
	IfNotExists bool     `help:"Declare the queue: accept an existing one of this kind, and apply the options that have changed since the last declaration."`
	Preset      string   `placeholder:"NAME" help:"Start from the options of a preset. jobs sets unordered groups, retries for 12 hours and the deletion of completed messages."`
}

// topic returns the command that the flags of a topic ask for, or nil.
func (c *queueCreateCommand) topic() *topicCreateCommand {
	if c.Partitions == nil && c.TopicConfig == nil {
		return nil
	}
	return &topicCreateCommand{clientFlags: c.clientFlags, Topic: c.Queue, Partitions: c.Partitions, TopicConfig: c.TopicConfig, IfNotExists: c.IfNotExists}
}

// Validate keeps the arguments for a topic and those for a queue apart.
func (c *queueCreateCommand) Validate() error {
	if err := cmp.Or(validateOptions(c.Option, true), c.clientFlags.Validate()); err != nil || c.topic() == nil {
		return err
	}
	if c.Preset != "" || c.Option != nil {
		return errors.New("--partitions and --topic-config are for a topic; use queen topic create, and then queen queue set for the preset and the options")
	}
	if c.DryRun {
		return errors.New("--dry-run is for a queue, and cannot be combined with --partitions or --topic-config")
	}
	return c.topic().Validate()
}

// Run creates a queue.
func (c *queueCreateCommand) Run(env *command.Env) error {
	if topic := c.topic(); topic != nil {
		return topic.Run(env)
	}
	request := api.ConfigureRequest{Queue: c.Queue, Mode: "create", Preset: c.Preset, Options: optionsObject(c.Option)}
	if c.IfNotExists && (c.Preset != "" || c.Option != nil) {
		request.Mode = "declare"
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := c.configure(env, broker, request)
		if !client.HasCode(err, "queue_exists") {
			warn(env, got.Warning)
			explainNewQueue(env, &got, c.Preset)
			return configuredTable(&got), err
		}
		if !c.IfNotExists {
			return nil, c.existsError()
		}
		warnOfExisting(env, err)
		q, err := broker.Queue(env.Ctx, c.Queue)
		return configuredTable(&api.QueueConfigured{Options: q.Options}), err
	})
}

func (c *queueCreateCommand) existsError() error {
	if c.Preset == "" {
		return fmt.Errorf("queue %q exists; to change it, use queen queue set", c.Queue)
	}
	return fmt.Errorf("queue %q exists; to change it, use queen queue convert NAME --preset %s, and add retentionSeconds=0 if it is a topic", c.Queue, c.Preset)
}
