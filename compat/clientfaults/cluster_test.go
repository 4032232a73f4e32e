//go:build clients

package clientfaults

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/chaos"
	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/internal/harness"
	"queenmq/compat/kafkanode"
	"queenmq/compat/testkit/poll"
	"queenmq/compat/testkit/process"
	"queenmq/compat/testkit/proxy"
	"queenmq/store/storetest"
)

const brokerCount = 3

// setup is a kind of cluster.
type setup string

const (
	direct      setup = "direct"   // each broker advertises its own address
	balanced    setup = "balancer" // all brokers advertise one load balancer
	single      setup = "single"   // one broker
	apacheKafka setup = "kafka"
)

func (s setup) String() string { return string(s) }

// node is a Queen broker or an Apache Kafka node. It keeps its addresses across restarts.
type node struct {
	t       *testing.T
	command []string
	log     io.Writer
	ready   func() bool
	child   *process.Process
}

func (s *scenario) addNode(command []string, ready func() bool) *node {
	n := &node{t: s.T, command: command, ready: ready, log: s.logFile(fmt.Sprint("broker-", len(s.nodes)+1))}
	s.nodes = append(s.nodes, n)
	n.start()
	s.Cleanup(func() { n.stop(syscall.SIGKILL) })
	return n
}

func (n *node) start() {
	cmd := exec.Command(n.command[0], n.command[1:]...)
	cmd.Stdout, cmd.Stderr = n.log, n.log
	child, err := process.Start(cmd, syscall.SIGKILL)
	must(n.t, err)
	n.child = child
}

func (n *node) awaitReady() {
	poll.Within(5*time.Minute).Until(n.t, "a broker to be ready", func() bool {
		n.signal(0)
		return n.ready()
	})
}

func (n *node) restart() {
	n.start()
	n.awaitReady()
}

// signal fails the test if the process has exited.
func (n *node) signal(s syscall.Signal) {
	if !n.child.Running() {
		n.t.Fatalf("a broker ended unexpectedly: %s", n.child.Cmd.ProcessState)
	}
	must(n.t, n.child.Cmd.Process.Signal(s))
}

func (n *node) stop(s syscall.Signal) {
	n.signal(s)
	poll.Until(n.t, "a broker to exit", func() bool { return !n.child.Running() })
}

var portsTried atomic.Int64

// freeAddress returns a loopback address below the range of ephemeral ports, so that the kernel does
// not give it to another program while a broker is down. Each test process starts at a different port.
func freeAddress(t *testing.T) (address string) {
	poll.NoError(t, "a free port", func() error {
		address = fmt.Sprint("127.0.0.1:", 20000+(int64(os.Getpid())*211+portsTried.Add(1))%12000)
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return err
		}
		return listener.Close()
	})
	return address
}

// startQueen starts brokers with the default settings. broker.Start would shorten their group delays.
func (s *scenario) startQueen(setup setup) {
	s.database = newDatabase(s.T)
	var backends []*backend
	for range brokerCount {
		b := &backend{kafka: freeAddress(s.T), http: freeAddress(s.T)}
		backends, s.bootstrap = append(backends, b), append(s.bootstrap, b.kafka)
		if setup == single {
			break
		}
	}
	if setup == balanced {
		s.bootstrap = []string{startBalancer(s.T, backends)}
	}
	for i, b := range backends {
		url := s.database.primary.URL
		if i == 0 {
			url = s.database.victimURL
		}
		command := []string{
			"env", "-u", "QUEEN_POSTGRES_BIN", // a broker rejects it with an external database
			harness.Executable(s.T), "serve", "--broker-id", strconv.Itoa(i + 1), "--data-dir", s.TempDir(), "--database-url", url,
			"--kafka-addr", b.kafka, "--http-addr", b.http, "--advertised-addr", s.bootstrap[i%len(s.bootstrap)],
		}
		s.addNode(command, func() bool { return b.responds(s.Context(), "/readyz") }).awaitReady()
	}
}

// slowResponse is the delay of each response from a slow database.
const slowResponse = 200 * time.Millisecond

// database is the PostgreSQL of a scenario. Only the victim reaches it through proxies.
type database struct {
	primary, standby *storetest.Server
	victimURL        string
	link             *chaos.Proxy
	slow             atomic.Bool
}

func newDatabase(t *testing.T) *database {
	d := &database{primary: storetest.NewServer(t)}
	delay := func([]byte) bool { return !d.slow.Load() || pause(t.Context(), slowResponse) }
	delayed := listen(t, proxy.To("unix", filepath.Join(d.primary.Dir, ".s.PGSQL.5432"), func(client, server net.Conn) {
		var wg sync.WaitGroup
		wg.Go(func() { proxy.Copy(server, client, nil) })
		proxy.Copy(client, server, delay)
		wg.Wait()
	}))
	var err error
	d.link, err = chaos.NewLink(t.Context())
	must(t, err)
	t.Cleanup(func() { must(t, d.link.Close()) })
	d.link.Aim(delayed)
	d.victimURL = "postgres://postgres@" + d.link.Addr() + "/postgres?sslmode=disable"
	return d
}

// addStandby makes commits wait for a new standby.
func (s *scenario) addStandby() {
	d := s.database
	d.standby = d.primary.Standby(s, "standby")
	query := func(sql string) string { return string(d.primary.Run(s, []byte(sql), "psql", "-XAt")) }
	query(`ALTER SYSTEM SET synchronous_standby_names = 'standby'; SELECT pg_reload_conf()`)
	poll.Until(s, "a synchronous standby", func() bool { return query(`SELECT sync_state FROM pg_stat_replication`) == "sync\n" })
}

const kafkaProperties = `process.roles=broker,controller
node.id=%d
listeners=PLAINTEXT://%s,CONTROLLER://%s
controller.listener.names=CONTROLLER
controller.quorum.voters=%s
log.dirs=%s
min.insync.replicas=2
offsets.topic.num.partitions=6
log.cleaner.dedupe.buffer.size=4194304
`

// startKafka starts a replicated cluster. kafkanode.Start runs only a single node.
func (s *scenario) startKafka() {
	jars, err := kafkanode.Jars(s.Context())
	must(s.T, err)
	var controllers, voters []string
	for i := range brokerCount {
		s.bootstrap, controllers = append(s.bootstrap, freeAddress(s.T)), append(controllers, freeAddress(s.T))
		voters = append(voters, fmt.Sprintf("%d@%s", i+1, controllers[i]))
	}
	var files []string
	for i, address := range s.bootstrap {
		file := filepath.Join(s.TempDir(), "server.properties")
		properties := fmt.Appendf(nil, kafkaProperties, i+1, address, controllers[i], strings.Join(voters, ","), s.TempDir())
		must(s.T, os.WriteFile(file, properties, 0o600))
		format := javaCommand(jars, "kafka.tools.StorageTool", "format", "-t", "cXVlZW5tcS1jb21wYXQtMQ", "-c", file)
		must(s.T, clientinstall.Run(exec.CommandContext(s.Context(), format[0], format[1:]...)))
		files = append(files, file)
	}
	for i, address := range s.bootstrap {
		s.addNode(javaCommand(jars, "kafka.Kafka", files[i]), func() bool {
			cl, err := kgo.NewClient(kgo.SeedBrokers(address))
			must(s.T, err)
			defer cl.Close()
			ctx, cancel := context.WithTimeout(s.Context(), checkTimeout)
			defer cancel()
			return cl.Ping(ctx) == nil
		})
	}
	for _, n := range s.nodes {
		n.awaitReady()
	}
}
