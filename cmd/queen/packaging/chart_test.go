//go:build install && linux

package packaging

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"queenmq/store/storetest"
)

const (
	adminPassword = "hush-admin"
	serviceHost   = "queen." + namespace + ".svc"
	brokersDomain = ".queen-brokers." + namespace + ".svc"
	externalHost  = "kafka.example.test"
	inside        = serviceHost + ":9092"
	outside       = externalHost + ":19094"
	topic         = "orders"
)

// release is the installed chart, with its PostgreSQL and the consumers that follow it.
type release struct {
	*cluster
	chart     string // its directory
	postgres  *storetest.Server
	consumers []*consumer
	produced  int
}

func TestChartRunsBrokers(t *testing.T) {
	r := install(t, chart)
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"Pod Security is enforced, and the pods are spread", r.checkPods},
		{"clients use the advertised addresses, with TLS and login", r.checkClients},
		{"an upgrade replaces every broker without a rebalance", r.checkUpgrade},
		{"a PostgreSQL outage fails only the readiness probe", r.checkOutage},
		{"the disruption budget allows one eviction at a time", r.checkEviction},
		{"clients still log in without TLS", r.checkWithoutTLS},
	} {
		t.Log(step.name)
		step.run()
		if t.Failed() {
			return
		}
	}
}

