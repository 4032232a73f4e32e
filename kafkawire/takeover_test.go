//go:build long

package kafkawire

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestGroupsSurviveATakeover(t *testing.T) {
	t.Parallel()
	b := startStoringBroker(t, storetest.Isolated(t))
	topic := b.createTopic("t", 2)
	const classic = "classic\x00"
	member := b.stableClassic(classic)
	b.wantHeartbeat(consumerJoin("consumer", "a", "t"), errcode.None, 1, "[0 1]")
	b.wantHeartbeat(consumerJoin("consumer", "b", "t"), errcode.None, 2, "")
	b.wantHeartbeat(consumerHeartbeat("consumer", "a", 1), errcode.None, 1, "[0]")
	for _, group := range []string{"empty", "deleted"} {
		b.want("LeaveGroup", ask[*kmsg.LeaveGroupResponse](b.client, leaveGroup(group, b.stableClassic(group))).ErrorCode, errcode.None)
	}
	b.want("DeleteGroups", b.deleteGroup("deleted"), errcode.None)
	describe := func() []any {
		return []any{
			ask[*kmsg.ListGroupsResponse](b.client, &kmsg.ListGroupsRequest{Version: 5}).Groups,
			ask[*kmsg.DescribeGroupsResponse](b.client, &kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{classic, "empty", "deleted"}}).Groups,
			ask[*kmsg.ConsumerGroupDescribeResponse](b.client, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"consumer"}}).Groups,
		}
	}
	before := describe()
	producer := ask[*kmsg.InitProducerIDResponse](b.client, &kmsg.InitProducerIDRequest{TransactionalID: new("x"), TransactionTimeoutMillis: 600_000})

	b.takeOver()
	if after := describe(); !reflect.DeepEqual(after, before) {
		t.Errorf("described as\n%+v\nwant\n%+v", after, before)
	}
	for group, id := range map[string]string{classic: member, "consumer": "a"} {
		b.want("DeleteGroups", b.deleteGroup(group), errcode.NonEmptyGroup)
		b.want("an administrator's commit", b.commitAs(group, "", -1), errcode.UnknownMemberID)
		b.want("a member's commit", b.commitAs(group, id, 1), errcode.None)
		for generation, want := range map[int32]int16{1: errcode.None, 9: errcode.IllegalGeneration} {
			b.want("TxnOffsetCommit", ask[*kmsg.TxnOffsetCommitResponse](b.client, &kmsg.TxnOffsetCommitRequest{
				Version: 5, TransactionalID: "x", ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
				Group: group, MemberID: id, Generation: generation,
				Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{}}}},
			}).Topics[0].Partitions[0].ErrorCode, want)
		}
	}
	b.want("a commit of another generation", b.commitAs(classic, member, 2), errcode.IllegalGeneration)
	b.want("Heartbeat", b.classicHeartbeat(classic, member, 1), errcode.None)
	if n := b.engine.written.Load(); n != 0 {
		t.Errorf("the takeover wrote %d records", n)
	}
	restarted := ask[*kmsg.JoinGroupResponse](b.client, staticJoin(classic, "", "i"))
	// Partition 1 changes hands only once its owner has released it.
	b.wantHeartbeat(consumerHeartbeat("consumer", "b", 2), errcode.None, 2, "")
	b.wantHeartbeat(owning(consumerHeartbeat("consumer", "a", 1), topic, 0), errcode.None, 2, "[0]")

	b.takeOver()
	b.wantHeartbeat(consumerHeartbeat("consumer", "b", 2), errcode.None, 2, "[1]")
	b.want("a commit from before the last epoch", b.commitAs("consumer", "a", 1), errcode.None)
	b.want("the replaced member", b.classicHeartbeat(classic, member, 1), errcode.UnknownMemberID)
	synced := ask[*kmsg.SyncGroupResponse](b.client, syncGroup(5, classic, restarted.MemberID, 1))
	if got := string(synced.MemberAssignment); got != "for "+member {
		t.Errorf("the restarted static member got %q, code %d", got, synced.ErrorCode)
	}
}

