package openapi

import "queenmq/queen/api"

// These structs only describe bodies, or parts of them, that the server reads or writes by hand.
// They are exported so that the library reads their comments.

// Error adds the fields that api.Error leaves out.
type Error struct {
	api.Error
	// Present if a transaction was rolled back.
	Success bool `json:"success,omitempty" jsonschema:"const=false"`
	// Why the transaction was rolled back.
	Reason string `json:"reason,omitempty" jsonschema:"enum=bad_request,enum=payload_too_large,enum=queue_not_found"`
	// The element that rolled the transaction back.
	FailedIndex int64            `json:"failedIndex,omitempty" jsonschema:"minimum=0"`
	Items       []map[string]any `json:"items,omitempty"`
}

// Popped adds the fields that api.Batch leaves out.
type Popped struct {
	api.Batch
	Autopilot Autopilot `json:"autopilot,omitempty"`
}

// Autopilot is the size that the broker has chosen for a pop.
type Autopilot struct {
	Partitions int64 `json:"partitions" jsonschema:"minimum=1"`
	Batch      int64 `json:"batch" jsonschema:"minimum=1"`
}

// EndedJob adds the fields that api.JobPosition leaves out.
type EndedJob struct {
	api.JobPosition
	TransactionID       string `json:"transactionId,omitempty"`
	TransactionIDBase64 []byte `json:"transactionIdBase64,omitempty"`
}

// TimerOutcome adds the fields that api.TimerResult leaves out.
type TimerOutcome struct {
	api.TimerResult
	Index int64 `json:"index,omitempty" jsonschema:"minimum=0"`
	OK    bool  `json:"ok"`
}

// Overview adds the fields that api.Overview leaves out.
type Overview struct {
	api.Overview
	// Unfinished jobs that have failed, in all groups. Cached for at least 5 seconds. Absent without any, and until the
	// first count has ended.
	FailingJobs int64 `json:"failingJobs,omitempty" jsonschema:"minimum=1"`
	// Jobs that are held, in all groups. Cached and absent like failingJobs.
	HeldJobs int64 `json:"heldJobs,omitempty" jsonschema:"minimum=1"`
	// Up to 100 topics whose writers have disagreed on the partition of a key in the last 7 days. Absent without any.
	KeyDisagreements []string `json:"keyDisagreements,omitempty"`
	// Dead letters in all queues. Cached and absent like failingJobs.
	DeadLetters int64 `json:"deadLetters,omitempty" jsonschema:"minimum=1"`
	// Up to 20 groups that have not read a queue for 15 minutes, and so keep its completed messages. Absent without any.
	IdleGroups []IdleGroup `json:"idleGroups,omitempty"`
	// Up to 100 groups whose sinks have reported in the last minute that they wait, the longest wait first. Absent without any.
	WaitingSinks []WaitingSink `json:"waitingSinks,omitempty"`
	// The use of --max-storage, in bytes. Cached for at least 5 seconds. Absent without a limit.
	Storage StorageUse `json:"storage,omitempty"`
}

// IdleGroup is a group that keeps completed messages from being deleted.
type IdleGroup struct {
	Queue         string `json:"queue" jsonschema:"ref=Name"`
	ConsumerGroup string `json:"consumerGroup"`
	// The messages that another group has finished.
	Kept int64 `json:"kept" jsonschema:"minimum=1"`
	// It ends with the command that removes the group.
	Warning string `json:"warning"`
}

// WaitingSink is a group of `queen sink` that makes no progress in a queue, or in some of its partitions.
type WaitingSink struct {
	Queue string `json:"queue" jsonschema:"ref=Name"`
	// Absent if the sink has not found its table yet.
	ConsumerGroup string `json:"consumerGroup,omitempty"`
	// It ends with the reason, if the caller may read the queue.
	Warning string `json:"warning"`
}

