package kafkawire

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/inprocess"
	"queenmq/compat/testkit/poll"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// recordWrite has the signature of Engine.WriteGroupRecords.
type recordWrite = func(context.Context, store.SlotRecords) (int64, error)

// soleOwner is a real engine that never doubts that it owns all slots, however late its
// heartbeats are. Tests can intercept its calls for group records.
type soleOwner struct {
	*queen.Engine
	fences     []store.Fence
	nextWrite  atomic.Pointer[recordWrite] // replaces one write
	written    atomic.Int64                // records
	unreadable atomic.Bool
}

func openSoleOwner(t testing.TB, cfg queen.Config) *soleOwner {
	t.Helper()
	cfg.Broker.ID = -1
	e := &soleOwner{Engine: inprocess.Engine(t, cfg)}
	poll.Until(t, "the broker owns all slots", func() bool {
		e.fences = e.Engine.OwnedSlots()
		return len(e.fences) == store.GroupSlots
	})
	return e
}

func (e *soleOwner) OwnedSlots() []store.Fence { return append([]store.Fence{}, e.fences...) }

func (e *soleOwner) Coordinator(group string) queentype.Coordination {
	return queentype.Coordination{Fence: e.fences[e.Engine.Coordinator(group).Slot], Mine: true, Known: true, Broker: queentype.Broker{ID: e.Cluster().Self}}
}

func (e *soleOwner) ReadGroupRecords(ctx context.Context, fences []store.Fence) ([]store.SlotRecords, error) {
	if e.unreadable.Load() {
		return nil, queentype.ErrUnavailable
	}
	return e.Engine.ReadGroupRecords(ctx, fences)
}

func (e *soleOwner) WriteGroupRecords(ctx context.Context, changes store.SlotRecords) (int64, error) {
	e.written.Add(int64(len(changes.Records)))
	if write := e.nextWrite.Swap(nil); write != nil {
		return (*write)(ctx, changes)
	}
	return e.Engine.WriteGroupRecords(ctx, changes)
}

// storingBroker is a server on PostgreSQL, with one client connection.
type storingBroker struct {
	*client
	server *testServer
	engine *soleOwner
	db     *store.DB
}

func startStoringBroker(t testing.TB, db *store.DB, change ...func(*Config)) *storingBroker {
	t.Helper()
	b := &storingBroker{engine: openSoleOwner(t, queen.Config{DB: db}), db: db}
	defaults := func(c *Config) { c.Engine, c.Groups.ConsumerSession = b.engine, time.Hour }
	b.server = open(t, append([]func(*Config){defaults}, change...)...)
	b.client = b.server.dial()
	return b
}

// resign gives up the slots. The server does not notice.
func (b *storingBroker) resign() {
	if err := b.engine.Resign(b.t.Context()); err != nil {
		b.t.Errorf("resign: %v", err)
	}
}

// takeOver stops the broker and replaces it with a new one.
func (b *storingBroker) takeOver(change ...func(*Config)) {
	b.t.Helper()
	b.server.wholeLog()
	b.resign()
	*b = *startStoringBroker(b.t, b.db, change...)
}

func (b *storingBroker) createTopic(name string, partitions int) uuid.UUID {
	b.t.Helper()
	q, err := b.engine.CreateQueue(b.t.Context(), queentype.NewQueue{Name: name, Partitions: partitions, Options: queentype.DefaultOptions()})
	if err != nil {
		b.t.Fatal(err)
	}
	return q.TopicID
}

// staticJoin is a JoinGroup whose timeouts outlast any test.
func staticJoin(group, memberID, instanceID string) *kmsg.JoinGroupRequest {
	r := joinGroup(9, group, memberID)
	r.InstanceID, r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = &instanceID, 1_000_000, 1_000_000
	return r
}

// stableClassic creates a group in generation 1 and returns the id of its member, instance "i".
func (b *storingBroker) stableClassic(group string) string {
	b.t.Helper()
	joined := ask[*kmsg.JoinGroupResponse](b.client, staticJoin(group, "", "i"))
	b.want("JoinGroup", joined.ErrorCode, errcode.None)
	b.want("SyncGroup", ask[*kmsg.SyncGroupResponse](b.client, syncGroup(5, group, joined.MemberID, 1, joined.MemberID)).ErrorCode, errcode.None)
	return joined.MemberID
}

func (b *storingBroker) classicHeartbeat(group, memberID string, generation int32) int16 {
	b.t.Helper()
	return ask[*kmsg.HeartbeatResponse](b.client, heartbeatRequest(group, memberID, generation)).ErrorCode
}

func (b *storingBroker) commitAs(group, memberID string, generation int32) int16 {
	b.t.Helper()
	r := offsetCommit(9, group, "t", 0, 0)
	r.MemberID, r.Generation = memberID, generation
	return committed(ask[*kmsg.OffsetCommitResponse](b.client, r)).ErrorCode
}

func (b *storingBroker) deleteGroup(group string) int16 {
	b.t.Helper()
	return ask[*kmsg.DeleteGroupsResponse](b.client, &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{group}}).Groups[0].ErrorCode
}

// storedRecords counts the records that a new coordinator would load, or returns -1.
func (b *storingBroker) storedRecords() (n int) {
	slots, err := b.engine.ReadGroupRecords(b.t.Context(), b.engine.fences)
	if err != nil {
		return -1
	}
	for _, s := range slots {
		n += len(s.Records)
	}
	return n
}
