package queen

import (
	"context"
	"fmt"
	"slices"

	"queenmq/dedup"
	"queenmq/queen/internal/blocks"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/checkpoint"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/deadletter"
	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/forward"
	"queenmq/queen/internal/groupconfig"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/healthwatch"
	"queenmq/queen/internal/hints"
	"queenmq/queen/internal/httptxn"
	"queenmq/queen/internal/jobs"
	"queenmq/queen/internal/kafkatxn"
	"queenmq/queen/internal/keycheck"
	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/lag"
	"queenmq/queen/internal/logcache"
	"queenmq/queen/internal/maintenance"
	"queenmq/queen/internal/merge"
	"queenmq/queen/internal/mirror"
	"queenmq/queen/internal/monitor"
	"queenmq/queen/internal/offsets"
	"queenmq/queen/internal/offsetstopic"
	"queenmq/queen/internal/outbox"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/receipt"
	"queenmq/queen/internal/share"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/internal/task"
	"queenmq/queen/internal/timer"
	"queenmq/queen/internal/workercheck"
	"queenmq/queen/internal/writer"
	"queenmq/store"
)

// Open registers this broker and starts the engine. The database must be
// migrated. ctx limits only the time to open.
func Open(ctx context.Context, cfg Config) (*Engine, error) {
	followsRequests := cfg.WriteTimeout == 0
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.StorageBytesMax != StorageUnlimited {
		if err := storagelimit.CheckServer(ctx, cfg.DB); err != nil {
			return nil, err
		}
	}
	e := &Engine{db: cfg.DB, log: cfg.Log, stopping: make(chan struct{})}
	e.ctx, e.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	if err := e.openObjectStore(ctx, cfg); err != nil {
		return nil, err
	}
	e.health = healthwatch.New(cfg.Log, cfg.Registry) // after the wait for the store, because the heartbeat is due from here on
	e.retrier = &dbcall.Retrier{
		DB: cfg.DB, Log: cfg.Log, Health: e.health,
		WriteTimeout: cfg.WriteTimeout, CallTimeout: cfg.CallTimeout, FollowsRequests: followsRequests, Backoff: cfg.backoff(),
	}
	err := e.buildCaches(cfg)
	if err != nil {
		return nil, err
	}
	e.brokers, err = cluster.Open(ctx, cluster.Config{DB: cfg.DB, Log: cfg.Log, Health: e.health, Broker: cfg.Broker, CallTimeout: cfg.CallTimeout})
	if err != nil {
		e.dedupCache.Close()
		return nil, err
	}
	e.buildLog(cfg)
	e.buildServices(cfg)
	e.buildMaintenance(cfg)
	e.syncEpoch()
	e.start(cfg)
	return e, nil
}

// buildCaches creates the in-memory state that several services use.
func (e *Engine) buildCaches(cfg Config) (err error) {
	e.dedupCache, err = dedup.New(dedup.Config{
		BytesMax: cfg.DedupCacheBytesMax, Disabled: cfg.DedupCacheOff, Source: writer.WindowSource{DB: cfg.DB}, Log: cfg.Log,
	})
	if err != nil {
		return fmt.Errorf("queen: %w", err)
	}
	writer.RegisterDedupCacheMetrics(cfg.Registry, e.dedupCache)

	e.catalog = catalog.New(cfg.DB, cfg.CatalogPartitionsMax)
	e.catalog.Retry = e.retrier.UntilKnown
	e.catalog.OnDeleted = e.releaseQueue
	e.catalog.OnDedupDisabled = e.dedupCache.Unwindowed

	e.logCache = logcache.New(cfg.TailBytesMax)
	e.logCache.Disk = logcache.NewDisk(cfg.SpillDir, cfg.SpillBytesMax, cfg.Log)
	e.waiters = logcache.NewWaiters(cfg.WaitersMax)
	e.readySet = delivery.NewReadySet()
	e.responseBudget = reader.NewResponseBudget(cfg.AnswerBytesMax)
	return nil
}

