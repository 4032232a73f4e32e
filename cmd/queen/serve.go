package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/database"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/cmd/queen/internal/storage"
	"queenmq/queen/broker"
)

type serveCommand struct {
	Ephemeral bool `env:"QUEEN_EPHEMERAL" help:"Run for tests: with temporary data, without fsync or an initial group delay, and only as long as the parent process."`
	declaredFlags

	database.Flags
	database.InstallFlags
	PostgresAddr database.PostgresAddr `env:"QUEEN_POSTGRES_ADDR" placeholder:"HOST:PORT" help:"Loopback address on which embedded PostgreSQL accepts the application's role, with a generated password. In a container, use 0.0.0.0 with --insecure. Port 0 picks a free port (default: only a Unix socket)."`

	storage.ServeFlags

	KafkaAddr      string `env:"QUEEN_KAFKA_ADDR" default:"127.0.0.1:9092" placeholder:"ADDRESSES" help:"Kafka listeners, as [SCHEME://]HOST:PORT[=ADVERTISED], separated by commas. Schemes: plaintext, sasl_plaintext, sasl_ssl, ssl, anonymous_ssl. Port 0 picks a free port (default: ${default})."`
	HTTPAddr       string `env:"QUEEN_HTTP_ADDR" name:"http-addr" default:"127.0.0.1:6632" placeholder:"ADDRESSES" help:"HTTP listeners, as [SCHEME://]HOST:PORT, separated by commas. Schemes: plaintext, http (with login), https, ssl, anonymous_ssl. Port 0 picks a free port (default: ${default})."`
	RegistryAddr   string `env:"QUEEN_REGISTRY_ADDR" placeholder:"ADDRESSES" help:"Listeners that serve only the schema registry, at their root, in the form of --http-addr. The HTTP listeners always serve it below /registry (default: none)."`
	AdvertisedAddr string `env:"QUEEN_ADVERTISED_ADDR" placeholder:"HOST[:PORT]" help:"Address advertised to Kafka clients (default: the bound --kafka-addr)."`
	PeerAddr       string `env:"QUEEN_PEER_ADDR" address:"kafka,plaintext" placeholder:"HOST:PORT" help:"Address at which other brokers reach this broker's Kafka listener, to forward requests and to notice a crash (default: the bound --kafka-addr)."`
	Insecure       bool   `env:"QUEEN_INSECURE" help:"Serve non-loopback addresses that have no scheme without TLS or login."`

	HTTPAllowedHosts []string `env:"QUEEN_HTTP_ALLOWED_HOSTS" name:"http-allowed-hosts" placeholder:"NAME" help:"Host names under which browsers may reach the HTTP API, besides localhost and IP addresses; * allows all. Other clients may use any name."`

	HTTPTrustedProxies []string `env:"QUEEN_HTTP_TRUSTED_PROXIES" name:"http-trusted-proxies" placeholder:"CIDR" help:"Addresses or networks of reverse proxies. Their X-Forwarded-For header gives the client's address for the audit log, ACLs and login delays (default: none)."`
	HTTPPathPrefix     string   `env:"QUEEN_HTTP_PATH_PREFIX" name:"http-path-prefix" placeholder:"PREFIX" help:"Path below which a reverse proxy publishes the API and the console, such as /queen (default: none)."`

	securityFlags

	Console    bool `env:"QUEEN_CONSOLE" default:"true" negatable:"" help:"Serve the web console at /console/ on the HTTP addresses."`
	HTTPQuotas bool `env:"QUEEN_HTTP_QUOTAS" name:"http-quotas" help:"Apply the byte rate quotas to HTTP clients too. Above its quota, a client gets status 429 with Retry-After."`

	HTTPForwarding bool `env:"QUEEN_HTTP_FORWARDING" name:"http-forwarding" default:"true" negatable:"" help:"Run pushes, pops and acks at their queue's preferred broker, where they share commits."`

	SchemaRegistry string `env:"QUEEN_SCHEMA_REGISTRY" placeholder:"URL" help:"Another schema registry with which the console decodes Avro, Protobuf and JSON Schema messages (default: the built-in one)."`
	loginflags.RegistryFlags

	MetricsAddr string `env:"QUEEN_METRICS_ADDR" address:"http" placeholder:"HOST:PORT" help:"Address on which to serve only metrics and health checks, without TLS or login (default: disabled)."`
	DebugAddr   string `env:"QUEEN_DEBUG_ADDR" address:"http" placeholder:"HOST:PORT" help:"Loopback address on which to serve Go pprof profiles (default: disabled)."`

	BrokerID               int32 `env:"QUEEN_BROKER_ID" name:"broker-id" default:"0" placeholder:"ID" help:"Broker ID. 0 reuses the ID saved in the data directory, or takes the lowest free ID."`
	KafkaAutoCreate        bool  `env:"QUEEN_KAFKA_AUTO_CREATE" default:"true" negatable:"" help:"Create a topic when a Kafka client asks for one that does not exist."`
	KafkaDefaultPartitions int   `env:"QUEEN_KAFKA_DEFAULT_PARTITIONS" default:"1" placeholder:"N" help:"Partition count for topics created without one (default: ${default})."`
	KafkaMaxPartitions     int   `env:"QUEEN_KAFKA_MAX_PARTITIONS" default:"10000" placeholder:"N" help:"Maximum partitions per topic. Queues with more are hidden from Kafka clients (default: ${default})."`

	KafkaGroupHeartbeat time.Duration `env:"QUEEN_KAFKA_GROUP_HEARTBEAT" default:"5s" placeholder:"TIME" help:"Heartbeat interval for KIP-848 consumer groups and share groups (default: ${default})."`
	KafkaGroupSession   time.Duration `env:"QUEEN_KAFKA_GROUP_SESSION" default:"45s" placeholder:"TIME" help:"Session timeout for KIP-848 consumer groups and share groups (default: ${default})."`

	KafkaGroupInitialDelay time.Duration `env:"QUEEN_KAFKA_GROUP_INITIAL_DELAY" default:"500ms" placeholder:"TIME" help:"How long the first member of an empty consumer group waits for others before partitions are assigned (default: ${default})."`
	KafkaGroupDrain        time.Duration `env:"QUEEN_KAFKA_GROUP_DRAIN" default:"7s" placeholder:"TIME" help:"How long a stopping broker keeps serving, so that the members of its groups and load balancers move to other brokers. Capped at half of --shutdown-timeout (default: ${default})."`

	KafkaTransactionMaxTimeout time.Duration `env:"QUEEN_KAFKA_TRANSACTION_MAX_TIMEOUT" default:"15m" placeholder:"TIME" help:"Largest transaction.timeout.ms that a Kafka producer may set (default: ${default})."`

	OffsetsRetention time.Duration `env:"QUEEN_OFFSETS_RETENTION" default:"168h" placeholder:"TIME" help:"How long to keep a Kafka group's committed offsets after it becomes empty (default: ${default})."`

	storage.LimitFlag

	DedupCache   bool `env:"QUEEN_DEDUP_CACHE" default:"true" negatable:"" help:"Cache message IDs in memory to speed up deduplication. Results are the same without the cache."`
	DedupCacheMB int  `env:"QUEEN_DEDUP_CACHE_MB" name:"dedup-cache-mb" default:"512" placeholder:"N" help:"Memory limit of the dedup cache, in MiB (default: ${default})."`

	ReadCacheMB int `env:"QUEEN_READ_CACHE_MB" name:"read-cache-mb" default:"1024" placeholder:"N" help:"Size of the on-disk cache of recent records in the data directory, in MiB. Capped at 5% of system memory; 0 disables it (default: ${default})."`

	MetricsSeriesMax int `env:"QUEEN_METRICS_SERIES_MAX" default:"20000" placeholder:"N" help:"Maximum number of metric series with a topic label; 0 disables the topic and lag metrics (default: ${default})."`

	DatabaseWait    time.Duration `env:"QUEEN_DATABASE_WAIT" default:"60s" placeholder:"TIME" help:"How long to wait at startup for the database to become available (default: ${default})."`
	ShutdownTimeout time.Duration `env:"QUEEN_SHUTDOWN_TIMEOUT" default:"30s" placeholder:"TIME" help:"Time limit for a graceful shutdown (default: ${default})."`

	applicationURL url.URL // set by start, with embedded PostgreSQL
}

