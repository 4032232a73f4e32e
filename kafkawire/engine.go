package kafkawire

import (
	"context"
	"time"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Engine lists the calls that the server makes. A *queen.Engine implements it, and each of its services documents its
// methods. A method that may block takes a context or returns a value to wait on. No method uses protocol types.
type Engine interface {
	admin.Engine
	coordinator.Store

	Coordinator(group string) queentype.Coordination
	TrustsPeerKey(fingerprint string) bool
	FeatureLevel() int32
	Term() context.Context
	Ready(ctx context.Context) error
	AwaitStandby(ctx context.Context) error

	CatalogVersion() int64
	TopicDefaults(ctx context.Context) (map[string]string, error)
	SetTopicDefaults(ctx context.Context, changes map[string]*queentype.TopicDefault) error

	NewProducer(ctx context.Context) (queentype.ProducerID, error)
	Append(ctx context.Context, items []queentype.AppendItem) []*queentype.Pending
	Read(ctx context.Context, r queentype.ReadRequest) ([]queentype.ReadAnswer, error)
	EpochEnds(ctx context.Context, qs []queentype.EpochQuery) ([]queentype.EpochAnswer, error)
	Sizes(ctx context.Context, refs []queentype.PartitionRef) ([]queentype.SizeAnswer, error)
	Producers(ctx context.Context, ref queentype.PartitionRef) ([]queentype.ActiveProducer, error)

	Groups(ctx context.Context) ([]string, error)
	HasPositions(ctx context.Context, group string) (bool, error)
	SubscribeKafkaGroup(ctx context.Context, group string, queues []queentype.QueueRef) error
	CommitOffsets(ctx context.Context, group string, fence store.Fence, cs []queentype.Cursor) ([]queentype.Cursor, error)
	FetchOffsets(ctx context.Context, group string, refs []queentype.PartitionRef) ([]queentype.Cursor, error)
	DeleteOffsets(ctx context.Context, group string, fence store.Fence, refs []queentype.PartitionRef) ([]error, error)
	DeleteGroup(ctx context.Context, group string, fence store.Fence) error
	OldOffsets(ctx context.Context, age time.Duration, f func(group string) error) error
	GroupsSeen(ctx context.Context, ids []string, retention time.Duration) (err error)
	ExpireOffsets(ctx context.Context, group string, fence store.Fence, x queentype.Expiry) (int, error)
	FillOffsetsTopic(lists func(*queentype.Queue) bool, describe func(records map[int64][]byte) []byte)

	GroupSettings(ctx context.Context, group string) (queentype.GroupSettings, error)
	ConfiguredGroups(ctx context.Context) ([]string, error)
	ClassicSessionBounds(ctx context.Context) (low, high time.Duration, err error)
	GroupConfigBounds(ctx context.Context) (map[string]string, error)
	AlterGroupConfigBounds(ctx context.Context, c queentype.GroupConfigChange) error

	InitTxnProducer(ctx context.Context, p queentype.TxnProducer, timeout time.Duration) (queentype.ProducerID, error)
	AddTxnPartitions(ctx context.Context, p queentype.TxnProducer, refs []queentype.PartitionRef) (serial int64, errs []error, err error)
	AddTxnGroup(ctx context.Context, p queentype.TxnProducer, group string) (serial int64, err error)
	CommitTxnOffsets(ctx context.Context, p queentype.TxnProducer, group string, under store.Fence, cs []queentype.Cursor, v2 bool) ([]queentype.Cursor, error)
	FetchStableOffsets(ctx context.Context, group string, refs []queentype.PartitionRef) ([]queentype.Cursor, error)
	EndTxn(ctx context.Context, r queentype.TxnEnd) (queentype.TxnEnded, error)
	AbortTxn(ctx context.Context, producer queentype.ProducerID, ref queentype.PartitionRef) error
	DescribeTxn(ctx context.Context, transactionalID string) (queentype.TxnInfo, error)
	ListTxns(ctx context.Context, f func(queentype.TxnInfo) bool) error

	InitShareGroup(ctx context.Context, group string, topics []queentype.QueueRef) error
	ShareGroups(ctx context.Context) ([]string, error)
	ShareFetch(ctx context.Context, r queentype.ShareFetchRequest) (queentype.ShareFetchResult, error)
	CloseShareSession(ctx context.Context, c queentype.ShareConsumer, partitions []queentype.PartitionRef) error
	ShareOffsets(ctx context.Context, group string, refs []queentype.PartitionRef) ([]queentype.ShareOffset, error)
	AlterShareOffsets(ctx context.Context, group string, fence store.Fence, offsets []queentype.ShareOffset) ([]error, error)
	DeleteShareOffsets(ctx context.Context, group string, fence store.Fence, topics []queentype.QueueRef) ([]error, error)
}
