package kafkawire

import (
	"context"
	"time"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/queen"
)

// Engine is the part of queen.Engine that the Kafka server uses. A method that may block
// takes a context or returns a value to wait on. No method uses protocol types.
type Engine interface {
	// Cluster returns the live brokers, from memory.
	Cluster() queen.Cluster
	// Coordinator returns a group's coordinator, from memory. Writes for the group pass its
	// Fence, and fail with queen.ErrNotCoordinator once another broker has taken over.
	Coordinator(group string) queen.Coordination
	// Queues looks up queues in order. It checks the database before it reports
	// ErrUnknownQueue or ErrUnknownQueueID.
	Queues(ctx context.Context, refs []queen.QueueRef) ([]queen.QueueAnswer, error)
	// CatalogVersion changes when this broker learns of a change to queues or partitions. It
	// is read from memory.
	CatalogVersion() int64
	// AllQueues lists every queue, ordered by name.
	AllQueues(ctx context.Context) ([]queen.Queue, error)
	CreateQueue(ctx context.Context, q queen.NewQueue) (queen.Queue, error)
	// Configure applies a patch to a queue that exists (OptionsPatch.Existing).
	Configure(ctx context.Context, name string, p queen.OptionsPatch) (queen.Configured, error)
	// AddPartitions grows a queue to count partitions and returns it. With validate it only
	// checks the request.
	AddPartitions(ctx context.Context, name string, count int, validate bool) (queen.Queue, error)
	// Truncate deletes the oldest records of partitions and returns one result for each.
	Truncate(ctx context.Context, ts []queen.Truncation) []queen.Truncated
	DeleteQueue(ctx context.Context, ref queen.QueueRef) (queen.Queue, error)
	// Append starts the appends in order and returns one Pending per item. It blocks only at
	// the limit on bytes in flight.
	Append(ctx context.Context, items []queen.AppendItem) []*queen.Pending
	// Read returns one result per item, waiting for records as long as the request allows.
	Read(ctx context.Context, r queen.ReadRequest) ([]queen.ReadAnswer, error)
	Offsets(ctx context.Context, q []queen.OffsetQuery) ([]queen.OffsetAnswer, error)
	EpochEnds(ctx context.Context, q []queen.EpochQuery) ([]queen.EpochAnswer, error)
	NewProducer(ctx context.Context) (queen.ProducerID, error)
	// Sizes returns the size in bytes of each partition.
	Sizes(ctx context.Context, refs []queen.PartitionRef) ([]queen.SizeAnswer, error)
	// Producers lists the idempotent producers of a partition.
	Producers(ctx context.Context, ref queen.PartitionRef) ([]queen.ActiveProducer, error)
	// CommitOffsets commits offsets. Each result carries its own error.
	CommitOffsets(ctx context.Context, group string, fence queen.Fence, c []queen.Cursor) ([]queen.Cursor, error)
	// FetchOffsets reads committed offsets. Nil refs means all of the group's offsets.
	FetchOffsets(ctx context.Context, group string, refs []queen.PartitionRef) ([]queen.Cursor, error)
	// HasPositions reports whether a group has committed offsets.
	HasPositions(ctx context.Context, group string) (bool, error)
	// Groups lists the groups that have committed offsets, ordered by name.
	Groups(ctx context.Context) ([]string, error)
	// DeleteGroup deletes all committed offsets of a group.
	DeleteGroup(ctx context.Context, group string, fence queen.Fence) error
	// OldOffsets calls f for each group with an offset that a Kafka client committed at
	// least age ago.
	OldOffsets(ctx context.Context, age time.Duration, f func(group string) error) error
	// GroupsSeen records that groups have, or recently had, members.
	GroupsSeen(ctx context.Context, groups []string, retention time.Duration) error
	// ExpireOffsets deletes a group's expired offsets and returns their number.
	ExpireOffsets(ctx context.Context, group string, fence queen.Fence, x queen.Expiry) (int, error)
	// DeleteOffsets deletes committed offsets and returns one error per partition.
	DeleteOffsets(ctx context.Context, group string, fence queen.Fence, refs []queen.PartitionRef) ([]error, error)
}

// TopicDefaultsEngine is implemented by an Engine that stores cluster-wide topic
// defaults. With any other Engine, requests to alter broker configs are rejected.
type TopicDefaultsEngine interface {
	// TopicDefaults returns the defaults that are set, by topic config name.
	TopicDefaults(ctx context.Context) (map[string]string, error)
	// SetTopicDefaults changes defaults atomically. A nil entry removes a default.
	SetTopicDefaults(ctx context.Context, changes map[string]*queen.TopicDefault) error
}