// StorageUse is part of an Overview.
type StorageUse struct {
	MaxBytes int64 `json:"maxBytes" jsonschema:"minimum=1"`
	// Without the space that PostgreSQL can reuse. Timers and outbox rows count twice.
	UsedBytes int64 `json:"usedBytes" jsonschema:"minimum=0"`
	// On the disk.
	FileBytes int64 `json:"fileBytes" jsonschema:"minimum=0"`
	// Left for new data.
	FreeBytes int64 `json:"freeBytes" jsonschema:"minimum=0"`
	// New data is refused, at least for the largest queues.
	Refusing bool `json:"refusing"`
	// All new data is refused.
	Full bool `json:"full"`
	// Those of the ten largest queues that the user may see. An empty name stands for the key-value store.
	Largest []QueueSize `json:"largest"`
	// It does not advance while the tables are idle.
	MeasuredAt string `json:"measuredAt" jsonschema:"format=date-time"`
}

// QueueSize is the storage that one queue uses.
type QueueSize struct {
	Queue   string `json:"queue"`
	Bytes   int64  `json:"bytes" jsonschema:"minimum=0"`
	Refused bool   `json:"refused"`
}

// TimerOp adds the fields that api.TimerOp leaves out.
type TimerOp struct {
	api.TimerOp
	// Another name for txn, as in a push. Responses use txn.
	TransactionID string `json:"transactionId,omitempty" jsonschema:"ref=Id,or=IntegerId,null"`
	PayloadZstd   bool   `json:"payloadZstd,omitempty" jsonschema:"const=false"`
	// The record key of the future message.
	Key string `json:"key,omitempty" jsonschema:"or=IntegerId,null"`
}

// QuotaChange adds the fields that api.QuotaChange leaves out.
type QuotaChange struct {
	api.QuotaChange
	// Ignored.
	NoEffect []string `json:"noEffect,omitempty"`
}

// ReplayRequest adds the fields that api.ReplayRequest leaves out.
type ReplayRequest struct {
	api.ReplayRequest
	// Has no effect: every replay goes only to the group that failed the message.
	ToGroup bool `json:"toGroup,omitempty"`
}

// LeaseExtended adds the fields that api.LeaseExtended leaves out.
type LeaseExtended struct {
	api.LeaseExtended
	LeaseID        string   `json:"leaseId"`
	NewExpiresAt   api.Time `json:"newExpiresAt" jsonschema:"null"`
	LeaseExpiresAt api.Time `json:"lease_expires_at,omitempty" jsonschema:"null"`
	Error          string   `json:"error,omitempty"`
	Code           string   `json:"code,omitempty"`
}

// Timer adds the fields that api.Timer leaves out.
type Timer struct {
	api.Timer
	Encrypted bool `json:"encrypted,omitempty" jsonschema:"const=false"`
}

// PushItem is a message to store.
type PushItem struct {
	Queue string `json:"queue" jsonschema:"ref=Name"`
	// Defaults to the partition named Default. In a topic created through the Kafka API, the key selects the partition, or
	// the id if there is no key.
	Partition string `json:"partition,omitempty" jsonschema:"ref=Name,or=IntegerId,null"`
	// Any JSON value. It is returned byte for byte.
	Payload any `json:"payload,omitempty"`
	// Alias of payload.
	Data          any    `json:"data,omitempty"`
	PayloadBase64 []byte `json:"payloadBase64,omitempty"`
	DataBase64    []byte `json:"dataBase64,omitempty"`
	// Store a message without a value, which Kafka clients read as null.
	Tombstone bool `json:"tombstone,omitempty" jsonschema:"const=true"`
	// The deduplication id. Send the same id when retrying. Defaults to the generated message id.
	TransactionID       string `json:"transactionId,omitempty" jsonschema:"ref=Id,or=IntegerId,null"`
	TransactionIDBase64 []byte `json:"transactionIdBase64,omitempty" jsonschema:"null"`
	Key                 string `json:"key,omitempty" jsonschema:"or=IntegerId,null"`
	KeyBase64           []byte `json:"keyBase64,omitempty" jsonschema:"null"`
	Headers             any    `json:"headers,omitempty" jsonschema:"ref=HeadersIn"`
	TraceID             string `json:"traceId,omitempty" jsonschema:"or=IntegerId,null"`
}

