//go:build release

package s3

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
)

// proxy delays, throttles, refuses and counts the requests to a server.
type proxy struct {
	url        string
	throttled  atomic.Bool
	refused    atomic.Value // the method that gets status 403
	uploaded   atomic.Int64 // bytes
	rangeReads atomic.Int64 // of objects with records
}

func startProxy(t testing.TB, endpoint string, delay time.Duration) *proxy {
	t.Helper()
	target, err := url.Parse(endpoint)
	check(t, err)
	p, forward := &proxy{}, httputil.NewSingleHostReverseProxy(target)
	forward.Transport = &http.Transport{MaxIdleConnsPerHost: 64}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-time.After(delay)
		if p.throttled.Load() {
			failure(503, "SlowDown")(w, r)
			return
		}
		if p.refused.Load() == r.Method {
			failure(403, "AccessDenied")(w, r)
			return
		}
		if r.Header.Get("Range") != "" && r.URL.Path != "/queen/log/queen-store" {
			p.rangeReads.Add(1)
		}
		p.uploaded.Add(r.ContentLength)
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

// brokerEnv keeps the credentials of the user and the machine out of the tests.
var brokerEnv = []string{
	"AWS_ACCESS_KEY_ID=" + accessKey, "AWS_SECRET_ACCESS_KEY=" + secretKey, "AWS_SESSION_TOKEN=", "AWS_REGION=", "AWS_DEFAULT_REGION=", "AWS_EC2_METADATA_DISABLED=true",
}

// cluster is a broker's binary and data directory.
type cluster struct{ binary, dataDir string }

func newCluster(t testing.TB) cluster {
	t.Helper()
	binary, err := broker.Build(t.Context(), t.TempDir())
	check(t, err)
	return cluster{binary, broker.TempDataDir(t)}
}

func (c cluster) start(t testing.TB, storeURL, endpoint string) (*broker.Process, error) {
	t.Helper()
	p, err := broker.Start(t.Context(), broker.Config{
		Binary: c.binary, DataDir: c.dataDir,
		Args: []string{"--object-store", storeURL + "?endpoint=" + endpoint},
		Env:  brokerEnv,
	})
	if err == nil {
		t.Cleanup(func() { check(t, p.Kill()) })
	}
	return p, err
}

// shareInDatabase returns the part of the record bytes that PostgreSQL holds.
func (c cluster) shareInDatabase(t testing.TB) (share float64) {
	t.Helper()
	pg, err := broker.Postgres(c.dataDir)
	check(t, err)
	conn, err := pgx.Connect(t.Context(), pg.URL())
	check(t, err)
	defer conn.Close(t.Context())
	check(t, conn.QueryRow(t.Context(), `SELECT sum(length(data))::float8 / sum(size) FROM queen.log_segments`).Scan(&share))
	return share
}

func TestBrokerKeepsRecordsInTheBucket(t *testing.T) {
	t.Parallel()
	c, endpoint := newCluster(t), startSeaweedFS(t)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	s3 := startProxy(t, endpoint, 0)
	p, err := c.start(t, "s3://queen/log", s3.url)
	check(t, err)
	producer, err := kgo.NewClient(kgo.SeedBrokers(p.Kafka))
	check(t, err)
	defer producer.Close()
	unread := map[string][][]byte{}
	produce := func(topic, config, setting string) {
		_, err := kadm.NewClient(producer).CreateTopic(ctx, 1, 1, map[string]*string{config: &setting}, topic)
		check(t, err)
		for range 4 {
			value := make([]byte, 600<<10) // large enough for a direct upload
			_, _ = rand.Read(value)
			unread[topic] = append(unread[topic], value)
			check(t, producer.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: value}).FirstErr())
		}
	}
	allInBucket := func() error {
		if share := c.shareInDatabase(t); share > 0.01 {
			return fmt.Errorf("%.0f%% of the records are in PostgreSQL\n%s", 100*share, p.Log())
		}
		return nil
	}
	produce("direct", "queen.storage", "direct")
	check(t, allInBucket())
	produce("tiered", "local.retention.ms", "1")
	await(ctx, t, allInBucket)
	s3.throttled.Store(true)
	produce("throttled", "queen.storage", "direct")
	if allInBucket() == nil {
		t.Error("throttled writes did not fall back to PostgreSQL")
	}
	s3.throttled.Store(false)
	producer.Close()
	check(t, p.Stop(time.Minute))

	check(t, open(t, "s3://other", endpoint).client.MakeBucket(ctx, "other", minio.MakeBucketOptions{}))
	for _, wrong := range []string{"s3://other/log", "s3://missing/log", "s3://queen/other"} {
		_, err = c.start(t, wrong, endpoint)
		wantError(t, err, "set --object-store to s3://queen/log")
	}

	s3 = startProxy(t, endpoint, 0)
	p, err = c.start(t, "s3://queen/log", s3.url)
	check(t, err)
	consumer, err := kgo.NewClient(kgo.SeedBrokers(p.Kafka), kgo.ConsumeTopics("direct", "tiered", "throttled"))
	check(t, err)
	defer consumer.Close()
	for len(unread) > 0 {
		fetches := consumer.PollFetches(ctx)
		check(t, fetches.Err())
		for _, r := range fetches.Records() {
			want := unread[r.Topic]
			if len(want) == 0 || !bytes.Equal(r.Value, want[0]) {
				t.Fatalf("%s has a wrong record at offset %d", r.Topic, r.Offset)
			}
			unread[r.Topic] = want[1:]
			if len(want) == 1 {
				delete(unread, r.Topic)
			}
		}
	}
	if s3.rangeReads.Load() == 0 {
		t.Error("no record was read from the bucket")
	}
}

// BenchmarkAddedLatency compares the throughput of one direct partition with and without 50 ms
// added to each request. It writes a few gigabytes.
func BenchmarkAddedLatency(b *testing.B) {
	endpoint := startSeaweedFS(b)
	c, delayed, plain := newCluster(b), startProxy(b, endpoint, 50*time.Millisecond), startProxy(b, endpoint, 0)
	slow, err := c.start(b, "s3://queen/slow", delayed.url)
	check(b, err)
	fast, err := newCluster(b).start(b, "s3://queen/fast", plain.url)
	check(b, err)
	for b.Loop() {
		report, err := exec.CommandContext(b.Context(), c.binary, "bench", "produce", "--brokers", slow.Kafka, "--vs", fast.Kafka,
			"--topic-config=queen.storage=direct", "--vs-topic-config=queen.storage=direct",
			"--partitions=1", "--rounds=4", "--duration=2s", "--verify").CombinedOutput()
		fmt.Printf("%s has the added latency.\n%s", slow.Kafka, report)
		check(b, err)
	}
	// These show whether the records went to the bucket, or fell back to PostgreSQL.
	b.ReportMetric(float64(delayed.uploaded.Load())/1e6, "MB-uploaded-delayed")
	b.ReportMetric(float64(plain.uploaded.Load())/1e6, "MB-uploaded-plain")
}
