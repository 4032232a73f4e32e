package api

import "encoding/json"

// PushResult is an element of the response of POST /push.
type PushResult struct {
	Index               int     `json:"index"`
	MessageID           *string `json:"message_id"`
	TransactionID       *string `json:"transaction_id"`
	TransactionIDBase64 []byte  `json:"transaction_id_base64,omitempty"`
	Queue               string  `json:"queueName"`
	Partition           string  `json:"partition,omitempty"`
	Status              string  `json:"status"` // queued, duplicate or error
	Offset              *int64  `json:"offset"`
	Warning             string  `json:"warning,omitempty"`
	Error               string  `json:"error,omitempty"`
	Code                string  `json:"code,omitempty"`
}

// Batch is the response of a pop. Queue, Partition and PartitionID are those of the first message.
type Batch struct {
	Success     bool            `json:"success"`
	Queue       string          `json:"queue"`
	Partition   string          `json:"partition"`
	PartitionID int64           `json:"partitionId,string"`
	LeaseID     *string         `json:"leaseId"` // nil with autoAck
	Group       string          `json:"consumerGroup"`
	Messages    []LeasedMessage `json:"messages"`
	// Unordered means that the messages are leased to an unordered group, and may be processed
	// concurrently.
	Unordered bool `json:"unordered,omitempty"`
	// CumulativeAck is set with Unordered if the queue's ackMode is cumulative. The messages of a
	// partition must then be acknowledged in order.
	CumulativeAck bool `json:"cumulativeAck,omitempty"`
	// LastDelivery means that maxDeliveries permits no other delivery of the message.
	LastDelivery bool `json:"lastDelivery,omitempty"`
	// StartWithinMs is set if the queue has a rate. Return a job that has not started so soon after the response, because a
	// later start could exceed the rate.
	StartWithinMs int64 `json:"startWithinMs,omitempty"`
	// Warning says that the queue keeps finished jobs because only named groups read it, and ends with the command that fixes that.
	Warning string `json:"warning,omitempty"`
	// Missing lists the queues that the pop names and that do not exist.
	Missing []string `json:"missing,omitempty"`
	// Acknowledgments has the results of the acks that the pop carried.
	Acknowledgments []AckResult `json:"acknowledgments,omitempty"`
}

// PopQueue is one of several queues of a pop. A zero field stands for the pop's query parameter of its name.
type PopQueue struct {
	Queue        string `json:"queue"`
	Group        string `json:"consumerGroup,omitempty"`
	Order        string `json:"order,omitempty"`
	Batch        int    `json:"batch,omitempty"`
	Partitions   int    `json:"partitions,omitempty"`
	LeaseSeconds int    `json:"leaseSeconds,omitempty"`
}

// LeasedMessage is a popped message.
type LeasedMessage struct {
	Message
	LeaseID *string `json:"leaseId"` // nil with autoAck
	Group   string  `json:"consumerGroup"`
	// LastAttempt means that a failure of this delivery is final, by the queue's retryLimit or maxDeliveries.
	LastAttempt bool `json:"lastAttempt,omitempty"`
	// Timestamp is that of the Kafka record, in milliseconds since 1970.
	Timestamp int64 `json:"timestamp"`
	// GroupOffset is set for a replayed dead letter of an ordered group. The group has already finished the partition's later
	// messages below this offset.
	GroupOffset int64 `json:"groupOffset,omitempty"`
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
	TransactionID       *string `json:"transactionId,omitempty"`
	TransactionIDBase64 []byte  `json:"transactionIdBase64,omitempty"`
	PartitionID         int64   `json:"partitionId,string"`
	LeaseID             *string `json:"leaseId,omitempty"` // required
	Group               string  `json:"consumerGroup,omitempty"`
	Status              string  `json:"status"`          // completed, failed, retry, postpone or dlq
	Error               string  `json:"error,omitempty"` // why the job has failed, or with completed, why it has no Result
	// DelayMs is how long a failed or retried message waits, instead of the queue's backoff.
	DelayMs *int64 `json:"delayMs,omitempty"`
	// Receipt says that this attempt has called the SQL function complete. The status completed then counts as failed
	// unless a transaction has committed that call.
	Receipt bool `json:"receipt,omitempty"`
	// Result is stored if this ack completes the job. See [CheckResult].
	Result json.RawMessage `json:"result,omitempty"`
}

// AckResult is an element of the response of POST /ack and POST /ack/batch.
type AckResult struct {
	Index               int     `json:"index"`
	TransactionID       *string `json:"transactionId,omitempty"`
	TransactionIDBase64 []byte  `json:"transactionIdBase64,omitempty"`
	Success             bool    `json:"success"`
	DeadLettered        bool    `json:"deadLettered,omitempty"`
	Held                bool    `json:"held,omitempty"` // it has had its last failure, with onLastFailure=hold
	Error               string  `json:"error,omitempty"`
	Code                string  `json:"code,omitempty"`
	// Canceled refines the code lease_lost: the job was canceled, and the lease keeps its other messages.
	Canceled bool `json:"canceled,omitempty"`
	// NoReceipt means that an ack with Receipt has succeeded as a failure of the job.
	NoReceipt bool `json:"noReceipt,omitempty"`
}

// LeaseExtended is the response of POST /lease/{lease}/extend.
type LeaseExtended struct {
	Success   bool  `json:"success"` // false if the lease has ended
	Renewed   int   `json:"renewed"` // the number of partitions in which the lease is still held
	ExpiresAt *Time `json:"expiresAt"`
	// Canceled and Completed list the jobs that have left the lease, and for which it has sent no ack.
	Canceled  []JobPosition `json:"canceled"`
	Completed []JobPosition `json:"completed"`
}

// JobPosition is where a job is stored.
type JobPosition struct {
	PartitionID int64 `json:"partitionId,string"`
	Offset      int64 `json:"offset"`
}