// NothingPopped is the response of a pop that has results but no messages.
type NothingPopped struct {
	Success         bool                `json:"success" jsonschema:"const=true"`
	Messages        []api.LeasedMessage `json:"messages" jsonschema:"maxItems=0"`
	Missing         []string            `json:"missing,omitempty" jsonschema:"ref=MissingQueues"`
	Acknowledgments []api.AckResult     `json:"acknowledgments,omitempty" jsonschema:"ref=PopAckResults"`
}

// Fetched is the result of a FetchEntry.
type Fetched struct {
	Queue     string          `json:"queue"`
	Partition string          `json:"partition"`
	Records   []FetchedRecord `json:"records"`
	// Where to continue. It passes offsets that hold no message.
	NextOffset     int64 `json:"nextOffset" jsonschema:"ref=Offset"`
	HighWatermark  int64 `json:"highWatermark" jsonschema:"ref=Offset,null"`
	LogStartOffset int64 `json:"logStartOffset" jsonschema:"ref=Offset,null"`
	// A Kafka-style error name, or null.
	Error   string `json:"error" jsonschema:"pattern=^[A-Z_]+$,null"`
	Message string `json:"message,omitempty"`
}

// FetchedRecord is a fetched message.
type FetchedRecord struct {
	Offset              int64  `json:"offset" jsonschema:"ref=Offset"`
	ID                  string `json:"id" jsonschema:"ref=Uuid"`
	TransactionID       string `json:"transactionId,omitempty" jsonschema:"ref=Id"`
	TransactionIDBase64 []byte `json:"transactionIdBase64,omitempty"`
	// The payload exactly as pushed, if it is valid JSON.
	Payload       any      `json:"payload,omitempty"`
	PayloadBase64 []byte   `json:"payloadBase64,omitempty"`
	Tombstone     bool     `json:"tombstone,omitempty" jsonschema:"const=true"`
	Ts            api.Time `json:"ts"`
	// The Kafka record's timestamp, in milliseconds since 1970. It is -1 if the producer sent none.
	Timestamp int64        `json:"timestamp,omitempty"`
	Key       string       `json:"key,omitempty" jsonschema:"null"`
	KeyBase64 []byte       `json:"keyBase64,omitempty"`
	Headers   []api.Header `json:"headers" jsonschema:"ref=Headers"`
}

// GroupConversion is the response of POST /consumer-groups/{group}/queues/{queue}/convert.
type GroupConversion struct {
	ConsumerGroup string `json:"consumerGroup"`
	Queue         string `json:"queue" jsonschema:"ref=Name"`
	// False if the group already had that order.
	Changed bool `json:"changed"`
}

