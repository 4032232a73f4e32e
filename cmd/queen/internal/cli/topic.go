package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// topicCommands manages the same objects as queueCommands, in Kafka's terms.
type topicCommands struct {
	Create        topicCreateCommand   `cmd:"" help:"Create a Kafka topic with a fixed number of partitions."`
	List          queueListCommand     `cmd:"" help:"List topics and queues by name."`
	Describe      topicDescribeCommand `cmd:"" help:"Show a topic's configs and partitions."`
	AlterConfig   topicAlterCommand    `cmd:"" help:"Change a topic's configs."`
	AddPartitions topicGrowCommand     `cmd:"" help:"Add partitions to a topic."`
	Purge         purgeCommand         `cmd:"" help:"Delete a topic's messages, or its oldest ones."`
	Delete        queueDeleteCommand   `cmd:"" help:"Delete a topic with all its messages."`

	// Other names for commands that are listed elsewhere.
	Produce    produceCommand         `cmd:"" hidden:"" help:"Same as queen produce."`
	Consume    consumeCommand         `cmd:"" hidden:"" help:"Same as queen consume."`
	Get        queueGetCommand        `cmd:"" hidden:"" help:"Same as queen queue get."`
	Set        queueSetCommand        `cmd:"" hidden:"" help:"Same as queen queue set."`
	Convert    queueConvertCommand    `cmd:"" hidden:"" help:"Same as queen queue convert."`
	Depth      queueDepthCommand      `cmd:"" hidden:"" help:"Same as queen queue depth."`
	Partitions queuePartitionsCommand `cmd:"" hidden:"" help:"Same as queen queue partitions."`
	Browse     queueBrowseCommand     `cmd:"" hidden:"" help:"Same as queen queue browse."`
}

type topicCreateCommand struct {
	clientFlags
	Topic string `arg:"" help:"Topic to create."`

	Partitions  *int     `short:"p" placeholder:"N" help:"Number of partitions (default: set by the broker)."`
	TopicConfig []string `short:"c" sep:"none" placeholder:"NAME=VALUE" help:"Topic config, such as retention.ms=30d or cleanup.policy=compact. Can be repeated."`
	IfNotExists bool     `help:"If the topic exists, show it instead of failing, and warn if its settings differ."`
}

// Validate checks the partition count and the syntax of the configs.
func (c *topicCreateCommand) Validate() error {
	if c.Partitions != nil && *c.Partitions < 1 {
		return fmt.Errorf("--partitions is %d, must be at least 1", *c.Partitions)
	}
	return errors.Join(validatePairs("--topic-config", c.TopicConfig), c.clientFlags.Validate())
}

// Run creates a topic.
func (c *topicCreateCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		configs, err := configChanges(c.TopicConfig, nil)
		if err != nil {
			return nil, err
		}
		q, err := broker.CreateTopic(env.Ctx, c.Topic, api.TopicRequest{Partitions: orZero(c.Partitions), Configs: configs})
		if c.IfNotExists && client.HasCode(err, "queue_exists") {
			warnOfExisting(env, err)
			q, err = broker.Queue(env.Ctx, c.Topic)
		}
		warn(env, q.Warning)
		return topicTable(&q), err
	})
}

// configChanges sets NAME=VALUE pairs and resets other configs.
func configChanges(pairs, reset []string) (map[string]*string, error) {
	configs := map[string]*string{}
	for i, name := range slices.Concat(pairs, reset) {
		var value *string
		if i < len(pairs) {
			value = new(string)
			name, *value, _ = strings.Cut(name, "=")
		}
		if _, repeated := configs[name]; repeated {
			return nil, fmt.Errorf("config %s is given twice", excerpt(name))
		}
		configs[name] = value
	}
	return configs, nil
}

func topicTable(q *api.Queue) *table {
	t := &table{header: []string{"PARTITIONS", "RETENTION.MS", "DEDUP WINDOW", "TOPIC"}, names: []string{"TOPIC"}}
	t.add(itoa(q.Partitions), string(optionValues(q.Options)["retentionMs"]), itoa(q.DedupWindowSeconds)+"s", q.Name)
	return t
}

type topicGrowCommand struct {
	clientFlags
	Topic string `arg:"" help:"Topic to grow. Keys and IDs may map to other partitions afterward."`
	Num   int    `short:"n" placeholder:"N" xor:"count" help:"Number of partitions to add."`
	Total int    `placeholder:"N" xor:"count" help:"Number of partitions afterward. Unlike --num, a rerun adds no more."`
}

