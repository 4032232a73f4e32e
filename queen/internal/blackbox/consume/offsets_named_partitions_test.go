//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// kafkaOrders is the queue "orders" with deleteCompleted, workers in the default group and a Kafka group "kafka".
// The Kafka group's calls go to another broker.
type kafkaOrders struct {
	enginetest.StoredLog
	kafka *enginetest.Broker
}

func openKafkaOrders(t *testing.T) kafkaOrders {
	db := storetest.Isolated(t)
	o := kafkaOrders{enginetest.OpenStoredLog(t, db), enginetest.Open(t, storetest.Open(t, db))}
	o.Must(enginetest.ErrorOf(o.Configure(t.Context(), "orders", queentype.OptionsPatch{Merge: true, DeleteCompleted: new(true)})))
	return o
}

// finish pushes a message to each partition, and lets the workers complete it.
func (o kafkaOrders) finish(partitions ...string) {
	for _, p := range partitions {
		enginetest.PushTo(o.T, o.Broker, "orders", p, 1)
		enginetest.PopBatch(o.T, o.Broker, queentype.PopRequest{Queue: "orders", Partition: p, AutoAck: true})
	}
}

func (o kafkaOrders) commit(partition int32, offset int64) {
	got, err := o.kafka.CommitOffsets(o.T.Context(), "kafka", store.Fence{}, []queentype.Cursor{{Partition: enginetest.At("orders", partition), Offset: offset, Epoch: -1}})
	o.Must(err)
	o.Must(got[0].Err)
}

func (o kafkaOrders) subscribe() {
	o.Must(o.kafka.SubscribeKafkaGroup(o.T.Context(), "kafka", []queentype.QueueRef{{Name: "orders"}, {Name: "unknown"}}))
}

// wantKept runs retention, and compares the messages that remain, which must also be the Kafka group's lag.
func (o kafkaOrders) wantKept(want int64) {
	o.T.Helper()
	o.Must(o.Retention.RetainOnce(o.T.Context()))
	count, err := o.CountQueue(o.T.Context(), "orders")
	o.Must(err)
	var lag, listed int64
	for _, g := range count.Groups {
		lag += g.Pending
	}
	page, err := o.GroupPositions(o.T.Context(), queentype.PositionsQuery{Group: "kafka"})
	o.Must(err)
	for _, p := range page.Partitions {
		listed += p.Pending
	}
	depths, _, err := o.Depth(o.T.Context(), "orders", nil, 0, 0)
	o.Must(err)
	var depth int64
	for _, d := range depths {
		depth += d.Pending
	}
	view := enginetest.Query[int64](o.T, o.DB, `SELECT COALESCE(sum(lag), 0)::bigint FROM consumer_lag WHERE consumer_group = 'kafka'`)
	o.Want([]int64{count.Queues[0].Messages, lag, listed, depth, view}, []int64{want, want, want, want, want})
}

// wantOffsets compares the Kafka group's offsets by partition, as requested by number and as listed.
func (o kafkaOrders) wantOffsets(want ...int64) {
	o.T.Helper()
	o.Must(o.kafka.Catalog.ReloadNamed(o.T.Context(), "orders"))
	var refs []queentype.PartitionRef
	for n := range want {
		refs = append(refs, enginetest.At("orders", int32(n)))
	}
	for _, refs := range [][]queentype.PartitionRef{refs, nil} {
		cursors, err := o.kafka.FetchStableOffsets(o.T.Context(), "kafka", refs)
		o.Must(err)
		got := make([]int64, len(want))
		for n := range got {
			got[n] = -1
		}
		for _, c := range cursors {
			o.Must(c.Err)
			got[c.Partition.Number] = c.Offset
		}
		o.Want(got, want)
	}
}

// expire runs the expiry of offsets as the coordinator does, with an hour between runs.
func (o kafkaOrders) expire(topics ...string) {
	const week = 7 * 24 * time.Hour
	x := queentype.Expiry{Age: week, Seen: week + time.Hour, Live: topics != nil, Topics: topics}
	var err error
	poll.Until(o.T, "the coordinator has run the expiry", func() bool { // its slot may be moving
		err = o.OldOffsets(o.T.Context(), week, func(group string) error {
			at := o.Coordinator(group)
			if !at.Mine {
				at = o.kafka.Coordinator(group)
			}
			return enginetest.ErrorOf(o.ExpireOffsets(o.T.Context(), group, at.Fence, x))
		})
		return !errors.Is(err, queentype.ErrNotCoordinator)
	})
	o.Must(err)
}

func (o kafkaOrders) pass(d time.Duration) {
	storetest.NewClock(o.T, o.DB).Advance(d)
}

func TestRetentionWaitsForAKafkaGroupUntilItsOffsetsExpire(t *testing.T) {
	t.Parallel()
	o := openKafkaOrders(t)
	o.finish("order-1", "unread")
	o.commit(0, 1)
	o.finish("order-2", "order-3")
	o.wantKept(3) // also in the older partition, where it has yet to commit
	o.wantOffsets(1, -1, 0, 0)
	o.commit(1, 1)
	o.commit(2, 1)
	o.wantKept(1)

	o.pass(24 * time.Hour)
	o.expire()
	o.wantKept(1)
	o.pass(7 * 24 * time.Hour)
	o.expire("orders")
	o.wantKept(1)
	o.expire()
	o.wantKept(0)
	o.wantOffsets(-1, -1, -1, -1)
}

