//go:build long

package deliverymodel_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"
	"pgregory.net/rapid"

	"queenmq/compat/testkit/level"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestMain(m *testing.M) {
	for name, value := range map[string]string{"rapid.seed": "1", "rapid.checks": level.Choose("5", "15"), "rapid.steps": "60", "rapid.nofailfile": "true"} {
		if err := flag.Set(name, value); err != nil { // the command line overrides these
			panic(err)
		}
	}
	os.Exit(m.Run())
}

func TestBrokersFollowTheModel(t *testing.T) {
	followTheModel(t, map[string][]kind{"mixed": {ordered, ordered, unordered, share}})
}

func TestBrokersFollowTheModelInEachVariant(t *testing.T) {
	followTheModel(t, map[string][]kind{
		"ordered": {ordered}, "unordered": {unordered}, "share": {share, share, share, unordered},
		"application": {ordered, unordered}, "orders": {ordered, unordered, unordered}, "kafka": {unordered, ordered},
		"turns": {ordered, unordered, ordered},
	})
}

// followTheModel runs a subtest for each variant, whose groups are of the given kinds.
func followTheModel(t *testing.T, variants map[string][]kind) {
	t.Parallel()
	for name, kinds := range variants {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := openCluster(t, func(*queen.Config) {}, func(*queen.Config) {})
			rapid.Check(t, func(t *rapid.T) {
				s := c.newSequence(t, kinds)
				defer s.cleanUp()
				s.withApplication, s.withOrders, s.withKafkaGroup = name == "application", name == "orders", name == "kafka"
				s.withTurns = name == "turns"
				s.runDelivery()
			})
		})
	}
}

// runDelivery runs the steps of a sequence, and drains every group.
func (s *sequence) runDelivery() {
	s.t.Repeat(map[string]func(*rapid.T){"step": s.step})
	s.drainAll()
	if s.application != nil {
		s.run((*sequence).stepApplication)
		s.drainAll()
	}
}

// cluster is some brokers on one database. Its sequences run one after another, each at two brokers.
type cluster struct {
	ctx       context.Context
	tb        testing.TB
	all       []*enginetest.Broker
	brokers   [2]*enginetest.Broker // of the current sequence
	metrics   []*prometheus.Registry
	pool      *pgxpool.Pool
	retention *pausedRetention
	sequences int
}

// openCluster opens a broker for each change of the config.
func openCluster(t *testing.T, changes ...func(*queen.Config)) *cluster {
	db := storetest.Isolated(t)
	c := &cluster{ctx: t.Context(), tb: t, pool: storetest.Pool(t, db)}
	for i, change := range changes {
		own, registry := db, prometheus.NewRegistry()
		if i > 0 {
			own = storetest.Open(t, db)
		}
		c.all = append(c.all, enginetest.Open(t, own, change, func(c *queen.Config) { c.Registry = registry }))
		c.metrics = append(c.metrics, registry)
	}
	c.brokers = [2]*enginetest.Broker(c.all)
	c.retention = newPausedRetention(t, c.brokers[0])
	return c
}

// sequence is one run of operations, and the model of their effects.
type sequence struct {
	*cluster
	t     *rapid.T
	kinds []kind // that new groups may get
	rand  *rand.Rand
	salt  uint64 // makes the subtests run different sequences from the same seeds

	namespace  string
	queueNames []string
	groupNames []string

	now         int // the number of the current step
	queues      map[string]*queue
	shareGroups map[string]bool
	sharesByKey map[string]bool   // by the config queen.order
	shareResets map[string]string // by the config share.auto.offset.reset
	// waitingSince has the step of a group's first pop for new messages from queues that may not exist yet.
	waitingSince map[selection]int
	leases       []*lease
	requests     []*ackRequest

	withIDs         bool                    // ids recur on every path, and the dedup options change
	withControl     bool                    // the steps include controlOperations, and acks report errors
	ratesEnded      bool                    // a pop with a list of queues may leave such a queue alone for another second
	withOrders      bool                    // idle partitions are deleted, and brokers seldom remember one
	withKafkaGroup  bool                    // the steps include stepKafkaGroup
	withKeys        bool                    // messages have keys, and the steps include keyOperations
	withConversions bool                    // the steps include convert
	withTurns       bool                    // the steps include takeTurns
	withWorkers     bool                    // the steps include workerOperations
	withApplication bool                    // the steps include stepApplication
	application     *applicationTransaction // nil unless one is open

	withCompletions bool                           // the steps include completeOperations
	attempts        []*attempt                     // the open ones
	sweeps          [2]func(context.Context) error // run a round of each broker's sweep of receipts

	// The current step uses these. They seldom change, except for the broker.
	broker               *enginetest.Broker
	queueName, groupName string
}

