package bench

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// SyncProduce is the side whose clients send a few records and wait for their acknowledgements
// before sending more. Records go to the partitions in turn.
type SyncProduce struct {
	*Kafka
	Records int // per request
}

// Prepare creates the topic and connects the clients.
func (s *SyncProduce) Prepare(ctx context.Context) error {
	if err := s.Kafka.Prepare(ctx); err != nil {
		return err
	}
	for _, p := range s.producers {
		cl, err := kgo.NewClient(append(p.client.Opts(), kgo.ManualFlushing(), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		if err != nil {
			return err
		}
		p.client.Close()
		p.client = cl
	}
	return nil
}

// Round produces until the time is over.
func (s *SyncProduce) Round(ctx context.Context, t Times, m *Meter) error {
	to := m.Begin(time.Now(), t)
	return each(ctx, s.Connections, func(ctx context.Context, client int) error {
		for start := time.Now(); start.Before(to); start = time.Now() {
			if err := s.produceRoundRobin(ctx, client, s.Records); err != nil {
				return err
			}
			m.Shard(client).Answered(start, time.Now(), s.Records, s.Records*s.Payload.Size())
		}
		return nil
	})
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
