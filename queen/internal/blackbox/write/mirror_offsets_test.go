//go:build long

package write_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func (m mirrored) copyAs(group string, share bool, offset int64, metadata string) string {
	m.T.Helper()
	g, err := m.CopyMirrorGroup(m.T.Context(), queentype.MirrorPosition{GroupID: group, Share: share, Offsets: []queentype.Cursor{{Partition: enginetest.At("t", 0), Offset: offset, Metadata: metadata, Epoch: 9}}})
	m.Must(err)
	if g.Active {
		return "active"
	}
	return fmt.Sprint("behind ", g.Behind)
}

func (m mirrored) copy(group string, offset int64, metadata string) string {
	m.T.Helper()
	return m.copyAs(group, false, offset, metadata)
}

func (m mirrored) committed(group string) string {
	m.T.Helper()
	got, err := m.FetchOffsets(m.T.Context(), group, []queentype.PartitionRef{enginetest.At("t", 0)})
	m.Must(err, got[0].Err)
	return fmt.Sprintf("%d %q epoch %d", got[0].Offset, got[0].Metadata, got[0].Epoch)
}

// shareAll accepts the records of a share group until there are no more, and returns their offsets.
func (m mirrored) shareAll(group string) (offsets []int64) {
	m.T.Helper()
	at := enginetest.At("t", 0)
	r := queentype.ShareFetchRequest{
		Consumer:   queentype.ShareConsumer{Group: group, Member: "m", Session: uuid.New()},
		Partitions: []queentype.PartitionRef{at}, MaxRecords: 2, RecordLimit: true, MaxBytes: 1 << 20,
	}
	for {
		got, err := m.ShareFetch(m.T.Context(), r)
		m.Must(err)
		m.Must(append(got.AckErrs, got.Partitions[0].Err)...)
		if len(got.Partitions[0].Acquired) == 0 {
			return offsets
		}
		r.Acks = []queentype.ShareAcks{{Partition: at}}
		for _, a := range got.Partitions[0].Acquired {
			r.Acks[0].Batches = append(r.Acks[0].Batches, queentype.ShareAckBatch{First: a.First, Last: a.Last, Types: []queentype.ShareAckType{queentype.ShareAccept}})
			for offset := a.First; offset <= a.Last; offset++ {
				offsets = append(offsets, offset)
			}
		}
	}
}

func TestEveryKindOfGroupReachesLagZeroAcrossGaps(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	m.storeGaps(0)
	for _, r := range []queentype.PopRequest{
		{Group: "one"},
		{Group: "many", Batch: 1000},
		{Group: "auto", Batch: 3, AutoAck: true},
		{Group: "unordered", Batch: 2, Ordered: new(false)},
		{Group: "unordered-auto", Batch: 100, Ordered: new(false), AutoAck: true},
	} {
		r.Queue = "t"
		var offsets []int64
		for p := enginetest.PopBatch(t, m.Broker, r); len(p.Messages) > 0; p = enginetest.PopBatch(t, m.Broker, r) {
			for _, msg := range p.Messages {
				offsets = append(offsets, msg.Offset)
			}
			if !r.AutoAck {
				enginetest.AckAll(t, m.Broker, p, queentype.AckCompleted)
			}
		}
		m.Want([]any{r.Group, offsets, enginetest.DepthOf(t, m.Broker, "t", &r.Group)}, []any{r.Group, gappy, " 0=0"})
	}
	m.Want(m.copyAs("share", true, 4, ""), "behind 0")
	m.Want(m.shareAll("share"), gappy[1:])
	got, err := m.ShareOffsets(t.Context(), "share", nil)
	m.Must(err)
	m.Want([]int64{got[0].Start, got[0].Lag}, []int64{gappyEnd, 0})
}

