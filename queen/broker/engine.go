package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/kafkawire"
	"queenmq/queen"
	"queenmq/queen/admin"
	"queenmq/queen/broker/internal/declared"
	"queenmq/queen/internal/httpapi"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/datadir"
	"queenmq/store/delay"
	"queenmq/store/fileowner"
)

// storagePauseMax limits the pause between rounds of merging and garbage collection.
const storagePauseMax = 10 * time.Second

// openEngine opens the engine. The broker ID is --broker-id if set, then the saved ID if it is free, then
// the lowest free ID.
func (b *Broker) openEngine(ctx context.Context, db *store.DB, self queentype.BrokerConfig) (*queen.Engine, error) {
	dir := b.cfg.DataDir
	var saved identity
	if dir != "" {
		var err error
		saved, err = readIdentity(dir)
		if err != nil {
			return nil, err
		}
	}
	wanted := int32(-1)
	switch {
	case b.cfg.BrokerID > 0:
		wanted = b.cfg.BrokerID
	case saved.BrokerID > 0:
		wanted = saved.BrokerID
	}
	cacheDir, cacheBytes, err := b.readCache()
	if err != nil {
		return nil, err
	}
	self.ID, self.Instance, self.Predecessor, self.Version = wanted, b.instance, saved.Instance, b.cfg.Version
	// Use a new registry for each attempt, so that a retry does not register metrics twice.
	metrics := prometheus.NewRegistry()
	cfg := queen.Config{
		DB: db, Log: b.log, Registry: metrics,
		MetricSeriesMax: cmp.Or(b.settings.MetricsSeriesMax, -1), // for the engine, 0 means the default
		DedupCacheOff:   !b.settings.DedupCache, DedupCacheBytesMax: int64(b.settings.DedupCacheMB) << 20,
		SpillDir: cacheDir, SpillBytesMax: cacheBytes,
		TxnTimeoutMax: b.settings.KafkaTransactionMaxTimeout,
		Broker:        self,

		KafkaPartitionsMax: b.settings.KafkaMaxPartitions, StorageBytesMax: b.settings.MaxStorage,

		ObjectStore: shareDisk(b.cfg.ObjectStore, dir), DirectBytesMin: b.settings.DirectMinBytes, LocalRetention: b.settings.LocalRetention,
		ObjectDeleteDelay: b.settings.ObjectDeleteDelay, ObjectEraseAfter: b.settings.ObjectEraseAfter,
		MergeAfter: cmp.Or(b.settings.MergeAfter, -1), StorageEvery: min(b.settings.MergeAfter/2, storagePauseMax),
	}
	if b.cfg.DatabaseURL == "" { // the embedded PostgreSQL has a disk guard instead
		cfg.StorageBytesMax = cmp.Or(cfg.StorageBytesMax, queen.StorageUnlimited)
	}
	if b.settings.DefaultStorage != storageAuto {
		cfg.DefaultStorage = b.settings.DefaultStorage
	}
	e, err := queen.Open(ctx, cfg)
	if errors.Is(err, store.ErrExists) && b.cfg.BrokerID == 0 {
		b.log.WarnContext(ctx, "another broker has taken the ID that is saved in the data directory; taking a free one", "saved", wanted)
		metrics = prometheus.NewRegistry()
		cfg.Registry, cfg.Broker.ID = metrics, -1
		e, err = queen.Open(ctx, cfg)
	}
	if err != nil {
		return nil, err
	}
	b.onClose("engine", e.Close)
	if err := b.metrics.Register(metrics); err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	if dir != "" {
		return e, identity{BrokerID: e.Cluster().Self, Instance: b.instance}.write(dir)
	}
	return e, nil
}

// createDeclared creates Config.Topics and Config.Queues.
func (b *Broker) createDeclared(ctx context.Context) error {
	all, err := declared.Parse(b.cfg.Topics, b.cfg.Queues)
	if err != nil {
		return err
	}
	caller := admin.New(admin.Config{Engine: b.engine, PartitionsMax: b.settings.KafkaMaxPartitions}).As(ctx, nil)
	return declared.Creator{Admin: caller, DefaultPartitions: b.settings.KafkaDefaultPartitions, Log: b.log}.Create(ctx, all)
}

// readCacheMemoryDivisor limits the read cache to 1/20 of system memory. That is below the
// kernel's usual dirty page threshold of 10%. On a slow disk, the kernel would write a
// larger cache back at full speed, and compete with PostgreSQL.
const readCacheMemoryDivisor = 20

