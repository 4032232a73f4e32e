package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
	"sync"
	"time"

	"queenmq/cmd/queen/bench"
	"queenmq/queen/api"
)

const (
	stuckRecords = 200_000
	keyedPush    = 500 // jobs per push, which are all in one partition
)

// keyOrder compares groups that keep order by key with the other kinds, on three brokers.
func keyOrder() []comparison {
	againstUnordered := func(name string, jobs keyedJobs) comparison {
		return comparison{name: name, load: jobs.in("key"), against: peer{name: "An unordered group"}, other: jobs.in("none")}
	}
	single := keyedJobs{keys: 10_000, partitions: 1, batch: 1, workers: liveClients, backlog: 20_000}
	spread, batches, stuck := single, single, single
	spread.partitions, batches.batch, batches.backlog, stuck.stuck = 16, 100, 250_000, stuckRecords
	inTurn, bursts := batches, spread
	inTurn.inTurn, bursts.inTurn = 1, 3
	slow := keyedJobs{keys: 1000, partitions: 1, batch: 1, workers: liveClients, backlog: 5000, duration: 20 * time.Millisecond}
	alone := slow
	alone.workers = 1
	tenants := keyedJobs{keys: 40, inTurn: 2000, partitions: 1, batch: 1, workers: liveClients, total: 80_000, bytes: 1000, passed: true}
	skewed := tenants
	skewed.keys, skewed.inTurn, skewed.zipf = 1000, 0, true
	manyReady := keyedJobs{keys: 8000, inTurn: 1, partitions: 1, batch: 1, workers: 1, total: 24_000, passed: true}
	fewReady := manyReady
	fewReady.keys = 100
	all := []comparison{
		againstUnordered("Single jobs, 10,000 keys", single),
		againstUnordered("Single jobs, 10,000 keys in 16 partitions", spread),
		againstUnordered("The same, three of a key in a row", bursts),
		againstUnordered("Batches of 100, 10,000 keys", batches),
		againstUnordered("Batches of 100, 10,000 keys in turn", inTurn),
		{name: "Jobs of 20 ms, 1,000 keys", load: slow.in("key"), against: peer{name: "One ordered worker"}, other: alone.in("partition")},
		{name: "Single jobs, past 200,000 of a stuck key", load: stuck.in("key"), against: peer{name: "No stuck key"}, other: single.in("key")},
		againstUnordered("Single jobs of 1 kB, 40 tenants with 2,000 in a row", tenants),
		againstUnordered("Single jobs of 1 kB, a Zipf backlog on 1,000 keys", skewed),
		{name: "One worker, 8,000 ready keys", load: manyReady.in("key"), against: peer{name: "100 ready keys"}, other: fewReady.in("key")},
	}
	for i := range all {
		all[i].start = threeOf(withFlags())
	}
	return all
}

// keyedJobs is a load of workers on a backlog of jobs with random keys. Each pop carries the previous acks.
type keyedJobs struct {
	keys, partitions, batch, workers int
	inTurn                           int           // if set, the keys are not random, and each has so many jobs in a row
	backlog                          int           // before each round, per second of it
	total                            int           // if set, the backlog before each round, whatever its length
	zipf                             bool          // the key of rank n has about 1/n of the jobs of the first
	passed                           bool          // the group has passed the first backlog, so each key has a ready job and the others wait
	bytes                            int           // of a job; 0 means jobBytes
	stuck                            int           // jobs of a key whose first stays leased, before all others
	duration                         time.Duration // of a job
}

func (o keyedJobs) in(order string) load {
	return func(l *lab, t target) bench.Side {
		live, _ := liveWorkers{batch: o.batch, order: order, duration: o.duration}.load(l, t).(*liveWork)
		w := &keyedWork{liveWork: live, jobs: o, wanted: cmp.Or(int64(o.total), int64(float64(o.backlog)*l.duration.Seconds()))}
		if o.zipf {
			w.zipf = rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.01, 1, uint64(o.keys-1))
		}
		return w
	}
}

