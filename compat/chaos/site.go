package chaos

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
)

// Site is a set of brokers on one database, with a proxy on every link that a fault may hit. The
// first broker is the keeper: it runs the embedded PostgreSQL, which stops when the keeper does.
//
//	clients ──► Kafka, HTTP ──► broker ──► Database ──► PostgreSQL
type Site struct {
	Nodes []*Node
	home  string // the keeper's data directory

	transport
	databaseURL func() string // set for a database that no broker runs
}

// Node is a broker whose proxies keep the same addresses across restarts.
type Node struct {
	Name        string
	Kafka, HTTP *Proxy // from clients
	peers       *Proxy // from other brokers
	Database    *Proxy // to PostgreSQL; nil for the keeper, which uses the unix socket

	transport
	cfg broker.Config
	// process is held by a fault while it signals or restarts the broker.
	process sync.Mutex
	live    *broker.Process
	before  []string // logs of earlier processes
	killed  []time.Time
	// leftDown is set while the workloads must make progress without this broker.
	leftDown atomic.Bool

	// rotated holds flags that take turns: each start uses the next one.
	rotated []string
	starts  atomic.Int64
}

// stopTimeout is how long a broker may take to exit after SIGTERM.
const stopTimeout = 30 * time.Second

// Open starts one broker per data directory. Each serves its own HTTP requests. The caller must call Close.
func Open(ctx context.Context, binary string, dataDirs ...string) (*Site, error) {
	return openWith(ctx, broker.Config{Binary: binary, Env: []string{"QUEEN_HTTP_FORWARDING=false"}}, dataDirs)
}

// openWith is Open with a configuration for all brokers.
func openWith(ctx context.Context, cfg broker.Config, dataDirs []string) (*Site, error) {
	s := &Site{home: dataDirs[0]}
	for i, dir := range dataDirs {
		cfg.DataDir = dir
		n := &Node{Name: fmt.Sprintf("b%d", i), cfg: cfg}
		s.Nodes = append(s.Nodes, n)
		if err := s.open(ctx, n, i > 0); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return s, nil
}

func (s *Site) open(ctx context.Context, n *Node, proxied bool) (err error) {
	n.Kafka, err = NewLink(ctx)
	if err != nil {
		return err
	}
	n.HTTP, err = NewLink(ctx)
	if err != nil {
		return err
	}
	n.peers, err = NewLink(ctx)
	if err != nil {
		return err
	}
	if proxied {
		pg, err := broker.Postgres(s.home)
		if err != nil {
			return err
		}
		n.Database, err = NewProxy(ctx, "unix", pg.Socket())
		if err != nil {
			return err
		}
		n.cfg.DatabaseURL = pg.URLAt(n.Database.Addr())
	}
	n.cfg.Args = append([]string{"--advertised-addr", n.Kafka.Addr(), "--peer-addr", n.peers.Addr()}, n.cfg.Args...)
	return n.start(ctx)
}

// start starts a broker process and points the proxies at it.
func (n *Node) start(ctx context.Context) error {
	cfg := n.cfg
	if flag := n.flagOfStart(n.starts.Add(1)); flag != "" {
		cfg.Args = append(slices.Clone(cfg.Args), flag)
	}
	p, err := broker.Start(ctx, cfg)
	if err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	n.live = p
	n.Kafka.Aim(p.Kafka)
	n.peers.Aim(p.Kafka)
	n.HTTP.Aim(p.HTTP)
	return nil
}

// flagOfStart returns the rotated flag of a start, if there are any. Starts count from 1.
func (n *Node) flagOfStart(start int64) string {
	if len(n.rotated) == 0 {
		return ""
	}
	return n.rotated[(start-1)%int64(len(n.rotated))]
}

// kill sends SIGKILL to the broker, to simulate a machine crash.
func (n *Node) kill() error {
	n.before = append(n.before, n.live.Log())
	n.killed = append(n.killed, time.Now())
	return n.live.Kill()
}

// stop shuts the broker down with SIGTERM.
func (n *Node) stop() error {
	err := n.live.Stop(stopTimeout)
	n.before = append(n.before, n.live.Log())
	return err
}

// Log returns the stderr of all the node's processes, past and present.
func (n *Node) Log() string {
	return strings.Join(append(n.before[:len(n.before):len(n.before)], n.live.Log()), "\n")
}

// Cluster returns the addresses that clients use.
func (s *Site) Cluster() (c Cluster) {
	c.transport = s.transport
	for _, n := range s.Nodes {
		c.Kafka, c.HTTP = append(c.Kafka, n.Kafka.Addr()), append(c.HTTP, n.HTTP.Addr())
	}
	return c
}

// connect opens a database connection that bypasses the proxies.
func (s *Site) connect(ctx context.Context) (*pgx.Conn, error) {
	if s.databaseURL != nil {
		return pgx.Connect(ctx, s.databaseURL())
	}
	pg, err := broker.Postgres(s.home)
	if err != nil {
		return nil, err
	}
	return pgx.Connect(ctx, pg.URL())
}

// deadlockReport matches the error and the lines after it, which name the locks and statements.
var deadlockReport = regexp.MustCompile(`deadlock detected(\n.*){0,20}`)

// Deadlocks returns the deadlock errors in PostgreSQL's logs. It reads the logs because a crash
// resets the deadlock counter.
func (s *Site) Deadlocks() ([]string, error) {
	logs, err := filepath.Glob(filepath.Join(s.home, "pg", "log", "*"))
	if err == nil && len(logs) == 0 {
		err = errors.New("there are none")
	}
	if err != nil {
		return nil, fmt.Errorf("logs of PostgreSQL: %w", err)
	}
	var found []string
	for _, path := range logs {
		b, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("logs of PostgreSQL: %w", err)
		}
		found = append(found, deadlockReport.FindAllString(string(b), -1)...)
	}
	return found, nil
}

// Close stops the brokers, the keeper last. It returns an error if a broker had already exited, did
// not shut down cleanly, or panicked or reported a data race at any time during the run.
func (s *Site) Close() error {
	var errs []error
	for i := len(s.Nodes) - 1; i >= 0; i-- {
		n := s.Nodes[i]
		if n.live != nil {
			if err := n.stop(); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", n.Name, err))
			}
			if log := n.Log(); strings.Contains(log, "panic:") || strings.Contains(log, "fatal error:") {
				errs = append(errs, fmt.Errorf("%s panicked:\n%s", n.Name, log))
			}
			// The exit code does not show the races of a process that was killed.
			if _, report, found := strings.Cut(n.Log(), "WARNING: DATA RACE"); found {
				report, _, _ = strings.Cut(report, "==================")
				errs = append(errs, fmt.Errorf("%s reported a data race:%s", n.Name, report))
			}
		}
		for _, p := range []*Proxy{n.Kafka, n.HTTP, n.peers, n.Database} {
			if p != nil {
				errs = append(errs, p.Close())
			}
		}
	}
	return errors.Join(errs...)
}
