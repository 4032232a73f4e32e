package queentype

import (
	"time"

	"github.com/google/uuid"
)

// ShareConsumer identifies a member of a share group and its share session. A member may
// acknowledge its records from any session and broker. Session only decides which locks are
// released when the session closes.
type ShareConsumer struct {
	Group   string
	Member  string
	Session uuid.UUID // chosen by the caller for each share session
}

// Consumer is the field name under which ShareFetchRequest embeds a [ShareConsumer].
type Consumer = ShareConsumer

// ShareAckType is the outcome of a record, with the values of the Kafka protocol.
type ShareAckType int8

// The acknowledgement types.
const (
	ShareGap     ShareAckType = iota // the offset holds no record
	ShareAccept                      // the record is finished
	ShareRelease                     // deliver the record again
	ShareReject                      // dead-letter the record
	ShareRenew                       // extend the lock
)

// ShareAckBatch acknowledges the offsets First to Last, with one type for all or one per offset.
type ShareAckBatch struct {
	First, Last int64
	Types       []ShareAckType
}

// ShareAcks holds the acknowledgements for one partition: ascending batches that are applied
// together or not at all.
type ShareAcks struct {
	Partition PartitionRef
	Batches   []ShareAckBatch
}

// ShareFetchRequest acknowledges records, then acquires others.
type ShareFetchRequest struct {
	Consumer
	// Acks are committed before the fetch waits, where possible in one commit with the acquisition.
	Acks []ShareAcks
	// Partitions are tried in random order. Each may be named once.
	Partitions  []PartitionRef
	MaxRecords  int  // over all partitions; 0 acquires nothing
	RecordLimit bool // MaxRecords is exact, instead of being rounded up to the end of a batch
	MaxBytes    int  // soft: a first batch is returned whole
	MaxWait     time.Duration
	// Room, if set, holds the response's share of the memory budget until it is released.
	Room *AnswerRoom
}

// ShareFetchResult is the result of a ShareFetchRequest.
type ShareFetchResult struct {
	AckErrs      []error        // one per entry of Acks
	Partitions   []ShareFetched // one per entry of Partitions
	LockDuration time.Duration
	// Unsent is set if records were acquired. Call it if the response could not be sent: they
	// become available again, and the delivery does not count.
	Unsent func()
}

// ShareFetched holds the records acquired from one partition.
type ShareFetched struct {
	Err error
	// Batches are the whole record batches that hold the acquired offsets, in ascending order.
	// They are shared and must not be modified.
	Batches  [][]byte
	Acquired []ShareAcquired // ascending
}

// ShareAcquired is a range of locked offsets.
type ShareAcquired struct {
	First, Last   int64
	DeliveryCount int // including this delivery
}

// ShareOffset is a share group's position in a partition.
type ShareOffset struct {
	Partition PartitionRef // results have both name and topic id, unless Err is set
	Start     int64        // the lowest unfinished offset; -1 if the group has no state here
	Lag       int64        // unfinished and never acquired offsets; -1 without state
	Err       error
}
