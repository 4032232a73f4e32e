package jobs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// waitingSinksTimeout limits how long a page or an overview waits for the list of sinks.
const waitingSinksTimeout = 2 * time.Second

// Sinks stores what the processes of queen sink tell the brokers. Its callers validate and authorize the requests.
type Sinks struct {
	db      *store.DB
	retrier *dbcall.Retrier
}

// NewSinks returns a Sinks.
func NewSinks(db *store.DB, retrier *dbcall.Retrier) *Sinks { return &Sinks{db, retrier} }

// StartSink chooses and records the group of a sink.
func (svc *Sinks) StartSink(ctx context.Context, s *store.SinkStart) (started store.SinkStarted, err error) {
	err = svc.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		started, err = svc.db.StartSink(ctx, s)
		return err
	})
	return started, dbcall.Wrap("start a sink", err)
}

// ReportSink stores why a sink waits. It is not retried, because the sink repeats its report.
func (svc *Sinks) ReportSink(ctx context.Context, r *store.SinkReport) error {
	return dbcall.Wrap("store a sink's report", svc.db.ReportSink(ctx, r))
}

// SinkOrder returns what decides the order of a row's records.
func (svc *Sinks) SinkOrder(ctx context.Context, topic, group string, partition, offset int64) (store.SinkOrder, error) {
	order, err := svc.db.SinkOrder(ctx, topic, group, partition, offset)
	if errors.Is(err, store.ErrNotFound) {
		return order, fmt.Errorf("%w: %q", queentype.ErrUnknownQueue, topic)
	}
	return order, dbcall.Wrap("read the order of a sink's topic", err)
}

// WaitingSinks returns the waiting sinks of a topic, or for "" those of all topics. It returns none if they cannot be read.
func (svc *Sinks) WaitingSinks(ctx context.Context, topic string) []store.WaitingSink {
	ctx, cancel := context.WithTimeout(ctx, waitingSinksTimeout)
	defer cancel()
	found, _ := svc.db.WaitingSinks(ctx, topic) // the store logs a failure
	return found
}

// sinkReason returns why the group's sink waits at an unfinished job, or "". A sink returns such a record without an error,
// because a failure would count towards its dead letter.
func (s *scope) sinkReason(j *queentype.Job) string {
	for _, w := range s.SinkWaits {
		if unfinished(j.State) && *w.Offset == j.Offset && *w.Partition == j.Partition {
			return w.Reason
		}
	}
	return ""
}
