package queen

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
	"queenmq/store/objects"
)

// StorageUnlimited, as Config.StorageBytesMax, asks for no storage limit.
const StorageUnlimited = storagelimit.Unlimited

// Config configures an Engine. Only DB is required; a zero value selects the default.
type Config struct {
	DB  *store.DB
	Log *slog.Logger
	// Registry receives the engine's metrics. It may be nil.
	Registry prometheus.Registerer
	// MetricSeriesMax limits the series with a topic label; default 20,000. A negative value
	// disables the topic metrics.
	MetricSeriesMax int

	// Broker identifies this process to clients and to other brokers.
	Broker BrokerConfig

	Flushers            int           // concurrent flushes, each on its own connection; default 8
	BundlePartitionsMax int           // partitions in one SQL call; default 64
	BundleBytesMax      int           // bytes in one SQL call; default 1 MiB
	SegmentBytesMax     int           // bytes in one segment, unless a single batch is larger; default 1 MiB
	PendingBytesMax     int           // accepted, uncommitted bytes before writers wait; default 128 MiB
	WriteTimeout        time.Duration // from accepting a write to its outcome; default until its context's deadline, and at least 10 s
	CallTimeout         time.Duration // for one SQL call; default 8 s
	RetryMin, RetryMax  time.Duration // backoff between attempts; defaults 5 ms and 500 ms

	// StorageBytesMax limits the space of Queen's tables in PostgreSQL, for the whole cluster; default 10 GB, or twice their size
	// if that is more. It may be [StorageUnlimited]. The lowest value that a running engine has set applies. Near it, writes to
	// the largest queues fail with ErrStorageFull.
	StorageBytesMax int64

	// DedupCacheBytesMax limits the dedup cache; default 512 MiB.
	DedupCacheBytesMax int64
	// DedupCacheOff disables the dedup cache. Results stay the same, but pushes cost more.
	DedupCacheOff bool
	// ProbeAloneOffsets is the number of offsets to scan for duplicates above which a
	// flush gets its own SQL call; default 50,000.
	ProbeAloneOffsets int64

	DecompressedBytesMax int   // of one record batch; default 64 MiB
	UnpackMax            int   // batches decompressed concurrently for validation; default the number of CPUs, at least 2
	TailBytesMax         int64 // memory cache of the newest segments; default 48 MiB
	// SpillDir holds the disk cache of segments evicted from memory. Its files are
	// unlinked, so they vanish with the process. Empty disables the disk cache.
	SpillDir      string
	SpillBytesMax int64 // of the disk cache; default 1 GiB
	ReadBytesMax  int   // of one response; default 64 MiB
	// AnswerBytesMax limits the memory of all responses that are not yet sent; default
	// 256 MiB. Responses get smaller as it fills.
	AnswerBytesMax       int
	WaitersMax           int           // waiting reads, counted per partition, before further reads poll; default 1,000,000
	CatalogPartitionsMax int           // partitions that the catalog cache lists, besides one topic that has more; it holds a quarter as many of large HTTP queues; default 200,000
	KafkaPartitionsMax   int           // if positive, FetchOffsets without partitions omits the queues that have more; default no limit
	CatalogEvery         time.Duration // interval of the poll for catalog changes; default 500 ms
	PollMin, PollMax     time.Duration // interval of the poll for other brokers' writes; defaults 3 ms and 100 ms; many partitions lengthen it
	// WatchFor is how long a partition stays polled after its last waiter. With several
	// brokers it also limits the age of the cached log start offset. Default 10 s.
	WatchFor       time.Duration
	RetentionEvery time.Duration // pause between retention rounds; default 5 s
	CompactEvery   time.Duration // pause between compaction rounds; default 5 s
	CompactKeysMax int           // keys in one compaction pass, 60 bytes each; default 1,000,000

	// ManualTasks is for Queen's own tests. The engine then starts no periodic task except its heartbeat, and
	// the test runs the others through Services.Background.
	ManualTasks bool

	TxnTimeoutMax time.Duration // longest timeout of a Kafka transaction; default 15 min
	TxnIDExpiry   time.Duration // how long an unused transactional id is kept; default 7 days

	// ObjectStore holds the records of tiered and direct topics. Nil keeps all in PostgreSQL.
	ObjectStore objects.Store
	// DefaultStorage is the mode of topics that choose none; default StorageDirect with a
	// file store, otherwise StorageTiered.
	DefaultStorage    string
	DirectBytesMin    int           // smaller writes of direct topics go to PostgreSQL; default 128 KiB with a file store, otherwise 512 KiB
	LocalRetention    time.Duration // of topics that do not set local.retention.ms; default 5 min
	ObjectDeleteDelay time.Duration // how long an unused object is kept; default 1 h
	ObjectEraseAfter  time.Duration // how long deleted records may share an object with others; default 7 days
	MergeAfter        time.Duration // age at which small segments are merged; default 1 min, negative for never
	StorageEvery      time.Duration // pause between rounds of merging and garbage collection; default 10 s
}

