package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"queenmq/cmd/queen/bench"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// liveWorkers is a load of n producers that push single jobs, and n workers that take one at a time and carry its ack.
func liveWorkers(n, partitions int, ordered bool) load {
	return func(l *lab, t target) bench.Side {
		return &liveWork{Push: newPush(l, t, n, 1, partitions), ordered: ordered}
	}
}

// liveWork is the side of liveWorkers. A job counts once its completion is committed.
type liveWork struct {
	*bench.Push
	ordered bool
}

func (w *liveWork) Name() string {
	return fmt.Sprintf("workers beside producers, ordered=%t", w.ordered)
}

func (w *liveWork) Round(ctx context.Context, t bench.Times, m *bench.Meter) error {
	transport := &http.Transport{MaxIdleConnsPerHost: w.Connections}
	defer transport.CloseIdleConnections()
	c, err := client.New(client.Config{URL: "http://" + w.Addr, Transport: transport})
	if err != nil {
		return err
	}
	end, errs := m.Begin(time.Now(), t), make([]error, w.Connections+1)
	var clients sync.WaitGroup
	clients.Go(func() { errs[w.Connections] = w.Push.Round(ctx, t, bench.NewMeter(w.Connections)) })
	for i := range w.Connections {
		clients.Go(func() { errs[i] = w.work(ctx, c, m.Shard(i), end) })
	}
	clients.Wait()
	return errors.Join(errs...)
}

func (w *liveWork) work(ctx context.Context, c *client.Client, shard *bench.Shard, end time.Time) error {
	query := url.Values{"consumerGroup": {"live"}, "ordered": {strconv.FormatBool(w.ordered)}, "batch": {"1"}, "wait": {"true"}, "timeout": {"100"}}
	var acks []api.Ack
	for asked := time.Now(); asked.Before(end); asked = time.Now() {
		batch, err := c.AckAndPop(ctx, w.Queue, "", query, acks...)
		if err != nil {
			return err
		}
		for _, result := range batch.Acknowledgments {
			if !result.Success {
				return fmt.Errorf("an ack was refused: %+v", result)
			}
			shard.Answered(asked, time.Now(), 1, w.Payload.Size())
		}
		acks = acks[:0]
		for i := range batch.Messages {
			acks = append(acks, batch.Messages[i].Ack("completed"))
		}
	}
	if len(acks) == 0 {
		return nil
	}
	_, err := c.Ack(ctx, acks...)
	return err
}
