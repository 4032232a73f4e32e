package share

import (
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/model"
	"queenmq/queen/internal/reader"
)

// Consumer identifies the holder of acquisition locks. A member may acknowledge its records
// from any session and broker. Session only decides which locks CloseSession releases.
type Consumer struct {
	Group   string
	Member  string
	Session uuid.UUID // chosen by the caller for each share session
}

// AckType is the outcome of a record, with the values of the Kafka protocol.
type AckType int8

// The acknowledgement types.
const (
	Gap     AckType = iota // the offset holds no record
	Accept                 // the record is finished
	Release                // deliver the record again
	Reject                 // dead-letter the record
	Renew                  // extend the lock
)

// AckBatch acknowledges the offsets First to Last, with one type for all or one per offset.
type AckBatch struct {
	First, Last int64
	Types       []AckType
}

// PartitionAcks holds ascending batches that are applied together or not at all.
type PartitionAcks struct {
	Partition model.PartitionRef
	Batches   []AckBatch
}

// FetchRequest acknowledges records, then acquires others.
type FetchRequest struct {
	Consumer
	// Acks are committed before the fetch waits, where possible in one commit with the acquisition.
	Acks []PartitionAcks
	// Partitions are tried in random order. Each may be named once.
	Partitions  []model.PartitionRef
	MaxRecords  int  // over all partitions; 0 acquires nothing
	RecordLimit bool // MaxRecords is exact, instead of being rounded up to the end of a batch
	MaxBytes    int  // soft: a first batch is returned whole
	MaxWait     time.Duration
	// Room, if set, holds the response's share of the memory budget until it is released.
	Room *reader.Reservation
}

// FetchResult is the result of a FetchRequest.
type FetchResult struct {
	AckErrs      []error   // one per entry of Acks
	Partitions   []Fetched // one per entry of Partitions
	LockDuration time.Duration
	// Unsent is set if records were acquired. Call it if the response could not be sent: they
	// become available again, and the delivery does not count.
	Unsent func()
}

// Fetched holds the records acquired from one partition.
type Fetched struct {
	Err error
	// Batches are the whole record batches that hold the acquired offsets, in ascending order.
	// They are shared and must not be modified.
	Batches  [][]byte
	Acquired []Acquired // ascending
}

// Acquired is a range of locked offsets.
type Acquired struct {
	First, Last   int64
	DeliveryCount int // including this delivery
}

// Offset is a share group's position in a partition.
type Offset struct {
	Partition model.PartitionRef // results have both name and topic id, unless Err is set
	Start     int64              // the lowest unfinished offset; -1 if the group has no state here
	Lag       int64              // unfinished and never acquired offsets; -1 without state
	Err       error
}
