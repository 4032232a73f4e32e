package model

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// ErrLoading means that a segment is still being read from the object store. The read continues
// in the background. Only a caller that uses WithLoadWait gets this error.
var ErrLoading = fmt.Errorf("%w: the read is still in progress", ErrObjectStore)

// LoadWait is how long a slow object may delay the other partitions of a request.
const LoadWait = 250 * time.Millisecond

type loadWaitKey struct{}

type loadWait struct {
	limit    time.Duration
	once     sync.Once
	deadline time.Time
}

// WithLoadWait limits how long all reads under the returned context wait for objects, counted
// from the first such read. An earlier limit stays in force.
func WithLoadWait(ctx context.Context, limit time.Duration) context.Context {
	if ctx.Value(loadWaitKey{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, loadWaitKey{}, &loadWait{limit: limit})
}

// LoadDeadline returns when to stop waiting for a read that began at a given time. So a read
// that is already known to be slow delays nobody. ok is false without WithLoadWait.
func LoadDeadline(ctx context.Context, began time.Time) (deadline time.Time, ok bool) {
	w, ok := ctx.Value(loadWaitKey{}).(*loadWait)
	if !ok {
		return deadline, false
	}
	w.once.Do(func() { w.deadline = time.Now().Add(w.limit) })
	if deadline = began.Add(w.limit); w.deadline.Before(deadline) {
		deadline = w.deadline
	}
	return deadline, true
}
