package api

import "encoding/json"

// PushResult is an element of the response of POST /push.
type PushResult struct {
	Index int `json:"index" jsonschema:"minimum=0"`
	// For a duplicate, the id of the original message. It may be all zeros if the original has been deleted or cannot be
	// read.
	MessageID           *string `json:"message_id" jsonschema:"ref=Uuid"`
	TransactionID       *string `json:"transaction_id" jsonschema:"optional"`
	TransactionIDBase64 []byte  `json:"transaction_id_base64,omitempty"`
	Queue               string  `json:"queueName"`
	Partition           string  `json:"partition,omitempty" jsonschema:"ref=Name"`
	Status              string  `json:"status" jsonschema:"enum=queued,enum=duplicate,enum=error"`
	// For a duplicate, the offset of the original message.
	Offset *int64 `json:"offset" jsonschema:"ref=Offset"`
	// dedup_off means that the queue has no dedup window, so the id was not checked and a retry is stored again.
	Warning string `json:"warning,omitempty" jsonschema:"enum=dedup_off"`
	Error   string `json:"error,omitempty"`
	Code    string `json:"code,omitempty"`
}

// Batch is the response of a pop. Queue, Partition and PartitionID are those of the first message.
type Batch struct {
	Success     bool   `json:"success" jsonschema:"const=true"`
	Queue       string `json:"queue" jsonschema:"ref=Name"`
	Partition   string `json:"partition" jsonschema:"ref=Name"`
	PartitionID int64  `json:"partitionId,string" jsonschema:"ref=PartitionId"`
	// Null with autoAck=true.
	LeaseID  *string         `json:"leaseId" jsonschema:"ref=Uuid"`
	Group    string          `json:"consumerGroup" jsonschema:"minLength=1"`
	Messages []LeasedMessage `json:"messages" jsonschema:"minItems=1"`
	// Present if the messages are leased to an unordered group, so that they may be processed concurrently.
	Unordered bool `json:"unordered,omitempty" jsonschema:"const=true"`
	// Present with unordered if the queue's ackMode is cumulative, so that the messages of a partition must be
	// acknowledged in order.
	CumulativeAck bool `json:"cumulativeAck,omitempty" jsonschema:"const=true"`
	// Present if maxDeliveries permits no other delivery of the message, so that returning it dead-letters it.
	LastDelivery bool `json:"lastDelivery,omitempty" jsonschema:"const=true"`
	// Present if the queue has a rate. Postpone a job that has not started so soon after the response, because a later
	// start could exceed the rate.
	StartWithinMs int64 `json:"startWithinMs,omitempty" jsonschema:"minimum=1"`
	// Present if the queue keeps finished jobs because only named groups read it. It ends with the command that fixes
	// that.
	Warning string `json:"warning,omitempty"`
	// The queues that the pop names and that do not exist.
	Missing []string `json:"missing,omitempty" jsonschema:"ref=MissingQueues"`
	// The results of the acks that the pop carried.
	Acknowledgments []AckResult `json:"acknowledgments,omitempty" jsonschema:"ref=PopAckResults"`
}

// PopQueue is one of several queues of a pop. Zero fields are left out.
//
// Each field replaces the query parameter of its name for this queue.
type PopQueue struct {
	Queue        string `json:"queue" jsonschema:"ref=Name"`
	Group        string `json:"consumerGroup,omitempty" jsonschema:"null"`
	Order        string `json:"order,omitempty" jsonschema:"enum=partition,enum=key,enum=none,null"`
	Batch        int    `json:"batch,omitempty" jsonschema:"minimum=1,maximum=10000,null"`
	Partitions   int    `json:"partitions,omitempty" jsonschema:"minimum=1,maximum=10000,null"`
	LeaseSeconds int    `json:"leaseSeconds,omitempty" jsonschema:"minimum=1,maximum=43200,or=DurationText,null"`
}

// LeasedMessage is a popped message.
type LeasedMessage struct {
	Message
	// Null with autoAck=true.
	LeaseID *string `json:"leaseId" jsonschema:"ref=Uuid"`
	Group   string  `json:"consumerGroup" jsonschema:"minLength=1"`
	// Present if a failure of this delivery is final, by the queue's retryLimit or maxDeliveries.
	LastAttempt bool `json:"lastAttempt,omitempty" jsonschema:"const=true"`
	// The Kafka record's timestamp, in milliseconds since 1970. It is -1 if the producer sent none.
	Timestamp int64 `json:"timestamp" jsonschema:"optional"`
	// Present for a replayed dead letter of an ordered group. The group has already finished the partition's later
	// messages below this offset.
	GroupOffset int64 `json:"groupOffset,omitempty" jsonschema:"minimum=1"`
}

