package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"queenmq/cmd/queen/bench"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

const (
	liveClients = 32
	// liveLead is how many requests the producers may be ahead of the workers. No backlog grows, so each job costs one push.
	liveLead = 256
)

// liveWorkers is a load of 32 producers beside 32 workers. By default they handle single jobs, and each pop carries
// the previous acks.
type liveWorkers struct {
	order        string
	partitions   int // 0 gives each job its own
	batch        int
	separateAcks bool
}

func (o liveWorkers) load(l *lab, t target) bench.Side { return o.side(l, t) }

func (o liveWorkers) side(l *lab, t target) *liveWork {
	o.batch = max(o.batch, 1)
	return &liveWork{liveWorkers: o, target: t, queue: l.name()}
}

// liveWork is the side of liveWorkers. A job counts once its completion is committed.
type liveWork struct {
	liveWorkers
	target          target
	queue           string
	pushed, backlog atomic.Int64 // jobs
	transport       http.Transport
	broker          *client.Client
}

func (w *liveWork) Name() string { return fmt.Sprintf("workers beside producers, %+v", w.liveWorkers) }

func (*liveWork) Clients() int { return liveClients }

func (w *liveWork) Prepare(context.Context) (err error) {
	w.transport.MaxIdleConnsPerHost = 2 * liveClients
	w.broker, err = client.New(client.Config{URL: "http://" + w.target.http, Transport: w.target.inTurn(&w.transport)})
	return err
}

func (*liveWork) Verify(context.Context) (bench.Verified, error) {
	return bench.Verified{}, errors.ErrUnsupported
}

func (w *liveWork) Close(context.Context) error {
	w.transport.CloseIdleConnections()
	return nil
}

func (w *liveWork) Round(ctx context.Context, t bench.Times, m *bench.Meter) error {
	end, errs := m.Begin(time.Now(), t), make([]error, 2*liveClients)
	var clients sync.WaitGroup
	for i := range liveClients {
		clients.Go(func() { errs[2*i] = w.produce(ctx, end) })
		clients.Go(func() { errs[2*i+1] = w.work(ctx, m.Shard(i), end) })
	}
	clients.Wait()
	return errors.Join(errs...)
}

func (w *liveWork) produce(ctx context.Context, end time.Time) error {
	items, value := make([][]byte, w.batch), strings.Repeat("x", jobBytes-2)
	for time.Now().Before(end) {
		if w.backlog.Load() >= int64(liveLead*w.batch) {
			time.Sleep(10 * time.Millisecond)
			continue
		}
		partition := rand.Int()
		if w.partitions > 0 {
			partition %= w.partitions
		}
		for i := range items {
			items[i] = fmt.Appendf(items[i][:0], `{"queue":"%s","partition":"p%d","transactionId":"%s","payload":"%s"}`, w.queue, partition, uuid.New(), value)
		}
		if _, err := w.broker.Push(ctx, items...); err != nil {
			return err
		}
		w.pushed.Add(int64(w.batch))
		w.backlog.Add(int64(w.batch))
	}
	return nil
}

func (w *liveWork) work(ctx context.Context, shard *bench.Shard, end time.Time) error {
	query := url.Values{"order": {w.order}, "batch": {strconv.Itoa(w.batch)}, "wait": {"true"}, "timeout": {"100"}}
	var acks []api.Ack
	for asked := time.Now(); asked.Before(end) || len(acks) > 0; asked = time.Now() {
		var batch api.Batch
		var err error
		if len(acks) > 0 && (w.separateAcks || !asked.Before(end)) {
			batch.Acknowledgments, err = w.broker.Ack(ctx, acks...)
		} else {
			batch, err = w.broker.AckAndPop(ctx, w.queue, "", query, acks...)
		}
		if err := cmp.Or(err, refusedAck(batch.Acknowledgments)); err != nil {
			return err
		}
		shard.Answered(asked, time.Now(), len(acks), len(acks)*jobBytes)
		w.backlog.Add(-int64(len(batch.Messages)))
		acks = acks[:0]
		for i := range batch.Messages {
			acks = append(acks, batch.Messages[i].Ack("completed"))
		}
	}
	return nil
}

func refusedAck(results []api.AckResult) error {
	for _, result := range results {
		if !result.Success {
			return fmt.Errorf("an ack was refused: %+v", result)
		}
	}
	return nil
}
