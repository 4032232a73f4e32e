package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// SourceTopic is a topic of the Kafka cluster that is copied.
type SourceTopic struct {
	Name       string
	Source     store.MirrorSource
	Partitions int
	Configs    []SourceConfig // the effective values
}

// SourceConfig is a config of a SourceTopic.
type SourceConfig struct {
	Name, Value string
	Explicit    bool // it is set on the topic, and not a broker default
}

// ConfigNote says why a config is not copied, or that it has no effect.
type ConfigNote struct {
	SourceConfig
	Reason string
}

// SyncMirror creates a mirrored topic, takes over an empty one, or brings a mirror's partitions and
// configs up to date. A conflict changes nothing. With validate it only checks, and the state is
// empty unless the topic is or was mirrored.
//
// A config is applied when it first appears or changes at the source. So a change made here lasts.
func (c Caller) SyncMirror(ctx context.Context, t SourceTopic, validate bool) (queentype.MirrorState, []ConfigNote, error) {
	err := c.Require(Mirror, "", "")
	topics := c.service.cfg.Topics
	if err == nil && topics == nil {
		err = errNoTopics
	}
	if err != nil {
		return queentype.MirrorState{}, nil, err
	}
	trusted := New(Config{Engine: c.engine, PartitionsMax: topics.PartitionsMax()})
	s := mirrorSync{
		engine: c.engine, topics: topics, trusted: trusted.As(ctx, nil),
		spec: queentype.MirrorSpec{Topic: t.Name, Source: t.Source, Partitions: t.Partitions, Configs: map[string]string{}},
	}
	if err := cmp.Or(checkTopicName(t.Name), checkMirrorSource(t.Source), s.trusted.checkPartitions(t.Partitions), s.review(t.Configs)); err != nil {
		return queentype.MirrorState{}, nil, err
	}
	state, err := s.run(ctx, validate)
	return state, s.notes, err
}

// mirrorSync is one call of SyncMirror. Each step is idempotent, so a later call completes one that
// was interrupted.
type mirrorSync struct {
	engine  Engine
	topics  Topics
	trusted Caller
	spec    queentype.MirrorSpec
	configs []SourceConfig // those to copy
	notes   []ConfigNote
}

func (s *mirrorSync) review(configs []SourceConfig) error {
	for _, config := range configs {
		copied, note, err := s.topics.ReviewConfig(config)
		if err != nil {
			return fmt.Errorf("%w: %q has a config that cannot be applied here; change it on the source: %w", queentype.ErrMirrorConflict, s.spec.Topic, err)
		}
		if note != "" {
			s.notes = append(s.notes, ConfigNote{config, note})
		}
		if copied {
			s.configs, s.spec.Configs[config.Name] = append(s.configs, config), config.Value
		}
	}
	return nil
}

func (s *mirrorSync) run(ctx context.Context, validate bool) (queentype.MirrorState, error) {
	state, exists, err := s.check(ctx)
	if err != nil || validate || state.PromotedAt != nil {
		return state, err
	}
	if !exists {
		_, err = s.create(ctx, false)
	}
	if errors.Is(err, queentype.ErrQueueExists) { // by a second mirror or a client
		state, _, err = s.check(ctx)
	}
	if err != nil || state.PromotedAt != nil {
		return state, err
	}
	if err := s.applyConfigs(ctx, state.Configs); err != nil {
		return state, err
	}
	if err := s.engine.BeginMirror(ctx, s.spec); err != nil {
		return state, err
	}
	return s.engine.Mirror(ctx, s.spec.Topic)
}

// check returns the refusal that a later step would, before the first step creates or changes the
// topic. The state is empty unless the topic is or was mirrored.
func (s *mirrorSync) check(ctx context.Context) (state queentype.MirrorState, exists bool, err error) {
	err = s.engine.CheckMirror(ctx, s.spec)
	if errors.Is(err, queentype.ErrUnknownQueue) {
		q, createErr := s.create(ctx, true)
		if createErr == nil {
			return state, false, s.checkConfigs(&q, nil)
		}
		if !errors.Is(createErr, queentype.ErrQueueExists) {
			return state, false, createErr
		}
		err = s.engine.CheckMirror(ctx, s.spec) // a second mirror or a client has created it
	}
	if err != nil {
		return state, true, err
	}
	state, err = s.engine.Mirror(ctx, s.spec.Topic)
	if errors.Is(err, queentype.ErrUnknownQueue) {
		err = nil
	}
	if err != nil || state.PromotedAt != nil {
		return state, true, err
	}
	q, err := s.trusted.Queue(ctx, s.spec.Topic)
	if err != nil {
		return state, true, err
	}
	return state, true, s.checkConfigs(&q, state.Configs)
}

func (s *mirrorSync) create(ctx context.Context, validate bool) (queentype.Queue, error) {
	return s.trusted.CreateQueue(ctx, NewTopic{NewQueue: queentype.NewQueue{
		Name: s.spec.Topic, Partitions: s.spec.Partitions, Options: queentype.TopicOptions(), Validate: validate,
	}})
}

// changes returns the configs that differ from those applied before.
func (s *mirrorSync) changes(q *queentype.Queue, applied map[string]string) map[string]*string {
	current, _ := s.topics.Configs(q)
	changes := map[string]*string{}
	for _, c := range s.configs {
		if before, ok := applied[c.Name]; ok && before != c.Value || !ok && (c.Explicit || current[c.Name] != c.Value) {
			changes[c.Name] = &c.Value
		}
	}
	return changes
}

func (s *mirrorSync) checkConfigs(q *queentype.Queue, applied map[string]string) error {
	changes := s.changes(q, applied)
	if len(changes) == 0 {
		return nil
	}
	_, refusal := s.topics.CheckAlter(q, changes)
	return s.configConflict(refusal)
}

func (s *mirrorSync) applyConfigs(ctx context.Context, applied map[string]string) error {
	q, err := s.trusted.Queue(ctx, s.spec.Topic)
	if err != nil {
		return err
	}
	if changes := s.changes(&q, applied); len(changes) > 0 {
		_, err = s.topics.Alter(ctx, &q, changes)
	}
	return s.configConflict(err)
}

func (s *mirrorSync) configConflict(err error) error {
	if errors.Is(err, queentype.ErrInvalidConfig) {
		return fmt.Errorf("%w: %q cannot take the source's configs: %w", queentype.ErrMirrorConflict, s.spec.Topic, err)
	}
	return err
}
