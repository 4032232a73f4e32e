package httpapi

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen"
)

// releasedEngine has the methods of the Engine interface as it was first released, and no others.
// If this stops compiling, a method was added to Engine: use an optional interface instead.
type releasedEngine interface {
	Push(ctx context.Context, msgs []queen.Message) []queen.Pushed
	Pop(ctx context.Context, r queen.PopRequest) ([]queen.Popped, error)
	Release(ctx context.Context, lease uuid.UUID)
	Extend(ctx context.Context, lease uuid.UUID, by time.Duration) (queen.Extended, error)
	Ack(ctx context.Context, acks []queen.Ack) []queen.Acked
	DeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.DeadLetter, int, error)
	PurgeDeadLetters(ctx context.Context, q queen.DeadQuery) (int, error)
	ReplayDeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.Replayed, error)
	FindMessage(ctx context.Context, partition int64, id []byte) (queue string, m queen.StoredMessage, dead *queen.DeadLetter, err error)
	KV(ctx context.Context, ops []queen.KVOp) (queen.KVAnswer, error)
	Transact(ctx context.Context, tx queen.Transaction) (queen.Transacted, error)
	Timers(ctx context.Context, ops []queen.TimerOp) ([]queen.TimerResult, error)
	Timer(ctx context.Context, queue, key string) (queen.PendingTimer, bool, error)
	ListTimers(ctx context.Context, queue, after string, limit int) ([]queen.PendingTimer, bool, error)
	Fetch(ctx context.Context, r queen.FetchRequest) ([]queen.Fetched, error)
	Configure(ctx context.Context, name string, p queen.OptionsPatch) (queen.Configured, error)
	Queues(ctx context.Context, refs []queen.QueueRef) ([]queen.QueueAnswer, error)
	AllQueues(ctx context.Context) ([]queen.Queue, error)
	Partitions(ctx context.Context, queue string, from, limit int) (page []queen.Partition, next int, err error)
	Depth(ctx context.Context, queue string, group *string, from, limit int) (depth []queen.Depth, next int, err error)
	Count(ctx context.Context) (*queen.Count, error)
	CountQueue(ctx context.Context, queue string) (*queen.Count, error)
	GroupPositions(ctx context.Context, q queen.PositionsQuery) (*queen.PositionsPage, error)
	Lagging(ctx context.Context, age time.Duration) ([]queen.PartitionLag, time.Time, error)
	Seek(ctx context.Context, group, queue, partition string, to queen.SeekTo) ([]queen.Sought, error)
	DeleteGroupFrom(ctx context.Context, group, queue string, subscriptions bool) error
	SetSubscription(ctx context.Context, group string, at time.Time) error
	Changed(ctx context.Context, qs []queen.ChangesQuery) (safe time.Time, out []queen.Changes, err error)
	Offsets(ctx context.Context, qs []queen.OffsetQuery) ([]queen.OffsetAnswer, error)
	DeleteQueue(ctx context.Context, ref queen.QueueRef) (queen.Queue, error)
	Ready(ctx context.Context) error
	Cluster() queen.Cluster
}

// A program can implement Engine itself. Only purging and finding ids need more than the interface.
//
//tier:gate
func TestTheEngineInterfaceIsEnoughForItsRoutes(t *testing.T) {
	t.Parallel()
	s := serverOn(struct{ releasedEngine }{}, Config{})
	wantResponse(t, s, "POST resources/queues/q/purge", "", `"code":"not_served"`)
	wantResponse(t, s, "GET resources/queues/q/ids?transactionId=a", "", `"code":"no_such_route"`)
	for _, name := range []string{"configure", "dlq", "groups", "kv", "overview", "pop_ack", "push", "queues", "timers", "topics", "transaction"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			narrow := func(e *testEngine) Engine { return struct{ releasedEngine }{e} }
			replay(t, "testdata/"+name+".http", narrow, func(x *goldenExchange) bool {
				if strings.HasPrefix(x.want, `{"warning":"the seek created`) { // such an engine cannot list a group's queues
					_, rest, _ := strings.Cut(x.want, `--yes",`)
					x.want = "{" + rest
				}
				return strings.HasSuffix(x.target, "/purge")
			})
		})
	}
}

//tier:gate
func TestAnEngineThatResolvesNoIDsLetsOnlySuperusersAck(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.seed()
	client, ack := s.bearer("read:topic:common", "read:group:g"), s.leaseOne("common")
	s.Server = serverOn(struct{ releasedEngine }{s.engine}, Config{Access: s.cfg.Access})
	s.send(client, "POST ack "+ack, 500)
	s.send("", "POST ack "+ack, 200)
}
