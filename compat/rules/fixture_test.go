//go:build long

package rules

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

func TestMain(m *testing.M) { harness.RunTests(m) }

const (
	superuser = "admin"
	password  = "correct horse"
	records   = 10 // in each topic
)

// startCluster returns two brokers that share the groups.
func startCluster(t *testing.T) []*broker.Process {
	dir := broker.TempDataDir(t)
	cfg := broker.Config{
		DataDir: dir, Env: []string{"QUEEN_ADMIN_PASSWORD=" + password},
		Args: []string{"--kafka-addr", "sasl_plaintext://127.0.0.1:0", "--kafka-group-heartbeat=500ms"},
	}
	first := harness.Start(t, cfg)
	pg, err := broker.Postgres(dir)
	if err != nil {
		t.Fatal(err)
	}
	cfg.DataDir, cfg.DatabaseURL = broker.TempDataDir(t), pg.URL()
	cluster := []*broker.Process{first, harness.Start(t, cfg)}
	for i := range cluster {
		f := &fixture{t: t, ctx: t.Context(), cluster: cluster[i : i+1]}
		admin, names := kadm.NewClient(f.kafka(superuser)), strings.Split("abcdefghijklmnopqrstuvwxyz", "")
		f.until("both brokers coordinate groups", func() bool {
			ids := map[int32]bool{}
			for _, found := range admin.FindGroupCoordinators(f.ctx, names...) {
				ids[found.NodeID] = found.Err == nil
			}
			return len(ids) == 2 && ids[1] && ids[2]
		})
	}
	f := &fixture{t: t, ctx: t.Context(), broker: cluster[1]}
	f.until("the second broker forwards", func() bool {
		f.setUp("POST pop/queue/none")
		metrics, err := f.client(superuser).Do(f.ctx, "GET", "/metrics", nil)
		f.must(err)
		return regexp.MustCompile(`queen_http_forwarded_total [1-9]`).Match(metrics)
	})
	return cluster
}

// fixture gives one run of a case its own user, topics and group.
type fixture struct {
	t       *testing.T
	ctx     context.Context
	cluster []*broker.Process
	broker  *broker.Process // does not coordinate group, and forwards pushes, pops and acks
	entry   string

	user, group string
	a, b        string // topics with one partition
}

var fixtures atomic.Int32

func newFixture(t *testing.T, cluster []*broker.Process, entry string) *fixture {
	n := fmt.Sprint(fixtures.Add(1))
	f := &fixture{
		t: t, ctx: harness.Within(t, harness.CaseMax), cluster: cluster, broker: cluster[1], entry: entry,
		user: "user" + n, group: "group" + n + "x", a: "a" + n + "x", b: "b" + n + "x",
	}
	for admin := kadm.NewClient(f.kafka(superuser)); ; f.group += "x" {
		found := admin.FindGroupCoordinators(f.ctx, f.group)[f.group]
		f.must(found.Err)
		if found.NodeID == 1 {
			break
		}
	}
	f.setUp(createUser(f.user).http)
	for _, topic := range []string{f.a, f.b} {
		f.setUp(createTopic(topic, 1).http)
		var items []string
		for i := range records {
			items = append(items, fmt.Sprintf(`{"queue":%q,"partition":"0","transactionId":"id-%d","payload":%[2]d}`, topic, i))
		}
		f.setUp(`POST push {"items":[` + strings.Join(items, ",") + `]}`)
	}
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) until(what string, holds func() bool) {
	f.t.Helper()
	poll.Within(harness.CaseMax).Until(f.t, what, holds)
}

func (f *fixture) kafka(user string, opts ...kgo.Opt) *kgo.Client {
	return harness.Kafka(f.t, f.cluster[0], append(opts, kgo.WithContext(f.ctx), kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))...)
}

func (f *fixture) client(user string) *client.Client {
	c, err := client.New(client.Config{URL: "http://" + f.broker.HTTP, User: user, Password: password})
	f.must(err)
	f.t.Cleanup(c.Close)
	return c
}

// request sends METHOD PATH BODY to the HTTP API.
func (f *fixture) request(user, request string) (string, error) {
	c := f.client(user)
	defer c.Close()
	parts := append(strings.SplitN(request, " ", 3), "")
	response, err := c.Do(f.ctx, parts[0], "/api/v1/"+parts[1], []byte(parts[2]))
	return string(response), err
}

// setUp sends a request as the superuser, and decodes its response into each of into.
func (f *fixture) setUp(request string, into ...any) {
	f.t.Helper()
	response, err := f.request(superuser, request)
	f.must(err)
	for _, v := range into {
		f.must(json.Unmarshal([]byte(response), v))
	}
}

