package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"

	"queenmq/cmd/queen/login"
	"queenmq/compat/testkit/certs"
)

// Config says how to start a cluster.
type Config struct {
	// Network is the first three parts of the hosts' addresses, such as "127.0.10".
	Network string
	// Program is what the brokers run.
	Program Program
	// Source is the source tree whose configuration files the hosts start with. The default is this repository.
	Source string
	// Bucket starts SeaweedFS, and adds bucket.env to the brokers' variables. The files of 0.5.0 and earlier need it.
	Bucket bool
}

// The directories of configuration files, within a source tree.
const (
	templatesDir      = "cmd/queen/packaging/cluster"
	storeTemplatesDir = "compat/internal/cluster/testdata"
)

// Cluster is a running reference cluster.
type Cluster struct {
	// Dir has a directory for each host, with its configuration, data and logs.
	Dir string
	// Kafka and HTTP are the addresses at HAProxy, as host:port.
	Kafka, HTTP string
	// Admin logs in as the superuser admin.
	Admin     *login.Config
	Databases []*Database
	Brokers   []*Broker

	repository string
	source     string            // the source tree whose configuration files are rendered
	vars       map[string]string // the placeholders that are the same on all hosts
	lock       net.Listener      // an abstract socket, which ends with this process
	ca         certs.Pair
	client     *http.Client
	proxy      *host
	store      *host     // nil without a bucket
	services   []*daemon // HAProxy and SeaweedFS
}

// Start creates a cluster in a new temporary directory, and waits until it serves clients.
func Start(ctx context.Context, cfg Config) (*Cluster, error) {
	if runtime.GOOS != "linux" {
		return nil, errors.New("the reference cluster needs Linux, where every address in 127.0.0.0/8 is local")
	}
	// SeaweedFS names sockets in /tmp after its ports alone, so two stores would join each other.
	lock, err := new(net.ListenConfig).Listen(ctx, "unix", "@queen-cluster")
	if err != nil {
		return nil, fmt.Errorf("only one reference cluster can run on a machine; stop the other make cluster or make cluster-test: %w", err)
	}
	dir, err := os.MkdirTemp("", "queen-cluster-")
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	c := &Cluster{Dir: dir, lock: lock}
	err = c.configure(ctx, cfg)
	if err == nil {
		err = c.start(ctx, cfg.Program)
	}
	if err != nil {
		return nil, errors.Join(err, c.Stop(), fmt.Errorf("the logs are in %s", dir))
	}
	return c, nil
}

func (c *Cluster) configure(ctx context.Context, cfg Config) error {
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return fmt.Errorf("find the repository: %w", err)
	}
	c.repository = strings.TrimSpace(string(root))
	c.source = cmp.Or(cfg.Source, c.repository)
	if err := c.copyPatroni(ctx, filepath.Join(c.repository, "bin/patroni")); err != nil {
		return err
	}
	bin, err := postgresBin()
	if err != nil {
		return err
	}
	c.ca, err = certs.NewCA("Queen reference cluster", certificateLifetime)
	if err != nil {
		return err
	}
	c.vars = map[string]string{"NETWORK": "127.0.0.0/8", "PG_BIN": bin, "BACKUPS": filepath.Join(c.Dir, "backups")}
	for _, secret := range []string{
		"ADMIN_PASSWORD", "DATABASE_PASSWORD", "POSTGRES_PASSWORD", "REPLICATION_PASSWORD", "PATRONI_PASSWORD", "RECORDS_SECRET_KEY", "BACKUPS_SECRET_KEY",
	} {
		c.vars[secret] = rand.Text()
	}
	network := cfg.Network
	c.proxy = c.addHost("proxy", network+".1")
	if cfg.Bucket {
		c.store = c.addHost("store", network+".31")
	}
	for i := 1; i <= 3; i++ {
		c.Databases = append(c.Databases, &Database{host: c.addHost(fmt.Sprint("db", i), fmt.Sprint(network, ".1", i))})
		c.Brokers = append(c.Brokers, newBroker(c.addHost(fmt.Sprint("broker", i), fmt.Sprint(network, ".2", i))))
	}
	c.Kafka, c.HTTP = c.proxy.Address+":9092", c.proxy.Address+":6632"
	c.Admin = &login.Config{User: "admin", Password: c.vars["ADMIN_PASSWORD"], TLS: &tls.Config{RootCAs: c.ca.Pool()}}
	c.client = &http.Client{Transport: &http.Transport{TLSClientConfig: c.Admin.TLS.Clone(), DisableKeepAlives: true}}
	// PostgreSQL's user must reach its directories.
	return errors.Join(os.Chmod(c.Dir, 0o755), os.WriteFile(c.CAFile(), c.ca.CertPEM, 0o644))
}

