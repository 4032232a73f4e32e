package queen

import (
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/forward"
	"queenmq/queen/internal/groups"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/httptxn"
	"queenmq/queen/internal/jobs"
	"queenmq/queen/internal/kafkatxn"
	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/maintenance"
	"queenmq/queen/internal/mirror"
	"queenmq/queen/internal/monitor"
	"queenmq/queen/internal/objectstore"
	"queenmq/queen/internal/outbox"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/segment"
	"queenmq/queen/internal/share"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/internal/task"
	"queenmq/queen/internal/timer"
	"queenmq/queen/internal/writer"
	"queenmq/store"
	"queenmq/store/delay"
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
	e := &Services{db: cfg.DB, log: cfg.Log, stopping: make(chan struct{})}
	e.ctx, e.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	if err := e.openObjectStore(ctx, cfg); err != nil {
		return nil, err
	}
	e.health = health.NewWatch(cfg.Log, cfg.Registry) // after the wait for the store, because the heartbeat is due from here on
	e.retrier = &dbcall.Retrier{
		DB: cfg.DB, Log: cfg.Log, Health: e.health,
		WriteTimeout: cfg.WriteTimeout, CallTimeout: cfg.CallTimeout, FollowsRequests: followsRequests, Backoff: cfg.backoff(),
	}
	err := e.buildCaches(cfg)
	if err != nil {
		return nil, err
	}
	e.Registry, err = cluster.Open(ctx, cluster.Config{DB: cfg.DB, Log: cfg.Log, Health: e.health, Broker: cfg.Broker, CallTimeout: cfg.CallTimeout})
	if err != nil {
		e.dedupCache.Close()
		return nil, err
	}
	e.buildLog(cfg)
	e.buildServices(cfg)
	e.buildMaintenance(cfg)
	e.syncEpoch()
	e.start(cfg)
	return &Engine{e}, nil
}

// buildCaches creates the in-memory state that several services use.
func (e *Services) buildCaches(cfg Config) (err error) {
	e.dedupCache, err = dedup.New(dedup.Config{
		BytesMax: cfg.DedupCacheBytesMax, Disabled: cfg.DedupCacheOff, Source: writer.WindowSource{DB: cfg.DB}, Log: cfg.Log,
	})
	if err != nil {
		return fmt.Errorf("queen: %w", err)
	}
	writer.RegisterDedupCacheMetrics(cfg.Registry, e.dedupCache)

	e.Catalog = catalog.New(cfg.DB, cfg.CatalogPartitionsMax)
	e.Catalog.Retry = e.retrier.UntilKnown
	e.Catalog.OnDeleted = e.releaseQueue
	e.Catalog.OnDedupDisabled = e.dedupCache.Unwindowed

	e.logCache = reader.NewCache(cfg.TailBytesMax)
	e.logCache.Disk = reader.NewDiskCache(cfg.SpillDir, cfg.SpillBytesMax, cfg.Log)
	e.waiters = reader.NewWaiters(cfg.WaitersMax)
	e.readySet = delivery.NewReadySet()
	e.responseBudget = reader.NewResponseBudget(cfg.AnswerBytesMax)
	return nil
}

// buildLog creates the services that administer, read and write the log.
func (e *Services) buildLog(cfg Config) {
	e.storageLimit = storagelimit.New(storagelimit.Config{
		Context: e.ctx, DB: cfg.DB, Log: cfg.Log, Retrier: e.retrier, Registry: cfg.Registry, MaxBytes: cfg.StorageBytesMax,
		Instance: e.Registry.Instance(), Brokers: e.liveBrokers, Unstored: func() int64 { return e.Writer.Unstored() },
	})
	e.KeyPlacer = catalog.NewKeyPlacer(catalog.KeyPlacerConfig{DB: cfg.DB, Log: cfg.Log, Catalog: e.Catalog, Segments: e.segments})
	e.Admin = catalog.NewAdmin(catalog.AdminConfig{
		DB: cfg.DB, Retrier: e.retrier, Brokers: e.Registry, Catalog: e.Catalog, ReleaseQueue: e.releaseQueue, Keys: e.KeyPlacer, Storage: e.storageLimit,
	})
	e.Reader = reader.New(reader.Config{
		DB: cfg.DB, Log: cfg.Log, Brokers: e.Registry, Catalog: e.Catalog, LogCache: e.logCache,
		Waiters: e.waiters, ResponseBudget: e.responseBudget, Stopping: e.stopping, SyncEpoch: e.syncEpoch,
		OnWrite:     e.readySet.OnWrite,
		CallTimeout: cfg.CallTimeout, PollMax: cfg.PollMax, PollMin: cfg.PollMin,
		ReadBytesMax: cfg.ReadBytesMax, Registry: cfg.Registry, WatchFor: cfg.WatchFor,
	})
	e.hints = reader.NewNotifier(reader.NotifierConfig{DB: cfg.DB, Log: cfg.Log, Alone: e.Registry.Alone, Reader: e.Reader})
	e.WorkerCheck = jobs.NewWorkerCheck(cfg.DB, e.Catalog)
	e.Writer = writer.New(writer.Config{
		Context: e.ctx, DB: cfg.DB, Log: cfg.Log, Catalog: e.Catalog, LogCache: e.logCache,
		Waiters: e.waiters, DedupCache: e.dedupCache, OnWrite: e.written,
		Objects: e.objects, Tailed: e.Reader.Tailed, Health: e.health, Retrier: e.retrier, Keys: e.KeyPlacer, Storage: e.storageLimit,
		BundleBytesMax: cfg.BundleBytesMax, BundlePartitionsMax: cfg.BundlePartitionsMax,
		DecompressedBytesMax: cfg.DecompressedBytesMax, Flushers: cfg.Flushers,
		PendingBytesMax: cfg.PendingBytesMax, ProbeAloneOffsets: cfg.ProbeAloneOffsets, Registry: cfg.Registry,
		SegmentBytesMax: cfg.SegmentBytesMax, UnpackMax: cfg.UnpackMax,
	})
}

