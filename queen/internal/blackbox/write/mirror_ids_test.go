//go:build long

package write_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// copied returns a batch of a source with one record of the given age, id and further headers.
func (m mirrored) copied(offset int64, age time.Duration, id string, headers ...kmsg.Header) []byte {
	record := kmsg.Record{Value: fmt.Append(nil, "v", offset), Headers: append(headers, kmsg.Header{Key: "id", Value: []byte(id)})}
	return logtest.EncodeBatch(m.T, 1, []kmsg.Record{record}, func(b *kmsg.RecordBatch) {
		b.FirstOffset, b.FirstTimestamp = offset, time.Now().Add(-age).UnixMilli()
		b.MaxTimestamp = b.FirstTimestamp
	})
}

func TestMirroredRecordsEnterTheWindow(t *testing.T) {
	t.Parallel()
	for _, wide := range []bool{false, true} {
		for _, cacheOff := range []bool{false, true} {
			m := openMirror(t, func(c *queen.Config) { c.DedupCacheOff = cacheOff })
			stale := m.second()
			stale.store(item(0, 1, m.copied(0, 0, "before")))
			m.configure(queentype.OptionsPatch{DedupSource: new("header:id"), DedupWindowSeconds: new(3600), DedupQueueWide: &wide})
			ttl := func(ms string) kmsg.Header { return kmsg.Header{Key: "queen-dedup-ttl-ms", Value: []byte(ms)} }
			records := item(1, far+9, m.copied(1, 2*time.Hour, "old"), m.copied(2, time.Minute, "recent"), m.copied(3, 0, strings.Repeat("x", 5000)),
				m.copied(5, time.Minute, "brief", ttl("1000")), m.copied(6, 0, "invalid ttl", ttl("soon")), m.copied(7, 0, "twice"),
				m.copied(900, 0, "twice"), m.copied(far, 0, "far", ttl("600000")))
			m.Want(stale.send(records).Status, store.ImportMoved) // it has not seen the source yet
			stale.store(records)
			m.store(item(far+9, far+10, m.copied(far+9, 0, "last")))
			m.Want(m.offsets(), []int64{0, 1, 2, 3, 5, 6, 7, 900, far, far + 9})
			m.Want(enginetest.Query[bool](t, m.DB, `SELECT bool_and(base_offset = expected) FROM (
				SELECT base_offset, COALESCE(lag(end_offset) OVER (ORDER BY end_offset) + 1, 0) AS expected FROM log_txns) t`), true)
			m.promote()

			q := topic{t, m.Broker, "t"}
			original := enginetest.FetchFrom(t, m.Broker, "t", "0", 2)[0]
			again := m.Push(t.Context(), q.messages("0/recent"))[0]
			m.Want([]any{string(original.TransactionID), again.Status, again.MessageID}, []any{"recent", queentype.Duplicate, original.ID})
			q.wantPush(fmt.Sprintf("duplicate 0@6, duplicate 0@7, duplicate 0@%d, duplicate 0@%d", far, far+9), "0/invalid ttl", "0/twice", "0/far", "0/last")
			q.wantPush(fmt.Sprintf("new 0@%d, new 0@%d, new 0@%d", far+10, far+11, far+12), "0/before", "0/old", "0/brief")
			if wide {
				m.Must(enginetest.ErrorOf(m.AddPartitions(t.Context(), "t", 2, false)))
				q.wantPush("duplicate 0@2, duplicate 0@900", "1/recent", "1/twice")
			}
		}
	}
}

func TestMirroredRecordIsFoundByTheIDThatItsJobShows(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	m.store(item(0, 2, m.batch(0, 0, 1)))
	popped := enginetest.PopBatch(t, m.Broker, queentype.PopRequest{Queue: "t", Group: "g"})
	running, waiting := popped.Messages[0].TransactionID, enginetest.FetchFrom(t, m.Broker, "t", "0", 1)[0].TransactionID
	want := func() {
		t.Helper()
		for state, id := range map[queentype.JobState][]byte{queentype.JobRunning: running, queentype.JobWaiting: waiting} {
			job, err := m.Job(t.Context(), queentype.JobRef{Queue: "t", Group: "g", ID: id})
			m.Must(err)
			found, err := m.FindID(t.Context(), queentype.IDQuery{Queue: "t", ID: id})
			m.Must(err)
			m.Want([]any{job.State, len(found.Matches)}, []any{state, 1})
		}
	}
	want()
	m.promote()
	enginetest.PushOne(t, m.Broker, "t", "later")
	want()
}