// Validate checks flag values before anything is started.
func (c *serveCommand) Validate() error {
	if err := c.addTopics(); err != nil {
		return err
	}
	if err := c.config().Validate(); err != nil {
		return err
	}
	return c.checkKeystore()
}

// RejectUnused implements command.UnusedChecker. It also applies the default that depends on another flag.
func (c *serveCommand) RejectUnused(set command.SetFlags) error {
	if c.Ephemeral && set["kafka-group-initial-delay"] == "" {
		c.KafkaGroupInitialDelay = 0
	}
	if netip.AddrPort(c.PostgresAddr).Addr().IsUnspecified() && !c.Insecure && c.DatabaseURL == "" {
		return errors.New("--postgres-addr is open to other hosts, but that port has no TLS; use 127.0.0.1, or in a container pass --insecure and publish the port on loopback only")
	}
	unused := []command.Unused{{Flag: "schema-registry", When: c.SchemaRegistry != "" && !c.Console, Reason: "with --no-console; remove one of the two"}}
	for _, flag := range []string{"ca", "user", "password-file", "token-file"} {
		unused = append(unused, command.Unused{Flag: "schema-registry-" + flag, When: c.SchemaRegistry == "", Reason: "without --schema-registry"})
	}
	return errors.Join(c.checkEphemeral(set), c.Flags.RejectUnused(set), c.checkCombinations(set), c.CheckStorage(set), set.Reject(unused...), set.Reject(
		command.Unused{Flag: "postgres-addr", When: c.DatabaseURL != "", Reason: "with --database-url, because it applies only to embedded PostgreSQL; remove one of the two"},
		command.Unused{Flag: "dedup-cache-mb", When: !c.DedupCache, Reason: "with --no-dedup-cache (QUEEN_DEDUP_CACHE=0); remove one of the two"},
		command.Unused{Flag: "read-cache-mb", When: c.ReadCacheMB > 0 && c.DatabaseURL != "" && c.DataDir == "", Reason: "with --database-url and no data directory; set --data-dir, or remove the flag"},
	))
}

