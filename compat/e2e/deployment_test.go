//go:build long

package e2e

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

const (
	deployTopic      = "deploy"
	deployPartitions = 4
	deploySeed       = "seed.invalid:9092" // deployment.dial maps it to a running broker
)

// deployment is a set of brokers with consumer groups of two members each. The members commit
// only offset 0, so a member that loses a partition reads all of it again.
type deployment struct {
	t        *testing.T
	ctx      context.Context
	url      string
	dirs     []string
	brokers  []atomic.Pointer[broker.Process] // nil while stopped
	indexes  sync.Map                         // address → index in brokers
	producer *kgo.Client
	topicID  [16]byte
	produced int64 // per partition
	members  []*steadyMember
	defaults bool // brokers and members keep their default timing and retries
}

// steadyMember is a consumer that must never rebalance once its group is stable.
type steadyMember struct {
	group      string
	client     *kgo.Client
	id         string
	generation int32

	owned, moved, read, heartbeats atomic.Int64
}

// OnBrokerE2E counts heartbeat responses.
func (m *steadyMember) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e kgo.BrokerE2E) {
	if e.Err() == nil && (key == kmsg.Heartbeat.Int16() || key == kmsg.ConsumerGroupHeartbeat.Int16()) {
		m.heartbeats.Add(1)
	}
}

func newDeployment(t *testing.T, databaseURL string, brokers int) *deployment {
	d := &deployment{t: t, ctx: harness.Within(t, harness.CaseMax), url: databaseURL, brokers: make([]atomic.Pointer[broker.Process], brokers)}
	for range brokers {
		d.dirs = append(d.dirs, broker.TempDataDir(t))
	}
	return d
}

func (d *deployment) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *deployment) until(what string, done func() bool) {
	d.t.Helper()
	for !done() {
		if !shortly(d.ctx, 20*time.Millisecond) || d.t.Failed() {
			d.t.Fatalf("gave up waiting until %s", what)
		}
	}
}

func (d *deployment) start(i int) {
	d.t.Helper()
	env := []string{"QUEEN_KAFKA_GROUP_HEARTBEAT=250ms", "QUEEN_KAFKA_GROUP_SESSION=1h", "QUEEN_KAFKA_GROUP_DRAIN=300ms"}
	if d.defaults {
		env = []string{"QUEEN_KAFKA_GROUP_DRAIN=7s"}
	}
	p := harness.Start(d.t, broker.Config{DataDir: d.dirs[i], DatabaseURL: d.url, Env: env})
	d.indexes.Store(p.Kafka, i)
	d.brokers[i].Store(p)
}

func (d *deployment) stop(i int) {
	d.t.Helper()
	d.check(d.brokers[i].Swap(nil).Stop(time.Minute))
}

// dial makes a broker reachable at every address it has had, as if it kept its port.
//
// It reports failures in the form that docs/kafka-groups.md recommends. After a plain
// "connection refused", a classic franz-go consumer may give up its partitions on its own.
func (d *deployment) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	index, _ := d.indexes.Load(addr)
	for i := range d.brokers {
		if p := d.brokers[i].Load(); p != nil && (index == i || addr == deploySeed) {
			if conn, err := new(net.Dialer).DialContext(ctx, network, p.Kafka); err == nil {
				return conn, nil
			}
		}
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: net.ErrClosed}
}

// client returns a client that retries quickly and for as long as the test runs.
func (d *deployment) client(opts ...kgo.Opt) *kgo.Client {
	d.t.Helper()
	cl, err := kgo.NewClient(append(opts, kgo.WithContext(d.ctx), kgo.SeedBrokers(deploySeed), kgo.Dialer(d.dial), kgo.AlwaysRetryEOF(),
		kgo.RequestRetries(10_000), kgo.RetryTimeout(harness.CaseMax), kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.FetchMaxWait(500*time.Millisecond), kgo.MetadataMaxAge(time.Second), kgo.MetadataMinAge(100*time.Millisecond))...)
	d.check(err)
	d.t.Cleanup(cl.Close)
	return cl
}

// defaultClient returns a client that has all brokers as seeds and is refused by stopped ones.
func (d *deployment) defaultClient(opts ...kgo.Opt) *kgo.Client {
	d.t.Helper()
	var seeds []string
	for i := range d.brokers {
		seeds = append(seeds, d.brokers[i].Load().Kafka)
	}
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if _, known := d.indexes.Load(addr); !known { // a broker that has yet to print its ready line
			return new(net.Dialer).DialContext(ctx, network, addr)
		}
		conn, err := d.dial(ctx, network, addr)
		if err != nil {
			err = &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
		}
		return conn, err
	}
	cl, err := kgo.NewClient(append(opts, kgo.WithContext(d.ctx), kgo.SeedBrokers(seeds...), kgo.Dialer(dial))...)
	d.check(err)
	d.t.Cleanup(cl.Close)
	return cl
}

