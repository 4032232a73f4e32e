package kafkawire

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/topicconfig"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// TopicAdmin lets other APIs manage topics with the names, limits and configs of the Kafka
// API. Config values may also have units, as in retention.ms=7d. It checks no permissions.
type TopicAdmin struct{ srv *Server }

// Topics returns the server's TopicAdmin.
func (s *Server) Topics() TopicAdmin { return TopicAdmin{s} }

// Create creates a topic. A partition count of 0 selects Config.DefaultPartitions.
func (a TopicAdmin) Create(ctx context.Context, name string, partitions int, configs map[string]*string) (queentype.Queue, error) {
	t := admin.NewTopic{NewQueue: queentype.NewQueue{Name: name, Partitions: cmp.Or(partitions, a.srv.cfg.DefaultPartitions)}}
	t.Options, t.OptionsErr = a.Options(configs)
	return a.srv.trusted.CreateQueue(ctx, t)
}

// Options returns the options of a new topic with these configs. The zero TopicAdmin can call it.
func (TopicAdmin) Options(configs map[string]*string) (queentype.QueueOptions, error) {
	changes, err := topicconfig.ParseChanges(configs)
	if err != nil {
		return queentype.QueueOptions{}, err
	}
	var given []kmsg.CreateTopicsRequestTopicConfig
	for _, c := range changes {
		if c.Value != nil {
			given = append(given, kmsg.CreateTopicsRequestTopicConfig{Name: c.Name, Value: c.Value})
		}
	}
	return topicconfig.NewTopic(given)
}

// Grow raises a topic's partition count to total.
func (a TopicAdmin) Grow(ctx context.Context, name string, total int) (queentype.Queue, error) {
	return a.srv.trusted.AddPartitions(ctx, name, total, false)
}

// Configs returns all topic configs of a queue, and the names of those set on it.
func (TopicAdmin) Configs(q *queentype.Queue) (values map[string]string, overridden []string) {
	return topicconfig.Values(q)
}

// Alter changes topic configs. A nil value restores the default.
func (a TopicAdmin) Alter(ctx context.Context, q *queentype.Queue, configs map[string]*string) (queentype.Queue, error) {
	configured, err := a.srv.trusted.Reconfigure(ctx, q.Name, func(current *queentype.Queue) (queentype.OptionsPatch, error) { return patchOf(current, configs) })
	return configured.Queue, err
}

// CheckAlter returns the options that Alter would store, or the error with which it would refuse the configs. The topic need not exist.
func (TopicAdmin) CheckAlter(q *queentype.Queue, configs map[string]*string) (queentype.QueueOptions, error) {
	patch, err := patchOf(q, configs)
	if err != nil {
		return queentype.QueueOptions{}, err
	}
	options := patch.Apply(q.Options, queentype.TopicOptions())
	return options, options.Validate()
}

func patchOf(q *queentype.Queue, configs map[string]*string) (queentype.OptionsPatch, error) {
	changes, err := topicconfig.ParseChanges(configs)
	if err != nil {
		return queentype.OptionsPatch{}, err
	}
	return topicconfig.Alter(q, changes, false)
}

// ReviewConfig reports whether a config of another cluster's topic can be copied, and what a user
// should know about it. It returns an error for a value that would matter and cannot be applied.
func (TopicAdmin) ReviewConfig(c admin.SourceConfig) (copied bool, note string, err error) {
	return topicconfig.Review(c)
}

// PartitionsMax returns the limit on the partitions of a topic.
func (a TopicAdmin) PartitionsMax() int { return a.srv.cfg.PartitionsMax }
