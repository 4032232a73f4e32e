package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

// Topics translates Kafka's topic configs and knows the Kafka listener's limits. It checks no
// permissions. kafkawire.TopicAdmin implements it on top of [Caller.CreateQueue],
// [Caller.AddPartitions] and [Caller.Configure].
type Topics interface {
	// Create creates a topic. A partition count of 0 selects the broker's default.
	Create(ctx context.Context, name string, partitions int, configs map[string]*string) (queentype.Queue, error)
	// Grow raises a topic's partition count to total.
	Grow(ctx context.Context, name string, total int) (queentype.Queue, error)
	PartitionsMax() int
	// Configs returns all topic configs of a queue, and the names of those set on it.
	Configs(q *queentype.Queue) (values map[string]string, overridden []string)
	// Alter changes topic configs. A nil value restores the default.
	Alter(ctx context.Context, q *queentype.Queue, configs map[string]*string) (queentype.Queue, error)
	// CheckAlter returns the options or the error that Alter would, and changes nothing.
	CheckAlter(q *queentype.Queue, configs map[string]*string) (queentype.QueueOptions, error)
	// ReviewConfig decides whether a mirror copies a config of its source.
	ReviewConfig(c SourceConfig) (copied bool, note string, err error)
}

var errNoTopics = fmt.Errorf("%w: this server does not manage topics", ErrNotServed)

// CreateTopic creates a topic from topic configs, through Config.Topics.
func (c Caller) CreateTopic(ctx context.Context, name string, partitions int, configs map[string]*string) (queentype.Queue, error) {
	if err := cmp.Or(c.check.RequireCreate(name), queentype.RefuseZeroRetention(configs)); err != nil {
		return queentype.Queue{}, err
	}
	if c.service.cfg.Topics == nil {
		return queentype.Queue{}, errNoTopics
	}
	return c.service.cfg.Topics.Create(ctx, name, partitions, configs)
}

// NewTopic is a topic to create.
type NewTopic struct {
	queentype.NewQueue
	// PartitionsErr and OptionsErr are the errors of translating a request to those fields.
	// CreateQueue returns them in Kafka's order of precedence.
	PartitionsErr, OptionsErr error
	// Names is optional. The topics of one request share it, so that existing names are read once.
	Names *TopicNames
}

// CreateQueue creates a topic under Kafka's rules for names and Config.PartitionsMax.
func (c Caller) CreateQueue(ctx context.Context, t NewTopic) (queentype.Queue, error) {
	err := cmp.Or(c.check.RequireCreate(t.Name), checkTopicName(t.Name), t.PartitionsErr, c.checkPartitions(t.Partitions), t.OptionsErr)
	if err == nil {
		err = cmp.Or(t.Names, &TopicNames{}).add(ctx, c.engine, t.Name)
	}
	var q queentype.Queue
	if err == nil {
		q, err = c.engine.CreateQueue(ctx, t.NewQueue)
	}
	if errors.Is(err, queentype.ErrQueueExists) {
		err = &catalog.TopicExistsError{Err: err, Wanted: t.Options}
	}
	return q, err
}

func (c Caller) checkPartitions(n int) error {
	switch limit := c.service.cfg.PartitionsMax; {
	case n < 1:
		return fmt.Errorf("%w: %d, must be at least 1", queentype.ErrInvalidPartitions, n)
	case limit > 0 && n > limit:
		return fmt.Errorf("%w: %d exceeds the broker's limit of %d", queentype.ErrInvalidPartitions, n, limit)
	}
	return nil
}

// AddPartitions is catalog.Admin.AddPartitions, within the limit of Config.PartitionsMax or
// Config.Topics.
func (c Caller) AddPartitions(ctx context.Context, name string, total int, validate bool) (queentype.Queue, error) {
	if err := cmp.Or(c.Require(AddPartitions, name, ""), queentype.ValidateName("queue", name)); err != nil {
		return queentype.Queue{}, err
	}
	if topics := c.service.cfg.Topics; topics != nil && !validate {
		return topics.Grow(ctx, name, total)
	}
	// For a total below 1, the engine first reports whether the topic exists.
	if err := c.checkPartitions(max(total, 1)); err != nil {
		return queentype.Queue{}, err
	}
	return c.engine.AddPartitions(ctx, name, total, validate)
}

// Queue describes a queue.
func (c Caller) Queue(ctx context.Context, name string) (queentype.Queue, error) {
	return c.queueFor(ctx, DescribeQueue, name)
}

// DescribeConfigs returns a queue to a caller that may see its topic configs.
func (c Caller) DescribeConfigs(ctx context.Context, name string) (queentype.Queue, error) {
	return c.queueFor(ctx, DescribeQueueConfigs, name)
}

// AlterConfigs changes topic configs through Config.Topics. A nil value restores the default.
// Without configs, it returns the queue as PostgreSQL has it.
func (c Caller) AlterConfigs(ctx context.Context, name string, configs map[string]*string) (queentype.Queue, error) {
	q, err := c.currentQueueFor(ctx, AlterQueueConfigs, name)
	if err := cmp.Or(err, queentype.RefuseZeroRetention(configs)); err != nil || len(configs) == 0 {
		return q, err
	}
	if topics := c.service.cfg.Topics; topics != nil {
		return topics.Alter(ctx, &q, configs)
	}
	return queentype.Queue{}, errNoTopics
}

// CheckConfigs returns the result of AlterConfigs, and changes nothing.
func (c Caller) CheckConfigs(ctx context.Context, name string, configs map[string]*string) (queentype.Configured, error) {
	q, err := c.currentQueueFor(ctx, AlterQueueConfigs, name)
	if err := cmp.Or(err, queentype.RefuseZeroRetention(configs)); err != nil {
		return queentype.Configured{}, err
	}
	if c.service.cfg.Topics == nil {
		return queentype.Configured{}, errNoTopics
	}
	change := queentype.Configured{Queue: q, Before: q.Options}
	change.Queue.Options, err = c.service.cfg.Topics.CheckAlter(&q, configs)
	return change, err
}

func (c Caller) queueFor(ctx context.Context, a Action, name string) (queentype.Queue, error) {
	if err := c.Require(a, name, ""); err != nil {
		return queentype.Queue{}, err
	}
	found, err := c.engine.Queues(ctx, []queentype.QueueRef{{Name: name}})
	if err != nil {
		return queentype.Queue{}, err
	}
	return found[0].Queue, found[0].Err
}

// currentQueueFor is queueFor without the cache.
func (c Caller) currentQueueFor(ctx context.Context, a Action, name string) (queentype.Queue, error) {
	if err := c.Require(a, name, ""); err != nil {
		return queentype.Queue{}, err
	}
	return c.engine.CurrentQueue(ctx, name)
}

// FindID is reader.Reader.FindID.
func (c Caller) FindID(ctx context.Context, q queentype.IDQuery) (queentype.IDSearch, error) {
	if err := c.Require(ReadQueue, q.Queue, ""); err != nil {
		return queentype.IDSearch{}, err
	}
	return c.engine.FindID(ctx, q)
}
