package broker

import (
	"fmt"
	"time"

	"queenmq/queen/internal/storagelimit"
)

// Settings holds the limits, timeouts and switches of a broker. Start from [DefaultSettings]:
// a zero field means zero or off, as it does for the flag of the same name.
type Settings struct {
	Console    bool // serve the web console at /console/ on the HTTP listeners
	HTTPQuotas bool // apply the byte rate quotas to HTTP clients too

	HTTPForwarding bool // run pushes, pops and acks at their queue's preferred broker

	KafkaAutoCreate            bool          // create a topic when a Kafka client asks for one that does not exist
	KafkaDefaultPartitions     int           // of topics created without a partition count
	KafkaMaxPartitions         int           // per topic; queues with more are hidden from Kafka clients
	KafkaGroupHeartbeat        time.Duration // of KIP-848 consumer groups and share groups
	KafkaGroupSession          time.Duration // session timeout of the same groups
	KafkaGroupInitialDelay     time.Duration // how long the first member of an empty group waits for others
	KafkaGroupDrain            time.Duration // how long Close keeps serving, so that group members and load balancers move to other brokers
	KafkaTransactionMaxTimeout time.Duration // largest transaction.timeout.ms
	OffsetsRetention           time.Duration // how long an empty Kafka group's offsets are kept

	DedupCache       bool // cache message IDs in memory; results are the same without the cache
	DedupCacheMB     int  // memory limit of the dedup cache, in MiB
	ReadCacheMB      int  // cache of recent records in Config.DataDir, in MiB; capped at 5% of system memory
	MetricsSeriesMax int  // metric series with a topic label

	// MaxStorage is the most that Queen's tables may take in PostgreSQL, for the whole cluster, in bytes, or queen.StorageUnlimited.
	// 0 selects the default limit, which only an external PostgreSQL has.
	MaxStorage int64

	DefaultStorage    string        // storage mode of topics that set none: auto, database, tiered or direct
	DirectMinBytes    int           // smaller writes of direct topics go to PostgreSQL first; 0 chooses by the kind of store
	LocalRetention    time.Duration // age at which records move to the object store
	ObjectDeleteDelay time.Duration // how long an unused object is kept
	ObjectEraseAfter  time.Duration // how long deleted records may share an object with others
	MergeAfter        time.Duration // age at which small segments are merged; 0 disables merging

	DatabaseWait    time.Duration // how long Start waits for the database to become available
	ShutdownTimeout time.Duration // time limit of Close
}

const (
	storageAuto    = "auto"
	retentionMax   = 10 * 365 * 24 * time.Hour // twice this value must still fit in a time.Duration
	deleteDelayMin = 10 * time.Second          // longer than the timeout of a read
	directBytesMax = 1 << 20
)

// DefaultSettings returns a new copy of the defaults of queen serve.
func DefaultSettings() *Settings {
	return &Settings{
		Console:                    true,
		HTTPForwarding:             true,
		KafkaAutoCreate:            true,
		KafkaDefaultPartitions:     1,
		KafkaMaxPartitions:         10_000,
		KafkaGroupHeartbeat:        5 * time.Second,
		KafkaGroupSession:          45 * time.Second,
		KafkaGroupInitialDelay:     500 * time.Millisecond,
		KafkaGroupDrain:            7 * time.Second,
		KafkaTransactionMaxTimeout: 15 * time.Minute,
		OffsetsRetention:           7 * 24 * time.Hour,
		DedupCache:                 true,
		DedupCacheMB:               512,
		ReadCacheMB:                1024,
		MetricsSeriesMax:           20_000,
		DefaultStorage:             storageAuto,
		LocalRetention:             5 * time.Minute,
		ObjectDeleteDelay:          time.Hour,
		ObjectEraseAfter:           7 * 24 * time.Hour,
		MergeAfter:                 time.Minute,
		DatabaseWait:               time.Minute,
		ShutdownTimeout:            30 * time.Second,
	}
}