func (e *Services) segments(ctx context.Context, p *catalog.Partition, offset int64, maxBytes int) ([]*segment.Segment, error) {
	reads := []reader.SegmentRead{{Partition: p, Offset: offset, MaxBytes: maxBytes}}
	e.Reader.Segments(ctx, reads, maxBytes, false)
	return reads[0].Segments, reads[0].Err
}

func (e *Services) liveBrokers() int { return len(e.Registry.Cluster().Brokers) }

// buildServices creates the services on top of the log.
func (e *Services) buildServices(cfg Config) {
	e.blocks = maintenance.NewBlocks(maintenance.BlocksConfig{DB: cfg.DB, Brokers: e.liveBrokers, Every: cfg.RetentionEvery / 5})
	e.ConfigStore = groups.NewConfigStore(groups.ConfigStoreConfig{
		DB: cfg.DB, Retrier: e.retrier, CatalogVersion: e.Catalog.CheckedVersion, AwaitBrokers: e.Admin.AwaitChecks,
	})
	e.OffsetStore = groups.NewOffsetStore(groups.OffsetStoreConfig{
		Context: e.ctx, DB: cfg.DB, Retrier: e.retrier, Brokers: e.Registry, Catalog: e.Catalog, Reader: e.Reader,
		OnMove: e.offsetMoved, OnDelete: e.readySet.Rescan, ListMax: cfg.KafkaPartitionsMax,
	})
	e.OffsetsTopic = groups.NewOffsetsTopic(groups.OffsetsTopicConfig{
		DB: cfg.DB, Brokers: e.Registry, Catalog: e.Catalog, Admin: e.Admin, Reader: e.Reader, Writer: e.Writer,
	})
	e.LagCounter = groups.NewLagCounter(groups.LagCounterConfig{
		Context: e.ctx, DB: cfg.DB, Catalog: e.Catalog,
		CallTimeout: cfg.CallTimeout,
	})
	e.Monitor = monitor.New(monitor.Config{
		Context: e.ctx, DB: cfg.DB, Log: cfg.Log, Brokers: e.Registry, Lag: e.LagCounter,
		CallTimeout: cfg.CallTimeout, Registry: cfg.Registry, SeriesMax: cfg.MetricSeriesMax,
	})
	e.RecordLocks = share.New(share.Config{
		OnReleased: e.offsetMoved, OnConsume: e.blocks.Touch,
		DB: cfg.DB, Log: cfg.Log, Retrier: e.retrier, Brokers: e.Registry, Catalog: e.Catalog, Reader: e.Reader, Waiters: e.waiters,
		ResponseBudget: e.responseBudget, GroupConfigs: e.ConfigStore, Offsets: e.OffsetStore, Stopping: e.stopping, Registry: cfg.Registry,
	})
	e.Leases = delivery.New(delivery.Config{
		DB: cfg.DB, Log: cfg.Log, Retrier: e.retrier, Brokers: e.Registry, Catalog: e.Catalog,
		ResponseBudget: e.responseBudget, ReadySet: e.readySet, Reader: e.Reader, Shares: e.RecordLocks, OnConsume: e.blocks.Touch,
		Storage: e.storageLimit, CallTimeout: cfg.CallTimeout,
	})
	e.Store = kv.New(kv.Config{
		DB: cfg.DB, Retrier: e.retrier, Responses: e.responseBudget, Storage: e.storageLimit,
		CallTimeout: cfg.CallTimeout,
	})
	e.Scheduler = timer.New(timer.Config{
		DB: cfg.DB, Log: cfg.Log, Retrier: e.retrier, Catalog: e.Catalog,
		Writer: e.Writer, Responses: e.responseBudget, Storage: e.storageLimit,
		CallTimeout: cfg.CallTimeout, Registry: cfg.Registry,
	})
	e.Transactor = httptxn.New(httptxn.Config{
		DB: cfg.DB, Retrier: e.retrier, Catalog: e.Catalog,
		Writer: e.Writer, Delivery: e.Leases, Scheduler: e.Scheduler, Storage: e.storageLimit,
		CallTimeout: cfg.CallTimeout, Registry: cfg.Registry,
	})
	e.TxnCoordinator = kafkatxn.New(kafkatxn.Config{
		DB: cfg.DB, Log: cfg.Log, Retrier: e.retrier, Catalog: e.Catalog, Writer: e.Writer, Offsets: e.OffsetStore,
		OnMove: e.offsetMoved, OnUncachedWrite: e.writtenUncached, TimeoutMax: cfg.TxnTimeoutMax, IDExpiry: cfg.TxnIDExpiry, Registry: cfg.Registry,
	})
	e.outbox = outbox.New(outbox.Config{
		DB: cfg.DB, Log: cfg.Log, Catalog: e.Catalog, Writer: e.Writer, Active: e.Registry.DrainsOutbox,
		BatchBytesMax: cfg.SegmentBytesMax, PartitionsMax: cfg.BundlePartitionsMax, CallTimeout: cfg.CallTimeout, Registry: cfg.Registry,
	})
	e.Target = mirror.New(mirror.Config{DB: cfg.DB, Retrier: e.retrier, Catalog: e.Catalog, Admin: e.Admin, Reader: e.Reader})
	e.DeadLetterQueue = jobs.NewDeadLetterQueue(jobs.DeadLetterConfig{
		DB: cfg.DB, Retrier: e.retrier, Catalog: e.Catalog, Shares: e.RecordLocks, Responses: e.responseBudget, OnReplay: e.offsetMoved,
	})
	e.Control = jobs.NewControl(jobs.ControlConfig{
		DB: cfg.DB, Retrier: e.retrier, Catalog: e.Catalog, Reader: e.Reader, Responses: e.responseBudget, Shares: e.RecordLocks, DeadLetters: e.DeadLetterQueue,
		Outbox: e.outbox, Timers: e.Scheduler, OnChange: e.jobChanged, OnResume: e.groupResumed,
	})
	e.Sinks = jobs.NewSinks(cfg.DB, e.retrier)
	e.receipts = jobs.NewReceipts(jobs.ReceiptsConfig{DB: cfg.DB, Jobs: e.Control, Active: e.Registry.DrainsOutbox, CallTimeout: cfg.CallTimeout, Registry: cfg.Registry})
	e.Router = forward.New(forward.Config{
		Local: e, Delivery: e.Leases, Log: cfg.Log, Registry: cfg.Registry, Brokers: e.Registry, Catalog: e.Catalog, Responses: e.responseBudget,
		Stopping: e.stopping, Health: e.health,
	})
}

