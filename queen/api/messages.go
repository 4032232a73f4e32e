package api

import "encoding/json"

// Message is a stored message. Bytes that are not UTF-8, and values that are not JSON, are in the
// fields whose names end in Base64.
// Message and the types that contain it are for decoding. The server writes them by hand, because
// encoding/json would remove the white space from Data.
type Message struct {
	ID                  string  `json:"id" jsonschema:"ref=Uuid"`
	TransactionID       *string `json:"transactionId" jsonschema:"optional,ref=Id,notnull"`
	TransactionIDBase64 []byte  `json:"transactionIdBase64,omitempty"`
	TraceID             *string `json:"traceId"`
	// The payload exactly as pushed, if it is valid JSON.
	Data        json.RawMessage `json:"data,omitempty"`
	DataBase64  []byte          `json:"dataBase64,omitzero"`
	Tombstone   bool            `json:"tombstone,omitempty" jsonschema:"const=true"`
	Offset      int64           `json:"offset" jsonschema:"ref=Offset"`
	CreatedAt   Time            `json:"createdAt"`
	Queue       string          `json:"queue" jsonschema:"ref=Name"`
	Partition   string          `json:"partition" jsonschema:"ref=Name"`
	PartitionID int64           `json:"partitionId,string" jsonschema:"ref=PartitionId"`
	Key         *string         `json:"key" jsonschema:"optional"`
	KeyBase64   []byte          `json:"keyBase64,omitempty"`
	Headers     []Header        `json:"headers" jsonschema:"ref=Headers"`
	// How often the group has received this message, including this delivery. A seek resets it.
	DeliveryCount int `json:"deliveryCount,omitempty" jsonschema:"minimum=1"`
	// How many leases on this message have expired in a row, as when it crashes its workers. Omitted if none has.
	ExpiredLeases int `json:"expiredLeases,omitempty" jsonschema:"minimum=1"`
}

// Header is a message header. Keys can repeat, and a value can be null.
type Header struct {
	Key         string  `json:"key" jsonschema:"optional"`
	KeyBase64   []byte  `json:"keyBase64,omitempty"`
	Value       *string `json:"value" jsonschema:"optional"`
	ValueBase64 []byte  `json:"valueBase64,omitempty"`
}

// TextOrBytes returns the value of a field that has a text form and a base64 form.
func TextOrBytes(text *string, binary []byte) []byte {
	if text != nil {
		return []byte(*text)
	}
	return binary
}

// HeaderValue returns the value of the last header with a name, or nil.
func HeaderValue(headers []Header, name string) (value []byte) {
	for _, h := range headers {
		if h.Key == name {
			value = TextOrBytes(h.Value, h.ValueBase64)
		}
	}
	return value
}

// MessagePage is the response of GET /messages.
type MessagePage struct {
	Messages []BrowsedMessage `json:"messages" jsonschema:"maxItems=1000"`
	// The query parameters to change for the next page. Null on the last page.
	Next *MessageCursor `json:"next"`
}

// BrowsedMessage is a message with its status for one group.
type BrowsedMessage struct {
	Message
	// One of pending, processing and completed.
	Status string `json:"status" jsonschema:"ref=MessageStatus"`
}

// MessageCursor holds the query parameters of the next MessagePage.
type MessageCursor struct {
	FromPartition int   `json:"fromPartition" jsonschema:"minimum=0"`
	FromOffset    int64 `json:"fromOffset" jsonschema:"ref=Offset"`
	// The matching messages that are still to be skipped.
	Skip int64 `json:"offset" jsonschema:"minimum=0"`
}

// IDSearch is the response of GET /resources/queues/{queue}/ids.
type IDSearch struct {
	// Whether a message with this id was found.
	Stored bool `json:"stored"`
	// False if some messages were not searched, or some copies are not listed.
	Complete bool `json:"complete"`
	// Up to 100 copies, by partition. The first of a partition is the one that a push is compared with. The others follow,
	// newest first.
	Matches []IDMatch `json:"matches"`
	// Present if only this partition was searched. The fields stored and complete then refer to it.
	Partition string `json:"partition,omitempty"`
	// Present if there was no time to search all partitions. The ID may then still be deduplicated; name its partition.
	TimedOut bool `json:"timedOut,omitempty" jsonschema:"const=true"`
	// Why the queue has rejected a message with this id that was pushed from SQL, or that a timer has, and what to do.
	Rejection string `json:"rejection,omitempty"`
}

// IDMatch is a message that has the requested transaction id.
type IDMatch struct {
	Partition   string `json:"partition" jsonschema:"ref=Name"`
	PartitionID int64  `json:"partitionId,string" jsonschema:"ref=PartitionId"`
	Offset      int64  `json:"offset" jsonschema:"ref=Offset"`
	CreatedAt   Time   `json:"createdAt"`
	// False if the id is known but its message was deleted.
	Stored    bool   `json:"stored"`
	MessageID string `json:"id,omitempty" jsonschema:"ref=Uuid"`
	// Null if a push would store the id again.
	DeduplicatedUntil *Time `json:"deduplicatedUntil"`
	// Present if the id is deduplicated in the whole queue, and not only in this partition.
	AllPartitions bool `json:"allPartitions,omitempty" jsonschema:"const=true"`
	// Present if the message's Kafka transaction may still commit or abort. The field stored is then false.
	InTransaction bool `json:"inTransaction,omitempty" jsonschema:"const=true"`
}
