package queentype

import (
	"time"

	"github.com/google/uuid"
)

// TopicDefault is the cluster-wide default of one of Kafka's topic configs. It applies
// to every fixed queue that does not override it. Queues created over HTTP keep DefaultOptions.
type TopicDefault struct {
	Value   string       // as it was set
	Options OptionsPatch // the options that enforce Value, if any
	Builtin OptionsPatch // the same options as TopicOptions has them
}

// Truncation asks for a partition's oldest messages to be deleted.
type Truncation struct {
	Partition PartitionRef
	Before    int64 // lower offsets are deleted; ToLogEnd deletes all
	// Time is set if Before was looked up by it. The replay of a message that has already left the
	// log is then canceled only if the message is older.
	Time time.Time
}

// Truncated is the result of a Truncation.
type Truncated struct {
	Err      error // an offset beyond the log's end is ErrOffsetOutOfRange
	LogStart int64 // the new log start offset, or −1 on error
}

// Queue describes a queue, which is a topic to Kafka clients.
type Queue struct {
	ID         int64     // never reused
	Name       string    // 1–249 bytes, see ValidateName
	TopicID    uuid.UUID // changes if the queue is deleted and recreated
	Partitions int       // numbers are 0 … Partitions−1, by creation order; but see FreeNumbers
	// Fixed is set for a queue made by a Kafka client: its partitions are named
	// "0", "1", … and a push cannot create another.
	Fixed     bool
	Options   QueueOptions
	CreatedAt time.Time
	// Mirrored is set while the topic is copied from Kafka. Other writes get ErrMirrored.
	Mirrored bool
	// FreeNumbers counts the numbers that have no partition, because an idle one was deleted. New
	// partitions use them again.
	FreeNumbers int
}

// QueueRef identifies a queue by name, or by topic id if Name is empty.
type QueueRef struct {
	Name    string
	TopicID uuid.UUID
}

// PartitionRef identifies a partition by queue and number.
type PartitionRef struct {
	Queue  QueueRef
	Number int32
}

// NewQueue describes a Kafka topic to create: a queue with a fixed set of partitions.
type NewQueue struct {
	Name       string
	Partitions int  // at least 1
	Validate   bool // check only, create nothing
	// Options must be complete, or zero for the defaults of TopicOptions.
	Options QueueOptions
	// AutoCreated marks a topic that a lookup created.
	// A push with a partition name turns it into a queue, unless it has been written or configured.
	AutoCreated bool
	// IgnoreStorageLimit creates the queue even at the storage limit, where a broker must still be able to start.
	IgnoreStorageLimit bool
}

// Partition describes a partition and its watermarks.
type Partition struct {
	ID       int64
	Number   int
	Name     string
	LogStart int64
	LogEnd   int64 // the next offset
}

// QueueAnswer is the result of looking up one QueueRef.
type QueueAnswer struct {
	Queue Queue
	Err   error
}

// ToLogEnd, as Truncation.Before, deletes all messages.
const ToLogEnd = -1

// LagPageMax limits the entries that GroupPositions, Depth and Lagging return.
const LagPageMax = 10_000

// JobPageMax limits the jobs in a page.
const JobPageMax = 1000

// DefaultPartition is the partition of a native push that names none.
const DefaultPartition = "Default"

// ClusterDefaultPrefix, followed by the name of a topic config, is the key of that
// config's cluster-wide default in QueueOptions.Configs.
const ClusterDefaultPrefix = "default:"

// ProducerExpirySeconds is Kafka's producer.id.expiration.ms, in seconds.
const ProducerExpirySeconds = 86400