// startGroups starts classic and KIP-848 groups, static and dynamic, and waits until they are
// stable.
func (d *deployment) startGroups(n int) {
	d.t.Helper()
	d.producer = d.client(kgo.DefaultProduceTopic(deployTopic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	created, err := kadm.NewClient(d.producer).CreateTopic(d.ctx, deployPartitions, 1, nil, deployTopic)
	d.check(err)
	d.topicID = created.ID
	for i := range n {
		for _, instance := range []string{"a", "b"} {
			group, opts := fmt.Sprint("group-", i), []kgo.Opt{}
			if i&1 != 0 {
				group, opts = group+"-kip848", append(opts, kgo.ServerSideBalancer())
			}
			if i&2 != 0 {
				group, opts = group+"-static", append(opts, kgo.InstanceID(instance))
			}
			if i&4 != 0 {
				group, opts = group+"-range", append(opts, kgo.Balancers(kgo.RangeBalancer()))
			}
			d.startMember(group, opts)
		}
	}
	for i, m := range d.members {
		peer := d.members[i^1]
		d.until(m.group+" is stable", func() bool {
			balanced := m.owned.Load() == deployPartitions/2 && peer.owned.Load() == deployPartitions/2
			m.id, m.generation = m.client.GroupMetadata()
			_, generation := peer.client.GroupMetadata()
			return balanced && generation == m.generation
		})
		m.moved.Store(0)
	}
	d.verify("the start")
}

func (d *deployment) startMember(group string, opts []kgo.Opt) {
	m := &steadyMember{group: group}
	count := func(sign int64) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			n := int64(len(partitions[deployTopic]))
			m.moved.Add(n)
			m.owned.Add(sign * n)
		}
	}
	opts = append(opts, kgo.ConsumerGroup(group), kgo.ConsumeTopics(deployTopic), kgo.DisableAutoCommit(), kgo.WithHooks(m),
		kgo.OnPartitionsAssigned(count(1)), kgo.OnPartitionsRevoked(count(-1)), kgo.OnPartitionsLost(count(-1)))
	if d.defaults {
		m.client = d.defaultClient(opts...)
	} else {
		m.client = d.client(append(opts, kgo.SessionTimeout(harness.CaseMax), kgo.HeartbeatInterval(250*time.Millisecond))...)
	}
	d.members = append(d.members, m)
	var polling sync.WaitGroup
	d.t.Cleanup(polling.Wait)
	polling.Go(func() {
		var next [deployPartitions]int64
		for d.ctx.Err() == nil {
			fetches := m.client.PollFetches(d.ctx)
			if err := fetches.Err(); err != nil && d.ctx.Err() == nil {
				d.t.Logf("%s: %v", group, err)
			}
			for _, r := range fetches.Records() {
				if r.Offset != next[r.Partition] {
					d.t.Errorf("%s read offset %d of partition %d, want %d", group, r.Offset, r.Partition, next[r.Partition])
				}
				next[r.Partition] = r.Offset + 1
				m.read.Add(1)
			}
		}
	})
}

// verify checks that the coordinators know every member in its first generation, that no
// partition has moved, and that each group reads new records exactly once.
func (d *deployment) verify(after string) {
	d.t.Helper()
	const batch = 10
	var records []*kgo.Record
	for i := range int32(batch * deployPartitions) {
		records = append(records, &kgo.Record{Partition: i % deployPartitions})
	}
	d.check(d.producer.ProduceSync(d.ctx, records...).FirstErr())
	d.produced += batch
	for _, m := range d.members {
		d.until(m.group+" has a coordinator", func() bool {
			req := suite.OffsetCommitRequest(m.group, suite.Topic{Name: deployTopic, ID: d.topicID}, suite.Commit{Member: m.id, Generation: m.generation, LeaderEpoch: -1})
			resp, err := req.RequestWith(d.ctx, d.producer) // the member must find the coordinator by itself
			if err != nil {
				return false
			}
			err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
			if err != nil && !kerr.IsRetriable(err) {
				d.t.Fatalf("after %s, a commit to %s: %v", after, m.group, err)
			}
			return err == nil
		})
		m.heartbeats.Store(0)
	}
	for _, m := range d.members {
		d.until(m.group+" has sent heartbeats and read all records", func() bool {
			return m.heartbeats.Load() >= 2 && m.read.Load() >= d.produced*deployPartitions/2
		})
		if id, generation := m.client.GroupMetadata(); id != m.id || generation != m.generation || m.moved.Load() != 0 {
			d.t.Fatalf("after %s, member %s of %s in generation %d is %s in generation %d, and %d partitions moved",
				after, m.id, m.group, m.generation, id, generation, m.moved.Load())
		}
	}
	d.t.Logf("after %s: %d groups without a rebalance, each has read %d records once", after, len(d.members)/2, d.produced*deployPartitions)
}

// coordinatorOf returns the index of a group's coordinator.
func (d *deployment) coordinatorOf(group string) (index int) {
	d.t.Helper()
	d.until(group+" has a coordinator", func() bool {
		c := kadm.NewClient(d.producer).FindGroupCoordinators(d.ctx, group)[group]
		stored, found := d.indexes.Load(fmt.Sprintf("%s:%d", c.Host, c.Port))
		index, _ = stored.(int)
		return found
	})
	return index
}
