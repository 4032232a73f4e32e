package api

import "encoding/json"

// Message is a stored message. Bytes that are not UTF-8, and values that are not JSON, are in the
// fields whose names end in Base64.
//
// Message and the types that contain it are for decoding. The server writes them by hand, because
// encoding/json would remove the white space from Data.
type Message struct {
	ID                  string          `json:"id"`
	TransactionID       *string         `json:"transactionId"`
	TransactionIDBase64 []byte          `json:"transactionIdBase64,omitempty"`
	TraceID             *string         `json:"traceId"`
	Data                json.RawMessage `json:"data,omitempty"` // exactly as it was pushed
	DataBase64          []byte          `json:"dataBase64,omitzero"`
	Tombstone           bool            `json:"tombstone,omitempty"`
	Offset              int64           `json:"offset"`
	CreatedAt           Time            `json:"createdAt"`
	Queue               string          `json:"queue"`
	Partition           string          `json:"partition"`
	PartitionID         int64           `json:"partitionId,string"`
	Key                 *string         `json:"key"`
	KeyBase64           []byte          `json:"keyBase64,omitempty"`
	Headers             []Header        `json:"headers"`
	DeliveryCount       int             `json:"deliveryCount,omitempty"`
	// ExpiredLeases is how many leases on a popped message have expired in a row.
	ExpiredLeases int `json:"expiredLeases,omitempty"`
}

// Header is a message header. Keys can repeat, and a value can be null.
type Header struct {
	Key         string  `json:"key"`
	KeyBase64   []byte  `json:"keyBase64,omitempty"`
	Value       *string `json:"value"`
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
	Messages []BrowsedMessage `json:"messages"`
	Next     *MessageCursor   `json:"next"`
}

// BrowsedMessage is a message with its status for one group.
type BrowsedMessage struct {
	Message
	Status string `json:"status"` // pending, processing or completed
}

// MessageCursor holds the query parameters of the next MessagePage.
type MessageCursor struct {
	FromPartition int   `json:"fromPartition"`
	FromOffset    int64 `json:"fromOffset"`
	Skip          int64 `json:"offset"` // matching messages that are still to be skipped
}

// IDSearch is the response of GET /resources/queues/{queue}/ids.
type IDSearch struct {
	Stored   bool      `json:"stored"`   // at least one match is still in the log
	Complete bool      `json:"complete"` // every stored message was searched, and every copy is listed
	Matches  []IDMatch `json:"matches"`
	// Partition is set if only that partition was searched. Stored and Complete then refer to it.
	Partition string `json:"partition,omitempty"`
	// TimedOut means that some partitions were not searched at all, so the ID may still be deduplicated.
	TimedOut bool `json:"timedOut,omitempty"`
	// Rejection says why the queue has rejected a message with the ID that was pushed from SQL, or that a timer has.
	Rejection string `json:"rejection,omitempty"`
}

// IDMatch is a message that has the requested transaction id.
type IDMatch struct {
	Partition         string `json:"partition"`
	PartitionID       int64  `json:"partitionId,string"`
	Offset            int64  `json:"offset"`
	CreatedAt         Time   `json:"createdAt"`
	Stored            bool   `json:"stored"`
	MessageID         string `json:"id,omitempty"`
	DeduplicatedUntil *Time  `json:"deduplicatedUntil"`
	// AllPartitions means that the ID is deduplicated in the whole queue, and not only in this partition.
	AllPartitions bool `json:"allPartitions,omitempty"`
	// InTransaction means that the message's Kafka transaction may still commit or abort. Stored is then false.
	InTransaction bool `json:"inTransaction,omitempty"`
}
