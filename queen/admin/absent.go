package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/queen"
)

var errUnsupported = fmt.Errorf("%w: this server's engine does not support the operation", ErrNotServed)

// absent replaces a part that the engine lacks and that has no fallback. Every method fails.
type absent struct{}

// unsupported returns errUnsupported for an absent part. Only an operation that has other checks
// before its engine call needs it, because this error takes precedence over theirs.
func unsupported(part any) error {
	if part == (absent{}) {
		return errUnsupported
	}
	return nil
}

func (absent) Truncate(_ context.Context, ts []queen.Truncation) []queen.Truncated {
	return slices.Repeat([]queen.Truncated{failedTruncation(errUnsupported)}, len(ts))
}

func (absent) Queues(context.Context, []queen.QueueRef) ([]queen.QueueAnswer, error) {
	return nil, errUnsupported
}

func (absent) AllQueues(context.Context) ([]queen.Queue, error) { return nil, errUnsupported }

func (absent) Configure(context.Context, string, queen.OptionsPatch) (queen.Configured, error) {
	return queen.Configured{}, errUnsupported
}

func (absent) CreateQueue(context.Context, queen.NewQueue) (queen.Queue, error) {
	return queen.Queue{}, errUnsupported
}

func (absent) AddPartitions(context.Context, string, int, bool) (queen.Queue, error) {
	return queen.Queue{}, errUnsupported
}

func (absent) DeleteQueue(context.Context, queen.QueueRef) (queen.Queue, error) {
	return queen.Queue{}, errUnsupported
}

func (absent) FindID(context.Context, queen.IDQuery) (queen.IDSearch, error) {
	return queen.IDSearch{}, errUnsupported
}

func (absent) Count(context.Context) (*queen.Count, error) { return nil, errUnsupported }

func (absent) CountQueue(context.Context, string) (*queen.Count, error) { return nil, errUnsupported }

func (absent) Lagging(context.Context, time.Duration) ([]queen.PartitionLag, time.Time, error) {
	return nil, time.Time{}, errUnsupported
}

func (absent) GroupPositions(context.Context, queen.PositionsQuery) (*queen.PositionsPage, error) {
	return nil, errUnsupported
}

func (absent) Seek(context.Context, string, string, string, queen.SeekTo) ([]queen.Sought, error) {
	return nil, errUnsupported
}

func (absent) SetSubscription(context.Context, string, time.Time) error { return errUnsupported }

func (absent) DeleteGroupFrom(context.Context, string, string, bool) error { return errUnsupported }

func (absent) QueuesOfGroup(context.Context, string) ([]string, error) { return nil, errUnsupported }

func (absent) IsShareGroup(context.Context, string) (bool, error) { return false, errUnsupported }

func (absent) DeleteGroupOffsets(context.Context, queen.GroupDeletion) error { return errUnsupported }

func (absent) DeadLetters(context.Context, queen.DeadQuery) ([]queen.DeadLetter, int, error) {
	return nil, 0, errUnsupported
}

func (absent) PurgeDeadLetters(context.Context, queen.DeadQuery) (int, error) {
	return 0, errUnsupported
}

func (absent) ReplayDeadLetters(context.Context, queen.DeadQuery) ([]queen.Replayed, error) {
	return nil, errUnsupported
}

func (absent) DeadLetterGroups(context.Context, string) ([]string, error) { return nil, errUnsupported }

func (absent) Timers(context.Context, []queen.TimerOp) ([]queen.TimerResult, error) {
	return nil, errUnsupported
}

func (absent) Timer(context.Context, string, string) (queen.PendingTimer, bool, error) {
	return queen.PendingTimer{}, false, errUnsupported
}

func (absent) ListTimers(context.Context, string, string, int) ([]queen.PendingTimer, bool, error) {
	return nil, false, errUnsupported
}

func (absent) ListFailingTimers(context.Context, string, string, int) ([]queen.PendingTimer, bool, error) {
	return nil, false, errUnsupported
}

func (absent) TimerQueues(context.Context) ([]string, error) { return nil, errUnsupported }

func (absent) CountTimers(context.Context, []string) ([]queen.TimerCount, error) {
	return nil, errUnsupported
}

func (absent) Inbound(context.Context, string) (queen.Inbound, error) {
	return queen.Inbound{}, errUnsupported
}

func (absent) CheckMirror(context.Context, queen.MirrorSpec) error { return errUnsupported }

func (absent) BeginMirror(context.Context, queen.MirrorSpec) error { return errUnsupported }

func (absent) Import(context.Context, []queen.ImportItem) ([]queen.Imported, error) {
	return nil, errUnsupported
}

func (absent) MirrorOffsets(context.Context, string, bool, []queen.Cursor) (queen.MirrorGroup, error) {
	return queen.MirrorGroup{}, errUnsupported
}

func (absent) MirrorTransactions(context.Context, []queen.MirrorTransaction) error {
	return errUnsupported
}

func (absent) ReportMirrors(context.Context, []queen.MirrorReport) error { return errUnsupported }

func (absent) PromoteMirror(context.Context, string, queen.Promotion) error { return errUnsupported }

func (absent) Mirror(context.Context, string) (queen.MirrorState, error) {
	return queen.MirrorState{}, errUnsupported
}

func (absent) Mirrors(context.Context) ([]queen.Mirror, []queen.MirrorGroup, error) {
	return nil, nil, errUnsupported
}

func (absent) MirrorBatches(context.Context, queen.PartitionRef, int64) (queen.MirrorBatches, error) {
	return queen.MirrorBatches{}, errUnsupported
}

func (absent) Offsets(context.Context, []queen.OffsetQuery) ([]queen.OffsetAnswer, error) {
	return nil, errUnsupported
}

func (absent) Fetch(context.Context, queen.FetchRequest) ([]queen.Fetched, error) {
	return nil, errUnsupported
}

func (absent) Partitions(context.Context, string, int, int) ([]queen.Partition, int, error) {
	return nil, 0, errUnsupported
}

func (absent) Job(context.Context, queen.JobRef) (queen.Job, error) {
	return queen.Job{}, errUnsupported
}

func (absent) Jobs(context.Context, queen.JobQuery) (queen.JobPage, error) {
	return queen.JobPage{}, errUnsupported
}

func (absent) RetryJob(context.Context, queen.JobRef) (queen.JobChange, error) {
	return queen.JobChange{}, errUnsupported
}

func (absent) EndHolds(context.Context, string, string, string, bool) (int, string, error) {
	return 0, "", errUnsupported
}

func (absent) CancelJob(context.Context, queen.JobRef) (queen.JobChange, error) {
	return queen.JobChange{}, errUnsupported
}

func (absent) PauseGroup(context.Context, string, string, bool) (bool, error) {
	return false, errUnsupported
}

func (absent) ConvertGroup(context.Context, string, string) (bool, error) {
	return false, errUnsupported
}
