//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/groups"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// offsetsCopy runs the rounds for __consumer_offsets by hand, as a broker with a reader would.
type offsetsCopy struct {
	*testing.T
	*groups.OffsetsTopic
	e        *enginetest.Broker
	describe func() []byte // runs after the offsets were read, and before they are appended
}

func newOffsetsCopy(t *testing.T, e *enginetest.Broker) *offsetsCopy {
	c := &offsetsCopy{T: t, OffsetsTopic: e.OffsetsTopic.Copy(), e: e, describe: func() []byte { return []byte("group") }}
	c.FillOffsetsTopic(
		func(q *queentype.Queue) bool { return q.Name != "hidden" },
		func(map[int64][]byte) []byte { return c.describe() },
	)
	c.ReadFor(time.Hour)
	c.SetRepeatEvery(time.Hour)
	return c
}

func openOffsetsCopy(t *testing.T) *offsetsCopy {
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, queentype.OffsetsTopic, 1)
	enginetest.CreateTopic(t, e, "t", 1)
	return newOffsetsCopy(t, e)
}

func (c *offsetsCopy) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *offsetsCopy) commit(group string, cursors ...queentype.Cursor) {
	c.Helper()
	got, err := c.e.CommitOffsets(c.Context(), group, store.Fence{}, cursors)
	c.must(err)
	for _, cursor := range got {
		c.must(cursor.Err)
	}
}

func cursorAt(topic string, partition int32, offset int64) queentype.Cursor {
	return queentype.Cursor{Partition: enginetest.At(topic, partition), Offset: offset, Epoch: -1}
}

// records describes the log from an offset on.
func (c *offsetsCopy) records(from int64) (list []string) {
	c.Helper()
	for _, m := range enginetest.FetchFrom(c.T, c.e, queentype.OffsetsTopic, "0", from) {
		var key kmsg.OffsetCommitKey
		var value kmsg.OffsetCommitValue
		switch {
		case m.Key[1] == 2:
			list = append(list, fmt.Sprintf("%s=%s", m.Key[4:], m.Value))
		case m.Value == nil:
			c.must(key.ReadFrom(m.Key))
			list = append(list, fmt.Sprintf("%s/%s/%d=", key.Group, key.Topic, key.Partition))
		default:
			c.must(errors.Join(key.ReadFrom(m.Key), value.ReadFrom(m.Value)))
			if age := time.Since(time.UnixMilli(value.CommitTimestamp)); age.Abs() > time.Hour {
				c.Errorf("%+v was committed %s ago", key, age)
			}
			list = append(list, fmt.Sprintf("%s/%s/%d=%d%s", key.Group, key.Topic, key.Partition, value.Offset, value.Metadata))
		}
	}
	return list
}

func (c *offsetsCopy) end() int64 {
	got, err := c.e.Offsets(c.Context(), []queentype.OffsetQuery{{Partition: enginetest.At(queentype.OffsetsTopic, 0), Timestamp: queentype.AtEnd, CurrentEpoch: -1}})
	c.must(err)
	return got[0].Offset
}

// wantRound runs a round, which must append these records in any order.
func (c *offsetsCopy) wantRound(want ...string) {
	c.Helper()
	from := c.end()
	c.must(c.Round(c.Context()))
	if got := c.records(from); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		c.Errorf("the round appended %q, want %q", got, want)
	}
}