// adaptedEngine is an Engine with the optional methods that the server calls. Those that the
// Engine lacks come from fallback.
type adaptedEngine struct {
	Engine
	groupSettingsReader
	sessionBoundsReader
	peerKeyChecker
	standbyWaiter
	groupSubscriber
	offsetsTopicFiller
	healthSource

	// Each is nil if the Engine does not implement it.
	defaults   TopicDefaultsEngine
	bounds     groupBoundsEngine
	groupStore coordinator.Store
}

type (
	// groupSettingsReader is the part of GroupConfigEngine that package admin does not call.
	groupSettingsReader interface {
		GroupSettings(ctx context.Context, group string) (queen.GroupSettings, error)
		ConfiguredGroups(ctx context.Context) ([]string, error)
	}
	// sessionBoundsReader knows the cluster's range of session timeouts.
	sessionBoundsReader interface {
		ClassicSessionBounds(ctx context.Context) (low, high time.Duration, err error)
	}
	// peerKeyChecker also knows the keys of draining brokers.
	peerKeyChecker interface {
		TrustsPeerKey(fingerprint string) bool
	}
	// standbyWaiter waits until earlier reads are replicated.
	standbyWaiter interface {
		AwaitStandby(ctx context.Context) error
	}
	// groupSubscriber records that a member of a group begins to read queues.
	groupSubscriber interface {
		SubscribeKafkaGroup(ctx context.Context, group string, queues []queen.QueueRef) error
	}
	// offsetsTopicFiller writes the records of offsetsTopic.
	offsetsTopicFiller interface {
		FillOffsetsTopic(lists func(*queen.Queue) bool, describe func(records map[int64][]byte) []byte)
	}
	// healthSource follows the broker's health state. Ready also reloads the membership.
	healthSource interface {
		Term() context.Context
		Ready(ctx context.Context) error
	}
)

var _ interface {
	Engine
	TransactionEngine
	ShareEngine
	TopicDefaultsEngine
	GroupConfigEngine
	groupBoundsEngine
	sessionBoundsReader
	peerKeyChecker
	standbyWaiter
	groupSubscriber
	offsetsTopicFiller
	healthSource
	coordinator.Store
} = (*queen.Engine)(nil)

// adapt resolves the optional methods of an engine, so that no handler needs a type assertion.
// Transactions and share groups are nil if the engine lacks them, and are then not advertised.
func adapt(given Engine) (e adaptedEngine, txns TransactionEngine, shares ShareEngine) {
	e = adaptedEngine{
		Engine: given, groupSettingsReader: fallback{}, sessionBoundsReader: fallback{},
		peerKeyChecker: fallback{}, standbyWaiter: fallback{}, groupSubscriber: fallback{}, offsetsTopicFiller: fallback{}, healthSource: fallback{},
	}
	if part, ok := given.(GroupConfigEngine); ok {
		e.groupSettingsReader = part
	}
	if part, ok := given.(sessionBoundsReader); ok {
		e.sessionBoundsReader = part
	}
	if part, ok := given.(peerKeyChecker); ok {
		e.peerKeyChecker = part
	}
	if part, ok := given.(standbyWaiter); ok {
		e.standbyWaiter = part
	}
	if part, ok := given.(groupSubscriber); ok {
		e.groupSubscriber = part
	}
	if part, ok := given.(offsetsTopicFiller); ok {
		e.offsetsTopicFiller = part
	}
	if part, ok := given.(healthSource); ok {
		e.healthSource = part
	}
	e.defaults, _ = given.(TopicDefaultsEngine)
	e.bounds, _ = given.(groupBoundsEngine)
	e.groupStore, _ = given.(coordinator.Store)
	txns, _ = given.(TransactionEngine)
	shares, _ = given.(ShareEngine)
	return e, txns, shares
}

// fallback has no group configs, no keys of draining brokers, no standby and no subscriptions. It leaves offsetsTopic
// empty, and is always healthy.
type fallback struct{}

func (fallback) GroupSettings(context.Context, string) (queen.GroupSettings, error) {
	return queen.DefaultGroupSettings(), nil
}

func (fallback) ClassicSessionBounds(context.Context) (low, high time.Duration, err error) {
	return 0, 0, nil
}

func (fallback) ConfiguredGroups(context.Context) ([]string, error) { return nil, nil }
func (fallback) Term() context.Context                              { return context.Background() } //nolint:forbidigo // a term belongs to no caller
func (fallback) Ready(context.Context) error                        { return nil }
func (fallback) TrustsPeerKey(string) bool                          { return false }
func (fallback) AwaitStandby(context.Context) error                 { return nil }

func (fallback) SubscribeKafkaGroup(context.Context, string, []queen.QueueRef) error     { return nil }
func (fallback) FillOffsetsTopic(func(*queen.Queue) bool, func(map[int64][]byte) []byte) {}