// KvOp is an operation on the key-value store.
type KvOp struct {
	Op  string `json:"op" jsonschema:"enum=get,enum=getMany,enum=getPrefix,enum=put,enum=putIfAbsent,enum=once,enum=delete,enum=check,enum=incr"`
	NS  string `json:"ns" jsonschema:"ref=Name"`
	Key string `json:"key,omitempty" jsonschema:"ref=KvKey,or=IntegerId"`
	// For getMany: the keys to read.
	Keys []string `json:"keys,omitempty" jsonschema:"items=KvKey"`
	// For getPrefix: the key prefix. Allowed only in read-only requests.
	Prefix string `json:"prefix,omitempty" jsonschema:"minLength=1"`
	// For getPrefix: continue after this key.
	After string `json:"after,omitempty" jsonschema:"minLength=1"`
	// For getPrefix: the maximum number of rows, capped at 1,000.
	Limit    int64 `json:"limit,omitempty" jsonschema:"minimum=1"`
	KeysOnly bool  `json:"keysOnly,omitempty"`
	// Any JSON value of up to 256 KiB. It is returned byte for byte.
	Value any `json:"value,omitempty"`
	// The time to live in seconds. A write must set either this or forever.
	TTLSeconds int64 `json:"ttlSeconds,omitempty" jsonschema:"minimum=1,maximum=2147483647,or=DurationText"`
	Forever    bool  `json:"forever,omitempty" jsonschema:"const=true"`
	// The version that the key must have. 0 means that it must not exist.
	Expect int64 `json:"expect,omitempty" jsonschema:"minimum=0,maximum=9223372036854775807"`
	// Roll back the whole request if this operation is not applied.
	Required bool `json:"required,omitempty"`
	// For incr: the amount to add. Defaults to 1.
	Delta float64 `json:"delta,omitempty"`
	// A number of up to 38 characters, without an exponent.
	Min float64 `json:"min,omitempty"`
	// For incr: the operation is not applied if the result would exceed this value.
	Max float64 `json:"max,omitempty"`
}

// KvOutcome is the result of a KvOp.
type KvOutcome struct {
	Index int64  `json:"index,omitempty" jsonschema:"minimum=0"`
	Op    string `json:"op" jsonschema:"enum=get,enum=getMany,enum=getPrefix,enum=put,enum=putIfAbsent,enum=once,enum=delete,enum=check,enum=incr"`
	NS    string `json:"ns" jsonschema:"ref=Name"`
	Key   string `json:"key,omitempty" jsonschema:"ref=KvKey"`
	// The value exactly as stored.
	Value any `json:"value,omitempty"`
	// Increases with each write to the key and is never reused.
	Version   int64    `json:"version,omitempty" jsonschema:"minimum=1"`
	ExpiresAt api.Time `json:"expiresAt,omitempty" jsonschema:"null"`
	UpdatedAt api.Time `json:"updatedAt,omitempty"`
	Found     bool     `json:"found,omitempty"`
	Applied   bool     `json:"applied,omitempty"`
	// For once and putIfAbsent: equal to applied.
	Won bool `json:"won,omitempty"`
	// Why the operation was not applied. rolled_back means that another, required operation failed.
	Reason  string   `json:"reason,omitempty" jsonschema:"enum=exists,enum=absent,enum=version,enum=limit,enum=type,enum=rolled_back"`
	Rows    []KvRow  `json:"rows,omitempty"`
	Missing []string `json:"missing,omitempty" jsonschema:"items=KvKey"`
	// True if rows or a value were omitted because of a limit.
	Truncated bool   `json:"truncated,omitempty"`
	NextAfter string `json:"nextAfter,omitempty" jsonschema:"ref=KvKey"`
}

// KvRow is one of several keys that a KvOp has read.
type KvRow struct {
	Key string `json:"key" jsonschema:"ref=KvKey"`
	// The value exactly as stored.
	Value any `json:"value,omitempty"`
	// Increases with each write to the key and is never reused.
	Version   int64    `json:"version" jsonschema:"minimum=1"`
	ExpiresAt api.Time `json:"expiresAt,omitempty" jsonschema:"null"`
	UpdatedAt api.Time `json:"updatedAt,omitempty"`
}

// TxPush is a push in a transaction.
type TxPush struct {
	Type  string     `json:"type" jsonschema:"const=push"`
	Items []PushItem `json:"items"`
}

