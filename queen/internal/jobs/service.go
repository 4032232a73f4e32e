package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/outbox"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/share"
	"queenmq/queen/internal/timer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ControlConfig configures a Control.
type ControlConfig struct {
	DB          *store.DB
	Retrier     *dbcall.Retrier
	Catalog     *catalog.Catalog
	Reader      *reader.Reader
	Responses   *reader.ResponseBudget
	Shares      *share.RecordLocks
	DeadLetters *DeadLetterQueue
	Outbox      *outbox.Service
	Timers      *timer.Scheduler
	// OnChange reports that a group may have messages available in a partition, or has finished some.
	OnChange func(group string, p *catalog.Partition)
	OnResume func(group string)
}

// Control serves the operations on jobs.
type Control struct {
	cfg   ControlConfig
	waits *waits
}

// NewControl returns a Control. Start [Control.RunWaits] in a goroutine.
func NewControl(cfg ControlConfig) *Control {
	return &Control{cfg, &waits{added: make(chan struct{}, 1), jobs: map[jobAt]*watchedJob{}}}
}

// scope is a group in a queue.
type scope struct {
	*Control
	store.GroupQueue // with the group's stored name
	store.JobGroup
	queue *catalog.Queue
}

// open looks a group up. It must read the queue, except that the default group stands for the first
// consumers of a queue that has none yet and names none. A group in workerGroups need not have started either.
func (svc *Control) open(ctx context.Context, group, queue string) (*scope, error) {
	stored, err := queentype.StoredHTTPGroup(group)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(queentype.ValidateName("queue", queue), svc.cfg.Catalog.SyncDeletions(ctx)); err != nil {
		return nil, err
	}
	q, err := svc.cfg.Catalog.Queue(ctx, queentype.QueueRef{Name: queue})
	if err != nil {
		return nil, err
	}
	s := &scope{Control: svc, GroupQueue: store.GroupQueue{Queue: q.ID, Group: stored}, queue: q}
	s.JobGroup, err = svc.cfg.DB.JobGroup(ctx, s.GroupQueue, cluster.KafkaGroup(stored))
	if errors.Is(err, store.ErrNotFound) {
		return nil, catalog.UnknownQueueError(queentype.QueueRef{Name: queue})
	}
	if err != nil {
		return nil, dbcall.Wrap("find a group", err)
	}
	workers := q.Describe().Options.WorkerGroups
	named := slices.Contains(workers, s.groupName())
	if s.Kind == "" && !s.Offsets && !named && (s.Others || len(workers) > 0 || stored != queentype.DefaultGroup) {
		return nil, s.unknownGroup()
	}
	return s, nil
}

// groupName returns the group's name in the engine's API.
func (s *scope) groupName() string { return queentype.DisplayGroup(s.Group) }

func (s *scope) unknownGroup() error { return unknownGroupError(s.Group, s.queue.Name()) }

// unknownGroupError takes the group's stored name.
func unknownGroupError(group, queue string) error {
	if group == queentype.DefaultGroup {
		return fmt.Errorf("%w: the default group does not read queue %q; name one of its groups", queentype.ErrUnknownGroup, queue)
	}
	return fmt.Errorf("%w: %q does not read queue %q; a group exists from its first pop or seek",
		queentype.ErrUnknownGroup, queentype.DisplayGroup(group), queue)
}

// requireBrokerDelivery refuses a Kafka consumer group, whose members would not notice a change.
func (s *scope) requireBrokerDelivery(instead string) error {
	if s.Kafka {
		return fmt.Errorf("%w: %q is a Kafka consumer group, whose consumers decide what they read; %s", queentype.ErrGroupType, s.groupName(), instead)
	}
	return nil
}

// subscribe creates a missing subscription. As after a seek, the group gets all stored messages, and its first pop decides its order.
func (s *scope) subscribe(ctx context.Context) error {
	if s.Kind != "" {
		return nil
	}
	if !s.Offsets && s.Group != queentype.DefaultGroup && s.queue.Describe().Fixed { // a topic's workers may be Kafka consumers
		return s.unknownGroup()
	}
	return dbcall.Wrap("subscribe", s.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		s.Kind, err = s.cfg.DB.AddGroup(ctx, s.GroupQueue, cluster.KafkaGroup(s.Group))
		return err
	}))
}

// writeError translates the error of a write that needs the subscription.
func (s *scope) writeError(verb string, err error) error {
	if errors.Is(err, store.ErrNotFound) {
		return s.unknownGroup()
	}
	return dbcall.Wrap(verb, err)
}