// acl gives the user an ACL, such as "allow read topic orders".
func (f *fixture) acl(words ...string) {
	f.t.Helper()
	w := append(strings.Fields(strings.Join(words, " ")), "")
	f.setUp(fmt.Sprintf(`POST acls {"acls":[{"principal":"User:%s","permission":%q,"operation":%q,"resourceType":%q,"resourceName":%q}]}`, f.user, w[0], w[1], w[2], w[3]))
}

// want sends an operation through the entry point under test, or over HTTP if that lacks it. It
// checks the outcome, and that the response holds each text.
func (f *fixture) want(want outcome, op operation, texts ...string) string {
	f.t.Helper()
	entry := entryPoints[f.entry]
	if !entry.offers(op) {
		entry = entryPoints["http"]
	}
	got, response := entry.send(f, op)
	if got != want {
		f.t.Fatalf("%s: %q, want %q: %.2000s", op.http, got, want, response)
	}
	for _, text := range texts {
		if !strings.Contains(response, text) {
			f.t.Errorf("%s: no %q in %.2000s", op.http, text, response)
		}
	}
	return response
}

// wantOffsets checks a group's committed offsets in the topics a and b. -1 means none.
func (f *fixture) wantOffsets(group string, want ...int64) {
	f.t.Helper()
	for i, topic := range []string{f.a, f.b} {
		var g api.Group
		f.setUp("GET consumer-groups/"+group+"?queue="+topic, &g)
		got := int64(-1)
		if offset := g.Queues[0].Partitions[0].Offset; offset != nil {
			got = *offset
		}
		if got != want[i] {
			f.t.Fatalf("%s is at offset %d in %s, want %d", group, got, topic, want[i])
		}
	}
}

// reject makes a group's next message in topic a a dead letter, with the group's name as the reason.
func (f *fixture) reject(group string) { f.ackNext(group, "dlq") }

// ackNext is reject with any status.
func (f *fixture) ackNext(group, status string) {
	var batch api.Batch
	f.setUp("POST pop/queue/"+f.a+"?batch=1&consumerGroup="+group, &batch)
	m := batch.Messages[0]
	f.setUp(fmt.Sprintf(`POST ack {"partitionId":"%d","transactionId":%q,"consumerGroup":%q,"status":%q,"leaseId":%q,"error":"by %[3]s"}`,
		m.PartitionID, *m.TransactionID, group, status, *batch.LeaseID))
}

// wantJob checks the state of a group's job in topic a, and whether the group is paused.
func (f *fixture) wantJob(group, id, state string, paused bool) {
	f.t.Helper()
	var job api.Job
	f.setUp(showJob(group, f.a, id).http, &job)
	if job.State != state || job.GroupPaused != paused {
		f.t.Fatalf("%s is %s with paused=%t, want %s with paused=%t", id, job.State, job.GroupPaused, state, paused)
	}
}

// consumer is a Kafka consumer of topic a in the fixture's group.
type consumer struct {
	*kgo.Client
	f *fixture
}

// join returns a consumer that has read all of topic a, and has committed nothing.
func (f *fixture) join(opts ...kgo.Opt) consumer {
	c := consumer{f.kafka(superuser, append(opts, kgo.ConsumerGroup(f.group), kgo.ConsumeTopics(f.a), kgo.DisableAutoCommit(), kgo.HeartbeatInterval(500*time.Millisecond))...), f}
	c.wantFrom(0)
	return c
}

// wantFrom checks that the consumer reads topic a from an offset to its end.
func (c consumer) wantFrom(offset int64) {
	c.f.t.Helper()
	for offset < records {
		fetches := c.PollFetches(c.f.ctx)
		c.f.must(c.f.ctx.Err())
		for _, r := range fetches.Records() {
			if r.Offset != offset {
				c.f.t.Fatalf("the consumer read offset %d, want %d", r.Offset, offset)
			}
			offset++
		}
	}
}

// joinShareGroup adds a member of a share group that waits for new records in topic a.
func (f *fixture) joinShareGroup() {
	member := f.kafka(superuser, kgo.ShareGroup(f.group), kgo.ConsumeTopics(f.a))
	f.until("the share group has a member", func() bool {
		groups, _ := kadm.NewClient(member).DescribeShareGroups(f.ctx, f.group)
		return len(groups[f.group].Members) == 1 && groups[f.group].GroupState == "Stable"
	})
}
