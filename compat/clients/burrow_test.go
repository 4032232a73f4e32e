//go:build clients

package clients

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
	"queenmq/compat/kafkanode"
	"queenmq/compat/testkit/poll"
	"queenmq/compat/testkit/process"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

const burrowCluster = `
[client-profile.%[1]s]
kafka-version="0.11.0"
[cluster.%[1]s]
client-profile="%[1]s"
class-name="kafka"
servers=["%[2]s"]
topic-refresh=1
offset-refresh=1
[consumer.%[1]s]
client-profile="%[1]s"
class-name="kafka"
cluster="%[1]s"
servers=["%[2]s"]
`

// burrow runs Burrow, which needs ZooKeeper, and returns a function that waits until it reports a group's lag, health and owner.
func burrow(t *testing.T, zooKeeper string, clusters map[string]string) (await func(cluster, group, want string)) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	mustSucceed(t, err, l.Close())
	dir := t.TempDir()
	config := fmt.Sprintf("[logging]\nlevel=\"error\"\n[zookeeper]\nservers=[%q]\n[httpserver.default]\naddress=%q\n[evaluator.default]\nclass-name=\"caching\"\nexpire-cache=1\n", zooKeeper, l.Addr())
	for name, addr := range clusters {
		config += fmt.Sprintf(burrowCluster, name, addr)
	}
	mustSucceed(t, os.WriteFile(filepath.Join(dir, "burrow.toml"), []byte(config), 0o600))
	cmd := exec.Command("Burrow", "-config-dir", dir)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, t.Output(), t.Output()
	p, err := process.Start(cmd, syscall.SIGKILL)
	mustSucceed(t, err)
	t.Cleanup(func() { _ = cmd.Process.Kill(); <-p.Exited })
	return func(cluster, group, want string) {
		t.Helper()
		poll.NoError(t, "Burrow's view of "+group+" on "+cluster, func() error {
			resp, err := http.Get(fmt.Sprintf("http://%s/v3/kafka/%s/consumer/%s/lag", l.Addr(), cluster, group))
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			var body struct {
				Status struct {
					Status   string
					TotalLag int
					MaxLag   struct{ Owner string }
				}
			}
			err = json.NewDecoder(resp.Body).Decode(&body)
			if cluster == "kafka" { // older versions of Burrow cannot decode its members
				body.Status.MaxLag.Owner, want = "", strings.TrimSuffix(want, "/127.0.0.1")
			}
			if got := fmt.Sprint(body.Status.TotalLag, " ", body.Status.Status, " ", body.Status.MaxLag.Owner); got != want {
				return cmp.Or(err, fmt.Errorf("got %q, want %q", got, want))
			}
			return nil
		})
	}
}

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := cmp.Or(errs...); err != nil {
		t.Fatal(err)
	}
}

// Burrow starts before the first group, and watches Apache Kafka too.
func TestBurrowAlertsOnStalledGroups(t *testing.T) {
	ctx := t.Context()
	kafka, err := kafkanode.Start(ctx, kafkanode.Config{Version: "2.7.2"})
	mustSucceed(t, err)
	t.Cleanup(func() { mustSucceed(t, kafka.Stop()) })
	binary, err := broker.Build(ctx, t.TempDir())
	mustSucceed(t, err)
	b, err := broker.Start(ctx, broker.Config{Binary: binary, DataDir: broker.TempDataDir(t), Args: []string{"--kafka-auto-create=false"}})
	mustSucceed(t, err)
	t.Cleanup(func() { mustSucceed(t, b.Stop(time.Minute)) })

	connect := func(addr string, opts ...kgo.Opt) *kgo.Client {
		cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(addr), kgo.DefaultProduceTopic("orders"))...)
		mustSucceed(t, err)
		t.Cleanup(cl.Close)
		return cl
	}
	clusters := map[string]string{"kafka": kafka.Addr, "queen": b.Kafka}
	for _, addr := range clusters {
		cl := connect(addr)
		_, err := kadm.NewClient(cl).CreateTopic(ctx, 1, 1, nil, "orders")
		mustSucceed(t, err)
		for range 300 {
			mustSucceed(t, cl.ProduceSync(ctx, kgo.StringRecord("1")).FirstErr())
		}
	}
	admin := kadm.NewClient(connect(kafka.Addr))
	poll.NoError(t, "Kafka has created its offsets topic", func() error { _, err := admin.FetchOffsets(ctx, "any"); return err })
	configs, err := admin.DescribeBrokerConfigs(ctx, 1)
	mustSucceed(t, err)
	zooKeeper := slices.IndexFunc(configs[0].Configs, func(c kadm.Config) bool { return c.Key == "zookeeper.connect" })
	await := burrow(t, configs[0].Configs[zooKeeper].MaybeValue(), clusters)
	await("queen", "classic", "0 NOTFOUND ")

	stall := func(cluster, group string, opts ...kgo.Opt) {
		cl := connect(clusters[cluster], slices.Concat(opts, []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit()})...)
		var read []*kgo.Record
		for len(read) < 30 {
			fetches := cl.PollRecords(ctx, 30-len(read))
			mustSucceed(t, fetches.Err())
			read = append(read, fetches.Records()...)
		}
		mustSucceed(t, cl.CommitRecords(ctx, read...))
		await(cluster, group, "270 ERR /127.0.0.1")
		cl.Close()
		await(cluster, group, "270 ERR ")
	}
	stall("kafka", "classic", kgo.Balancers(kgo.RangeBalancer()))
	stall("queen", "classic", kgo.Balancers(kgo.RangeBalancer()))
	stall("queen", "kip-848", kgo.ServerSideBalancer())

	worker, err := client.New(client.Config{URL: "http://" + b.HTTP})
	mustSucceed(t, err)
	for group, query := range map[string]string{api.DefaultGroup: "", "jobs": "&consumerGroup=jobs&order=none"} {
		_, err := worker.Do(ctx, http.MethodPost, "/api/v1/pop/queue/orders?batch=30&autoAck=true"+query, nil)
		mustSucceed(t, err)
		await("queen", group, "270 ERR ")
	}
}