func (c *Cluster) start(ctx context.Context, program Program) error {
	if err := c.startProxy(ctx); err != nil { // first, because it fails at once if the addresses are taken
		return err
	}
	if err := c.startStore(ctx); err != nil {
		return err
	}
	if err := each(c.Brokers, func(b *Broker) error { return b.create(c.proxy.Address) }); err != nil {
		return err
	}
	if err := c.StartEtcd(); err != nil {
		return err
	}
	if err := each(c.Databases, (*Database).create); err != nil {
		return err
	}
	if err := c.Databases[0].mkdir("../backups"); err != nil { // stands for a shared file system
		return err
	}
	if err := each(c.Databases, (*Database).Start); err != nil {
		return err
	}
	primary, err := c.AwaitHealthy(ctx)
	if err != nil {
		return err
	}
	if err := primary.pgbackrest(ctx, "stanza-create"); err != nil {
		return err
	}
	return c.StartBrokers(ctx, program)
}

func (c *Cluster) startProxy(ctx context.Context) error {
	h := c.proxy
	if err := errors.Join(h.create(), h.render("haproxy.cfg")); err != nil {
		return err
	}
	d, err := h.start("haproxy", nil, "haproxy", "-db", "-f", h.path("haproxy.cfg"))
	if err != nil {
		return err
	}
	c.services = append(c.services, d)
	return d.await(ctx, func(ctx context.Context) error {
		conn, err := c.Admin.Dial(ctx, c.HTTP)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// ProxyLog returns the output of HAProxy.
func (c *Cluster) ProxyLog() (string, error) {
	log, err := os.ReadFile(c.proxy.path("haproxy.log"))
	return string(log), err
}

// CAFile returns the file with the certificate of the authority that signed all others.
func (c *Cluster) CAFile() string { return filepath.Join(c.Dir, "ca.crt") }

// DatabaseURL returns a URL that finds the primary, for the brokers' role.
func (c *Cluster) DatabaseURL() string {
	return c.databaseURL(c.vars["DB1"]+","+c.vars["DB2"]+","+c.vars["DB3"]) + "&target_session_attrs=read-write&connect_timeout=3"
}

func (c *Cluster) databaseURL(hosts string) string {
	return fmt.Sprintf("postgres://queen:%s@%s/queen?sslmode=verify-full&sslrootcert=%s", c.vars["DATABASE_PASSWORD"], hosts, c.CAFile())
}

// ClientEnv returns the variables with which queen commands reach the cluster as admin.
func (c *Cluster) ClientEnv() []string {
	return []string{"QUEEN_URL=https://" + c.HTTP, "QUEEN_BROKERS=" + c.Kafka, "QUEEN_CA=" + c.CAFile(), "QUEEN_USER=admin", "QUEEN_PASSWORD=" + c.Admin.Password}
}

// Stop ends all processes, and keeps the files. It reports a broker that does not exit cleanly.
func (c *Cluster) Stop() error {
	err := errors.Join(c.StopBrokers(), each(c.Databases, (*Database).stop))
	c.KillEtcd()
	for _, d := range c.services {
		d.kill()
	}
	_ = c.lock.Close() // Stop may be called twice
	return err
}

// Close ends all processes, and removes the files.
func (c *Cluster) Close() error { return errors.Join(c.Stop(), os.RemoveAll(c.Dir)) }

// each calls f for all items at once.
func each[T any](items []T, f func(T) error) error {
	var wg sync.WaitGroup
	errs := make([]error, len(items))
	for i, item := range items {
		wg.Go(func() { errs[i] = f(item) })
	}
	wg.Wait()
	return errors.Join(errs...)
}