// config copies the flags that need neither a file nor the environment.
func (c *serveCommand) config() broker.Config {
	return broker.Config{
		DatabaseURL: string(c.DatabaseURL), DatabaseSchema: string(c.DatabaseSchema), DataDir: string(c.DataDir),
		DatabaseMaxConnections: int(c.DatabaseMaxConnections), UnsafeDatabase: c.UnsafeDatabase, AllowPublications: c.AllowPublications,
		DumpsExcludeQueen: c.DumpsExcludeQueen,
		Topics:            c.topics, Queues: c.queues,
		// A variable that is set but empty must be an error, so the space keeps the default away.
		KafkaAddr: cmp.Or(c.KafkaAddr, " "), HTTPAddr: cmp.Or(c.HTTPAddr, " "),
		AdvertisedAddr: c.AdvertisedAddr, PeerAddr: c.PeerAddr, Insecure: c.Insecure, HTTPAllowedHosts: c.HTTPAllowedHosts,
		HTTPTrustedProxies: c.HTTPTrustedProxies, HTTPPathPrefix: c.HTTPPathPrefix,
		RegistryAddr: c.RegistryAddr, MetricsAddr: c.MetricsAddr, DebugAddr: c.DebugAddr, DebugHandler: profiles(),
		TLSCert: c.TLSCert, TLSKey: c.TLSKey, TLSClientCA: c.TLSClientCA, TLSUser: c.TLSUser,
		JWTKeys: c.JWTKeys, JWTIssuer: c.JWTIssuer, JWTAudience: c.JWTAudience, JWTUser: c.JWTUser, JWTRoles: c.JWTRoles,
		AllowIfNoACL: c.AllowIfNoACL, BrokerID: c.BrokerID, Version: version,
		SchemaRegistry: c.Registry(c.SchemaRegistry),
		Settings: &broker.Settings{
			KafkaAutoCreate:            c.KafkaAutoCreate,
			KafkaDefaultPartitions:     c.KafkaDefaultPartitions,
			KafkaMaxPartitions:         c.KafkaMaxPartitions,
			KafkaGroupHeartbeat:        c.KafkaGroupHeartbeat,
			KafkaGroupSession:          c.KafkaGroupSession,
			KafkaGroupInitialDelay:     c.KafkaGroupInitialDelay,
			KafkaGroupDrain:            c.KafkaGroupDrain,
			KafkaTransactionMaxTimeout: c.KafkaTransactionMaxTimeout,
			OffsetsRetention:           c.OffsetsRetention,
			DedupCache:                 c.DedupCache,
			DedupCacheMB:               c.DedupCacheMB,
			ReadCacheMB:                c.ReadCacheMB,
			MetricsSeriesMax:           c.MetricsSeriesMax,
			DatabaseWait:               c.DatabaseWait,
			ShutdownTimeout:            c.ShutdownTimeout,
			Console:                    c.Console,
			HTTPQuotas:                 c.HTTPQuotas,
			HTTPForwarding:             c.HTTPForwarding,
			MaxStorage:                 c.MaxStorage,
			DefaultStorage:             c.DefaultStorage,
			DirectMinBytes:             c.DirectMinBytes,
			LocalRetention:             c.LocalRetention,
			ObjectDeleteDelay:          c.ObjectDeleteDelay,
			ObjectEraseAfter:           c.ObjectEraseAfter,
			MergeAfter:                 c.MergeAfter,
		},
	}
}