// buildMaintenance creates the services that delete and rewrite stored data.
func (e *Services) buildMaintenance(cfg Config) {
	e.trimmer = maintenance.NewTrimmer(maintenance.TrimmerConfig{DB: cfg.DB, LogCache: e.logCache, Objects: e.objects, Every: cfg.RetentionEvery})
	e.Retention = maintenance.NewRetention(maintenance.RetentionConfig{
		DB: cfg.DB, Catalog: e.Catalog, LogCache: e.logCache,
		OnPurge: e.purged, OnCheck: e.trimmer.Observe, Registry: cfg.Registry, RetentionEvery: cfg.RetentionEvery,
	})
	e.checkpoints = maintenance.NewCheckpoints(maintenance.CheckpointsConfig{DB: cfg.DB, Maintains: e.Registry.Maintains, Scanning: e.readySet.Scanning})
	e.merger = maintenance.NewMerger(maintenance.MergerConfig{
		DB: cfg.DB, Log: cfg.Log, Objects: e.objects, Registry: cfg.Registry,
		After: cfg.MergeAfter, LocalRetention: cfg.LocalRetention, Every: cfg.StorageEvery,
	})
	e.compactor = maintenance.NewCompactor(maintenance.CompactorConfig{
		DB: cfg.DB, Brokers: e.Registry, LogCache: e.logCache, Objects: e.objects,
		CompactEvery: cfg.CompactEvery, CompactKeysMax: cfg.CompactKeysMax, Registry: cfg.Registry,
	})
}