// Validate requires a positive count.
func (c *topicGrowCommand) Validate() error {
	if c.Num < 1 && c.Total < 1 {
		return errors.New("specify --num N or --total N, with N at least 1")
	}
	return c.clientFlags.Validate()
}

// Run adds partitions.
func (c *topicGrowCommand) Run(env *command.Env) error {
	if c.Num > 0 {
		parts, err := c.partitions(env, c.Topic) // unlike the queue's count, the list is never cached
		if err != nil {
			return err
		}
		c.Total = len(parts) + c.Num
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		q, err := broker.GrowTopic(env.Ctx, c.Topic, c.Total)
		warn(env, q.Warning)
		return topicTable(&q), err
	})
}

// mainConfigs are shown even if they have their defaults.
var mainConfigs = []string{"cleanup.policy", "max.message.bytes", "queen.dedup.window.seconds", "retention.bytes", "retention.ms"}

func configsTable(c *api.TopicConfigs, all bool) *table {
	t := &table{header: []string{"CONFIG", "SOURCE", "VALUE"}}
	for _, name := range slices.Sorted(maps.Keys(c.Configs)) {
		if slices.Contains(c.Overridden, name) {
			t.add(name, "topic", c.Configs[name])
		} else if all || slices.Contains(mainConfigs, name) {
			t.add(name, "default", c.Configs[name])
		}
	}
	return t
}

type topicDescribeCommand struct {
	clientFlags
	Topic string `arg:"" help:"Topic or queue to show."`
	All   bool   `short:"a" help:"List every config in the table, not only the main and the changed ones."`
}

// Run shows a topic.
func (c *topicDescribeCommand) Run(env *command.Env) error {
	var got api.TopicConfigs
	var mirrored bool
	_, err := c.call(env, func(broker *client.Client) (err error) {
		got, err = broker.TopicConfigs(env.Ctx, c.Topic)
		if err == nil && env.Terminal {
			q, _ := broker.Queue(env.Ctx, c.Topic) // only for the footer
			mirrored = q.Mirrored
		}
		return err
	})
	if err != nil {
		return err
	}
	partitions, err := c.partitions(env, c.Topic)
	if err != nil {
		return err
	}
	if c.wantsJSON(env) {
		text, _ := json.Marshal(struct { // strings and integers always encode
			Queue string `json:"queue"` // comes first, unlike in the response
			api.TopicConfigs
			Partitions []partitionInfo `json:"partitions"`
		}{got.Queue, got, partitions})
		return writeJSON(env, text)
	}
	parts := &table{header: []string{"NUMBER", "START", "END", "PARTITION"}, names: []string{"PARTITION"}}
	for _, p := range partitions {
		parts.add(itoa(p.Number), itoa(p.Start), itoa(p.End), p.Name)
	}
	if mirrored {
		parts.footer = mirroredFooter
	}
	_, err = fmt.Fprint(env.Stdout, configsTable(&got, c.All).textFor(env), "\n", parts.textFor(env))
	return err
}

type topicAlterCommand struct {
	clientFlags
	retentionFlags
	Topic  string   `arg:"" help:"Topic or queue to change."`
	Set    []string `short:"s" sep:"none" placeholder:"NAME=VALUE" help:"Config to set, such as retention.bytes=1GB. Can be repeated."`
	Delete []string `short:"d" placeholder:"NAME" help:"Config to reset to its default. Can be repeated."`
}

// Validate requires at least one change.
func (c *topicAlterCommand) Validate() error {
	if len(c.Set)+len(c.Delete) == 0 {
		return errors.New("specify --set NAME=VALUE or --delete NAME")
	}
	return errors.Join(validatePairs("--set", c.Set), c.clientFlags.Validate())
}

// Run changes topic configs.
func (c *topicAlterCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		configs, err := configChanges(c.Set, c.Delete)
		if err != nil {
			return nil, err
		}
		got, err := broker.PreviewTopicConfigs(env.Ctx, c.Topic, configs)
		err = c.announceDeletion(env, c.Topic, got.Deletes, err)
		if err == nil && !c.DryRun {
			got, err = broker.AlterTopicConfigs(env.Ctx, c.Topic, configs)
		}
		warn(env, got.Warning)
		return configsTable(&got, false), err
	})
}
