package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/bench"
	"queenmq/compat/testkit/poll"
	"queenmq/store/delay"
)

const (
	sizingBrokers, sizingMegabytes = 4, 500
	sizingJobs                     = 5 * time.Second
	// sizingWait includes a round of merging and of offloading.
	sizingWait = 12 * time.Second
)

var sizingColumns = []string{"Per GB", "Per 1,000 requests, 64 partitions", "Per 1,000 requests, a partition per customer", "Idle"}

// sizing measures the CPU time of the brokers and of PostgreSQL in each storage mode.
func sizing(ctx context.Context, l *lab) (figures []figure, _ error) {
	for _, mode := range []string{"database", "tiered", "direct"} {
		cells, err := (&sizedCluster{lab: l, mode: mode}).cells(ctx)
		if err != nil {
			return figures, fmt.Errorf("storage mode %s: %w", mode, err)
		}
		figures = append(figures, figure{"`" + mode + "`", strings.Join(cells, " | ")})
	}
	return figures, nil
}

// sizedCluster is a cluster whose topics and queues have one storage mode.
type sizedCluster struct {
	ownServer
	lab  *lab
	mode string
	idle serverCost // per second
}

func (c *sizedCluster) cells(ctx context.Context) (cells []string, err error) {
	stop := c.lab.scope()
	defer func() { err = errors.Join(err, stop()) }()
	dir, err := c.lab.tempDir()
	if err != nil {
		return nil, err
	}
	c.ownServer, err = c.lab.startOwnServer(ctx, c.lab.queen, sizingBrokers, 0,
		"--object-store=file://"+dir, "--default-storage="+c.mode, "--local-retention=1s", "--merge-after=2s")
	if err != nil {
		return nil, err
	}
	c.idle, err = c.costPerUnit(ctx, func(ctx context.Context) (float64, error) {
		wait := c.lab.round(sizingWait)
		return wait.Seconds(), delay.Sleep(ctx, wait)
	})
	if err != nil {
		return nil, err
	}
	for _, load := range []struct {
		format string
		run    func(context.Context) (float64, error)
	}{{"%.1f + %.1f s", c.stream}, {"%.0f + %.0f ms", c.jobs(64)}, {"%.0f + %.0f ms", c.jobs(0)}} {
		cost, err := c.costPerUnit(ctx, func(ctx context.Context) (float64, error) {
			units, err := load.run(ctx)
			if err != nil {
				return 0, err
			}
			return units, c.awaitBackgroundWork(ctx)
		})
		if err != nil {
			return nil, err
		}
		cells = append(cells, fmt.Sprintf(load.format, cost.brokerSeconds, cost.databaseSeconds))
	}
	return append(cells, fmt.Sprintf("%.0f + %.0f %%", 100*c.idle.brokerSeconds, 100*c.idle.databaseSeconds)), nil
}

// costPerUnit returns the CPU time of run beyond that of an idle cluster, divided by the units of work that run returns.
func (c *sizedCluster) costPerUnit(ctx context.Context, run func(context.Context) (float64, error)) (serverCost, error) {
	began := time.Now()
	before, errBefore := c.cost(ctx)
	units, err := run(ctx)
	after, errAfter := c.cost(ctx)
	took := time.Since(began).Seconds()
	return serverCost{
		brokerSeconds:   (after.brokerSeconds - before.brokerSeconds - took*c.idle.brokerSeconds) / units,
		databaseSeconds: (after.databaseSeconds - before.databaseSeconds - took*c.idle.databaseSeconds) / units,
	}, errors.Join(errBefore, err, errAfter)
}

// awaitBackgroundWork waits until the segments are merged and, unless the mode is database, in the object store.
func (c *sizedCluster) awaitBackgroundWork(ctx context.Context) error {
	wait := c.lab.round(sizingWait)
	if err := delay.Sleep(ctx, wait); err != nil || c.mode == "database" {
		return err
	}
	conn, err := pgx.Connect(ctx, c.database)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return poll.Within(10*time.Minute).Retry(ctx, func() error {
		var left int
		// These two bytes begin the header of a segment that is in an object.
		err := conn.QueryRow(ctx, `SELECT count(*) FROM queen.log_segments WHERE substr(header, 1, 2) <> '\x0301'`).Scan(&left)
		if err != nil || left == 0 {
			return err
		}
		delay.Sleep(ctx, wait/4) // frequent polls would count as PostgreSQL's time
		return fmt.Errorf("%d segments are still in PostgreSQL", left)
	})
}

// stream produces records of 1 KB of random bytes to 12 partitions while one consumer reads them, and returns their GB.
func (c *sizedCluster) stream(ctx context.Context) (float64, error) {
	megabytes := c.lab.size(sizingMegabytes)
	topic := stream{kind: bench.Random, size: 1000, partitions: 12}.side(c.lab, c.target, 1, linger)
	if err := topic.Prepare(ctx); err != nil {
		return 0, err
	}
	c.lab.onClose(func() error { return topic.Close(context.WithoutCancel(ctx)) })
	kafka, err := kgo.NewClient(kgo.SeedBrokers(c.kafka), kgo.DefaultProduceTopic(topic.Topic), kgo.ConsumeTopics(topic.Topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return 0, err
	}
	defer kafka.Close()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for id := uint64(0); id < uint64(1000*megabytes) && ctx.Err() == nil; id++ {
			value := make([]byte, topic.Payload.Size())
			topic.Payload.Fill(value, id)
			kafka.Produce(ctx, kgo.SliceRecord(value), func(_ *kgo.Record, err error) {
				if err != nil {
					cancel(err)
				}
			})
		}
	}()
	for left := 1000 * megabytes; left > 0 && ctx.Err() == nil; {
		left -= kafka.PollFetches(ctx).NumRecords()
	}
	return float64(megabytes) / 1000, context.Cause(ctx)
}

// jobs returns a load with a push, a pop and an ack for each job. It returns millions of requests, so that a
// unit's seconds are the milliseconds of 1,000 requests.
func (c *sizedCluster) jobs(partitions int) func(context.Context) (float64, error) {
	return func(ctx context.Context) (float64, error) {
		const requestsPerJob = 3
		side := liveWorkers{order: "partition", partitions: partitions, separateAcks: true}.side(c.lab, c.target)
		_, err := bench.Run(ctx, bench.Plan{Rounds: 1, Duration: c.lab.round(sizingJobs)}, side, nil)
		return requestsPerJob * float64(side.pushed.Load()-side.backlog.Load()) / 1e6, err
	}
}