func (c *cluster) newSequence(t *rapid.T, kinds []kind) *sequence {
	c.sequences++
	prefix := fmt.Sprint("s", c.sequences)
	return &sequence{
		cluster: c, t: t, kinds: kinds, salt: uint64(crc32.ChecksumIEEE(fmt.Append(nil, kinds))), rand: rand.New(rand.NewPCG(0, 0)), namespace: prefix,
		queueNames: []string{prefix + "-q", prefix + "-r"}, groupNames: []string{prefix + "-g", "", prefix + "-h"},
		queues: map[string]*queue{}, shareGroups: map[string]bool{}, sharesByKey: map[string]bool{}, shareResets: map[string]string{},
		waitingSince: map[selection]int{},
		broker:       c.brokers[0], queueName: prefix + "-q", groupName: prefix + "-g",
	}
}

type operation[S any] struct {
	weight int
	run    func(S)
}

// choose picks an operation by its weight.
func choose[S any](s *sequence, from []operation[S]) func(S) {
	total := 0
	for _, op := range from {
		total += op.weight
	}
	n := s.rand.IntN(total)
	for n >= from[0].weight {
		n, from = n-from[0].weight, from[1:]
	}
	return from[0].run
}

// operations lists what a step can do, and how often. Uniform choices would seldom drain a queue
// before a group is deleted or moved, which is when a broker has nothing but its memory to go by.
var operations = []operation[*sequence]{
	{16, (*sequence).push},
	{18, (*sequence).popAny},
	{18, (*sequence).ackAny},
	{6, (*sequence).resendAck},
	{6, (*sequence).drain},
	{4, (*sequence).expireAny},
	{2, (*sequence).endDelays},
	{5, (*sequence).seek},
	{5, (*sequence).deleteGroup},
	{2, (*sequence).deleteQueue},
	{5, (*sequence).configure},
	{2, (*sequence).purge},
	{4, (*sequence).replay},
	{3, (*sequence).retain},
	{3, (*sequence).retainAroundAChange},
}

// drawChoices derives the choices of a step from two drawn numbers, so rapid shrinks a sequence by
// dropping steps, and the weights are not skewed by its preference for small values.
func (s *sequence) drawChoices(t *rapid.T) {
	s.rand = rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "choices"), rapid.Uint64().Draw(t, "more")+s.salt))
}

// step runs one operation.
func (s *sequence) step(t *rapid.T) {
	s.drawChoices(t)
	if s.chance(15) {
		s.queueName = pick(s, s.queueNames...)
	}
	if s.chance(20) {
		s.groupName = pick(s, s.groupNames...)
	}
	if s.withApplication && (s.application == nil && s.chance(40) || s.chance(6)) {
		s.run((*sequence).stepApplication)
		return
	}
	if s.withOrders && s.chance(70) {
		s.brokers[0].Shares.Forget()
		s.brokers[1].Shares.Forget()
		if s.chance(10) {
			s.run((*sequence).deleteIdlePartition)
			return
		}
	}
	if s.withCompletions && s.chance(30) {
		s.run(choose(s, completeOperations))
		return
	}
	if s.withWorkers && s.chance(55) {
		s.run(choose(s, workerOperations))
		return
	}
	if s.withKafkaGroup && s.chance(20) {
		s.run((*sequence).stepKafkaGroup)
		return
	}
	if s.withTurns && s.chance(5) {
		s.run((*sequence).takeTurns)
		return
	}
	if s.withConversions && s.chance(15) {
		s.run((*sequence).convert)
		return
	}
	if s.withKeys && s.chance(50) {
		s.run(choose(s, keyOperations))
		return
	}
	if s.withControl && s.chance(45) {
		s.run(choose(s, controlOperations))
		return
	}
	if s.withIDs && s.chance(25) {
		s.run(choose(s, jobOperations))
		return
	}
	s.run(choose(s, operations))
}

// run runs an operation, mostly at the other broker, and compares the queue with the model.
func (s *sequence) run(op func(*sequence)) {
	s.now++
	if s.chance(65) {
		s.broker = s.other()
	}
	op(s)
	for _, q := range sorted(s.queues) {
		s.forgetInheritedRuns(q)
	}
	s.advanceCheckpoints()
	if q := s.queues[s.queueName]; q != nil {
		s.checkDepth(q, q.groups[s.groupName])
		s.checkLetters(q)
		if s.withControl {
			s.checkJobs(q)
		}
		if s.withIDs && s.chance(50) {
			s.checkFind(q, pick(s, recurringIDs...))
		}
	}
}

func (s *sequence) other() *enginetest.Broker {
	return s.brokers[1-slices.Index(s.brokers[:], s.broker)]
}