func TestOffsetsTopicGetsOnlyChangesAndOnlyWhileItIsRead(t *testing.T) {
	t.Parallel()
	c := openOffsetsCopy(t)
	enginetest.CreateTopic(t, c.e, "hidden", 1)
	first := cursorAt("t", 0, 30)
	first.Metadata = " note"
	c.commit("g", first, cursorAt("hidden", 0, 1))
	c.commit("odd\x00", cursorAt("t", 0, 1))
	c.ReadFor(-time.Second)
	c.BeforeRead(t.Context(), &queentype.ReadRequest{Items: []queentype.ReadItem{{Partition: enginetest.At("t", 0)}}})
	c.wantRound()

	c.ReadFor(time.Hour)
	c.wantRound("g/t/0=30 note", "g=group", "odd\x00/t/0=1", "odd\x00=group")
	c.wantRound()
	c.commit("g", first) // monitors tell a stalled group from a stopped one by such commits
	c.describe = func() []byte { return nil }
	c.wantRound("g/t/0=30 note")

	c.ReadFor(-time.Second)
	c.must(c.e.DeleteGroup(t.Context(), "g", store.Fence{}))
	c.wantRound()
	c.ReadFor(time.Hour)
	c.wantRound("g/t/0=", "g=")
	c.wantRound()
	c.must(enginetest.ErrorOf(c.e.DeleteQueue(t.Context(), queentype.QueueRef{Name: "t"})))
	c.wantRound("odd\x00/t/0=", "odd\x00=")
}

// The end of a partition minus the offset must be the group's lag.
func TestOffsetsTopicShowsHTTPGroups(t *testing.T) {
	t.Parallel()
	c := openOffsetsCopy(t)
	c.describe = func() []byte { return nil }
	enginetest.PushTo(t, c.e, "q", "a", 10)
	enginetest.AckAll(t, c.e, enginetest.PopBatch(t, c.e, queentype.PopRequest{Queue: "q", Batch: 3}), queentype.AckCompleted)
	unordered := queentype.PopRequest{Queue: "q", Group: "jobs", Order: "none", Lease: time.Hour}
	enginetest.PopBatch(t, c.e, unordered) // stays unfinished
	enginetest.AckAll(t, c.e, enginetest.PopBatch(t, c.e, unordered), queentype.AckFailed)
	c.must(c.e.InitShareGroup(t.Context(), "share", []queentype.QueueRef{{Name: "t"}}))
	enginetest.PushTo(t, c.e, "q", "never popped", 5)
	c.wantRound("__QUEUE_MODE__/q/0=3", "__QUEUE_MODE__/q/1=0", "jobs/q/0=0", "jobs/q/1=0")

	unordered.Partition, unordered.Batch = "a", 4
	enginetest.AckAll(t, c.e, enginetest.PopBatch(t, c.e, unordered), queentype.AckCompleted)
	c.wantRound("jobs/q/0=4")
	if got := enginetest.DepthOf(t, c.e, "q", new("jobs")); got != " a=6 never popped=5" {
		t.Errorf("depth%s", got)
	}
	for _, got := range c.e.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("q", 0), Before: 10}, {Partition: enginetest.At("q", 1), Before: 2}}) {
		c.must(got.Err)
	}
	c.wantRound("__QUEUE_MODE__/q/0=10", "__QUEUE_MODE__/q/1=2", "jobs/q/0=10", "jobs/q/1=2")

	c.commit("kafka", cursorAt("q", 1, 4))
	c.wantRound("kafka/q/1=4")
	c.SetRepeatEvery(0)
	c.wantRound("__QUEUE_MODE__/q/1=2", "jobs/q/1=2") // only the HTTP groups that lag
}

// A monitor reports an offset that goes back as a rewind.
func TestOffsetsTopicNeverGetsAnOlderOffsetFromASecondBroker(t *testing.T) {
	t.Parallel()
	for name, others := range map[string][]string{"as many records": nil, "more records": {"h"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			slow := openOffsetsCopy(t)
			fast := newOffsetsCopy(t, enginetest.Open(t, slow.e.DB))
			slow.commit("g", cursorAt("t", 0, 1))
			slow.must(slow.Round(t.Context()))
			slow.commit("g", cursorAt("t", 0, 2))
			slow.describe = func() []byte {
				for _, group := range append(others, "g") {
					fast.commit(group, cursorAt("t", 0, 3))
				}
				fast.must(fast.Round(t.Context()))
				return nil
			}
			slow.must(slow.Round(t.Context()))
			slow.describe = fast.describe
			slow.commit("g", cursorAt("t", 0, 4))
			slow.must(slow.Round(t.Context()))
			got := slices.DeleteFunc(slow.records(0), func(r string) bool { return !strings.HasPrefix(r, "g/") })
			if !slices.Equal(got, []string{"g/t/0=1", "g/t/0=3", "g/t/0=4"}) {
				t.Errorf("records %q", got)
			}
		})
	}
}