func (c Config) withDefaults() Config {
	def := func(p *int, v int) {
		if *p == 0 {
			*p = v
		}
	}
	dur := func(p *time.Duration, v time.Duration) {
		if *p == 0 {
			*p = v
		}
	}
	if c.Broker.Version == "" {
		c.Broker.Version = Version
	}
	def(&c.MetricSeriesMax, 20_000)
	def(&c.Flushers, 8)
	def(&c.BundlePartitionsMax, 64)
	def(&c.BundleBytesMax, 1<<20)
	def(&c.SegmentBytesMax, 1<<20)
	def(&c.PendingBytesMax, 128<<20)
	def(&c.DecompressedBytesMax, queentype.DecompressedBytesMax)
	def(&c.UnpackMax, max(2, runtime.GOMAXPROCS(0)))
	def(&c.ReadBytesMax, 64<<20)
	def(&c.AnswerBytesMax, 256<<20)
	def(&c.WaitersMax, 1_000_000)
	def(&c.CatalogPartitionsMax, 200_000)
	def(&c.CompactKeysMax, 1_000_000)
	dur(&c.WriteTimeout, 10*time.Second)
	dur(&c.CallTimeout, 8*time.Second)
	dur(&c.RetryMin, 5*time.Millisecond)
	dur(&c.RetryMax, 500*time.Millisecond)
	dur(&c.CatalogEvery, 500*time.Millisecond)
	dur(&c.PollMin, 3*time.Millisecond)
	dur(&c.PollMax, 100*time.Millisecond)
	dur(&c.TxnTimeoutMax, 15*time.Minute)
	dur(&c.TxnIDExpiry, 7*24*time.Hour)
	dur(&c.LocalRetention, 5*time.Minute)
	dur(&c.ObjectDeleteDelay, time.Hour)
	dur(&c.ObjectEraseAfter, 7*24*time.Hour)
	dur(&c.MergeAfter, time.Minute)
	dur(&c.StorageEvery, 10*time.Second)
	c.DefaultStorage = cmp.Or(c.DefaultStorage, queentype.StorageDefault)
	dur(&c.WatchFor, 10*time.Second)
	dur(&c.RetentionEvery, 5*time.Second)
	dur(&c.CompactEvery, 5*time.Second)
	if c.DedupCacheBytesMax == 0 {
		c.DedupCacheBytesMax = 512 << 20
	}
	if c.ProbeAloneOffsets == 0 {
		c.ProbeAloneOffsets = 50_000
	}
	if c.TailBytesMax == 0 {
		c.TailBytesMax = 48 << 20
	}
	if c.SpillBytesMax == 0 {
		c.SpillBytesMax = 1 << 30
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	return c
}

func (c Config) validate() error {
	switch {
	case c.DB == nil:
		return errors.New("queen: Config.DB is missing")
	case c.Flushers < 1 || c.Flushers > 64:
		return fmt.Errorf("queen: Config.Flushers is %d, must be 1 to 64", c.Flushers)
	case c.BundlePartitionsMax < 1 || c.BundlePartitionsMax > 1024:
		return fmt.Errorf("queen: Config.BundlePartitionsMax is %d, must be 1 to 1024", c.BundlePartitionsMax)
	case c.TxnTimeoutMax < 0 || c.TxnIDExpiry < 0:
		return fmt.Errorf("queen: Config.TxnTimeoutMax is %v and TxnIDExpiry is %v, both must be positive", c.TxnTimeoutMax, c.TxnIDExpiry)
	case !slices.Contains(queentype.StorageModes(), c.DefaultStorage):
		return fmt.Errorf("queen: Config.DefaultStorage is %q, must be one of %q", c.DefaultStorage, queentype.StorageModes())
	case min(c.LocalRetention, c.ObjectDeleteDelay, c.ObjectEraseAfter, c.StorageEvery) < 0 || c.DirectBytesMin < 0:
		return errors.New("queen: Config.LocalRetention, ObjectDeleteDelay, ObjectEraseAfter, StorageEvery and DirectBytesMin must not be negative")
	case c.StorageBytesMax != 0 && c.StorageBytesMax != StorageUnlimited && c.StorageBytesMax < storagelimit.BytesMin:
		return fmt.Errorf("queen: Config.StorageBytesMax is %d, must be 0, StorageUnlimited or at least 32 MiB", c.StorageBytesMax)
	case c.UnpackMax < 1 || c.UnpackMax > 1024:
		return fmt.Errorf("queen: Config.UnpackMax is %d, must be 1 to 1024", c.UnpackMax)
	case c.SegmentBytesMax < 1<<10 || c.SegmentBytesMax > 64<<20:
		return fmt.Errorf("queen: Config.SegmentBytesMax is %d, must be 1 KiB to 64 MiB", c.SegmentBytesMax)
	}
	return nil
}

func (c *Config) backoff() delay.Backoff { return delay.Backoff{Min: c.RetryMin, Max: c.RetryMax} }