func TestKafkaGroupWithoutOffsetsCountsAsLongAsAnOffsetWould(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	o := openKafkaOrders(t)
	enginetest.PushTo(t, o.Broker, "orders", "order-1", 2)
	o.subscribe()
	enginetest.PopBatch(t, o.Broker, queentype.PopRequest{Queue: "orders", Batch: 2, AutoAck: true})
	o.finish("order-2")
	o.subscribe() // a rebalance
	o.wantOffsets(-1, 0)
	o.pass(6 * day)
	o.expire()
	o.wantKept(3)

	o.pass(2 * day)
	o.expire("orders")
	o.wantKept(3)
	o.Must(o.GroupsSeen(t.Context(), []string{"kafka"}, time.Hour))
	o.pass(6 * day)
	o.expire() // its members have stopped
	o.wantKept(3)
	o.pass(2 * day)
	o.expire()
	o.wantKept(0)
}

func TestDeletedKafkaGroupHoldsNothing(t *testing.T) {
	t.Parallel()
	o := openKafkaOrders(t)
	ctx := t.Context()
	o.finish("order-1")
	o.wantKept(0)
	for i, remove := range []func() error{
		func() error { return o.DeleteGroup(ctx, "kafka", store.Fence{}) },
		func() error {
			return o.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: "kafka", Queue: "orders"})
		},
		func() error {
			return enginetest.ErrorOf(o.DeleteOffsets(ctx, "kafka", store.Fence{}, []queentype.PartitionRef{enginetest.At("orders", 0)}))
		},
	} {
		o.subscribe()
		if i > 0 {
			o.commit(0, 1)
		}
		o.wantKept(0)
		o.finish(fmt.Sprint("new-", i))
		o.wantKept(1)
		o.Must(remove())
		o.wantKept(0)
	}

	o.commit(0, 1)
	o.commit(1, 1)
	o.finish("last")
	o.Must(enginetest.ErrorOf(o.DeleteOffsets(ctx, "kafka", store.Fence{}, []queentype.PartitionRef{enginetest.At("orders", 0)})))
	o.wantKept(1) // another offset remains
	o.Must(o.DeleteGroup(ctx, "kafka", store.Fence{}))
	o.Want(errors.Is(o.DeleteGroup(ctx, "kafka", store.Fence{}), queentype.ErrUnknownGroup), true)
}

func TestKafkaGroupStartsAtPartitionsThatAreNewerThanItsSeek(t *testing.T) {
	t.Parallel()
	o := openKafkaOrders(t)
	o.finish("order-1")
	o.Must(enginetest.ErrorOf(o.Seek(t.Context(), "kafka", "orders", "", queentype.SeekTo{End: true})))
	o.finish("order-2")
	o.subscribe()
	o.wantOffsets(1, 0)
}

func TestStoppedKafkaGroupIsIdleWhereItHasNoOffset(t *testing.T) {
	t.Parallel()
	o := openKafkaOrders(t)
	o.finish("order-1", "skipped")
	o.commit(0, 1)
	o.finish("order-2")
	o.pass(time.Hour)
	found, err := o.DB.IdleGroups(t.Context(), store.IdleAfter, nil)
	o.Must(err)
	if len(found.Groups) != 1 || found.Groups[0].Group != "kafka" || !found.Groups[0].Reads || found.Groups[0].Kept != 2 {
		t.Errorf("idle groups: %+v", found.Groups)
	}
}

func TestAddedPartitionsOfATopicHaveNoOffsetButWaitForAKafkaGroup(t *testing.T) {
	t.Parallel()
	for _, auto := range []bool{false, true} {
		o := openKafkaOrders(t)
		options := queentype.TopicOptions()
		options.DeleteCompleted = true
		o.Must(enginetest.ErrorOf(o.DeleteQueue(t.Context(), queentype.QueueRef{Name: "orders"})))
		o.Must(enginetest.ErrorOf(o.CreateQueue(t.Context(), queentype.NewQueue{Name: "orders", Partitions: 1, Options: options, AutoCreated: auto})))
		o.subscribe()
		o.commit(0, 0)
		o.Must(enginetest.ErrorOf(o.AddPartitions(t.Context(), "orders", 2, false)))
		o.finish("1")
		o.wantOffsets(0, -1)
		o.wantKept(1)
	}
}

func TestUpgradeSubscribesKafkaGroupsThatHaveOffsets(t *testing.T) {
	t.Parallel()
	o := openKafkaOrders(t)
	o.finish("unread", "order-1")
	o.commit(1, 1)
	o.finish("order-2")
	o.Exec(`DELETE FROM kafka_subscriptions`)
	migration, err := os.ReadFile("../../../../store/schema/0049_committed_groups.sql")
	o.Must(err)
	o.Exec(regexp.MustCompile(`(?s)INSERT INTO.*?;`).FindString(string(migration)))
	o.wantKept(2)
	o.wantOffsets(-1, 1, 0)
}

func TestUpgradeSubscribesKafkaGroupsOfTopics(t *testing.T) {
	t.Parallel()
	o := openKafkaOrders(t)
	o.Must(enginetest.ErrorOf(o.DeleteQueue(t.Context(), queentype.QueueRef{Name: "orders"})))
	enginetest.CreateTopic(t, o.Broker, "orders", 2)
	o.commit(0, 0)
	o.Exec(`DELETE FROM kafka_subscriptions`)
	files, err := filepath.Glob("../../../../store/schema/*_topic_readers.sql")
	o.Must(err)
	migration, err := os.ReadFile(files[0])
	o.Must(err)
	o.Exec(regexp.MustCompile(`(?s)DO \$\$.*`).FindString(string(migration)))
	o.Must(enginetest.ErrorOf(o.Configure(t.Context(), "orders", queentype.OptionsPatch{Merge: true, DeleteCompleted: new(true)})))
	o.finish("1")
	o.wantKept(1)
}
