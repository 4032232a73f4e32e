package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"queenmq/cmd/queen/bench"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// windowIDs is how many ids a window holds before the first round.
const windowIDs = 1_000_000

func deduplication() []comparison {
	filled, noWindow := batches(func(p *bench.Push) { p.Fill = windowIDs }), batches(func(p *bench.Push) { p.Window = 0 })
	half := batches(func(p *bench.Push) { p.Fill, p.Duplicates = windowIDs, 50 })
	return []comparison{
		{name: "A window with a million ids", load: filled, against: peer{name: "No window"}, other: noWindow, light: true},
		{name: "The same, and half are duplicates", load: half, against: peer{name: "No duplicates"}, other: filled, light: true},
		{name: "A million ids, without the cache", load: filled, against: peer{name: "No window"}, other: noWindow, start: withFlags("--no-dedup-cache")},
		{name: "A million ids, `dedupScope=queue`", load: withOptions(filled, `{"dedupScope":"queue"}`), against: peer{name: "Partition scope"}, other: filled, light: true},
		{name: "A million ids, `dedupUntil=completed`", load: withOptions(filled, `{"dedupUntil":"completed"}`), against: peer{name: "The whole window"}, other: filled, light: true},
		{name: "Kafka transactions, a million ids", load: idTransactions(true), against: peer{name: "No id source"}, other: idTransactions(false), light: true},
	}
}

// configuredPush is a push load whose queue has further options.
type configuredPush struct {
	*bench.Push
	options string
}

func withOptions(push load, options string) load {
	return func(l *lab, t target) bench.Side { return configuredPush{push(l, t).(*bench.Push), options} }
}

// Prepare implements bench.Side.
func (p configuredPush) Prepare(ctx context.Context) error {
	broker, err := client.New(client.Config{URL: "http://" + p.Addr})
	if err != nil {
		return err
	}
	if _, err := broker.Configure(ctx, api.ConfigureRequest{Queue: p.Queue, Options: []byte(p.options)}); err != nil {
		return err
	}
	return p.Push.Prepare(ctx)
}

// idTxn commits transactions of one batch, whose records have a random id in a header. The embedded
// side only creates and deletes the topic.
type idTxn struct {
	*bench.Kafka
	producers []*kgo.Client
}

const idTxnRecords = 100

// idTransactions returns that load. With source, the topic deduplicates by the header.
func idTransactions(source bool) load {
	return func(l *lab, t target) bench.Side {
		s := stream{kind: bench.Text, size: 256, partitions: 12}
		if source {
			s.config = map[string]string{"queen.dedup.source": "header:id", "queen.dedup.window.seconds": "3600", "queen.dedup.scope": "partition"}
		}
		return &idTxn{Kafka: s.side(l, t, 8, linger)}
	}
}

// Prepare implements bench.Side.
func (x *idTxn) Prepare(ctx context.Context) error {
	if err := x.Kafka.Prepare(ctx); err != nil {
		return err
	}
	for i := range x.Connections {
		p, err := kgo.NewClient(kgo.SeedBrokers(x.Brokers...), kgo.DefaultProduceTopic(x.Topic), kgo.TransactionalID(fmt.Sprint(x.Topic, "-", i)),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(x.Linger))
		if err != nil {
			return err
		}
		x.producers = append(x.producers, p)
	}
	const fillRecords = 5000
	return x.each(ctx, func(ctx context.Context, client, n int) (more bool, err error) {
		return (n+1)*fillRecords*x.Connections < windowIDs, x.transact(ctx, client, n, fillRecords, 8)
	})
}

// Round implements bench.Side.
func (x *idTxn) Round(ctx context.Context, t bench.Times, m *bench.Meter) error {
	to := m.Begin(time.Now(), t)
	return x.each(ctx, func(ctx context.Context, client, n int) (more bool, err error) {
		start := time.Now()
		err = x.transact(ctx, client, n, idTxnRecords, x.Payload.Size())
		m.Shard(client).Answered(start, time.Now(), idTxnRecords, idTxnRecords*x.Payload.Size())
		return time.Now().Before(to), err
	})
}

// each repeats a step in every client, and counts the repetitions in n.
func (x *idTxn) each(ctx context.Context, step func(ctx context.Context, client, n int) (more bool, err error)) error {
	g, ctx := errgroup.WithContext(ctx)
	for client := range x.producers {
		g.Go(func() error {
			for n := 0; ; n++ {
				more, err := step(ctx, client, n)
				if err != nil || !more {
					return err
				}
			}
		})
	}
	return g.Wait()
}

// transact commits a client's transaction number n, with the first size bytes of each value.
func (x *idTxn) transact(ctx context.Context, client, n, count, size int) error {
	records := make([]*kgo.Record, count)
	for i := range records {
		id, value := uuid.New(), make([]byte, x.Payload.Size())
		x.Payload.Fill(value, binary.BigEndian.Uint64(id[:]))
		records[i] = &kgo.Record{
			Partition: int32((client + n) % x.Partitions), Value: value[:size], Headers: []kgo.RecordHeader{{Key: "id", Value: []byte(id.String())}},
		}
	}
	p := x.producers[client]
	if err := p.BeginTransaction(); err != nil {
		return err
	}
	if err := p.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	return p.EndTransaction(ctx, kgo.TryCommit)
}

// Verify implements bench.Side. The report never calls it.
func (x *idTxn) Verify(context.Context) (bench.Verified, error) {
	return bench.Verified{}, errors.ErrUnsupported
}

// Close implements bench.Side.
func (x *idTxn) Close(ctx context.Context) error {
	for _, p := range x.producers {
		p.Close()
	}
	return x.Kafka.Close(ctx)
}
