//go:build release

package consume_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
)

func TestCostOfOrderByKey(t *testing.T) {
	t.Parallel()
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.01, 4, 999)
	runCases(t, map[string]func(topic){
		"tenants in a row":   func(q topic) { backlogIsReadFewTimes(q, func(n int) int { return n / 50 }) },
		"tenants in turn":    func(q topic) { backlogIsReadFewTimes(q, func(n int) int { return n % 40 }) },
		"skewed keys":        func(q topic) { backlogIsReadFewTimes(q, func(int) int { return int(zipf.Uint64()) }) },
		"plain batches":      func(q topic) { fetchHasOnlyAcquiredRecords(q, logtest.CodecNone) },
		"compressed batches": func(q topic) { fetchHasOnlyAcquiredRecords(q, logtest.CodecZstd) },
		"ready keys":         readyKeysLeaveFewRanges,
	})
}

// produceKeyed appends batches to partition 0. It returns each key's offsets. A value begins with its offset.
func (q topic) produceKeyed(codec int8, batches, length, valueBytes int, keyAt func(offset int) int) keyOffsets {
	offsets := keyOffsets{}
	for b := range batches {
		records := make([]kmsg.Record, length)
		for i := range records {
			offset := b*length + i
			key := fmt.Sprint(keyAt(offset))
			records[i] = kmsg.Record{OffsetDelta: int32(i), Key: []byte(key), Value: fmt.Appendf(nil, "%-*d", valueBytes, offset)}
			offsets[key] = append(offsets[key], int64(offset))
		}
		enginetest.AppendBatch(q.T, q.Broker, q.at(0), logtest.EncodeBatch(q.T, codec, records, nil))
	}
	return offsets
}

// keyOffsets has the undelivered offsets of each key.
type keyOffsets map[string][]int64

// deliver fails unless a record is the next one of its key.
func (k keyOffsets) deliver(q topic, offset int64, key, value []byte) {
	q.T.Helper()
	name := string(key)
	q.Want(offset, k[name][0])
	q.Want(string(value), fmt.Sprintf("%-*d", len(value), offset))
	k[name] = k[name][1:]
	if len(k[name]) == 0 {
		delete(k, name)
	}
}

// popNext pops at least one message, and returns the acks that complete the batch.
func (q topic) popNext(left keyOffsets, batch int) []queentype.Ack {
	got := enginetest.PopBatch(q.T, q.Broker, queentype.PopRequest{Queue: q.name, Group: "g", Batch: batch, Order: queentype.OrderKey, Lease: queentype.LeaseMax})
	q.Want(len(got.Messages) > 0, true)
	for _, m := range got.Messages {
		left.deliver(q, m.Offset, m.Key, m.Value)
	}
	return completions([]queentype.Popped{got})
}

func (q topic) complete(acks []queentype.Ack) {
	for _, result := range q.Ack(q.T.Context(), acks) {
		q.Must(result.Err)
	}
}

// The backlog has 40 MB, which is more than a partition may keep in memory.
func backlogIsReadFewTimes(q topic, keyAt func(int) int) {
	const segments = 40
	left := q.produceKeyed(logtest.CodecNone, segments, 50, 20_000, keyAt)
	q = q.elsewhere()
	q.Shares.Forget()
	before := q.StoreReads(q.T)
	for len(left) > 0 {
		q.complete(q.popNext(left, 100))
	}
	if reads := q.StoreReads(q.T) - before; reads > 3*segments {
		q.T.Errorf("%d segments took %v reads", segments, reads)
	}
}

func fetchHasOnlyAcquiredRecords(q topic, codec int8) {
	q.set("queen.order", "key")
	left := q.produceKeyed(codec, 3, 100, 100, func(n int) int { return n * n % 41 })
	for round := 0; len(left) > 0; round++ {
		r := q.request("m", 5+round%3*20)
		r.RecordLimit = round%2 == 0
		result, err := q.ShareFetch(q.T.Context(), r)
		q.Must(err, result.Partitions[0].Err)
		var acquired, received []int64
		for _, a := range result.Partitions[0].Acquired {
			for o := a.First; o <= a.Last; o++ {
				acquired = append(acquired, o)
			}
			q.Must(q.ack("m", acks(a.First, a.Last, queentype.ShareAccept)))
		}
		response := &kmsg.FetchResponseTopicPartition{RecordBatches: slices.Concat(result.Partitions[0].Batches...)}
		decoded, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, response, kgo.DefaultDecompressor(), nil)
		q.Must(decoded.Err)
		for _, record := range decoded.Records {
			received = append(received, record.Offset)
			left.deliver(q, record.Offset, record.Key, record.Value)
		}
		q.Want([]any{received, len(received) > 0}, []any{acquired, true})
	}
}

// Every call reads all ranges and awaited keys of its group.
func readyKeysLeaveFewRanges(q topic) {
	const keys = 2000
	left := q.produceKeyed(logtest.CodecNone, 3, keys, 10, func(n int) int { return n % keys })
	first := q.popNext(left, keys)
	const progress = `share_progress WHERE group_name = 'g' AND retries = `
	q.await("the other records to wait", func() bool {
		q.popWith(queentype.PopRequest{Queue: q.name, Group: "g", Batch: keys}, "")
		return q.Count(fmt.Sprint(progress, 2*keys)) == 1
	})
	q.complete(first)
	for len(left) > 0 {
		if n := q.Count(`share_ranges WHERE group_name = 'g'`); n > 700 {
			q.T.Fatalf("%d ready keys have %d ranges", len(left), n)
		}
		q.complete(q.popNext(left, 100))
	}
	q.Want(q.Count(`share_retries WHERE group_name = 'g'`), 0)
}