func install(t *testing.T, chart string) *release {
	r := &release{cluster: startCluster(t), chart: chart}
	binary := filepath.Join(r.dir, "queen")
	output(t, exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", binary, "queenmq/cmd/queen"))
	cert, key := r.certificate(serviceHost, "*"+brokersDomain, externalHost)
	r.postgres = storetest.NewServer(t, "listen_addresses='"+r.ip(2)+"'")
	bucket := s3mem.New()
	must(t, bucket.CreateBucket("records"))
	s3 := httptest.NewServer(gofakes3.New(bucket).Server())
	t.Cleanup(s3.Close)

	r.createSecret("tls", map[string]string{"tls.crt": cert, "tls.key": key})
	r.createSecret("admin", map[string]string{"password": adminPassword})
	r.createSecret("database", map[string]string{"url": "postgres://postgres:hush-database@" + r.ip(2) + "/postgres"})
	r.createSecret("bucket", map[string]string{"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "hush-bucket", "AWS_EC2_METADATA_DISABLED": "true"})
	r.createSecret("clients", map[string]string{"ca.crt": cert})
	r.startKubelet(binary)
	r.deploy("install", requiredValues, "--values", r.write("values.yaml", fmt.Sprintf(`{
		minReadySeconds: 1, mountSecrets: [clients], external: {host: %s, port: 19094},
		objectStore: {url: "s3://records/queen?region=test&endpoint=%s", secret: bucket},
		settings: {tls-client-ca: /etc/queen/secrets/clients/ca.crt, kafka-default-partitions: 6}}`, externalHost, s3.URL)))

	if objects, err := bucket.ListBucket("records", nil, gofakes3.ListBucketPage{}); err != nil || len(objects.Contents) == 0 {
		t.Fatalf("the brokers have not claimed the bucket: %v", err)
	}
	return r
}

// deploy runs helm install or helm upgrade, and waits until the pods are up to date and ready.
func (r *release) deploy(verb string, args ...string) {
	r.t.Helper()
	output(r.t, helm(r.t, r.dir, append([]string{verb, "queen", r.chart}, args...)...))
	await(r.t, "the rollout", func() error {
		var set struct {
			Metadata struct{ Generation int }
			Spec     struct{ Replicas int }
			Status   struct{ ObservedGeneration, Replicas, UpdatedReplicas, AvailableReplicas int }
		}
		err := r.call("GET", "/apis/apps/v1/namespaces/"+namespace+"/statefulsets/queen", "", &set)
		if s, n := set.Status, set.Spec.Replicas; err == nil &&
			(s.ObservedGeneration != set.Metadata.Generation || s.Replicas != n || s.UpdatedReplicas != n || s.AvailableReplicas != n) {
			err = fmt.Errorf("%+v", set)
		}
		return err
	})
}

func (r *release) mustPods() []*pod {
	pods, err := r.pods()
	must(r.t, err)
	return pods
}

func (r *release) checkPods() {
	err := r.call("POST", core+"/pods", `{"metadata": {"name": "plain"}, "spec": {"containers": [{"name": "c", "image": "queen:test"}]}}`, nil)
	if err == nil || !strings.Contains(err.Error(), "violates PodSecurity") {
		r.t.Errorf("a pod without a security context: %v, want a refusal", err)
	}
	nodes := map[string]bool{}
	for _, p := range r.mustPods() {
		nodes[p.Spec.NodeName] = true
		if metrics, err := p.get(r.t.Context(), "metrics", "/metrics"); err != nil || !strings.Contains(string(metrics), "queen_database_up") {
			r.t.Errorf("%s has no metrics: %v", p.Metadata.Name, err)
		}
	}
	if len(nodes) != 3 {
		r.t.Errorf("the pods run on %v, want three nodes", nodes)
	}
	if manifest := output(r.t, helm(r.t, r.dir, "get", "all", "queen")); strings.Contains(manifest, "hush") {
		r.t.Errorf("the release holds a secret:\n%s", manifest)
	}
}

func (r *release) checkClients() {
	t := r.t
	_, err := kadm.NewClient(r.kafka(inside)).CreateTopic(t.Context(), -1, -1, nil, topic)
	must(t, err)
	r.checkBrokers()
	// Enough groups that each broker is likely to coordinate one.
	for i := range 8 {
		r.consumers = append(r.consumers, r.consume([]string{inside, outside}[i%2], "group-"+strconv.Itoa(i)))
	}
	r.exchange()

	if err := r.kafka(outside, kgo.SASL(scram.Auth{User: "admin", Pass: "wrong"}.AsSha256Mechanism())).Ping(t.Context()); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("a wrong password: %v, want a refusal", err)
	}
	r.checkHTTP("https")
}

// checkBrokers checks each broker's id and advertised addresses.
func (r *release) checkBrokers() {
	for seed, want := range map[string][]string{
		inside:  {"1 queen-1" + brokersDomain + ":9092", "2 queen-2" + brokersDomain + ":9092", "3 queen-3" + brokersDomain + ":9092"},
		outside: {"1 " + outside}, // clients other than Java see the brokers of one address as one
	} {
		client := r.kafka(seed)
		await(r.t, "the metadata at "+seed, func() error {
			metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(r.t.Context(), client) // kadm would cache it
			if err != nil {
				return err
			}
			var got []string
			for _, b := range metadata.Brokers {
				got = append(got, fmt.Sprintf("%d %s:%d", b.NodeID, b.Host, b.Port))
			}
			slices.Sort(got)
			if !slices.Equal(got, want) {
				return fmt.Errorf("brokers %q, want %q", got, want)
			}
			return nil
		})
	}
}

func (r *release) checkHTTP(scheme string) {
	client := &http.Client{Transport: &http.Transport{DialContext: r.dial, TLSClientConfig: &tls.Config{RootCAs: r.ca.Pool}}}
	req, err := http.NewRequestWithContext(r.t.Context(), "GET", scheme+"://"+serviceHost+":6632/api/v1/users", nil)
	must(r.t, err)
	if _, err := send(client, req); err == nil || !strings.Contains(err.Error(), "401 Unauthorized") {
		r.t.Errorf("HTTP without login: %v, want status 401", err)
	}
	req.SetBasicAuth("admin", adminPassword)
	_, err = send(client, req)
	must(r.t, err)
}

func (r *release) checkUpgrade() {
	before := r.mustPods()
	r.deploy("upgrade", "--reuse-values", "--set=image=queen:next,database.maxStorage=50GB")
	for i, p := range r.mustPods() {
		if p.Metadata.UID == before[i].Metadata.UID {
			r.t.Errorf("%s was not replaced", p.Metadata.Name)
		}
	}
	if r.drains.Load() == 0 {
		r.t.Error("no broker drained its groups")
	}
	r.checkBrokers()
	r.exchange()
	for _, c := range r.consumers {
		c.mu.Lock()
		if member, generation := c.GroupMetadata(); c.assignments != 1 || c.repeats != 0 || generation != 1 {
			r.t.Errorf("%s: member %q is in generation %d, was assigned %d times and read %d records twice", c.name, member, generation, c.assignments, c.repeats)
		}
		c.mu.Unlock()
	}
}

func (r *release) checkOutage() {
	ctx, pods := r.t.Context(), r.mustPods()
	r.postgres.Stop(r.t, "immediate")
	for _, p := range pods {
		await(r.t, "the readiness probe to fail", func() error {
			if err := p.probe(ctx, p.container().ReadinessProbe); err == nil || !strings.Contains(err.Error(), "503 Service") {
				return errors.Join(errors.New("no status 503"), err)
			}
			return nil
		})
		await(r.t, "the liveness probe to pass", func() error { return p.probe(ctx, p.container().LivenessProbe) })
	}
	r.postgres.Start(r.t)
	for _, p := range pods {
		await(r.t, "the readiness probe to pass", func() error { return p.probe(ctx, p.container().ReadinessProbe) })
	}
	r.exchange()
}

func (r *release) checkEviction() {
	for _, c := range r.consumers {
		c.Close()
	}
	evict := func(name string) error {
		return r.call("POST", core+"/pods/"+name+"/eviction", `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "`+name+`"}}`, nil)
	}
	// Without PostgreSQL the replacement cannot become ready, however slow this test is.
	r.postgres.Stop(r.t, "fast")
	await(r.t, "the first eviction", func() error { return evict("queen-1") })
	if err := evict("queen-2"); err == nil || !strings.Contains(err.Error(), "disruption budget") {
		r.t.Errorf("the second eviction: %v, want a refusal", err)
	}
	r.postgres.Start(r.t)
}

func (r *release) checkWithoutTLS() {
	r.deploy("upgrade", "--reset-values", requiredValues, "--values", filepath.Join(r.dir, "values.yaml"),
		"--set=replicas=1,tls.enabled=false,external.host=,settings.tls-client-ca=null")
	client := r.kafka(inside, kgo.Dialer(r.dial))
	must(r.t, client.ProduceSync(r.t.Context(), &kgo.Record{Topic: topic}).FirstErr())
	r.checkHTTP("http")
}

// kafka returns a client with TLS and login that reaches only the chart's Services.
func (r *release) kafka(seed string, options ...kgo.Opt) *kgo.Client {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := r.dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(address)
		return tls.Client(conn, &tls.Config{RootCAs: r.ca.Pool, ServerName: host}), nil
	}
	// The last dialer wins, but the first login.
	options = append([]kgo.Opt{kgo.WithContext(r.t.Context()), kgo.SeedBrokers(seed), kgo.Dialer(dial)}, options...)
	client, err := kgo.NewClient(append(options, kgo.SASL(scram.Auth{User: "admin", Pass: adminPassword}.AsSha256Mechanism()))...)
	must(r.t, err)
	r.t.Cleanup(client.Close)
	return client
}

// consumer is the only member of a classic group, with franz-go's default timeouts.
type consumer struct {
	*kgo.Client
	name string

	mu                   sync.Mutex // guards the fields below
	read                 map[string]bool
	assignments, repeats int
}

func (r *release) consume(seed, group string) *consumer {
	c := &consumer{name: group + " at " + seed, read: map[string]bool{}}
	c.Client = r.kafka(seed, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.assignments++
		}))
	go func() {
		for ctx := r.t.Context(); ctx.Err() == nil; {
			fetches := c.PollFetches(ctx)
			if fetches.IsClientClosed() {
				return
			}
			c.mu.Lock()
			for record := range fetches.RecordsAll() {
				if c.read[string(record.Key)] {
					c.repeats++
				}
				c.read[string(record.Key)] = true
			}
			c.mu.Unlock()
		}
	}()
	return c
}

// exchange produces from inside and outside, and waits until each group has read and committed everything.
func (r *release) exchange() {
	ctx, cancel := context.WithTimeout(r.t.Context(), waitMax)
	defer cancel()
	for _, seed := range []string{inside, outside} {
		var records []*kgo.Record
		for range 50 {
			r.produced++
			records = append(records, &kgo.Record{Topic: topic, Key: []byte(strconv.Itoa(r.produced))})
		}
		must(r.t, r.kafka(seed).ProduceSync(ctx, records...).FirstErr())
	}
	for _, c := range r.consumers {
		await(r.t, c.name, func() error {
			c.mu.Lock()
			n := len(c.read)
			c.mu.Unlock()
			if n != r.produced {
				return fmt.Errorf("read %d of %d records", n, r.produced)
			}
			return c.CommitUncommittedOffsets(ctx)
		})
	}
}