func TestOffsetsNeverPassTheCopy(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	m.store(item(0, 5, m.batch(0, 0, 4)))
	m.Want([]string{m.copy("g", 8, "m"), m.committed("g")}, []string{"behind 3", `5 "" epoch -1`})
	m.store(item(5, 9, m.batch(0, 8)))
	m.Want([]string{m.copy("g", 8, "m"), m.committed("g")}, []string{"behind 0", `8 "m" epoch -1`})
	m.Want([]string{m.copy("g", 2, "back"), m.committed("g")}, []string{"behind 0", `2 "back" epoch -1`})
	m.Want([]string{m.copy("", 1, ""), m.committed("")}, []string{"behind 0", `1 "" epoch -1`})

	// An idle group's offset is kept from expiring.
	storetest.NewClock(t, m.DB).Advance(2 * time.Hour)
	m.copy("g", 2, "back")
	m.Want(m.Count(`cursors WHERE committed_at > now() - interval '1 hour'`), 1)

	// After a forced promotion, the source's later offsets mean other records.
	m.promote()
	enginetest.AppendBatch(t, m.Broker, enginetest.At("t", 0), enginetest.KafkaBatch(t, 5))
	m.Want([]string{m.copy("g", 12, ""), m.committed("g")}, []string{"behind 3", `9 "" epoch -1`})

	enginetest.CreateTopic(t, m.Broker, "own", 1)
	_, err := m.CopyMirrorGroup(t.Context(), queentype.MirrorPosition{GroupID: "h", Offsets: []queentype.Cursor{{Partition: enginetest.At("own", 0)}}})
	m.Must(err)
	m.Want(m.Count(`cursors WHERE group_name = 'h'`), 0)
}

func TestAGroupThatWasUsedHereIsNotOverwritten(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	ctx, at := t.Context(), enginetest.At("t", 0)
	m.store(item(0, 9, m.batch(0, 0, 1, 2, 3, 4, 5, 6, 7, 8)))
	for group, use := range map[string]func(group string){
		"commit": func(group string) { // even of the same offset
			m.Must(enginetest.ErrorOf(m.CommitOffsets(ctx, group, store.Fence{}, []queentype.Cursor{{Partition: at, Offset: 2, Epoch: -1}})))
		},
		"pop": func(group string) {
			m.Want(enginetest.PopBatch(t, m.Broker, queentype.PopRequest{Queue: "t", Group: group}).Messages[0].Offset, 2)
		},
		"seek": func(group string) {
			m.Must(enginetest.ErrorOf(m.Seek(ctx, group, "t", "0", queentype.SeekTo{Offset: new(int64(2))})))
		},
	} {
		m.copy(group, 2, "")
		use(group)
		m.Want([]string{group, m.copy(group, 5, ""), m.copyAs(group, true, 5, ""), m.committed(group)}, []string{group, "active", "active", `2 "" epoch -1`})
		m.Must(m.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: group, Force: true}))
		m.Want([]string{group, m.copy(group, 5, ""), m.committed(group)}, []string{group, "behind 0", `5 "" epoch -1`})
	}

	m.copyAs("share", true, 2, "")
	m.Want([]string{m.copyAs("share", true, 7, ""), m.copy("share", 1, "")}, []string{"behind 0", "active"})
	m.Want(m.shareAll("share"), []int64{7, 8})
	m.Want(m.copyAs("share", true, 7, ""), "active")
	m.Want(m.shareAll("share"), []int64{})
}

func TestOnlyTheTopicsThatAGroupHasUsedAreLeftOut(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	enginetest.CreateTopic(t, m.Broker, "u", 1)
	m.Must(m.begin("u"))
	second := item(0, 3, m.batch(0, 0, 1, 2))
	second.Partition = enginetest.At("u", 0)
	m.store(second)
	m.store(item(0, 3, m.batch(0, 0, 1, 2)))
	copyBoth := func(group string, share, validate bool, offset int64) []any {
		g, err := m.CopyMirrorGroup(t.Context(), queentype.MirrorPosition{GroupID: group, Share: share, Validate: validate, Offsets: []queentype.Cursor{
			{Partition: enginetest.At("t", 0), Offset: offset}, {Partition: second.Partition, Offset: offset},
		}})
		m.Must(err)
		return []any{g.Active, g.UsedTopics}
	}
	copyBoth("g", false, false, 1)
	copyBoth("share", true, false, 1)
	enginetest.PopBatch(t, m.Broker, queentype.PopRequest{Queue: "t", Group: "g"})
	m.Want(m.shareAll("share"), []int64{1, 2})
	for _, validate := range []bool{true, false} {
		m.Want(m.Count(`mirror_offsets WHERE next_offset = 2`), 0)
		m.Want([]any{copyBoth("g", false, validate, 2), copyBoth("share", true, validate, 2)}, []any{[]any{true, []string{"t"}}, []any{true, []string{"t"}}})
	}
	m.Want([]any{m.committed("g"), m.Count(`cursors WHERE next_offset = 2`), m.Count(`share_progress WHERE next_offset = 2`)}, []any{`1 "" epoch -1`, 1, 1})

	// Another kind of group gets nothing.
	m.Want([]any{copyBoth("g", true, false, 3), copyBoth("share", false, false, 3)}, []any{[]any{true, []string{}}, []any{true, []string{}}})
	m.Want(m.Count(`mirror_offsets WHERE next_offset = 3`), 0)
}
