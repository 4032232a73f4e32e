package queentype

import (
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/api"
)

// PopRequest asks for leased batches of messages.
type PopRequest struct {
	Queue     string
	Partition string // empty: any partition with messages
	// Queues, if set, replaces Queue. The pop leases from the first of them that has messages.
	Queues []PopQueue `cbor:",omitempty"`
	// Namespace and Task select queues by label if neither is set. An empty label matches
	// all queues.
	Namespace, Task string
	Group           string        // empty: the default group
	Batch           int           // maximum messages across all partitions; 0 means 1
	Partitions      int           // maximum partitions, one batch from each; 0 means 1
	MaxBytes        int           // soft limit on the response size; the default and maximum is 32 MiB
	Wait            time.Duration // how long to wait for a first message
	Lease           time.Duration // 0: the queue's lease time
	AutoAck         bool          // complete the messages on delivery
	// FromEnd and From set a group's starting point on its first pop from a queue: new
	// messages only (subscriptionMode=new), or messages stored after a time. The default is
	// the log start.
	FromEnd bool
	From    time.Time
	// Among, if set, limits the pop to the queues of these names.
	Among *[]string
	// Room, if set, holds the response's share of the memory budget until it is released.
	Room *AnswerRoom
	// Ordered, if set, chooses the group's kind on its first pop from a queue, and must match it
	// later. The workers of an unordered group share a partition. The default is the queue's
	// option, and ordered without it.
	Ordered *bool
	// Order is Ordered with a third value: "partition" is true, "none" is false, and "key" runs the messages of
	// each key in sequence. If both are set, they must agree.
	Order string
	// UnorderedBatch, if set, replaces Batch for an unordered group.
	UnorderedBatch int `cbor:",omitempty"`
	// Acks, if set, are applied before the pop waits, where possible in one commit with its lease.
	Acks *PopAcks
}

// PopQueuesMax limits PopRequest.Queues.
const PopQueuesMax = 1000

// PopQueue is one of several queues of a pop. Its fields replace those of the PopRequest.
type PopQueue struct {
	Queue, Group, Order string
	Batch, Partitions   int
	Lease               time.Duration
}

// PopAcks holds the acks that a pop carries.
type PopAcks struct {
	Acks []Ack
	// Results is set by Pop, also if it fails, with one result per ack. It stays nil, and nothing is
	// acknowledged, if the request is invalid.
	Results []Acked
}

// Popped is a leased batch from one partition.
type Popped struct {
	Queue       string
	Partition   string
	PartitionID int64
	LeaseID     uuid.UUID // shared by the batches of one pop; zero with AutoAck
	Group       string
	Messages    []StoredMessage
	// Unordered is set for the lease of an unordered group, and then CumulativeAck is the queue's option.
	Unordered, CumulativeAck bool
	// LastDelivery means that the queue's MaxDeliveries permits no other delivery of the only message.
	LastDelivery bool
}

// AckStatus is the outcome of processing a leased message.
type AckStatus string

// The outcomes a consumer can report.
const (
	AckCompleted AckStatus = "completed"
	AckFailed    AckStatus = "failed" // counts as a failure; dead-lettered past the retry limit
	AckRetry     AckStatus = "retry"  // redelivered without counting as a failure
	AckDead      AckStatus = "dlq"    // dead-lettered immediately
	// AckPostpone is AckRetry, except that the delivery does not count towards MaxDeliveries.
	AckPostpone AckStatus = "postpone"
)

// Ack reports the outcome of one message.
type Ack struct {
	TransactionID []byte
	PartitionID   int64
	LeaseID       uuid.UUID // the lease that has delivered the message; required
	Group         string
	Status        AckStatus
	Reason        string // free text: why the job has failed, or with AckCompleted, why it has no Result
	// Delay, if set, is how long a message with AckFailed, AckRetry or AckPostpone waits, instead of
	// the queue's retry delay.
	Delay *time.Duration
	// Receipt says that this attempt has called the SQL function complete. AckCompleted then completes the job only if a
	// transaction has committed that call. Otherwise the attempt has failed.
	Receipt bool `cbor:",omitempty"`
	// Result is a JSON value of up to 64 KiB. It is stored in the same commit if this ack completes the job.
	Result []byte `cbor:",omitzero"`
}

// HasResult reports whether the ack has a Result other than null.
func (a *Ack) HasResult() bool { return api.IsResult(a.Result) }

// CheckResult returns an error unless the ack may carry its Result.
func (a *Ack) CheckResult() error {
	switch {
	case !a.HasResult():
		return nil
	case a.Status != AckCompleted:
		return fmt.Errorf("a result has no meaning with status %s; omit it, or use completed", a.Status)
	case a.Receipt:
		return errors.New("an ack with receipt cannot have a result; pass the result to the SQL function complete")
	}
	return api.CheckResult(a.Result)
}

// Acked is the outcome of one Ack: nil Err means it took effect.
type Acked struct {
	Err error
	// Dead reports that the message was dead-lettered.
	Dead bool
	// Held reports that the message has had its last failure, and is held.
	Held bool
	// NoReceipt reports that an ack with Receipt was applied as AckFailed.
	NoReceipt bool
}

// Extended is the result of extending a lease.
type Extended struct {
	Partitions int       // partitions still leased; 0 if the lease has ended
	Until      time.Time // by the database's clock
}