// keyedWork is the side of keyedJobs.
type keyedWork struct {
	*liveWork
	jobs   keyedJobs
	wanted int64 // backlog
	pushed int
	zipf   *rand.Zipf
}

func (w *keyedWork) Name() string { return fmt.Sprintf("order=%s, %+v", w.order, w.jobs) }

func (w *keyedWork) Prepare(ctx context.Context) error {
	err := w.liveWork.Prepare(ctx)
	if err == nil && w.jobs.passed && w.order == "key" {
		return w.passBacklog(ctx)
	}
	if w.jobs.stuck == 0 {
		return err
	}
	for n := 0; n < w.jobs.stuck && err == nil; n += keyedPush {
		err = w.push(ctx, func() int { return -1 })
	}
	if err == nil {
		err = w.push(ctx, w.nextKey)
	}
	w.backlog[0].Store(0)
	for passed := false; !passed && err == nil; { // the first job after them is completed
		var got api.Batch
		got, err = w.broker.Pop(ctx, w.queue(0), "", url.Values{"order": {w.order}, "batch": {"1"}, "leaseSeconds": {"3600"}})
		passed = len(got.Messages) > 0 && got.Messages[0].Offset > 0
		if passed {
			_, err = w.broker.Ack(ctx, got.Messages[0].Ack("completed"))
		}
	}
	return err
}

func (w *keyedWork) fillBacklog(ctx context.Context) (err error) {
	for err == nil && w.backlog[0].Load() < w.wanted {
		err = w.push(ctx, w.nextKey)
	}
	return err
}

// passBacklog leases the first job of each key, which makes the group pass all others. It then completes those jobs.
func (w *keyedWork) passBacklog(ctx context.Context) error {
	err := w.fillBacklog(ctx)
	var acks []api.Ack
	for more := true; more && err == nil; {
		var got api.Batch
		got, err = w.broker.Pop(ctx, w.queue(0), "", url.Values{"order": {w.order}, "batch": {"1000"}, "leaseSeconds": {"3600"}})
		more = len(got.Messages) > 0
		for i := range got.Messages {
			acks = append(acks, got.Messages[i].Ack("completed"))
		}
	}
	if err == nil {
		_, err = w.broker.Ack(ctx, acks...)
	}
	w.backlog[0].Add(-int64(len(acks)))
	return err
}

// nextKey returns a key's number within its partition.
func (w *keyedWork) nextKey() int {
	if w.zipf != nil {
		return int(w.zipf.Uint64())
	}
	if w.jobs.inTurn > 0 {
		return w.pushed / w.jobs.inTurn % w.jobs.keys
	}
	return rand.IntN(w.jobs.keys / w.jobs.partitions)
}

func (w *keyedWork) push(ctx context.Context, key func() int) error {
	items, partition, value := make([][]byte, keyedPush), w.pushed/keyedPush%w.jobs.partitions, strings.Repeat("x", cmp.Or(w.jobs.bytes, jobBytes)-2)
	for i := range items {
		items[i] = fmt.Appendf(nil, `{"queue":"%s","partition":"p%d","key":"k%d","payload":"%s"}`, w.queue(0), partition, key(), value)
		w.pushed++
	}
	w.backlog[0].Add(keyedPush)
	_, err := w.broker.Push(ctx, items...)
	return err
}

func (w *keyedWork) Round(ctx context.Context, t bench.Times, m *bench.Meter) error {
	if err := w.fillBacklog(ctx); err != nil {
		return err
	}
	end, errs := m.Begin(time.Now(), t), make([]error, w.jobs.workers)
	var workers sync.WaitGroup
	for i := range errs {
		workers.Go(func() { errs[i] = w.work(ctx, 0, m.Shard(i), end) })
	}
	workers.Wait()
	if w.backlog[0].Load() <= 0 {
		return errors.New("the workers have run out of jobs; raise keyedJobs.backlog")
	}
	return errors.Join(errs...)
}
