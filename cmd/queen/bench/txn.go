package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// txnTimeout limits one transaction, on the broker and in the client.
const txnTimeout = 5 * time.Minute

// Txn is the side that commits Kafka transactions, one after another per client. Records go
// to the partitions in turn. The latency is that of a whole transaction.
type Txn struct {
	*Kafka
	Records int // per transaction
	// Visibility makes each client wait until its read_committed consumer has the whole
	// transaction. The latency is then the time from the commit call to that moment.
	Visibility bool

	consumers []*kgo.Client
}

// Prepare creates the topic and initializes a transactional id for each client.
func (x *Txn) Prepare(ctx context.Context) error {
	if err := x.Kafka.Prepare(ctx); err != nil {
		return err
	}
	for i, p := range x.producers {
		cl, err := kgo.NewClient(append(p.client.Opts(), kgo.TransactionalID(fmt.Sprintf("%s-%d", x.Topic, i)),
			kgo.TransactionTimeout(txnTimeout), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		if err != nil {
			return err
		}
		p.client.Close()
		p.client = cl
		if _, _, err := cl.ProducerID(ctx); err != nil {
			return fmt.Errorf("initialize a transactional id: %w", err)
		}
		if x.Visibility {
			cl, err = x.consumer()
			if err != nil {
				return err
			}
			x.consumers = append(x.consumers, cl)
		}
	}
	return nil
}

func (x *Txn) consumer(more ...kgo.Opt) (*kgo.Client, error) {
	opts := append(x.common(), kgo.ConsumeTopics(x.Topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(FetchMaxWait), kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxPartitionBytes(fetchPartition))
	return kgo.NewClient(append(opts, more...)...)
}

// Round commits transactions until the time is over.
func (x *Txn) Round(ctx context.Context, t Times, m *Meter) error {
	to := m.Begin(time.Now(), t)
	return each(ctx, x.Connections, func(ctx context.Context, client int) error {
		for time.Now().Before(to) {
			if err := x.transact(ctx, client, m.Shard(client)); err != nil {
				return err
			}
		}
		return nil
	})
}

func (x *Txn) transact(ctx context.Context, client int, shard *Shard) error {
	ctx, cancel := context.WithTimeout(ctx, txnTimeout)
	defer cancel()
	p, start := x.producers[client], time.Now()
	if err := p.client.BeginTransaction(); err != nil {
		return fmt.Errorf("begin a transaction: %w", err)
	}
	if err := x.produceRoundRobin(ctx, client, x.Records); err != nil {
		return err
	}
	if x.Visibility {
		start = time.Now()
	}
	if err := p.client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	for left := x.Records; x.Visibility && left > 0; {
		fetches := x.consumers[client].PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("wait for %d committed records: %w", left, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if id, err := x.Payload.Check(r.Value); err == nil && int(id>>clientShift) == client {
				left--
			}
		})
	}
	shard.Answered(start, time.Now(), x.Records, x.Records*x.Payload.Size())
	return nil
}

// Verify reads the topic with read_committed.
func (x *Txn) Verify(ctx context.Context) (v Verified, err error) {
	next := make([]uint64, len(x.producers))
	for i, p := range x.producers {
		next[i] = p.next
	}
	back := newSeen(next)
	r, err := x.reader(ctx, 0, 1)
	if err != nil {
		return v, err
	}
	// Each partition ends with a marker, which the reader must see to detect the end.
	r.close()
	r.client, err = x.consumer(kgo.KeepControlRecords())
	if err != nil {
		return v, err
	}
	defer r.close()
	err = r.read(ctx, func(record *kgo.Record) {
		if !record.Attrs.IsControl() {
			id, err := x.Payload.Check(record.Value)
			back.count(&v, id, err)
		}
	})
	back.finish(&v)
	return v, err
}

// Close closes the clients and deletes the topic.
func (x *Txn) Close(ctx context.Context) error {
	for _, cl := range x.consumers {
		cl.Close()
	}
	x.consumers = nil
	return x.Kafka.Close(ctx)
}

// txnTable is the report table for transactions of a fixed size.
func txnTable(records int) table {
	rate := column{"txn/s", func(r Round) string { return fmt.Sprintf("%.1f", r.RecordsPerSecond/float64(records)) }}
	t := closedTable
	t.both = []column{rate, recordsColumn, p50Column, p99Column}
	return t
}

// produceRoundRobin sends n records to the partitions in turn and waits for their acknowledgements.
func (k *Kafka) produceRoundRobin(ctx context.Context, client, n int) error {
	p := k.producers[client]
	for i := 0; i < n && p.failed.Load() == nil; i++ {
		s := p.spare.Get().(*sent)
		s.record = kgo.Record{Value: s.record.Value, Partition: int32(p.next % uint64(k.Partitions))}
		k.Payload.Fill(s.record.Value, idOf(client, p.next))
		p.next++
		p.client.Produce(ctx, &s.record, func(_ *kgo.Record, err error) { p.complete(s, err) })
	}
	return p.flush(ctx)
}
