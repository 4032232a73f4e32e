package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"queenmq/cmd/queen/bench"
	"queenmq/queen/client"
	"queenmq/store/delay"
)

// unreachedLimits compares a job queue whose limits are too high to be reached with a queue without limits.
func unreachedLimits() (all []comparison) {
	for _, order := range []string{"none", "partition"} {
		for _, plain := range []tenantWork{{order: order, tenants: 10, jobs: 60_000}, {order: order, tenants: 10_000, jobs: 10_000}} {
			limited := plain
			limited.limits = []string{"maxRate=1000000/s", "maxRatePerPartition=1000000/s", "maxLeasedPerPartition=10000"}
			all = append(all, comparison{
				name:  fmt.Sprintf("%s tenants, `order=%s`", rounded(float64(plain.tenants)), order),
				start: brokers(3, withFlags()), load: limited.load, against: peer{name: "No limits"}, other: plain.load,
			})
		}
	}
	return all
}

// tenantWork is the side on which a Go worker at each broker works off a new queue in each round. A tenant is a partition.
type tenantWork struct {
	order         string
	tenants, jobs int
	limits        []string

	lab    *lab
	target target
	broker *client.Client
}

func (w tenantWork) load(l *lab, t target) bench.Side {
	w.lab, w.target, w.jobs = l, t, l.size(w.jobs)
	return &w
}

func (w *tenantWork) Name() string { return fmt.Sprint("tenants with the limits ", w.limits) }

func (*tenantWork) Clients() int { return 1 }

func (w *tenantWork) Prepare(context.Context) (err error) {
	w.broker, err = client.New(client.Config{URL: "http://" + w.target.http})
	return err
}

func (w *tenantWork) Round(ctx context.Context, _ bench.Times, m *bench.Meter) error {
	q, err := w.lab.createJobQueue(ctx, w.target, w.order, w.limits...)
	if err != nil {
		return err
	}
	items := make([][]byte, w.jobs)
	for i := range items {
		items[i] = fmt.Appendf(nil, `{"queue":"%s","partition":"tenant-%d","payload":%d}`, q.name, i*w.tenants/w.jobs, i)
	}
	for some := range slices.Chunk(items, 1000) {
		if _, err := w.broker.Push(ctx, some...); err != nil {
			return err
		}
	}
	if err := w.work(ctx, q.name, m); err != nil {
		return err
	}
	_, err = w.broker.DeleteQueue(ctx, q.name)
	return errors.Join(err, delay.Sleep(ctx, 2*time.Second)) // its rows are deleted in the background
}

// work measures the time until the last job has started.
func (w *tenantWork) work(ctx context.Context, queue string, m *bench.Meter) error {
	workers, ctx := errgroup.WithContext(ctx)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var started atomic.Int64
	began := time.Now()
	handle := func(context.Context, *client.Job) error {
		if started.Add(1) == int64(w.jobs) {
			m.Measure(began, time.Now())
			m.Shard(0).Answered(time.Time{}, began, w.jobs, w.jobs)
			stop()
		}
		return nil
	}
	for _, p := range w.target.brokers {
		workers.Go(func() error {
			worker, err := client.NewWorker(client.WorkerConfig{URLs: []string{"http://" + p.HTTP}, Queue: queue, Order: w.order, Concurrency: 8}, handle)
			if err != nil {
				return err
			}
			return worker.Run(ctx)
		})
	}
	return workers.Wait()
}

func (*tenantWork) Verify(context.Context) (bench.Verified, error) {
	return bench.Verified{}, errors.ErrUnsupported
}

func (*tenantWork) Close(context.Context) error { return nil }