// TxRolledBack is the response of a transaction that has failed.
type TxRolledBack struct {
	Success bool   `json:"success" jsonschema:"const=false"`
	Reason  string `json:"reason" jsonschema:"enum=bad_request,enum=payload_too_large,enum=queue_not_found,enum=duplicate,enum=ack_rejected,enum=kv_precondition"`
	// With the reason ack_rejected: an ack names a job that was canceled. The lease keeps its other messages.
	Canceled bool `json:"canceled,omitempty" jsonschema:"const=true"`
	// The index of the first element that failed, numbered as in results.
	FailedIndex int64  `json:"failedIndex,omitempty" jsonschema:"minimum=0"`
	Error       string `json:"error"`
	KVReason    string `json:"kvReason,omitempty"`
	Version     int64  `json:"version,omitempty" jsonschema:"minimum=0"`
	// The current value of the key.
	Value any `json:"value,omitempty"`
	// The messages that were already stored, each with the partition and offset of the original.
	Duplicates []api.PushResult `json:"duplicates,omitempty"`
}

// PushRequest is the body of POST /push.
type PushRequest struct {
	Items []PushItem `json:"items"`
}

// PopRequest is the body of a pop.
type PopRequest struct {
	// Those that name no group belong to the pop's.
	Acknowledgments []api.Ack `json:"acknowledgments,omitempty"`
	// Must be the pop's group, if it is present.
	ConsumerGroup string `json:"consumerGroup,omitempty" jsonschema:"null"`
	// Only for /api/v1/pop, instead of namespace and task. The pop leases from the first of these queues that has
	// messages, and otherwise waits for all.
	Queues []any `json:"queues,omitempty" jsonschema:"minItems=1,maxItems=1000,items=PopQueue"`
}

// AckBatch is the body of POST /ack/batch.
type AckBatch struct {
	Acknowledgments []api.Ack `json:"acknowledgments"`
	// The default group for acknowledgments that do not name one.
	ConsumerGroup string `json:"consumerGroup,omitempty" jsonschema:"null"`
}

// ExtendRequest is the body of POST /lease/{lease}/extend.
type ExtendRequest struct {
	// Another name for leaseSeconds; send only one of them.
	Seconds int64 `json:"seconds,omitempty" jsonschema:"minimum=1,maximum=43200,or=DurationText"`
	// The new duration in seconds, counted from now. Defaults to the original duration. A lease is never shortened.
	LeaseSeconds int64 `json:"leaseSeconds,omitempty" jsonschema:"minimum=1,maximum=43200,or=DurationText"`
}

// RetryRequest is the body of POST /messages/{partition}/{message}/retry.
type RetryRequest struct {
	// Has no effect: every replay goes only to the group that failed the message.
	ToGroup bool `json:"toGroup,omitempty"`
}

// ChangesRequest is the body of POST /partitions/changed.
type ChangesRequest struct {
	Entries []ChangesQuery `json:"entries" jsonschema:"maxItems=1024"`
}

// ChangesQuery asks for the changed partitions of one queue.
type ChangesQuery struct {
	Queue string `json:"queue"`
	Since string `json:"since,omitempty" jsonschema:"ref=TimeIn,null"`
	// The next value of the previous page.
	After string `json:"after,omitempty" jsonschema:"null"`
	Limit int64  `json:"limit,omitempty" jsonschema:"minimum=1,maximum=10000,default=1000"`
}

// Changes is the response of POST /partitions/changed.
type Changes struct {
	// The response covers every write up to this time. Use it as since in the next request.
	SafeTime api.Time       `json:"safeTime"`
	Entries  []QueueChanges `json:"entries"`
}

// QueueChanges is the result of a ChangesQuery.
type QueueChanges struct {
	Queue      string             `json:"queue"`
	Partitions []ChangedPartition `json:"partitions" jsonschema:"maxItems=10000"`
	// The cursor of the next page. Null on the last page.
	Next string `json:"next" jsonschema:"null"`
	// A Kafka-style error name, or null.
	Error   string `json:"error" jsonschema:"pattern=^[A-Z_]+$,null"`
	Message string `json:"message,omitempty"`
}

// ChangedPartition is a partition that was written to.
type ChangedPartition struct {
	Name        string   `json:"name" jsonschema:"ref=Name"`
	ID          string   `json:"id" jsonschema:"ref=PartitionId"`
	LastOffset  int64    `json:"lastOffset" jsonschema:"ref=Offset,null"`
	LogStart    int64    `json:"logStart" jsonschema:"ref=Offset"`
	LastWriteAt api.Time `json:"lastWriteAt" jsonschema:"null"`
}