// readCache creates the read cache directory and returns it with its size limit. The
// directory is "" if the cache is disabled.
func (b *Broker) readCache() (dir string, bytesMax int64, err error) {
	if b.cfg.DataDir == "" || b.settings.ReadCacheMB == 0 {
		return "", 0, nil
	}
	bytesMax = int64(b.settings.ReadCacheMB) << 20
	if memory := datadir.MemoryBytes(); memory > 0 {
		bytesMax = min(bytesMax, memory/readCacheMemoryDivisor)
	}
	dir = filepath.Join(b.cfg.DataDir, "read-cache")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", 0, fmt.Errorf("create read cache directory: %w", err)
	}
	return dir, bytesMax, fileowner.Inherit(dir)
}

// startServers starts the Kafka and HTTP servers. At shutdown they finish in-flight requests
// before the engine closes.
func (b *Broker) startServers(ctx context.Context, e *queen.Engine) error {
	kafka, err := kafkawire.New(context.WithoutCancel(ctx), kafkawire.Config{
		Engine: e, Logger: b.log, Registry: b.metrics, Access: b.access, Peer: b.peer, PeerProtocols: peerProtocols(e),
		AutoCreate:        b.settings.KafkaAutoCreate,
		DefaultPartitions: b.settings.KafkaDefaultPartitions,
		PartitionsMax:     b.settings.KafkaMaxPartitions,
		Groups: kafkawire.GroupConfig{
			ConsumerHeartbeat: b.settings.KafkaGroupHeartbeat,
			ConsumerSession:   b.settings.KafkaGroupSession,
			InitialDelay:      b.settings.KafkaGroupInitialDelay,
			OffsetsRetention:  b.settings.OffsetsRetention,
		},
	})
	if err != nil {
		return err
	}
	b.onClose("kafka server", kafka.Shutdown)
	ui, err := b.openConsole(ctx, e, kafka)
	if err != nil {
		return err
	}
	apiConfig := httpapi.Config{
		Logger: b.log, Registry: b.metrics, Version: b.cfg.Version, Access: b.access, Quotas: b.settings.HTTPQuotas, Topics: kafka.Topics(), Groups: kafka, Console: ui, Schemas: b.registry,
		AllowedHosts: b.cfg.HTTPAllowedHosts, TrustedProxies: b.cfg.HTTPTrustedProxies, PathPrefix: b.cfg.HTTPPathPrefix,
	}
	api := httpapi.New(apiConfig, e.Services, b.startForwarding(ctx, e))
	b.onClose("http server", api.Shutdown)
	// This runs first at shutdown. It completes long polls so that the servers can drain, and
	// sends group members and load balancers to other brokers while this one still serves.
	b.onClose("waiting requests", func(ctx context.Context) error {
		e.Router.Drain()
		probed := api.Drain()
		if probed {
			b.drain(ctx, e, hasSeveralBrokers)
		} else if kafka.HasGroupMembers() {
			b.drain(ctx, e, hasSeveralAddresses)
		}
		e.Interrupt()
		return e.Resign(ctx)
	})
	b.serveListeners(kafka, api)
	return nil
}

// drain hands over the consumer groups and keeps serving for a while, so that each member's next
// heartbeat is redirected and a load balancer's next check fails. A franz-go consumer that finds
// the port closed instead may give up its partitions. The drain lasts only while canMove is true.
func (b *Broker) drain(ctx context.Context, e *queen.Engine, canMove func(queentype.Cluster) bool) {
	wait := min(b.settings.KafkaGroupDrain, b.closeTimeout/2)
	if wait <= 0 || !canMove(e.Cluster()) {
		return
	}
	b.log.Info("redirecting group members", "for", wait)
	// Without a synchronous standby the handover hangs, and must not use up the shutdown timeout.
	handover, done := context.WithTimeout(ctx, max(wait, 5*time.Second))
	defer done()
	if err := e.Drain(handover); err != nil {
		b.log.Warn("cannot redirect group members", "error", err)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for canMove(e.Cluster()) { // the other brokers may be stopping too
		delay.Sleep(ctx, 100*time.Millisecond)
		if ctx.Err() != nil {
			return
		}
	}
}

// hasSeveralBrokers reports whether a load balancer could send requests to another broker.
func hasSeveralBrokers(c queentype.Cluster) bool {
	return slices.ContainsFunc(c.Brokers, func(b queentype.Broker) bool { return b.HasAddress() && b.ID != c.Self })
}

// hasSeveralAddresses reports whether clients could be redirected to another address.
func hasSeveralAddresses(c queentype.Cluster) bool {
	live := slices.DeleteFunc(slices.Clone(c.Brokers), func(b queentype.Broker) bool { return !b.HasAddress() })
	return slices.ContainsFunc(live, func(b queentype.Broker) bool { return b.Host != live[0].Host || b.Port != live[0].Port })
}

// serverStopped stops the broker if a server exited unexpectedly.
func (b *Broker) serverStopped(name string, err error) {
	if err != nil && !errors.Is(err, http.ErrServerClosed) {
		b.fail(errors.Join(errors.New(name+" stopped unexpectedly"), err))
	}
}