func (s *sequence) chance(percent int) bool { return s.rand.IntN(100) < percent }

func pick[T any](s *sequence, values ...T) T { return values[s.rand.IntN(len(values))] }

// recent picks an element, mostly one of the last.
func recent[T any](s *sequence, values []T) T {
	i := len(values) - 1
	for i > 0 && s.chance(35) {
		i--
	}
	return values[i]
}

func (s *sequence) logf(format string, args ...any) {
	s.t.Helper()
	s.t.Logf("%c: %s", 'A'+slices.Index(s.brokers[:], s.broker), fmt.Sprintf(format, args...))
}

// wantError fails unless err is want, which may be nil. It reports whether the call succeeded.
func (s *sequence) wantError(err, want error) bool {
	s.t.Helper()
	if !errors.Is(err, want) {
		cause, _ := errors.AsType[*pgconn.PgError](err)
		s.t.Fatalf("got the error %v (from PostgreSQL: %+v), want %v", err, cause, want)
	}
	return err == nil
}

func (s *sequence) must(err error) {
	s.t.Helper()
	s.wantError(err, nil)
}

func (s *sequence) checkDepth(q *queue, g *group) {
	if g == nil {
		return
	}
	depths, _, err := s.broker.Depth(s.ctx, q.name, &g.name, 0, 0)
	s.must(err)
	if len(depths) != len(q.partitions) {
		s.t.Fatalf("depth lists %d partitions of %s, want %d", len(depths), q.name, len(q.partitions))
	}
	for _, d := range depths {
		pr := q.progressIn(g, q.partitions[d.Partition])
		if least, most := pr.lag(); d.Pending < int64(least) || d.Pending > int64(most) {
			s.t.Fatalf("wrong depth: %d for group %q in %s/%s, want %d with the unfinished offsets %v", d.Pending, g.name, q.name, d.Partition, least, pr.unfinished())
		}
	}
}

func (s *sequence) storedLetters(q *queue) []queentype.DeadLetter {
	letters, _, err := s.broker.DeadLetters(s.ctx, queentype.DeadQuery{Queue: q.name})
	s.must(err)
	return letters
}

func (s *sequence) checkLetters(q *queue) {
	var got, want []string
	for _, l := range s.storedLetters(q) {
		got = append(got, fmt.Sprint(l.Group, " ", l.Message.Partition, l.Message.Offset))
	}
	for _, l := range q.letters {
		if !l.hidden {
			want = append(want, fmt.Sprint(l.group, " ", l.p.name, l.offset))
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		s.t.Fatalf("wrong dead letters in %s: %q, want %q", q.name, got, want)
	}
}

// drainAll checks that every group gets all its messages, and that retention then deletes them.
func (s *sequence) drainAll() {
	if s.trim() {
		return
	}
	s.logf("draining all groups")
	for _, l := range s.leases {
		s.expire(l)
	}
	s.endDelays()
	for _, q := range sorted(s.queues) {
		for _, g := range sorted(q.groups) {
			s.queueName, s.groupName = q.name, g.name
			if g.paused {
				s.setPaused(q, g, false)
			}
			s.checkDepth(q, g)
			for more := true; more; more = s.endHolds(q, g) {
				s.run((*sequence).drain)
			}
			for _, pr := range q.progressOf(g) {
				if left := pr.unfinished(); len(left) > 0 {
					s.t.Fatalf("group %q never got the offsets %v of %s/%s", g.name, left, q.name, pr.p.name)
				}
			}
		}
	}
	s.retain()
	for _, q := range sorted(s.queues) {
		for _, p := range sorted(q.partitions) {
			if to := q.deletableTo(p); q.options.DeleteCompleted && to == int64(len(p.log)) && p.start < to {
				s.t.Fatalf("retention kept the offsets from %d of %s/%s, which all groups have completed", p.start, q.name, p.name)
			}
		}
	}
}

// cleanUp deletes the queues, so that the next sequence finds the default group unused.
func (s *sequence) cleanUp() {
	if s.application != nil {
		_ = s.application.tx.Rollback(s.ctx) // it is still open only after a failure
	}
	for _, a := range s.attempts {
		_ = a.tx.Rollback(s.ctx) // the sequence is over
	}
	_ = s.retention.resume() // it is still paused only after a failure
	s.broker.DeleteQueues(s.ctx, []queentype.QueueRef{{Name: s.queueNames[0]}, {Name: s.queueNames[1]}})
	_ = s.broker.DeleteGroupOffsets(s.ctx, queentype.GroupDeletion{Force: true}) // it may not exist
	for _, b := range s.brokers {
		_ = b.Retention.RetainOnce(s.ctx) // an error would also fail the next sequence
	}
}