// Ack returns the acknowledgment of the message with the given status.
func (m *LeasedMessage) Ack(status string) Ack {
	return Ack{
		TransactionID: m.TransactionID, TransactionIDBase64: m.TransactionIDBase64,
		PartitionID: m.PartitionID, LeaseID: m.LeaseID, Group: m.Group, Status: status,
	}
}

// Ack is an element of the body of POST /ack/batch.
type Ack struct {
	TransactionID       *string `json:"transactionId,omitempty" jsonschema:"ref=Id,or=IntegerId"`
	TransactionIDBase64 []byte  `json:"transactionIdBase64,omitempty"`
	PartitionID         int64   `json:"partitionId,string" jsonschema:"ref=PartitionId,or=IntegerId"`
	// The lease that has delivered the message.
	LeaseID *string `json:"leaseId,omitempty" jsonschema:"required"`
	Group   string  `json:"consumerGroup,omitempty" jsonschema:"null"`
	Status  string  `json:"status" jsonschema:"enum=completed,enum=failed,enum=retry,enum=postpone,enum=dlq"`
	// The reason for the failure, which is stored with the dead letter. With status completed and without a result: why
	// the job has none. Its first 500 bytes become the job's resultError.
	Error string `json:"error,omitempty" jsonschema:"null"`
	// With status failed, retry or postpone, how long the message waits, instead of the queue's retry delay.
	DelayMs *int64 `json:"delayMs,omitempty" jsonschema:"minimum=0,maximum=7776000000,or=DurationText,null"`
	// With status completed: this attempt has called the SQL function complete. The job fails instead, unless a
	// transaction has committed that call.
	Receipt bool `json:"receipt,omitempty"`
	// With status completed and without receipt: any JSON value of up to 64 KiB and 500 levels, which is stored if this
	// ack completes the job. null is no result.
	Result json.RawMessage `json:"result,omitempty"`
}

// AckResult is an element of the response of POST /ack and POST /ack/batch.
type AckResult struct {
	Index               int     `json:"index" jsonschema:"minimum=0"`
	TransactionID       *string `json:"transactionId,omitempty" jsonschema:"ref=Id"`
	TransactionIDBase64 []byte  `json:"transactionIdBase64,omitempty"`
	Success             bool    `json:"success"`
	// True if the message was dead-lettered: the status was dlq, or it exceeded the queue's retryLimit or maxDeliveries.
	DeadLettered bool `json:"deadLettered,omitempty" jsonschema:"const=true"`
	// True if the message has had its last failure with onLastFailure=hold, and is held until it is retried or canceled.
	Held  bool   `json:"held,omitempty" jsonschema:"const=true"`
	Error string `json:"error,omitempty"`
	Code  string `json:"code,omitempty"`
	// With the code lease_lost: the job was canceled. The lease keeps its other messages, and their acks apply.
	Canceled bool `json:"canceled,omitempty" jsonschema:"const=true"`
	// True if an ack with receipt was applied as failed.
	NoReceipt bool `json:"noReceipt,omitempty" jsonschema:"const=true"`
}

// LeaseExtended is the response of POST /lease/{lease}/extend.
type LeaseExtended struct {
	// False if the lease has ended.
	Success bool `json:"success"`
	// The number of partitions in which the lease was extended.
	Renewed   int   `json:"renewed" jsonschema:"minimum=0"`
	ExpiresAt *Time `json:"expiresAt" jsonschema:"optional"`
	// The messages of the lease that were canceled, until it sends an ack for them. Stop working on them.
	Canceled []JobPosition `json:"canceled" jsonschema:"optional,items=EndedJob"`
	// The messages that have left the lease because an SQL transaction completed them, until it sends an ack for them.
	// Their handlers need not stop.
	Completed []JobPosition `json:"completed" jsonschema:"optional,items=EndedJob"`
}

// JobPosition is where a job is stored.
type JobPosition struct {
	PartitionID int64 `json:"partitionId,string" jsonschema:"ref=PartitionId"`
	Offset      int64 `json:"offset" jsonschema:"ref=Offset"`
}
