package client

import (
	"context"
	"log/slog"
	"runtime"
	"sync/atomic"
	"time"
)

const (
	// logBacklogMax is how many records may wait for the logger, besides one for each handler.
	logBacklogMax = 2000
	// logFlushTimeout is how long Run waits for the logger before it returns.
	logFlushTimeout = 5 * time.Second
)

// logQueue passes records to a logger in another goroutine, so that a blocked logger stops neither
// the extension of leases nor the shutdown. It drops the records that do not fit, and logs their number.
type logQueue struct {
	ctx     context.Context // for the handler; never canceled
	records chan slog.Record
	handler slog.Handler
	dropped atomic.Int64
	flushed chan struct{}
}

// newLogQueue starts the goroutine. The caller must call close.
func newLogQueue(ctx context.Context, logger *slog.Logger, size int) *logQueue {
	q := &logQueue{ctx: context.WithoutCancel(ctx), records: make(chan slog.Record, size), handler: logger.Handler(), flushed: make(chan struct{})}
	go func() {
		defer close(q.flushed)
		for r := range q.records {
			_ = q.handler.Handle(q.ctx, r) // slog.Logger ignores this error too
			if n := q.dropped.Swap(0); n > 0 {
				logger.Warn("log records were dropped, because the logger was blocked or too slow", "records", n)
			}
		}
	}()
	return q
}

// workerLog writes the records about one queue, or about all of a worker's queues.
type workerLog struct {
	*logQueue
	queue string
}

// warn is [slog.Logger.Warn], but never waits.
func (q workerLog) warn(message string, args ...any) {
	if !q.handler.Enabled(q.ctx, slog.LevelWarn) {
		return
	}
	var caller [1]uintptr
	runtime.Callers(2, caller[:])
	r := slog.NewRecord(time.Now(), slog.LevelWarn, message, caller[0])
	r.AddAttrs(slog.String("queue", q.queue))
	r.Add(args...)
	select {
	case q.records <- r:
	default:
		q.dropped.Add(1)
	}
}

// close waits until the records are written, for at most logFlushTimeout.
func (q *logQueue) close() {
	close(q.records)
	select {
	case <-q.flushed:
	case <-time.After(logFlushTimeout):
	}
}