// The slot moves just before each write. No client may learn of the change.
func TestChangesAreStoredBeforeTheyAreRevealed(t *testing.T) {
	t.Parallel()
	b := startStoringBroker(t, storetest.Isolated(t))
	b.createTopic("t", 1)
	member := b.stableClassic("stable")
	leader := ask[*kmsg.JoinGroupResponse](b.client, staticJoin("joined", "", "i")).MemberID
	for name, send := range map[string]func() int16{
		"JoinGroup": func() int16 { return ask[*kmsg.JoinGroupResponse](b.client, staticJoin("stable", "", "i")).ErrorCode },
		"SyncGroup": func() int16 {
			return ask[*kmsg.SyncGroupResponse](b.client, syncGroup(5, "joined", leader, 1, leader)).ErrorCode
		},
		"LeaveGroup":             func() int16 { return ask[*kmsg.LeaveGroupResponse](b.client, leaveGroup("stable", member)).ErrorCode },
		"ConsumerGroupHeartbeat": func() int16 { return b.heartbeat(consumerJoin("consumer", "a", "t")).ErrorCode },
	} {
		b.engine.nextWrite.Store(new(func(ctx context.Context, changes store.SlotRecords) (int64, error) {
			b.resign()
			return b.engine.Engine.WriteGroupRecords(ctx, changes)
		}))
		b.want(name, send(), errcode.NotCoordinator)
		b.want(name+" again", send(), errcode.NotCoordinator)
		b.takeOver()
	}
	b.want("Heartbeat", b.classicHeartbeat("stable", member, 1), errcode.None)
	b.want("SyncGroup", ask[*kmsg.SyncGroupResponse](b.client, syncGroup(5, "joined", leader, 1, leader)).ErrorCode, errcode.None)
}

func TestGroupWriteWithUnknownOutcome(t *testing.T) {
	t.Parallel()
	b := startStoringBroker(t, storetest.Isolated(t))
	b.createTopic("t", 1)
	for _, applied := range []bool{false, true} {
		group, neighbor := fmt.Sprint("applied-", applied), ""
		for i := 0; i == 0 || b.engine.Coordinator(neighbor).Slot != b.engine.Coordinator(group).Slot; i++ {
			neighbor = fmt.Sprint(group, i)
		}
		b.wantHeartbeat(consumerJoin(neighbor, "a", "t"), errcode.None, 1, "[0]")
		writing, release := make(chan struct{}), make(chan struct{})
		b.engine.nextWrite.Store(new(func(ctx context.Context, changes store.SlotRecords) (int64, error) {
			if applied {
				if _, err := b.engine.Engine.WriteGroupRecords(ctx, changes); err != nil {
					t.Error(err)
				}
			}
			close(writing)
			select {
			case <-release:
			case <-ctx.Done():
			}
			return 0, queentype.ErrOutcomeUnknown
		}))
		c, join := b.server.dial(), consumerJoin(group, "a", "t")
		corr := c.send(join)
		<-writing
		// An unchanged group does not wait for the write.
		b.wantHeartbeat(consumerHeartbeat(neighbor, "a", 1), errcode.None, 1, "-")
		close(release)
		c.want("the join", c.receive(join, corr).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode, errcode.None)

		b.takeOver()
		b.wantHeartbeat(consumerHeartbeat(group, "a", 1), errcode.None, 1, "[0]")
		b.wantHeartbeat(consumerHeartbeat(neighbor, "a", 1), errcode.None, 1, "[0]")
	}
}

func TestOnlyChangedMembersAreWritten(t *testing.T) {
	t.Parallel()
	const members = 40
	b := startStoringBroker(t, storetest.Isolated(t))
	b.createTopic("t", 1)
	var epochs [members]int32
	for i := range epochs {
		epochs[i] = b.heartbeat(consumerJoin("g", fmt.Sprint(i), "t")).MemberEpoch
	}
	heartbeats := func() int64 {
		for i, epoch := range epochs {
			epochs[i] = b.wantHeartbeat(consumerHeartbeat("g", fmt.Sprint(i), epoch), errcode.None, members, "-").MemberEpoch
		}
		return b.engine.written.Swap(0)
	}
	// Each member writes its own record and the group's to join, and its own to catch up.
	if n := heartbeats(); n > 3*members {
		t.Errorf("%d members wrote %d records", members, n)
	}
	if n := heartbeats(); n != 0 {
		t.Errorf("the heartbeats of a stable group wrote %d records", n)
	}
}