// The other broker's round has as many records as this one's first batch, which therefore looks like a resend.
func TestOffsetsTopicEndsARoundWhoseBatchWasNotStored(t *testing.T) {
	t.Parallel()
	slow := openOffsetsCopy(t)
	fast := newOffsetsCopy(t, slow.e)
	slow.must(enginetest.ErrorOf(slow.e.Configure(t.Context(), queentype.OffsetsTopic, queentype.OptionsPatch{Merge: true, MaxMessageBytes: new(120)})))
	slow.commit("g", cursorAt("t", 0, 1))
	fast.describe = func() []byte { return nil }
	slow.describe = func() []byte {
		fast.wantRound("g/t/0=1")
		return []byte("an older list of members")
	}
	slow.wantRound("g/t/0=1")
}

func TestOffsetsTopicIsRepairedAfterADeletion(t *testing.T) {
	t.Parallel()
	c := openOffsetsCopy(t)
	c.commit("g", cursorAt("t", 0, 1))
	c.wantRound("g/t/0=1", "g=group")
	if o := enginetest.LookUpQueue(t, c.e, queentype.OffsetsTopic).Queue.Options; !o.CleanupCompact || o.CleanupDelete {
		t.Errorf("the topic is not compacted: %+v", o)
	}
	c.must(enginetest.ErrorOf(c.e.Configure(t.Context(), queentype.OffsetsTopic, queentype.OptionsPatch{Merge: true, CleanupCompact: new(false), CleanupDelete: new(true)})))
	c.wantRound()
	c.must(c.e.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At(queentype.OffsetsTopic, 0), Before: 1}})[0].Err)
	c.wantRound("g/t/0=1")
	newOffsetsCopy(t, c.e).wantRound()

	c.must(enginetest.ErrorOf(c.e.DeleteQueue(t.Context(), queentype.QueueRef{Name: queentype.OffsetsTopic})))
	c.must(c.Round(t.Context()))
	inherited := queentype.TopicOptions()
	inherited.CleanupCompact = true
	c.must(enginetest.ErrorOf(c.e.CreateQueue(t.Context(), queentype.NewQueue{Name: queentype.OffsetsTopic, Partitions: 1, Options: inherited})))
	c.wantRound("g/t/0=1", "g=group")
	if got := enginetest.LookUpQueue(t, c.e, queentype.OffsetsTopic).Queue.Options.Configs["segment.bytes"]; got != "4194304" {
		t.Errorf("compaction spares %q bytes", got)
	}
}

// DescribeProducers omits a producer after a day, but its state is checked until it is purged.
func TestOffsetsTopicContinuesAfterADayWithoutRecords(t *testing.T) {
	t.Parallel()
	c := openOffsetsCopy(t)
	pool := storetest.Pool(t, c.e.DB)
	c.commit("g", cursorAt("t", 0, 1))
	c.wantRound("g/t/0=1", "g=group")
	c.must(enginetest.ErrorOf(pool.Exec(t.Context(), storetest.SQL("UPDATE producers SET updated_at = updated_at - interval '2 days'"))))
	c.commit("g", cursorAt("t", 0, 2))
	c.wantRound("g/t/0=2")
	c.must(enginetest.ErrorOf(pool.Exec(t.Context(), storetest.SQL("DELETE FROM producers"))))
	c.commit("g", cursorAt("t", 0, 3))
	c.wantRound("g/t/0=3")
}

func TestOffsetsTopicLeavesOutOnlyARecordThatIsTooLarge(t *testing.T) {
	t.Parallel()
	c := openOffsetsCopy(t)
	c.commit("g", cursorAt("t", 0, 1))
	c.describe = func() []byte { return make([]byte, 2<<20) }
	if err := c.Round(t.Context()); err == nil || !strings.Contains(err.Error(), `group "g"`) || !strings.Contains(err.Error(), "max.message.bytes") {
		t.Errorf("got %v", err)
	}
	if got := c.records(0); !slices.Equal(got, []string{"g/t/0=1"}) {
		t.Errorf("records %q", got)
	}
}