// FetchRequest is the body of POST /fetch.
type FetchRequest struct {
	Entries   []FetchEntry `json:"entries" jsonschema:"maxItems=1024"`
	MaxWaitMs int64        `json:"maxWaitMs,omitempty" jsonschema:"minimum=0,maximum=600000,or=DurationText"`
	// Return every value as payloadBase64, even if it is JSON.
	Base64   bool  `json:"base64,omitempty" jsonschema:"default=false"`
	MinBytes int64 `json:"minBytes,omitempty" jsonschema:"minimum=0,maximum=2147483647,or=SizeText"`
	MaxBytes int64 `json:"maxBytes,omitempty" jsonschema:"minimum=1,maximum=2147483647,or=SizeText"`
}

// FetchEntry asks for the messages of one partition.
type FetchEntry struct {
	Queue     string `json:"queue"`
	Partition string `json:"partition,omitempty" jsonschema:"or=IntegerId,null"`
	Offset    int64  `json:"offset" jsonschema:"ref=Offset"`
	MaxBytes  int64  `json:"maxBytes,omitempty" jsonschema:"minimum=1,maximum=2147483647,or=SizeText"`
}

// FetchResponse is the response of POST /fetch.
type FetchResponse struct {
	Entries []Fetched `json:"entries"`
}

// GroupConfigsRequest is the body of POST /consumer-groups/{group}/configs.
type GroupConfigsRequest struct {
	// Group configs by name. Durations may have units. Null selects the default.
	Configs map[string]string `json:"configs" jsonschema:"types=string;number;boolean;null"`
}

// SubscriptionRequest is the body of POST /consumer-groups/{group}/subscription.
type SubscriptionRequest struct {
	// Start with the messages stored after this time, which must not lie in the future.
	SubscriptionTimestamp string `json:"subscriptionTimestamp" jsonschema:"ref=TimeIn"`
}

// ConvertRequest is the body of POST /consumer-groups/{group}/queues/{queue}/convert.
type ConvertRequest struct {
	// Pause the group while it has running jobs. The conversion ends that pause, and so does a request without this field.
	// Neither ends the pause of an operator.
	Pause bool `json:"pause,omitempty"`
	// Fail with group_kind_conflict if the group's pops have asked for a stricter order than the queue's.
	KeepOwnOrder bool `json:"keepOwnOrder,omitempty"`
}

// KvRequest is the body of POST /kv.
type KvRequest struct {
	Operations []KvOp `json:"operations"`
}

// KvResponse is the response of POST /kv.
type KvResponse struct {
	Success bool `json:"success"`
	// One result per operation, in request order.
	Results []KvOutcome `json:"results"`
	Reason  string      `json:"reason,omitempty" jsonschema:"const=kv_precondition"`
	// The index of the first required operation that failed.
	FailedIndex int64  `json:"failedIndex,omitempty" jsonschema:"minimum=0"`
	KVReason    string `json:"kvReason,omitempty"`
	Version     int64  `json:"version,omitempty" jsonschema:"minimum=0"`
	// The current value of the key.
	Value any    `json:"value,omitempty"`
	Error string `json:"error,omitempty"`
}

// ImportResponse is the response of POST /mirror/import.
type ImportResponse struct {
	Results []api.MirrorImported `json:"results"`
}

// MirrorTransactions is the body of POST /mirror/transactions.
type MirrorTransactions struct {
	Transactions []api.MirrorTransaction `json:"transactions,omitempty" jsonschema:"maxItems=10000"`
}

// MirrorReports is the body of POST /mirror/report.
type MirrorReports struct {
	Topics []api.MirrorReport `json:"topics,omitempty" jsonschema:"maxItems=10000"`
}