func TestLoadedMembersExpireWithoutAnyRequest(t *testing.T) {
	t.Parallel()
	b := startStoringBroker(t, storetest.Isolated(t))
	b.wantHeartbeat(consumerJoin("g", "a"), errcode.None, 1, "")
	if n := b.storedRecords(); n != 3 {
		t.Fatalf("%d records, want those of the group, its topics and its member", n)
	}
	b.takeOver(func(c *Config) {
		c.Groups.ConsumerHeartbeat, c.Groups.ConsumerSession, c.Groups.EmptyKeep = time.Millisecond, 2*time.Millisecond, time.Millisecond
	})
	poll.Until(t, "the records are deleted", func() bool { return b.storedRecords() == 0 })
}

// Until a group is loaded, nothing may treat it as empty.
func TestRequestsWaitForTheGroupToLoad(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	b := startStoringBroker(t, db)
	b.createTopic("t", 1)
	b.wantHeartbeat(consumerJoin("g", "a", "t"), errcode.None, 1, "[0]")
	b.want("OffsetCommit", b.commitAs("g", "a", 1), errcode.None)
	storetest.NewClock(t, db).Advance(365 * 24 * time.Hour)
	wantOffsetKept := func() {
		t.Helper()
		if err := b.server.expireOnce(t.Context()); err != nil {
			t.Fatal(err)
		}
		if kept, err := b.engine.HasPositions(t.Context(), "g"); !kept {
			t.Fatalf("the offset expired: %v", err)
		}
	}
	b.takeOver(func(c *Config) { c.Engine.(*soleOwner).unreadable.Store(true) })
	b.want("ConsumerGroupHeartbeat", b.heartbeat(consumerHeartbeat("g", "a", 1)).ErrorCode, errcode.CoordinatorNotAvailable)
	b.want("an administrator's commit", b.commitAs("g", "", -1), errcode.CoordinatorNotAvailable)
	b.want("DeleteGroups", b.deleteGroup("g"), errcode.CoordinatorNotAvailable)
	b.want("ListGroups", ask[*kmsg.ListGroupsResponse](b.client, &kmsg.ListGroupsRequest{}).ErrorCode, errcode.CoordinatorNotAvailable)
	wantOffsetKept()
	b.engine.unreadable.Store(false)
	wantOffsetKept()
	b.wantHeartbeat(consumerHeartbeat("g", "a", 1), errcode.None, 1, "[0]")
}

func TestUnusableGroupRecords(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	b, pool := startStoringBroker(t, db), storetest.Pool(t, db)
	exec := func(sql string) {
		t.Helper()
		if _, err := pool.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	damaged, intact := b.stableClassic("damaged"), b.stableClassic("intact")
	exec(`UPDATE group_records SET value = substring(value FOR 9) WHERE group_id = 'damaged' AND key = 1`)
	b.takeOver()
	b.want("the damaged group", b.classicHeartbeat("damaged", damaged, 1), errcode.UnknownMemberID)
	b.want("the intact group", b.classicHeartbeat("intact", intact, 1), errcode.None)
	if log := b.server.logs.String(); !strings.Contains(log, "group=damaged") {
		t.Errorf("the log does not name the group:\n%s", log)
	}
	poll.Until(t, "the damaged group is deleted", func() bool { return b.storedRecords() == 2 })

	// A coordinator that outlives the loss of commits stores its groups again.
	exec(`DELETE FROM group_records; UPDATE brokers SET beats = -1000`)
	poll.Until(t, "the intact group is stored again", func() bool { return b.storedRecords() == 2 })
	b.takeOver()
	b.want("after lost commits", b.classicHeartbeat("intact", intact, 1), errcode.None)

	exec(`UPDATE group_slots SET records_valid_from = epoch + 1`)
	b.takeOver()
	b.want("a stale member", b.classicHeartbeat("intact", intact, 1), errcode.UnknownMemberID)
	poll.Until(t, "the stale records are deleted", func() (none bool) {
		return pool.QueryRow(t.Context(), `SELECT count(*) = 0 FROM group_records`).Scan(&none) == nil && none
	})
}
