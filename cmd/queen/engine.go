package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/cmd/queen/internal/database"
	"queenmq/kafkawire"
	"queenmq/queen"
	"queenmq/queen/httpapi"
	"queenmq/store"
	"queenmq/store/fileowner"
	"queenmq/store/localpg"
)

// openEngine opens the engine. The broker ID is --broker-id if set, then the saved ID, then
// the lowest free ID.
func (b *broker) openEngine(ctx context.Context, db *store.DB, self queen.BrokerConfig) (*queen.Engine, error) {
	dir := b.dataDir
	var saved identity
	if dir != "" {
		var err error
		if saved, err = readIdentity(dir); err != nil {
			return nil, err
		}
	}
	wanted := int32(-1)
	switch {
	case b.flags.BrokerID > 0:
		wanted = b.flags.BrokerID
	case saved.BrokerID > 0:
		wanted = saved.BrokerID
	}
	cacheDir, cacheBytes, err := b.readCache()
	if err != nil {
		return nil, err
	}
	self.ID, self.Instance, self.Predecessor, self.Version = wanted, b.instance, saved.Instance, version
	// Use a new registry for each attempt, so that a retry does not register metrics twice.
	metrics := prometheus.NewRegistry()
	cfg := queen.Config{
		DB: db, Log: b.log, Registry: metrics,
		MetricSeriesMax: cmp.Or(b.flags.MetricsSeriesMax, -1), // for the engine, 0 means the default
		DedupCacheOff:   !b.flags.DedupCache, DedupCacheBytesMax: int64(b.flags.DedupCacheMB) << 20,
		SpillDir: cacheDir, SpillBytesMax: cacheBytes,
		TxnTimeoutMax: b.flags.KafkaTransactionMaxTimeout,
		Broker:        self,
	}
	if err := b.flags.ConfigureStorage(&cfg); err != nil {
		return nil, err
	}
	cfg.ObjectStore = database.ShareDisk(cfg.ObjectStore, dir)
	e, err := queen.Open(ctx, cfg)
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

// readCacheMemoryDivisor limits the read cache to 1/20 of system memory. That is below the
// kernel's usual dirty page threshold of 10%. A larger cache would be written back
// constantly and compete with PostgreSQL for the disk.
const readCacheMemoryDivisor = 20

// readCache creates the read cache directory and returns it with its size limit. The
// directory is "" if the cache is disabled.
func (b *broker) readCache() (dir string, bytesMax int64, err error) {
	if b.dataDir == "" || b.flags.ReadCacheMB == 0 {
		return "", 0, nil
	}
	bytesMax = int64(b.flags.ReadCacheMB) << 20
	if memory := localpg.MemoryBytes(); memory > 0 {
		bytesMax = min(bytesMax, memory/readCacheMemoryDivisor)
	}
	dir = filepath.Join(b.dataDir, "read-cache")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", 0, fmt.Errorf("create read cache directory: %w", err)
	}
	return dir, bytesMax, fileowner.Inherit(dir)
}

// startServers starts the Kafka and HTTP servers. At shutdown they finish in-flight requests
// before the engine closes.
func (b *broker) startServers(ctx context.Context, e *queen.Engine) error {
	kafka, err := kafkawire.New(context.WithoutCancel(ctx), kafkawire.Config{
		Engine: e, Logger: b.log, Registry: b.metrics, Access: b.access, Peer: b.peer,
		AutoCreate:        b.flags.KafkaAutoCreate,
		DefaultPartitions: b.flags.KafkaDefaultPartitions,
		PartitionsMax:     b.flags.KafkaMaxPartitions,
		Groups: kafkawire.GroupConfig{
			ConsumerHeartbeat: b.flags.KafkaGroupHeartbeat,
			ConsumerSession:   b.flags.KafkaGroupSession,
			InitialDelay:      b.flags.KafkaGroupInitialDelay,
			OffsetsRetention:  b.flags.OffsetsRetention,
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
	api := httpapi.New(httpapi.Config{Logger: b.log, Registry: b.metrics, Version: version, Access: b.access, Topics: kafka.Topics(), Console: ui, AllowedHosts: strings.Join(b.flags.HTTPAllowedHosts, ",")}, e)
	b.onClose("http server", api.Shutdown)
	// This runs first at shutdown. It completes long polls so that the servers can drain, and
	// redirects group members to their next coordinator while they are still connected.
	b.onClose("waiting requests", func(ctx context.Context) error {
		if kafka.HasGroupMembers() {
			b.drainGroups(ctx, e)
		}
		e.Interrupt()
		return e.Resign(ctx)
	})
	b.serveListeners(kafka, api)
	return nil
}

// drainGroups hands over the consumer groups and keeps serving for a while, so that each
// member's next heartbeat is redirected. A franz-go consumer that finds the port closed instead
// may give up its partitions.
func (b *broker) drainGroups(ctx context.Context, e *queen.Engine) {
	wait := min(b.flags.KafkaGroupDrain, b.flags.ShutdownTimeout/2)
	if wait == 0 || !hasSeveralAddresses(e.Cluster()) {
		return
	}
	b.log.Info("redirecting group members", "for", wait)
	if err := e.Drain(ctx); err != nil {
		b.log.Warn("cannot redirect group members", "error", err)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for hasSeveralAddresses(e.Cluster()) { // the other brokers may be stopping too
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return
		}
	}
}

// hasSeveralAddresses reports whether clients could be redirected to another address.
func hasSeveralAddresses(c queen.Cluster) bool {
	live := slices.DeleteFunc(slices.Clone(c.Brokers), func(b queen.Broker) bool { return !b.HasAddress() })
	return slices.ContainsFunc(live, func(b queen.Broker) bool { return b.Host != live[0].Host || b.Port != live[0].Port })
}

// serverStopped stops the broker if a server exited unexpectedly.
func (b *broker) serverStopped(name string, err error) {
	if err != nil && !errors.Is(err, http.ErrServerClosed) {
		b.fail(errors.Join(errors.New(name+" stopped unexpectedly"), err))
	}
}