// QuotasRequest is the body of POST /quotas.
type QuotasRequest struct {
	Quotas []QuotaChange `json:"quotas"`
}

// TimersRequest is the body of POST /timers.
type TimersRequest struct {
	Operations []TimerOp `json:"operations"`
}

// TimersResponse is the response of POST /timers.
type TimersResponse struct {
	Success bool           `json:"success" jsonschema:"const=true"`
	Results []TimerOutcome `json:"results"`
}

// GrowRequest is the body of POST /resources/queues/{queue}/partitions.
type GrowRequest struct {
	// The new partition count, which must be an increase.
	Total int64 `json:"total" jsonschema:"minimum=1"`
}

// TopicConfigsRequest is the body of POST /resources/queues/{queue}/configs.
type TopicConfigsRequest struct {
	Configs map[string]any `json:"configs" jsonschema:"ref=TopicConfigsIn"`
	// Return the result, and what retention would then delete, without changing anything.
	DryRun bool `json:"dryRun,omitempty"`
}

// TxRequest is the body of POST /transaction.
type TxRequest struct {
	Operations []TxOperation `json:"operations,omitempty"`
	KV         []KvOp        `json:"kv,omitempty"`
	Timers     []TimerOp     `json:"timers,omitempty"`
	// The leases that the transaction's acks use. A single entry is the default for acks without a leaseId.
	RequiredLeases []string `json:"requiredLeases,omitempty"`
}

// Health is the response of GET /health.
type Health struct {
	Status   string `json:"status" jsonschema:"const=healthy"`
	Database string `json:"database" jsonschema:"const=connected"`
	Version  string `json:"version"`
}

// Liveness is the response of GET /livez.
type Liveness struct {
	Status string `json:"status" jsonschema:"const=alive"`
}

// Readiness is the response of GET /readyz.
type Readiness struct {
	Status string `json:"status" jsonschema:"const=ready"`
}

// TxOperation is a TxPush, a TxPushOne or a TxAck.
type TxOperation any

// TxPushOne is a push in a transaction.
//
// A push of one message.
type TxPushOne struct {
	Type string `json:"type" jsonschema:"const=push"`
	PushItem
}

// TxAck is an ack in a transaction.
type TxAck struct {
	Type string `json:"type" jsonschema:"const=ack"`
	api.Ack
}

// TxCommitted is the response of a transaction that has succeeded.
type TxCommitted struct {
	Success bool `json:"success" jsonschema:"const=true"`
	// The results of the messages and acks in request order, then of the key-value operations, then of the timers.
	Results []TxResult `json:"results"`
}

// TxResult has the fields of every kind of result in a transaction.
type TxResult struct {
	Push  api.PushResult `json:",inline"`
	KV    KvOutcome      `json:",inline"`
	Timer TimerOutcome   `json:",inline"`

	Index   int    `json:"index" jsonschema:"minimum=0"`
	Type    string `json:"type" jsonschema:"enum=push,enum=ack,enum=kv,enum=timer"`
	Success bool   `json:"success,omitempty" jsonschema:"const=true"`
	// As in the result of a push or a timer operation.
	Warning string `json:"warning,omitempty" jsonschema:"enum=dedup_off,enum=duplicate"`
	// True if the id appeared earlier in this transaction. The message is stored once.
	Duplicate           bool   `json:"duplicate,omitempty" jsonschema:"const=true"`
	TransactionID       string `json:"transactionId,omitempty" jsonschema:"ref=Id"`
	TransactionIDBase64 []byte `json:"transactionIdBase64,omitempty"`
	Status              string `json:"status,omitempty"`
	Key                 string `json:"key,omitempty"`
}

// HeaderIn is a header in a request.
type HeaderIn struct {
	api.Header
	Value       any    `json:"value,omitempty" jsonschema:"types=string;integer;null"`
	ValueBase64 []byte `json:"valueBase64,omitempty" jsonschema:"null"`
}