func (s *Settings) validate() error {
	switch {
	case s.KafkaMaxPartitions < 1:
		return fmt.Errorf("--kafka-max-partitions is %d, must be at least 1", s.KafkaMaxPartitions)
	case s.KafkaDefaultPartitions < 1 || s.KafkaDefaultPartitions > s.KafkaMaxPartitions:
		return fmt.Errorf("--kafka-default-partitions is %d, must be 1 to %d", s.KafkaDefaultPartitions, s.KafkaMaxPartitions)
	case s.KafkaGroupHeartbeat < time.Millisecond:
		return fmt.Errorf("--kafka-group-heartbeat is %s, must be at least 1ms", s.KafkaGroupHeartbeat)
	case s.KafkaGroupSession <= s.KafkaGroupHeartbeat || s.KafkaGroupSession > time.Hour:
		return fmt.Errorf("--kafka-group-session is %s, must be greater than --kafka-group-heartbeat (%s) and at most 1h",
			s.KafkaGroupSession, s.KafkaGroupHeartbeat)
	case s.KafkaGroupInitialDelay < 0 || s.KafkaGroupInitialDelay > time.Minute:
		return fmt.Errorf("--kafka-group-initial-delay is %s, must be 0s to 1m", s.KafkaGroupInitialDelay)
	case s.KafkaGroupDrain < 0:
		return fmt.Errorf("--kafka-group-drain is %s, must not be negative", s.KafkaGroupDrain)
	case s.KafkaTransactionMaxTimeout < time.Second || s.KafkaTransactionMaxTimeout > 7*24*time.Hour:
		return fmt.Errorf("--kafka-transaction-max-timeout is %s, must be 1s to 168h", s.KafkaTransactionMaxTimeout)
	case s.OffsetsRetention < time.Second || s.OffsetsRetention > retentionMax:
		return fmt.Errorf("--offsets-retention is %s, must be 1s to %s", s.OffsetsRetention, retentionMax)
	case s.DedupCacheMB < 1 || s.DedupCacheMB > 1<<20:
		return fmt.Errorf("--dedup-cache-mb is %d, must be 1 to %d", s.DedupCacheMB, 1<<20)
	case s.ReadCacheMB < 0 || s.ReadCacheMB > 1<<20:
		return fmt.Errorf("--read-cache-mb is %d, must be 0 to %d", s.ReadCacheMB, 1<<20)
	case s.MaxStorage != 0 && s.MaxStorage != storagelimit.Unlimited && s.MaxStorage < storagelimit.BytesMin:
		return fmt.Errorf("--max-storage is %d bytes, must be at least 32MiB, or unlimited; give a unit, as in 50GB", s.MaxStorage)
	case s.MetricsSeriesMax < 0:
		return fmt.Errorf("--metrics-series-max is %d, must not be negative", s.MetricsSeriesMax)
	case s.DatabaseWait < 0:
		return fmt.Errorf("--database-wait is %s, must not be negative", s.DatabaseWait)
	case s.ShutdownTimeout <= 0:
		return fmt.Errorf("--shutdown-timeout is %s, must be positive", s.ShutdownTimeout)
	case s.DirectMinBytes < 0 || s.DirectMinBytes > directBytesMax:
		return fmt.Errorf("--direct-min-bytes is %d, must be 0 to 1MiB", s.DirectMinBytes)
	case s.LocalRetention < time.Second || s.LocalRetention > retentionMax:
		return fmt.Errorf("--local-retention is %s, must be 1s to 10 years", s.LocalRetention)
	case s.ObjectDeleteDelay < deleteDelayMin || s.ObjectDeleteDelay > retentionMax:
		return fmt.Errorf("--object-delete-delay is %s, must be %s to 10 years", s.ObjectDeleteDelay, deleteDelayMin)
	case s.ObjectEraseAfter < time.Second || s.ObjectEraseAfter > retentionMax:
		return fmt.Errorf("--object-erase-after is %s, must be 1s to 10 years", s.ObjectEraseAfter)
	case s.MergeAfter != 0 && (s.MergeAfter < time.Second || s.MergeAfter > 24*time.Hour):
		return fmt.Errorf("--merge-after is %s, must be 0, or 1s to 24h", s.MergeAfter)
	}
	return nil
}