// buildLog creates the services that administer, read and write the log.
func (e *Engine) buildLog(cfg Config) {
	e.storageLimit = storagelimit.New(storagelimit.Config{
		Context: e.ctx, DB: cfg.DB, Log: cfg.Log, Retrier: e.retrier, Registry: cfg.Registry, MaxBytes: cfg.StorageBytesMax,
		Instance: e.brokers.Instance(), Brokers: e.liveBrokers, Unstored: func() int64 { return e.writer.Unstored() },
	})
	e.admin = catalog.NewAdmin(catalog.AdminConfig{
		DB: cfg.DB, Retrier: e.retrier, Brokers: e.brokers, Catalog: e.catalog, ReleaseQueue: e.releaseQueue, Storage: e.storageLimit,
	})
	e.reader = reader.New(reader.Config{
		DB: cfg.DB, Log: cfg.Log, Brokers: e.brokers, Catalog: e.catalog, LogCache: e.logCache,
		Waiters: e.waiters, ResponseBudget: e.responseBudget, Stopping: e.stopping, SyncEpoch: e.syncEpoch,
		OnWrite:     e.readySet.OnWrite,
		CallTimeout: cfg.CallTimeout, PollMax: cfg.PollMax, PollMin: cfg.PollMin,
		ReadBytesMax: cfg.ReadBytesMax, Registry: cfg.Registry, WatchFor: cfg.WatchFor,
	})
	e.hints = hints.New(hints.Config{DB: cfg.DB, Log: cfg.Log, Alone: e.brokers.Alone, Reader: e.reader})
	e.workerChecking = workercheck.Hold(cfg.DB, e.catalog)
	e.keyChecking = keycheck.Hold(keycheck.New(keycheck.Config{DB: cfg.DB, Log: cfg.Log, CallTimeout: cfg.CallTimeout}))
	e.writer = writer.New(writer.Config{
		Context: e.ctx, DB: cfg.DB, Log: cfg.Log, Catalog: e.catalog, LogCache: e.logCache,
		Waiters: e.waiters, DedupCache: e.dedupCache, OnWrite: e.written,
		Objects: e.objects, Tailed: e.reader.Tailed, Health: e.health, Retrier: e.retrier, Keys: keycheck.Of(e), Storage: e.storageLimit,
		BundleBytesMax: cfg.BundleBytesMax, BundlePartitionsMax: cfg.BundlePartitionsMax,
		DecompressedBytesMax: cfg.DecompressedBytesMax, Flushers: cfg.Flushers,
		PendingBytesMax: cfg.PendingBytesMax, ProbeAloneOffsets: cfg.ProbeAloneOffsets, Registry: cfg.Registry,
		SegmentBytesMax: cfg.SegmentBytesMax, UnpackMax: cfg.UnpackMax,
	})
}

func (e *Engine) liveBrokers() int { return len(e.brokers.Cluster().Brokers) }