// blockTasks returns the background work of large queues.
func (e *Services) blockTasks(cfg Config) []maintenance.BlockTask {
	return []maintenance.BlockTask{
		{Name: store.TaskRetention, Every: cfg.RetentionEvery, Visit: e.Retention.VisitBlock},
		{Name: store.TaskMerge, Every: cfg.StorageEvery, Visit: e.merger.VisitBlock},
		{Name: store.TaskShare, Every: share.SweepEvery, Visit: e.RecordLocks.VisitBlock},
		{Name: store.TaskCount, Every: cfg.RetentionEvery, Visit: e.LagCounter.VisitBlock},
	}
}

// tasks returns the periodic work of all services.
func (e *Services) tasks(cfg Config) []task.Task {
	mine := e.Registry.Maintains
	tasks := []task.Task{
		e.Registry.Task(), e.Catalog.Task(cfg.CatalogEvery, cfg.CallTimeout),
		e.Scheduler.Task(), e.outbox.Task(), e.RecordLocks.Task(), e.Control.Task(mine), e.checkpoints.Task(),
		e.Retention.Task(), e.trimmer.Task(), e.compactor.Task(), e.merger.Task(mine), e.OffsetsTopic.Task(),
		{Name: "stuck_sessions", Every: healthCheckEvery, Round: e.checkHealth},
	}
	if e.objects != nil {
		tasks = append(tasks, e.objects.Tasks(mine)...)
	}
	return slices.Concat(tasks, e.receipts.Tasks(), e.storageLimit.Tasks(), e.TxnCoordinator.Tasks(), e.blocks.Tasks(e.blockTasks(cfg)...))
}

// start starts the periodic tasks and the event loops. Close waits for them.
func (e *Services) start(cfg Config) {
	e.health.Observe(func(f *health.Facts) { f.Starting = false })
	e.Background = task.NewRunner(cfg.Log, cfg.Registry)
	e.Background.Add(e.ctx, append(e.tasks(cfg), e.Registry.ReportTask(e.Background.Failing))...)
	if cfg.ManualTasks {
		e.Background.Start(cluster.HeartbeatTask)
		// A stall of a busy machine suspends these checks, and the catalog's task is not there to resume them.
		e.wg.Go(func() {
			for delay.Sleep(e.ctx, 100*time.Millisecond) == nil {
				_ = e.Catalog.ResumeDeletionChecks(e.ctx) // it makes no SQL call unless they are suspended
			}
		})
	} else {
		e.Background.Start(e.Background.Names()...)
	}
	e.wg.Go(func() {
		e.Background.Wait()
		if e.objects != nil {
			e.objects.Close(e.ctx)
		}
	})
	e.wg.Go(func() { e.logCache.Disk.Run(e.ctx.Done()) })
	e.wg.Go(func() { e.health.Run(e.ctx) })
	e.wg.Go(func() { e.Reader.Run(e.ctx) })
	e.wg.Go(func() { e.hints.Run(e.ctx) })
	e.wg.Go(func() { e.outbox.Listen(e.ctx) })
	e.wg.Go(func() { e.Leases.Run(e.ctx) })
	e.wg.Go(func() { e.Control.RunWaits(e.ctx) })
	e.wg.Go(func() { e.RecordLocks.Undos.Run(e.ctx) })
	e.wg.Go(func() { e.OffsetStore.Run(e.ctx) })
	e.wg.Go(func() { e.LagCounter.Run(e.ctx) })
	e.wg.Go(func() { e.Monitor.Run(e.ctx) })
	e.wg.Go(func() { e.Writer.Run(e.ctx) })
}

// openObjectStore fails if the configured store is not the cluster's.
func (e *Services) openObjectStore(ctx context.Context, cfg Config) (err error) {
	if cfg.ObjectStore == nil {
		_, err = cfg.DB.CheckObjectStore(ctx, nil)
		return err
	}
	e.objects, err = objectstore.Open(ctx, objectstore.Config{
		Context: e.ctx, DB: cfg.DB, Log: cfg.Log, Store: cfg.ObjectStore, Registry: cfg.Registry,
		DefaultMode: cfg.DefaultStorage, DirectBytesMin: cfg.DirectBytesMin,
		DeleteDelay: cfg.ObjectDeleteDelay, EraseAfter: cfg.ObjectEraseAfter, CollectEvery: cfg.StorageEvery, ReadTimeout: cfg.CallTimeout,
	})
	return err
}
