package kafkawire

import (
	"context"
	"time"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/queen"
	"queenmq/queen/admin"
)

// Engine lists the calls that the server makes. A *queen.Engine implements it, and each of its services documents its
// methods. A method that may block takes a context or returns a value to wait on. No method uses protocol types.
type Engine interface {
	admin.Engine
	coordinator.Store

	Coordinator(group string) queen.Coordination
	TrustsPeerKey(fingerprint string) bool
	FeatureLevel() int32
	Term() context.Context
	Ready(ctx context.Context) error
	AwaitStandby(ctx context.Context) error

	CatalogVersion() int64
	TopicDefaults(ctx context.Context) (map[string]string, error)
	SetTopicDefaults(ctx context.Context, changes map[string]*queen.TopicDefault) error

	NewProducer(ctx context.Context) (queen.ProducerID, error)
	Append(ctx context.Context, items []queen.AppendItem) []*queen.Pending
	Read(ctx context.Context, r queen.ReadRequest) ([]queen.ReadAnswer, error)
	EpochEnds(ctx context.Context, qs []queen.EpochQuery) ([]queen.EpochAnswer, error)
	Sizes(ctx context.Context, refs []queen.PartitionRef) ([]queen.SizeAnswer, error)
	Producers(ctx context.Context, ref queen.PartitionRef) ([]queen.ActiveProducer, error)

	Groups(ctx context.Context) ([]string, error)
	HasPositions(ctx context.Context, group string) (bool, error)
	SubscribeKafkaGroup(ctx context.Context, group string, queues []queen.QueueRef) error
	CommitOffsets(ctx context.Context, group string, fence queen.Fence, cs []queen.Cursor) ([]queen.Cursor, error)
	FetchOffsets(ctx context.Context, group string, refs []queen.PartitionRef) ([]queen.Cursor, error)
	DeleteOffsets(ctx context.Context, group string, fence queen.Fence, refs []queen.PartitionRef) ([]error, error)
	DeleteGroup(ctx context.Context, group string, fence queen.Fence) error
	OldOffsets(ctx context.Context, age time.Duration, f func(group string) error) error
	GroupsSeen(ctx context.Context, ids []string, retention time.Duration) (err error)
	ExpireOffsets(ctx context.Context, group string, fence queen.Fence, x queen.Expiry) (int, error)
	FillOffsetsTopic(lists func(*queen.Queue) bool, describe func(records map[int64][]byte) []byte)

	GroupSettings(ctx context.Context, group string) (queen.GroupSettings, error)
	ConfiguredGroups(ctx context.Context) ([]string, error)
	ClassicSessionBounds(ctx context.Context) (low, high time.Duration, err error)
	GroupConfigBounds(ctx context.Context) (map[string]string, error)
	AlterGroupConfigBounds(ctx context.Context, c queen.GroupConfigChange) error

	InitTxnProducer(ctx context.Context, p queen.TxnProducer, timeout time.Duration) (queen.ProducerID, error)
	AddTxnPartitions(ctx context.Context, p queen.TxnProducer, refs []queen.PartitionRef) (serial int64, errs []error, err error)
	AddTxnGroup(ctx context.Context, p queen.TxnProducer, group string) (serial int64, err error)
	CommitTxnOffsets(ctx context.Context, p queen.TxnProducer, group string, under queen.Fence, cs []queen.Cursor, v2 bool) ([]queen.Cursor, error)
	FetchStableOffsets(ctx context.Context, group string, refs []queen.PartitionRef) ([]queen.Cursor, error)
	EndTxn(ctx context.Context, r queen.TxnEnd) (queen.TxnEnded, error)
	AbortTxn(ctx context.Context, producer queen.ProducerID, ref queen.PartitionRef) error
	DescribeTxn(ctx context.Context, transactionalID string) (queen.TxnInfo, error)
	ListTxns(ctx context.Context, f func(queen.TxnInfo) bool) error

	InitShareGroup(ctx context.Context, group string, topics []queen.QueueRef) error
	ShareGroups(ctx context.Context) ([]string, error)
	ShareFetch(ctx context.Context, r queen.ShareFetchRequest) (queen.ShareFetchResult, error)
	CloseShareSession(ctx context.Context, c queen.ShareConsumer, partitions []queen.PartitionRef) error
	ShareOffsets(ctx context.Context, group string, refs []queen.PartitionRef) ([]queen.ShareOffset, error)
	AlterShareOffsets(ctx context.Context, group string, fence queen.Fence, offsets []queen.ShareOffset) ([]error, error)
	DeleteShareOffsets(ctx context.Context, group string, fence queen.Fence, topics []queen.QueueRef) ([]error, error)
}
