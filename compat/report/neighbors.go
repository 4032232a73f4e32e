package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/client"
)

const (
	jobRate     = 200 // a second
	jobWorkers  = 4
	jobHandlers = 8 // of each worker
)

// steadyKafka is the steady load of the table java.
func steadyKafka(ctx context.Context, l *lab, t target) (neighbor, error) {
	clients, err := l.startJVM(ctx)
	if err != nil {
		return nil, err
	}
	id := l.name()
	if _, err := clients.call("open", id, t.kafka, javaSteady, steadyTopics, steadyPartitions); err != nil {
		return nil, err
	}
	return func(_ context.Context, duration time.Duration, application func() error) (rate float64, err error) {
		if _, err := clients.call("start", id); err != nil {
			return 0, err
		}
		time.Sleep(javaLeadIn)
		var running errgroup.Group
		running.Go(application)
		result, err := clients.call("measure", id, duration.Milliseconds())
		err = errors.Join(err, running.Wait())
		if err == nil {
			_, err = fmt.Sscan(result, &rate)
		}
		if err == nil {
			_, err = clients.call("stop", id)
		}
		return rate, err
	}, nil
}

// steadyJobs pushes single jobs with ids on a schedule, to Go workers that wait for them.
func steadyJobs(ctx context.Context, l *lab, t target) (neighbor, error) {
	jobs, err := l.createJobQueue(ctx, t, "none")
	return jobs.beside, err
}

// beside is a neighbor. A job counts once its completion is committed, and every job must complete.
func (q jobQueue) beside(ctx context.Context, _ time.Duration, application func() error) (rate float64, err error) {
	var pushed, completed atomic.Int64
	var workers, pusher errgroup.Group
	working, stopWorking := context.WithCancel(ctx)
	defer func() {
		stopWorking()
		err = errors.Join(err, workers.Wait())
	}()
	for range jobWorkers {
		workers.Go(func() error { return q.work(working, &completed) })
	}
	done := make(chan struct{})
	pusher.Go(func() error { return q.pushUntil(ctx, done, &pushed) })
	time.Sleep(javaLeadIn)

	began, before := time.Now(), completed.Load()
	err = application()
	rate = float64(completed.Load()-before) / time.Since(began).Seconds()

	close(done)
	err = errors.Join(err, pusher.Wait())
	if err != nil {
		return 0, err
	}
	return rate, poll.Within(time.Minute).Retry(ctx, func() error {
		if completed.Load() != pushed.Load() {
			return fmt.Errorf("the workers completed %d of %d jobs", completed.Load(), pushed.Load())
		}
		return nil
	})
}

func (q jobQueue) work(ctx context.Context, completed *atomic.Int64) error {
	transport := &ackCounter{count: func(n int) { completed.Add(int64(n)) }}
	defer transport.CloseIdleConnections()
	worker, err := client.NewWorker(client.WorkerConfig{
		URLs: []string{q.url}, Client: client.Config{Transport: transport}, Queue: q.name, Concurrency: jobHandlers,
	}, func(context.Context, *client.Job) error { return nil })
	if err != nil {
		return err
	}
	return worker.Run(ctx)
}

// pushUntil sends each job in its own request, without waiting for earlier responses.
func (q jobQueue) pushUntil(ctx context.Context, done <-chan struct{}, pushed *atomic.Int64) error {
	transport := &http.Transport{MaxIdleConnsPerHost: jobPushesMax}
	defer transport.CloseIdleConnections()
	broker, err := client.New(client.Config{URL: q.url, Transport: transport})
	if err != nil {
		return err
	}
	value := strings.Repeat("x", jobBytes-2)
	_, err = pushAtRate(ctx, jobRate, done, func(ctx context.Context) error {
		pushed.Add(1)
		_, err := broker.Push(ctx, fmt.Appendf(nil, `{"queue":"%s","transactionId":"%s","payload":"%s"}`, q.name, uuid.New(), value))
		return err
	})
	return err
}
