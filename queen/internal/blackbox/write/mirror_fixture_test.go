package write_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// far is an offset whose distance from the first does not fit in 32 bits.
const far = int64(1) << 33

var source = store.MirrorSource{ClusterID: "cluster", TopicID: "topic"}

// mirrored is a broker with the mirrored topic t, which has one partition.
type mirrored struct{ enginetest.StoredLog }

func openMirror(t *testing.T, change ...func(*queen.Config)) mirrored {
	t.Helper()
	m := mirrored{enginetest.OpenStoredLog(t, storetest.Isolated(t), change...)}
	enginetest.CreateTopic(t, m.Broker, "t", 1)
	m.Must(m.begin("t"))
	return m
}

// second returns another broker whose catalog is not refreshed.
func (m mirrored) second() mirrored {
	return mirrored{enginetest.OpenStoredLog(m.T, storetest.Open(m.T, m.DB))}
}

func (m mirrored) begin(topic string) error {
	return m.BeginMirror(m.T.Context(), queentype.MirrorSpec{Topic: topic, Source: source, Partitions: 1})
}

func (m mirrored) promote() {
	m.Must(m.PromoteMirror(m.T.Context(), "t", store.Promotion{Force: true}))
}

func (m mirrored) is(err, want error) {
	m.T.Helper()
	if !errors.Is(err, want) {
		m.T.Fatalf("got %v, want %v", err, want)
	}
}

// batch returns a committed transactional batch of the given age, with a record at each offset. The
// key is the offset's last digit.
func (m mirrored) batch(age time.Duration, offsets ...int64) []byte {
	records := make([]kmsg.Record, len(offsets))
	for i, offset := range offsets {
		records[i] = kmsg.Record{OffsetDelta: int32(offset - offsets[0]), Key: fmt.Append(nil, offset%10), Value: fmt.Append(nil, "v", offset)}
	}
	return logtest.EncodeBatch(m.T, 0, records, func(b *kmsg.RecordBatch) {
		b.FirstOffset, b.LastOffsetDelta = offsets[0], records[len(records)-1].OffsetDelta
		b.FirstTimestamp = time.Now().Add(-age).UnixMilli()
		b.MaxTimestamp, b.Attributes, b.ProducerID, b.ProducerEpoch, b.FirstSequence = b.FirstTimestamp, 0x10, 1, 0, 0
	})
}

func item(from, end int64, batches ...[]byte) queentype.ImportItem {
	return queentype.ImportItem{Partition: enginetest.At("t", 0), Source: source, From: from, End: end, SourceEpoch: -1, Batches: bytes.Join(batches, nil)}
}

func (m mirrored) send(it queentype.ImportItem) queentype.Imported {
	m.T.Helper()
	got, err := m.Import(m.T.Context(), []queentype.ImportItem{it})
	m.Must(err)
	return got[0]
}

func (m mirrored) store(it queentype.ImportItem) {
	m.T.Helper()
	got := m.send(it)
	m.Must(got.Err)
	m.Want([]any{got.Status, got.End}, []any{store.ImportStored, it.End})
}

// gappy has the offsets that storeGaps stores. The log ends at gappyEnd.
var gappy = []int64{3, 4, 9, 4000, 100_000, far + 1, far + 3}

const gappyEnd = 2*far + 5

// storeGaps stores gaps at the start, inside a batch, inside a row, between rows and at the end.
func (m mirrored) storeGaps(age time.Duration) {
	m.T.Helper()
	m.store(item(0, 100_001, m.batch(age, 3, 4, 9), m.batch(age, 4000), m.batch(age, 100_000)))
	last := item(100_001, gappyEnd, m.batch(age, far+1, far+3))
	last.EndTimestamp = time.Now().Add(-age).UnixMilli()
	m.store(last)
}

// offsets reads the log from its start, and checks that each record has its own value.
func (m mirrored) offsets() (offsets []int64) {
	m.T.Helper()
	m.LogCache.InvalidateAll()
	for _, msg := range enginetest.FetchFrom(m.T, m.Broker, "t", "0", m.log().LogStart) {
		m.Want(string(msg.Value), fmt.Sprint("v", msg.Offset))
		offsets = append(offsets, msg.Offset)
	}
	return offsets
}

func (m mirrored) log() store.MirrorPartition {
	m.T.Helper()
	state, err := m.Mirror(m.T.Context(), "t")
	m.Must(err)
	return state.Logs[0]
}

func (m mirrored) configure(p queentype.OptionsPatch) {
	m.T.Helper()
	p.Merge = true
	m.Must(enginetest.ErrorOf(m.Configure(m.T.Context(), "t", p)))
}
