package admin

import (
	"context"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// Engine lists the calls that operations make. [queen.Services] implements it, and each service documents its methods.
type Engine interface {
	Queues(ctx context.Context, refs []queentype.QueueRef) ([]queentype.QueueAnswer, error)
	CurrentQueue(ctx context.Context, name string) (queentype.Queue, error)
	AllQueues(ctx context.Context) ([]queentype.Queue, error)
	QueueExists(ctx context.Context, name string) (bool, error)
	CreateQueue(ctx context.Context, n queentype.NewQueue) (queentype.Queue, error)
	Reconfigure(ctx context.Context, name string, request queentype.OptionsPatch, derive func(*queentype.Queue) (queentype.OptionsPatch, error)) (queentype.Configured, error)
	PreviewRetention(ctx context.Context, queue int64, before, after *queentype.QueueOptions) (queentype.Deletion, error)
	AddPartitions(ctx context.Context, name string, count int, validate bool) (queentype.Queue, error)
	Inbound(ctx context.Context, name string) (queentype.Inbound, error)
	DeleteQueues(ctx context.Context, refs []queentype.QueueRef) []queentype.QueueAnswer

	Partitions(ctx context.Context, name string, from, limit int) (page []queentype.Partition, next int, err error)
	Offsets(ctx context.Context, qs []queentype.OffsetQuery) ([]queentype.OffsetAnswer, error)
	Fetch(ctx context.Context, r queentype.FetchRequest) ([]queentype.Fetched, error)
	FindID(ctx context.Context, q queentype.IDQuery) (queentype.IDSearch, error)
	NewestWrites(ctx context.Context, queue string, after []int64, limit int) (queentype.NewestWrites, error)
	GaplessEnds(ctx context.Context, ranges []store.OffsetRange) ([]int64, error)
	Truncate(ctx context.Context, ts []queentype.Truncation) []queentype.Truncated

	Count(ctx context.Context) (*queentype.Count, error)
	CountQueue(ctx context.Context, name string) (*queentype.Count, error)
	Lagging(ctx context.Context, age time.Duration) ([]queentype.PartitionLag, time.Time, error)
	LaggingWhere(ctx context.Context, age time.Duration, keep func(queue, group string) bool) ([]queentype.PartitionLag, time.Time, error)
	GroupPositions(ctx context.Context, q queentype.PositionsQuery) (*queentype.PositionsPage, error)
	IdleGroups(ctx context.Context) (store.IdleGroups, error)
	QueuesOfGroup(ctx context.Context, group string) ([]string, error)
	Seek(ctx context.Context, group, queueName, partitionName string, to queentype.SeekTo) ([]queentype.Sought, error)
	SeekPage(ctx context.Context, group, queueName string, from int, to queentype.SeekTo) (page []queentype.Sought, next int, err error)
	SetSubscription(ctx context.Context, group string, at time.Time) error
	IsShareGroup(ctx context.Context, group string) (bool, error)
	DeleteGroupOffsets(ctx context.Context, d queentype.GroupDeletion) error
	GroupConfigs(ctx context.Context, group string) (map[string]string, error)
	AlterGroupConfigs(ctx context.Context, group string, c queentype.GroupConfigChange) error

	DeadLetters(ctx context.Context, q queentype.DeadQuery) ([]queentype.DeadLetter, int, error)
	DeadLetterGroups(ctx context.Context, queue string) ([]string, error)
	PurgeDeadLetters(ctx context.Context, q queentype.DeadQuery) (int, error)
	PurgeDeadLetterPage(ctx context.Context, q queentype.DeadQuery, cursor string) (queentype.BulkStep, error)
	SelectDeadLetters(ctx context.Context, q queentype.DeadQuery) (queentype.BulkStep, error)
	ReplayDeadLetters(ctx context.Context, q queentype.DeadQuery) ([]queentype.Replayed, error)
	ReplayDeadLetterPage(ctx context.Context, q queentype.DeadQuery, cursor string) (queentype.ReplayPage, error)

	Job(ctx context.Context, ref queentype.JobRef) (queentype.Job, error)
	Jobs(ctx context.Context, q queentype.JobQuery) (queentype.JobPage, error)
	AwaitJob(ctx context.Context, ref queentype.JobRef, wait time.Duration) (queentype.Job, error)
	RetryJob(ctx context.Context, ref queentype.JobRef) (queentype.JobChange, error)
	CancelJob(ctx context.Context, ref queentype.JobRef) (queentype.JobChange, error)
	ChangeJobs(ctx context.Context, a queentype.JobAction) (queentype.BulkStep, error)
	PauseGroup(ctx context.Context, group, queue string, paused bool) (changed bool, err error)
	ConvertGroup(ctx context.Context, group, queue string, how queentype.Conversion) (changed bool, err error)

	Timers(ctx context.Context, ops []queentype.TimerOp) ([]queentype.TimerResult, error)
	Timer(ctx context.Context, queue, key string) (t queentype.PendingTimer, found bool, err error)
	ListTimers(ctx context.Context, queue, after string, limit int, failing bool, room *queentype.AnswerRoom) (page []queentype.PendingTimer, more bool, err error)
	TimerQueues(ctx context.Context, keep func(queue string) bool) ([]string, error)
	CountTimers(ctx context.Context, queues []string) ([]store.TimerCount, error)

	StartSink(ctx context.Context, s *store.SinkStart) (store.SinkStarted, error)
	ReportSink(ctx context.Context, r *store.SinkReport) error
	SinkOrder(ctx context.Context, topic, group string, partition, offset int64) (store.SinkOrder, error)
	WaitingSinks(ctx context.Context, topic string) []store.WaitingSink

	CheckMirror(ctx context.Context, s queentype.MirrorSpec) error
	BeginMirror(ctx context.Context, s queentype.MirrorSpec) error
	Import(ctx context.Context, items []queentype.ImportItem) ([]queentype.Imported, error)
	MirrorBatches(ctx context.Context, at queentype.PartitionRef, offset int64) (queentype.MirrorBatches, error)
	CopyMirrorGroup(ctx context.Context, p queentype.MirrorPosition) (store.MirrorGroupCopy, error)
	MirrorTransactions(ctx context.Context, list []store.MirrorTransaction) error
	ReportMirrors(ctx context.Context, reports []store.MirrorReport) error
	PromoteMirror(ctx context.Context, topic string, p store.Promotion) error
	Mirror(ctx context.Context, topic string) (queentype.MirrorState, error)
	Mirrors(ctx context.Context) ([]store.Mirror, []store.MirrorGroup, error)
}