// start completes the configuration and starts the broker.
func (c *serveCommand) start(env *command.Env) (_ *broker.Broker, err error) {
	cfg := c.config()
	cfg.Log = env.Log
	cfg.KeystorePassword, cfg.KeystorePasswordFile = os.Getenv(loginflags.KeystorePasswordVar), c.KeystorePasswordFile
	cfg.TruststorePassword, cfg.TruststorePasswordFile = os.Getenv(loginflags.TruststorePasswordVar), c.TruststorePasswordFile
	cfg.AdminPassword, err = c.adminPassword()
	if err != nil {
		return nil, err
	}
	cfg.ObjectStore, err = c.OpenStore()
	if err != nil {
		return nil, err
	}
	var postgres *database.Server
	if c.DatabaseURL == "" {
		c.ApplicationAddr = netip.AddrPort(c.PostgresAddr)
		open := database.Open
		if c.Ephemeral {
			open, cfg.DataDir, cfg.UnsafeDatabase = database.OpenEphemeral, "", true
		} else {
			cfg.DataDir, err = database.DataDir(c.DataDir)
		}
		if err != nil {
			return nil, err
		}
		cfg.StartDatabase = func(ctx context.Context, metrics prometheus.Registerer) (_ broker.Database, err error) {
			postgres, err = open(ctx, c.Flags, version, env.Log)
			if err != nil {
				return nil, err
			}
			postgres.RegisterMetrics(metrics)
			return postgres.Embedded, nil
		}
	}
	b, err := broker.Start(env.Ctx, cfg)
	if err == nil && postgres != nil {
		c.applicationURL = postgres.AdmitApplications(env.Ctx)
	}
	return b, err
}