// buildServices creates the services on top of the log.
func (e *Engine) buildServices(cfg Config) {
	e.blocks = blocks.New(blocks.Config{DB: cfg.DB, Brokers: e.liveBrokers, Every: cfg.RetentionEvery / 5})
	e.groupConfigs = groupconfig.New(groupconfig.Config{
		DB: cfg.DB, Retrier: e.retrier, CatalogVersion: e.catalog.CheckedVersion, AwaitBrokers: e.admin.AwaitChecks,
	})
	e.groupOffsets = offsets.New(offsets.Config{
		DB: cfg.DB, Retrier: e.retrier, Brokers: e.brokers, Catalog: e.catalog, Reader: e.reader,
		OnMove: e.offsetMoved, OnDelete: e.readySet.Rescan, ListMax: cfg.KafkaPartitionsMax,
	})
	e.offsetsTopic = offsetstopic.New(offsetstopic.Config{
		DB: cfg.DB, Brokers: e.brokers, Catalog: e.catalog, Admin: e.admin, Reader: e.reader, Writer: e.writer,
	})
	e.lag = lag.New(lag.Config{
		Context: e.ctx, DB: cfg.DB, Catalog: e.catalog,
		CallTimeout: cfg.CallTimeout,
	})
	e.monitor = monitor.New(monitor.Config{
		Context: e.ctx, DB: cfg.DB, Log: cfg.Log, Brokers: e.brokers, Lag: e.lag,
		CallTimeout: cfg.CallTimeout, Registry: cfg.Registry, SeriesMax: cfg.MetricSeriesMax,
	})
	e.shares = share.New(share.Config{
		OnReleased: e.offsetMoved, OnConsume: e.blocks.Touch,
		DB: cfg.DB, Log: cfg.Log, Retrier: e.retrier, Brokers: e.brokers, Catalog: e.catalog, Reader: e.reader, Waiters: e.waiters,
		ResponseBudget: e.responseBudget, GroupConfigs: e.groupConfigs, Offsets: e.groupOffsets, Stopping: e.stopping, Registry: cfg.Registry,
	})
	e.delivery = delivery.New(delivery.Config{
		DB: cfg.DB, Log: cfg.Log, Retrier: e.retrier, Brokers: e.brokers, Catalog: e.catalog,
		ResponseBudget: e.responseBudget, ReadySet: e.readySet, Reader: e.reader, Shares: e.shares, OnConsume: e.blocks.Touch,
		CallTimeout: cfg.CallTimeout,
	})
	e.keyValues = kv.New(kv.Config{
		DB: cfg.DB, Retrier: e.retrier, Responses: e.responseBudget, Storage: e.storageLimit,
		CallTimeout: cfg.CallTimeout,
	})
	e.scheduler = timer.New(timer.Config{
		DB: cfg.DB, Log: cfg.Log, Retrier: e.retrier, Catalog: e.catalog,
		Writer: e.writer, Responses: e.responseBudget, Storage: e.storageLimit,
		CallTimeout: cfg.CallTimeout, Registry: cfg.Registry,
	})
	e.transactions = httptxn.New(httptxn.Config{
		DB: cfg.DB, Retrier: e.retrier, Catalog: e.catalog,
		Writer: e.writer, Delivery: e.delivery, Scheduler: e.scheduler, Storage: e.storageLimit,
		CallTimeout: cfg.CallTimeout, Registry: cfg.Registry,
	})
	e.kafkaTxns = kafkatxn.New(kafkatxn.Config{
		DB: cfg.DB, Log: cfg.Log, Retrier: e.retrier, Catalog: e.catalog, Writer: e.writer, Offsets: e.groupOffsets,
		OnMove: e.offsetMoved, OnUncachedWrite: e.writtenUncached, TimeoutMax: cfg.TxnTimeoutMax, IDExpiry: cfg.TxnIDExpiry, Registry: cfg.Registry,
	})
	e.outbox = outbox.New(outbox.Config{
		DB: cfg.DB, Log: cfg.Log, Catalog: e.catalog, Writer: e.writer, Active: e.brokers.DrainsOutbox,
		BatchBytesMax: cfg.SegmentBytesMax, PartitionsMax: cfg.BundlePartitionsMax, CallTimeout: cfg.CallTimeout, Registry: cfg.Registry,
	})
	e.mirrors = mirror.New(mirror.Config{DB: cfg.DB, Retrier: e.retrier, Catalog: e.catalog, Admin: e.admin, Reader: e.reader})
	e.dlq = deadletter.New(deadletter.Config{
		DB: cfg.DB, Retrier: e.retrier, Catalog: e.catalog, Shares: e.shares, Responses: e.responseBudget, OnReplay: e.offsetMoved,
	})
	e.jobs = jobs.New(jobs.Config{
		DB: cfg.DB, Retrier: e.retrier, Catalog: e.catalog, Reader: e.reader, Responses: e.responseBudget, Shares: e.shares, DeadLetters: e.dlq,
		Outbox: e.outbox, OnChange: e.jobChanged, OnResume: e.groupResumed,
	})
	e.receipts = receipt.New(receipt.Config{DB: cfg.DB, Jobs: e.jobs, Active: e.brokers.DrainsOutbox, CallTimeout: cfg.CallTimeout, Registry: cfg.Registry})
	e.forwarding = forward.Hold(forward.New(forward.Config{
		Local: e, Delivery: e.delivery, Log: cfg.Log, Registry: cfg.Registry, Brokers: e.brokers, Catalog: e.catalog, Responses: e.responseBudget,
		Stopping: e.stopping, Health: e.health,
	}))
}

