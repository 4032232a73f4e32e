package admin

import (
	"context"
	"time"

	"queenmq/queen"
)

// Engine lists the calls that operations make. [queen.Services] implements it, and each service documents its methods.
type Engine interface {
	Queues(ctx context.Context, refs []queen.QueueRef) ([]queen.QueueAnswer, error)
	CurrentQueue(ctx context.Context, name string) (queen.Queue, error)
	AllQueues(ctx context.Context) ([]queen.Queue, error)
	QueueExists(ctx context.Context, name string) (bool, error)
	CreateQueue(ctx context.Context, n queen.NewQueue) (queen.Queue, error)
	Reconfigure(ctx context.Context, name string, request queen.OptionsPatch, derive func(*queen.Queue) (queen.OptionsPatch, error)) (queen.Configured, error)
	AddPartitions(ctx context.Context, name string, count int, validate bool) (queen.Queue, error)
	Inbound(ctx context.Context, name string) (queen.Inbound, error)
	DeleteQueues(ctx context.Context, refs []queen.QueueRef) []queen.QueueAnswer

	Partitions(ctx context.Context, name string, from, limit int) (page []queen.Partition, next int, err error)
	Offsets(ctx context.Context, qs []queen.OffsetQuery) ([]queen.OffsetAnswer, error)
	Fetch(ctx context.Context, r queen.FetchRequest) ([]queen.Fetched, error)
	FindID(ctx context.Context, q queen.IDQuery) (queen.IDSearch, error)
	GaplessEnds(ctx context.Context, ranges []queen.OffsetRange) ([]int64, error)
	Truncate(ctx context.Context, ts []queen.Truncation) []queen.Truncated

	Count(ctx context.Context) (*queen.Count, error)
	CountQueue(ctx context.Context, name string) (*queen.Count, error)
	Lagging(ctx context.Context, age time.Duration) ([]queen.PartitionLag, time.Time, error)
	LaggingWhere(ctx context.Context, age time.Duration, keep func(queue, group string) bool) ([]queen.PartitionLag, time.Time, error)
	GroupPositions(ctx context.Context, q queen.PositionsQuery) (*queen.PositionsPage, error)
	QueuesOfGroup(ctx context.Context, group string) ([]string, error)
	Seek(ctx context.Context, group, queueName, partitionName string, to queen.SeekTo) ([]queen.Sought, error)
	SeekPage(ctx context.Context, group, queueName string, from int, to queen.SeekTo) (page []queen.Sought, next int, err error)
	SetSubscription(ctx context.Context, group string, at time.Time) error
	IsShareGroup(ctx context.Context, group string) (bool, error)
	DeleteGroupOffsets(ctx context.Context, d queen.GroupDeletion) error
	GroupConfigs(ctx context.Context, group string) (map[string]string, error)
	AlterGroupConfigs(ctx context.Context, group string, c queen.GroupConfigChange) error

	DeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.DeadLetter, int, error)
	DeadLetterGroups(ctx context.Context, queue string) ([]string, error)
	PurgeDeadLetters(ctx context.Context, q queen.DeadQuery) (int, error)
	ReplayDeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.Replayed, error)
	ReplayDeadLetterPage(ctx context.Context, q queen.DeadQuery, cursor string) (queen.ReplayPage, error)

	Job(ctx context.Context, ref queen.JobRef) (queen.Job, error)
	Jobs(ctx context.Context, q queen.JobQuery) (queen.JobPage, error)
	RetryJob(ctx context.Context, ref queen.JobRef) (queen.JobChange, error)
	CancelJob(ctx context.Context, ref queen.JobRef) (queen.JobChange, error)
	EndHolds(ctx context.Context, group, queue, cursor string, cancel bool) (changed int, next string, err error)
	PauseGroup(ctx context.Context, group, queue string, paused bool) (changed bool, err error)
	ConvertGroup(ctx context.Context, group, queue string, pause bool) (changed bool, err error)

	Timers(ctx context.Context, ops []queen.TimerOp) ([]queen.TimerResult, error)
	Timer(ctx context.Context, queue, key string) (t queen.PendingTimer, found bool, err error)
	ListTimers(ctx context.Context, queue, after string, limit int, failing bool) (page []queen.PendingTimer, more bool, err error)
	TimerQueues(ctx context.Context, keep func(queue string) bool) ([]string, error)
	CountTimers(ctx context.Context, queues []string) ([]queen.TimerCount, error)

	CheckMirror(ctx context.Context, s queen.MirrorSpec) error
	BeginMirror(ctx context.Context, s queen.MirrorSpec) error
	Import(ctx context.Context, items []queen.ImportItem) ([]queen.Imported, error)
	MirrorBatches(ctx context.Context, at queen.PartitionRef, offset int64) (queen.MirrorBatches, error)
	CopyMirrorGroup(ctx context.Context, p queen.MirrorPosition) (queen.MirrorGroupCopy, error)
	MirrorTransactions(ctx context.Context, list []queen.MirrorTransaction) error
	ReportMirrors(ctx context.Context, reports []queen.MirrorReport) error
	PromoteMirror(ctx context.Context, topic string, p queen.Promotion) error
	Mirror(ctx context.Context, topic string) (queen.MirrorState, error)
	Mirrors(ctx context.Context) ([]queen.Mirror, []queen.MirrorGroup, error)
}
