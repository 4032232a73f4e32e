package admin

import (
	"context"
	"time"

	"queenmq/queen"
)

// engine has every engine method that an operation calls. No field is nil: adapt fills the parts
// that Config.Engine lacks.
//
// A program's own engine provides a part only if it has all of its methods. So never add a method
// to a released part. Add a part, here and in adapt.
type engine struct {
	queueFinder
	queueLister
	queueProber
	configurer
	topicEngine
	queueDeleter
	batchDeleter
	truncater
	idFinder
	gaplessEngine
	lagEngine
	laggingFilter
	groupEngine
	pagedSeeker
	groupQueues
	groupDeleter
	groupConfigEngine
	deadLetterEngine
	deadLetterGroups
	pagedReplayer
	jobEngine
	holdEnder
	groupConverter
	timerEngine
	timerInspector
	timerQueueFilter
	inboundCounter
	mirrorEngine
	mirrorReader
	mirrorGroupCopier

	// These parts have names because they share methods with others.
	scans   scanEngine
	offsets offsetEngine
	purges  purgeEngine
}

type (
	queueFinder interface {
		Queues(ctx context.Context, refs []queen.QueueRef) ([]queen.QueueAnswer, error)
	}
	queueLister interface {
		AllQueues(ctx context.Context) ([]queen.Queue, error)
	}
	queueProber interface {
		QueueExists(ctx context.Context, name string) (bool, error)
	}
	configurer interface {
		Configure(ctx context.Context, name string, p queen.OptionsPatch) (queen.Configured, error)
	}
	topicEngine interface {
		CreateQueue(ctx context.Context, n queen.NewQueue) (queen.Queue, error)
		AddPartitions(ctx context.Context, name string, count int, validate bool) (queen.Queue, error)
	}
	queueDeleter interface {
		DeleteQueue(ctx context.Context, ref queen.QueueRef) (queen.Queue, error)
	}
	batchDeleter interface {
		DeleteQueues(ctx context.Context, refs []queen.QueueRef) []queen.QueueAnswer
	}
	truncater interface {
		Truncate(ctx context.Context, ts []queen.Truncation) []queen.Truncated
	}
	idFinder interface {
		FindID(ctx context.Context, q queen.IDQuery) (queen.IDSearch, error)
	}
	gaplessEngine interface {
		GaplessEnds(ctx context.Context, ranges []queen.OffsetRange) ([]int64, error)
	}
	lagEngine interface {
		Count(ctx context.Context) (*queen.Count, error)
		CountQueue(ctx context.Context, queue string) (*queen.Count, error)
		Lagging(ctx context.Context, age time.Duration) ([]queen.PartitionLag, time.Time, error)
		GroupPositions(ctx context.Context, q queen.PositionsQuery) (*queen.PositionsPage, error)
	}
	laggingFilter interface {
		LaggingWhere(ctx context.Context, age time.Duration, keep func(queue, group string) bool) ([]queen.PartitionLag, time.Time, error)
	}
	groupEngine interface {
		Seek(ctx context.Context, group, queue, partition string, to queen.SeekTo) ([]queen.Sought, error)
		SetSubscription(ctx context.Context, group string, at time.Time) error
		DeleteGroupFrom(ctx context.Context, group, queue string, subscriptions bool) error
	}
	pagedSeeker interface {
		SeekPage(ctx context.Context, group, queue string, from int, to queen.SeekTo) (page []queen.Sought, next int, err error)
	}
	groupQueues interface {
		QueuesOfGroup(ctx context.Context, group string) ([]string, error)
	}
	groupDeleter interface {
		IsShareGroup(ctx context.Context, id string) (bool, error)
		DeleteGroupOffsets(ctx context.Context, d queen.GroupDeletion) error
	}
	groupConfigEngine interface {
		GroupConfigs(ctx context.Context, id string) (map[string]string, error)
		AlterGroupConfigs(ctx context.Context, id string, c queen.GroupConfigChange) error
	}
	deadLetterEngine interface {
		DeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.DeadLetter, int, error)
		PurgeDeadLetters(ctx context.Context, q queen.DeadQuery) (int, error)
		ReplayDeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.Replayed, error)
	}
	deadLetterGroups interface {
		DeadLetterGroups(ctx context.Context, queue string) ([]string, error)
	}
	pagedReplayer interface {
		ReplayDeadLetterPage(ctx context.Context, q queen.DeadQuery, cursor string) (queen.ReplayPage, error)
	}
	jobEngine interface {
		Job(ctx context.Context, ref queen.JobRef) (queen.Job, error)
		Jobs(ctx context.Context, q queen.JobQuery) (queen.JobPage, error)
		RetryJob(ctx context.Context, ref queen.JobRef) (queen.JobChange, error)
		CancelJob(ctx context.Context, ref queen.JobRef) (queen.JobChange, error)
		PauseGroup(ctx context.Context, group, queue string, paused bool) (bool, error)
	}
	holdEnder interface {
		EndHolds(ctx context.Context, group, queue, cursor string, cancel bool) (int, string, error)
	}
	groupConverter interface {
		ConvertGroup(ctx context.Context, group, queue string) (bool, error)
	}
	timerEngine interface {
		Timers(ctx context.Context, ops []queen.TimerOp) ([]queen.TimerResult, error)
		Timer(ctx context.Context, queue, key string) (queen.PendingTimer, bool, error)
		ListTimers(ctx context.Context, queue, after string, limit int) ([]queen.PendingTimer, bool, error)
	}
	timerInspector interface {
		ListFailingTimers(ctx context.Context, queue, after string, limit int) ([]queen.PendingTimer, bool, error)
		TimerQueues(ctx context.Context) ([]string, error)
		CountTimers(ctx context.Context, queues []string) ([]queen.TimerCount, error)
	}
	inboundCounter interface {
		Inbound(ctx context.Context, name string) (queen.Inbound, error)
	}
	timerQueueFilter interface {
		TimerQueuesWhere(ctx context.Context, keep func(queue string) bool) ([]string, error)
	}
	mirrorEngine interface {
		CheckMirror(ctx context.Context, s queen.MirrorSpec) error
		BeginMirror(ctx context.Context, s queen.MirrorSpec) error
		Import(ctx context.Context, items []queen.ImportItem) ([]queen.Imported, error)
		MirrorOffsets(ctx context.Context, id string, share bool, offsets []queen.Cursor) (queen.MirrorGroup, error)
		MirrorTransactions(ctx context.Context, list []queen.MirrorTransaction) error
		ReportMirrors(ctx context.Context, reports []queen.MirrorReport) error
		PromoteMirror(ctx context.Context, topic string, p queen.Promotion) error
		Mirror(ctx context.Context, topic string) (queen.MirrorState, error)
		Mirrors(ctx context.Context) ([]queen.Mirror, []queen.MirrorGroup, error)
	}
	mirrorReader interface {
		MirrorBatches(ctx context.Context, at queen.PartitionRef, offset int64) (queen.MirrorBatches, error)
	}
	mirrorGroupCopier interface {
		CopyMirrorGroup(ctx context.Context, p queen.MirrorPosition) (queen.MirrorGroupCopy, error)
	}
	scanEngine interface {
		GroupPositions(ctx context.Context, q queen.PositionsQuery) (*queen.PositionsPage, error)
		Offsets(ctx context.Context, qs []queen.OffsetQuery) ([]queen.OffsetAnswer, error)
		Fetch(ctx context.Context, r queen.FetchRequest) ([]queen.Fetched, error)
	}
	offsetEngine interface {
		Partitions(ctx context.Context, queue string, from, limit int) (page []queen.Partition, next int, err error)
		GroupPositions(ctx context.Context, q queen.PositionsQuery) (*queen.PositionsPage, error)
		Offsets(ctx context.Context, qs []queen.OffsetQuery) ([]queen.OffsetAnswer, error)
	}
	purgeEngine interface {
		offsetEngine
		truncater
	}
)