// Run serves until the process receives a signal or a component fails.
func (c *serveCommand) Run(env *command.Env) error {
	env.BecomeService()
	if os.Getenv("GOGC") == "" { // an explicit GOGC takes precedence
		defer command.TuneGC()()
	}
	if c.Ephemeral {
		ctx, release := untilOrphaned(env.Ctx)
		defer release()
		env.Ctx = ctx
		if startedBy == 1 { // as in a container, so this is no error
			env.Log.Warn("the parent is process 1; if the program that started this broker has exited already, nothing will stop it")
		}
	}
	b, err := c.start(env)
	if errors.Is(err, context.Canceled) && env.Ctx.Err() != nil {
		return nil // a signal interrupted startup
	} else if err != nil {
		return err
	}
	debug.FreeOSMemory() // the start leaves some 30 MB of garbage, which an idle broker would keep for minutes
	kind := "external"
	if c.DatabaseURL == "" {
		kind = "managed"
	}
	ready := fmt.Sprintf("ready kafka=%s http=%s database=%s version=%s", b.KafkaAddr(), b.HTTPAddr(), kind, version)
	if c.Ephemeral { // other brokers omit the URLs, because a service's stdout is a log
		ready += " application=" + c.applicationURL.String()
		if c.applicationURL.Host != "" {
			ready += " jdbc=" + database.JDBCURL(c.applicationURL)
		}
	}
	if c.RegistryAddr != "" {
		ready += " registry=" + b.RegistryURL()
	}
	_, err = fmt.Fprintln(env.Stdout, ready)
	if err == nil || errors.Is(err, syscall.EPIPE) { // the reader of the log may have ended
		err = nil
		select {
		case <-env.Ctx.Done():
			env.Log.Info("stopping", "reason", context.Cause(env.Ctx))
		case err = <-b.Failed():
			env.Log.Error("stopping", "error", err)
		}
	}
	return errors.Join(err, b.Close(context.WithoutCancel(env.Ctx)))
}

// declaredFlags name the topics and queues that exist before the ready line.
type declaredFlags struct {
	Topic []string `env:"QUEEN_TOPIC" placeholder:"NAME[:PARTITIONS]" help:"Create this Kafka topic at the start, unless it exists. Can be repeated. The configuration file can also declare queues and options."`

	topics, queues command.Declarations
}

// Declare implements command.Declarer.
func (f *declaredFlags) Declare(topics, queues command.Declarations) {
	f.topics, f.queues = topics, queues
}

// addTopics adds --topic to the topics of the file. Its partition count overrides the file's.
func (f *declaredFlags) addTopics() error {
	if f.topics == nil {
		f.topics = command.Declarations{}
	}
	seen := map[string]string{}
	for _, entry := range f.Topic {
		name, partitions, counted := strings.Cut(entry, ":")
		name, partitions = strings.TrimSpace(name), strings.TrimSpace(partitions)
		if name != "" && !counted && strings.Trim(name, "0123456789") == "" {
			return fmt.Errorf("--topic has the number %.20s alone; write NAME:PARTITIONS, such as orders:6", name)
		}
		if earlier, repeated := seen[name]; repeated && earlier != partitions {
			return fmt.Errorf("--topic names %.80q twice; remove one", name)
		}
		seen[name] = partitions
		if f.topics[name] == nil {
			f.topics[name] = map[string]any{}
		}
		if counted {
			f.topics[name]["partitions"] = partitions
		}
	}
	return nil
}

// startedBy is read as early as possible, because an orphan gets another parent.
var startedBy = os.Getppid()

// checkEphemeral refuses the flags that would keep data.
func (c *serveCommand) checkEphemeral(set command.SetFlags) error {
	const reason = "with --ephemeral, which has a temporary database and keeps nothing; remove one of the two"
	return set.Reject(
		command.Unused{Flag: "database-url", When: c.Ephemeral, Reason: reason},
		command.Unused{Flag: "object-store", When: c.Ephemeral, Reason: reason},
		command.Unused{Flag: "read-cache-mb", When: c.Ephemeral && c.ReadCacheMB > 0, Reason: reason},
	)
}

// untilOrphaned returns a context that also ends when the parent process exits or the terminal closes.
// It polls, because Linux's parent-death signal follows the thread that started the process.
func untilOrphaned(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, release := signal.NotifyContext(ctx, syscall.SIGHUP)
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for tick := time.Tick(200 * time.Millisecond); os.Getppid() == startedBy; {
			select {
			case <-tick:
			case <-ctx.Done():
				return
			}
		}
		cancel(errors.New("the parent process has exited"))
	}()
	return ctx, release
}
