// Package private lets the engine keep state in a type of package queentype without exporting it.
// The type embeds a [Field] under an unexported alias, and the engine reaches the state with a
// function such as [ReadAnswerOf]. These functions are not generic, because the compiler could then
// not devirtualize the call, and would move the owner to the heap.
package private

import (
	"context"
	"time"

	"queenmq/queen/internal/budget"
)

// Field holds a T. It promotes no exported field or method to the struct that embeds it.
type Field[T any] struct{ value T } //nolint:unused // see pointer

func (f *Field[T]) pointer() *T { return &f.value } //nolint:unused // the functions below call it through an interface

// Count is the state of a queentype.Count of all queues.
type Count struct {
	HTTP map[GroupQueue]bool // the groups that HTTP workers have popped for
}

// GroupQueue names a group in a queue. An empty Group is the default group.
type GroupQueue struct{ Group, Queue string }

// CountOf returns the state of owner.
func CountOf(owner interface{ pointer() *Count }) *Count { return owner.pointer() }

// DeadLetter is the state of a queentype.DeadLetter.
type DeadLetter struct {
	LoadErr error // why the message could not be read; Lost is then set too
}

// DeadLetterOf returns the state of owner.
func DeadLetterOf(owner interface{ pointer() *DeadLetter }) *DeadLetter { return owner.pointer() }

// OptionsPatch is the state of a queentype.OptionsPatch.
type OptionsPatch struct {
	Preset        string // the name of the preset that it includes, if any
	PresetDeletes bool   // DeleteCompleted comes from a preset, and not from the user
}

// OptionsPatchOf returns the state of owner.
func OptionsPatchOf(owner interface{ pointer() *OptionsPatch }) *OptionsPatch { return owner.pointer() }

// PartitionLag is the state of a queentype.PartitionLag. See store.LagRow for the fields.
type PartitionLag struct {
	AcquiredTo int64
	Unfinished [][]int64
	Waiting    []int64
	ReadyAt    time.Time
	// LoadWaiting, unless it is nil, returns Waiting from one offset to another. See model.WithoutWaitingOffsets.
	LoadWaiting func(ctx context.Context, first, last int64) ([]int64, error)
}

// PartitionLagOf returns the state of owner.
func PartitionLagOf(owner interface{ pointer() *PartitionLag }) *PartitionLag { return owner.pointer() }

// Pushed is the state of a queentype.Pushed.
type Pushed struct {
	Unordered bool // the message was stored in a partition that it named, but its queue's HTTP groups keep no order
}

// PushedOf returns the state of owner.
func PushedOf(owner interface{ pointer() *Pushed }) *Pushed { return owner.pointer() }

// ReadAnswer is the state of a queentype.ReadAnswer.
type ReadAnswer struct {
	Buffers     *PooledBuffers      // nil if the batches are shared with the cache
	Reservation *budget.Reservation // shared by all results of one Read
}

// ReadAnswerOf returns the state of owner.
func ReadAnswerOf(owner interface{ pointer() *ReadAnswer }) *ReadAnswer { return owner.pointer() }

// ReadSession is the state of a queentype.ReadSession.
type ReadSession struct {
	Current interface{ Close() } // the reader's session; nil before the first read
}

// ReadSessionOf returns the state of owner.
func ReadSessionOf(owner interface{ pointer() *ReadSession }) *ReadSession { return owner.pointer() }

// PooledBuffers holds buffers that belong to a single result.
type PooledBuffers struct{ Rows [][]byte }

// RecordErrors is the state of a queentype.RecordErrors.
type RecordErrors struct {
	Kind error
	Text string
}

// RecordErrorsOf returns the state of owner.
func RecordErrorsOf(owner interface{ pointer() *RecordErrors }) *RecordErrors { return owner.pointer() }

// Usage is the state of a queentype.Usage.
type Usage struct {
	Failing []FailingJobs // sorted by FailuresMax, descending
}

// FailingJobs counts a group's unfinished jobs that have failed.
type FailingJobs struct {
	GroupQueue
	Jobs        int64
	Held        int64 // also counted in Jobs, unless they were held without a failure
	Expired     int64 // deleted unfinished in the last hour; not counted in Jobs
	FailuresMax int   // of one job
}

// UsageOf returns the state of owner.
func UsageOf(owner interface{ pointer() *Usage }) *Usage { return owner.pointer() }
