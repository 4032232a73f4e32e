package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"queenmq/cmd/queen/bench"
	"queenmq/queen/client"
)

// goWorkerBacklog is more jobs than the Go worker works off in a round.
const goWorkerBacklog = 5 * backlog

func goWorker(handlers int) load {
	return func(l *lab, t target) bench.Side {
		return &clientWork{Pop: &bench.Pop{Push: newPush(l, t, 8, 100, 1), Messages: goWorkerBacklog}, handlers: handlers}
	}
}

// clientWork is the side on which package client's worker works off a backlog of empty jobs, as a
// new unordered group in each round. A job counts once its completion is committed.
type clientWork struct {
	*bench.Pop // fills the queue
	handlers   int
	rounds     int
}

func (*clientWork) Name() string { return "Go worker" }

func (*clientWork) Clients() int { return 1 }

func (c *clientWork) Round(ctx context.Context, t bench.Times, m *bench.Meter) error {
	c.rounds++
	var done atomic.Int64
	transport := &ackCounter{count: func(n int) {
		done.Add(int64(n))
		m.Shard(0).Answered(time.Time{}, time.Now(), n, n*c.Payload.Size())
	}}
	worker, err := client.NewWorker(client.WorkerConfig{
		URLs: []string{"http://" + c.Addr}, Client: client.Config{Transport: transport},
		Queue: c.Queue, Group: fmt.Sprint("round", c.rounds), Unordered: true, Concurrency: c.handlers,
	}, func(context.Context, *client.Job) error { return nil })
	if err != nil {
		return err
	}
	round, cancel := context.WithDeadline(ctx, m.Begin(time.Now(), t))
	defer cancel()
	if err := worker.Run(round); err != nil {
		return err
	}
	if done.Load() >= c.Messages {
		return fmt.Errorf("the backlog of %d jobs ran out; use a shorter -duration", c.Messages)
	}
	return ctx.Err()
}

// ackCounter is a transport that counts the completions that responses confirm.
type ackCounter struct {
	http.Transport
	count func(int)
}

func (a *ackCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	sent, err := r.GetBody()
	if err != nil {
		return nil, err
	}
	request, _ := io.ReadAll(sent) // it is in memory
	res, err := a.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return nil, err
	}
	// Jobs that the worker returns at the end of a round are acknowledged too, but not completed.
	if n := min(bytes.Count(request, []byte(`"status":"completed"`)), bytes.Count(body, []byte(`,"success":true`))); n > 0 {
		a.count(n)
	}
	res.Body = io.NopCloser(bytes.NewReader(body))
	return res, nil
}
