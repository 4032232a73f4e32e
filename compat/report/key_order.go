package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"queenmq/cmd/queen/bench"
)

const (
	jobKeys   = 10_000
	keyedPush = 500 // jobs per push
)

// keyOrder compares a group that keeps order by key with an unordered one, on three brokers.
func keyOrder() []comparison {
	row := func(name string, batch int, backlogPerSecond float64) comparison {
		in := func(order string) load {
			return func(l *lab, t target) bench.Side {
				return &keyedWork{liveWorkers{order: order, batch: batch}.side(l, t), int64(backlogPerSecond * l.duration.Seconds())}
			}
		}
		return comparison{name: name, start: brokers(3, withFlags()), load: in("key"), against: peer{name: "An unordered group"}, other: in("none")}
	}
	return []comparison{row("Single jobs, 10,000 keys", 1, 20_000), row("Batches of 100, 10,000 keys", 100, 250_000)}
}

// keyedWork is the side on which workers take jobs with random keys from a backlog in one partition.
type keyedWork struct {
	*liveWork
	wanted int64 // the backlog before each round
}

func (w *keyedWork) Name() string { return "order=" + w.order }

func (w *keyedWork) fillBacklog(ctx context.Context) error {
	items, value := make([][]byte, keyedPush), strings.Repeat("x", jobBytes-2)
	for ; w.backlog.Load() < w.wanted; w.backlog.Add(keyedPush) {
		for i := range items {
			items[i] = fmt.Appendf(nil, `{"queue":"%s","partition":"p0","key":"k%d","payload":"%s"}`, w.queue, rand.IntN(jobKeys), value)
		}
		if _, err := w.broker.Push(ctx, items...); err != nil {
			return err
		}
	}
	return nil
}

func (w *keyedWork) Round(ctx context.Context, t bench.Times, m *bench.Meter) error {
	if err := w.fillBacklog(ctx); err != nil {
		return err
	}
	end, errs := m.Begin(time.Now(), t), make([]error, liveClients)
	var workers sync.WaitGroup
	for i := range errs {
		workers.Go(func() { errs[i] = w.work(ctx, m.Shard(i), end) })
	}
	workers.Wait()
	if w.backlog.Load() <= 0 {
		return errors.New("the workers have run out of jobs; raise the backlog in keyOrder")
	}
	return errors.Join(errs...)
}