// buildMaintenance creates the services that delete and rewrite stored data.
func (e *Engine) buildMaintenance(cfg Config) {
	e.trimmer = maintenance.NewTrimmer(maintenance.TrimmerConfig{DB: cfg.DB, LogCache: e.logCache, Objects: e.objects, Every: cfg.RetentionEvery})
	e.retention = maintenance.NewRetention(maintenance.RetentionConfig{
		DB: cfg.DB, Catalog: e.catalog, LogCache: e.logCache,
		OnPurge: e.purged, OnCheck: e.trimmer.Observe, Registry: cfg.Registry, RetentionEvery: cfg.RetentionEvery,
	})
	e.checkpoints = checkpoint.New(checkpoint.Config{DB: cfg.DB, Maintains: e.brokers.Maintains, Scanning: e.readySet.Scanning})
	e.merger = merge.New(merge.Config{
		DB: cfg.DB, Log: cfg.Log, Objects: e.objects, Registry: cfg.Registry,
		After: cfg.MergeAfter, LocalRetention: cfg.LocalRetention, Every: cfg.StorageEvery,
	})
	e.compactor = maintenance.NewCompactor(maintenance.CompactorConfig{
		DB: cfg.DB, Brokers: e.brokers, LogCache: e.logCache, Objects: e.objects,
		CompactEvery: cfg.CompactEvery, CompactKeysMax: cfg.CompactKeysMax, Registry: cfg.Registry,
	})
}

// blockTasks returns the background work of large queues.
func (e *Engine) blockTasks(cfg Config) []blocks.Task {
	return []blocks.Task{
		{Name: store.TaskRetention, Every: cfg.RetentionEvery, Visit: e.retention.VisitBlock},
		{Name: store.TaskMerge, Every: cfg.StorageEvery, Visit: e.merger.VisitBlock},
		{Name: store.TaskShare, Every: share.SweepEvery, Visit: e.shares.VisitBlock},
		{Name: store.TaskCount, Every: cfg.RetentionEvery, Visit: e.lag.VisitBlock},
	}
}

// tasks returns the periodic work of all services.
func (e *Engine) tasks(cfg Config) []task.Task {
	mine := e.brokers.Maintains
	tasks := []task.Task{
		e.brokers.Task(), e.catalog.Task(cfg.CatalogEvery, cfg.CallTimeout), keycheck.Of(e).Task(),
		e.scheduler.Task(), e.outbox.Task(), e.shares.Task(), e.jobs.Task(mine), e.checkpoints.Task(),
		e.retention.Task(), e.trimmer.Task(), e.compactor.Task(), e.merger.Task(mine), e.offsetsTopic.Task(),
		{Name: "stuck_sessions", Every: healthCheckEvery, Round: e.checkHealth},
	}
	if e.objects != nil {
		tasks = append(tasks, e.objects.Tasks(mine)...)
	}
	return slices.Concat(tasks, e.receipts.Tasks(), e.storageLimit.Tasks(), e.kafkaTxns.Tasks(), e.blocks.Tasks(e.blockTasks(cfg)...))
}

// start starts the periodic tasks and the event loops. Close waits for them.
func (e *Engine) start(cfg Config) {
	e.health.Observe(func(f *health.Facts) { f.Starting = false })
	runner := task.NewRunner(cfg.Log, cfg.Registry)
	runner.Start(e.ctx, append(e.tasks(cfg), e.brokers.ReportTask(runner.Failing))...)
	e.wg.Go(func() {
		runner.Wait()
		if e.objects != nil {
			e.objects.Close(e.ctx)
		}
	})
	e.wg.Go(func() { e.logCache.Disk.Run(e.ctx.Done()) })
	e.wg.Go(func() { e.health.Run(e.ctx) })
	e.wg.Go(func() { e.reader.Run(e.ctx) })
	e.wg.Go(func() { e.hints.Run(e.ctx) })
	e.wg.Go(func() { e.delivery.Run(e.ctx) })
	e.wg.Go(func() { e.shares.Undos.Run(e.ctx) })
	e.wg.Go(func() { e.lag.Run(e.ctx) })
	e.wg.Go(func() { e.monitor.Run(e.ctx) })
	e.wg.Go(func() { e.writer.Run(e.ctx) })
}