func TestOffsetsTopicCoversManyPagesAndBatches(t *testing.T) {
	t.Parallel()
	c := openOffsetsCopy(t)
	want, metadata := map[string]bool{"g=group": true}, strings.Repeat(" ", 1000)
	for topic, partitions := range map[string]int32{"a": 499, "b": 2, "c": 1001} {
		enginetest.CreateTopic(t, c.e, topic, int(partitions))
		var cursors []queentype.Cursor
		for p := range partitions {
			cursors = append(cursors, queentype.Cursor{Partition: enginetest.At(topic, p), Offset: int64(p), Epoch: -1, Metadata: metadata})
			want[fmt.Sprintf("g/%s/%d=%[2]d%s", topic, p, metadata)] = true
		}
		c.commit("g", cursors...)
	}
	c.wantRound(slices.Collect(maps.Keys(want))...)
	enginetest.CompactNow(t, c.e)
	newOffsetsCopy(t, c.e).wantRound()
}

// A client that stops at the end of the log, such as kcat -e, must not find it empty.
func TestFirstReadOfTheOffsetsTopicWaitsForARound(t *testing.T) {
	t.Parallel()
	c := openOffsetsCopy(t)
	c.commit("g", cursorAt("t", 0, 1))
	c.e.StartTasks("consumer_offsets").OffsetsTopic.SetFirstRoundWait(time.Hour)
	c.e.FillOffsetsTopic(func(*queentype.Queue) bool { return true }, func(map[int64][]byte) []byte { return nil })
	byID := queentype.PartitionRef{Queue: queentype.QueueRef{TopicID: enginetest.LookUpQueue(t, c.e, queentype.OffsetsTopic).Queue.TopicID}}
	if got := enginetest.ReadPartition(t, c.e, queentype.ReadItem{Partition: byID, MaxBytes: 1000, CurrentEpoch: -1, LastFetchedEpoch: -1}, 0); got.HighWatermark != 1 {
		t.Errorf("got %+v", got)
	}
	appended := c.e.Append(t.Context(), []queentype.AppendItem{{Partition: byID, Batch: enginetest.PairsBatch(t, 0, enginetest.KeyValue("k", "v"))}})
	if _, err := appended[0].Result(t.Context()); !errors.Is(err, queentype.ErrInvalidName) {
		t.Errorf("an append by topic id got %v", err)
	}
}

// A reader may look up the end first, and read only that far.
func TestEndOfTheOffsetsTopicWaitsForARound(t *testing.T) {
	t.Parallel()
	c := openOffsetsCopy(t)
	c.commit("g", cursorAt("t", 0, 1))
	c.e.StartTasks("consumer_offsets").OffsetsTopic.SetFirstRoundWait(time.Hour)
	c.e.FillOffsetsTopic(func(*queentype.Queue) bool { return true }, func(map[int64][]byte) []byte { return nil })
	if got := c.end(); got != 1 {
		t.Fatalf("the end is %d after one commit", got)
	}
	c.commit("g", cursorAt("t", 0, 2))
	poll.Until(t, "the end follows the second commit", func() bool { return c.end() == 2 })
}

// Exporters look up the ends of all topics, and read none.
func TestALookupOfTheOffsetsTopicCostsOneRound(t *testing.T) {
	t.Parallel()
	c := openOffsetsCopy(t)
	c.SetFirstRoundWait(0)
	c.ReadFor(-time.Second)
	c.commit("g", cursorAt("t", 0, 1))
	lookUp := func(topic string, timestamp int64) {
		c.BeforeLookup(t.Context(), []queentype.OffsetQuery{{Partition: enginetest.At(topic, 0), Timestamp: timestamp}})
	}
	lookUp("t", queentype.AtEnd)
	lookUp(queentype.OffsetsTopic, queentype.AtStart)
	c.wantRound()
	lookUp(queentype.OffsetsTopic, queentype.AtEnd)
	c.wantRound("g/t/0=1", "g=group")
	c.commit("g", cursorAt("t", 0, 2))
	c.wantRound()
}
