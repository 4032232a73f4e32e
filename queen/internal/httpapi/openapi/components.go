package openapi

import "queenmq/queen/api"

var info = object{
	"title":       "Queen",
	"version":     "", // the broker fills it in
	"summary":     "Queen's HTTP API: message queues with exact deduplication, stored in PostgreSQL.",
	"description": "Requests and responses are JSON. Responses carry an X-Request-Id header. An error has the fields error, code and requestId. Status 503 means that the client should retry the same request after Retry-After. Unknown fields and parameters are rejected. Read-only GET routes also accept HEAD.",
}

var (
	security        = []object{{}, {"basic": []string{}}, {"bearer": []string{}}, {"certificate": []string{}}}
	securitySchemes = object{
		"basic":       object{"type": "http", "scheme": "basic"},
		"bearer":      object{"type": "http", "scheme": "bearer", "description": "A JWT, or NAME:PASSWORD in base64."},
		"certificate": object{"type": "mutualTLS"},
	}
)

// messageChoices has the fields of a message that are alternatives.
var messageChoices = []string{"transactionId transactionIdBase64", "data dataBase64 tombstone", "key keyBase64"}

// onlyPopped has the fields of a message that only a pop sets.
const onlyPopped = "deliveryCount expiredLeases"

// components has the named schemas. Users generate clients from them, so keep their names. A struct
// that is not listed here is described in place.
var components = map[string]any{
	"AclOperation": value{"", "enum=all,enum=read,enum=write,enum=create,enum=delete,enum=alter,enum=describe,enum=cluster-action,enum=describe-configs,enum=alter-configs,enum=idempotent-write,enum=create-tokens,enum=describe-tokens,enum=two-phase-commit", ""},
	"Base64":       raw(`{"type": "string", "contentEncoding": "base64"}`),
	"DryRun":       value{false, "", "Change nothing. The response counts what matches, and its next is a cursor that covers only that."},
	"DurationText": value{"", "", "A duration with a unit, such as 500ms, 1h30m or 7d. It must be a multiple of the field's own unit."},
	"FilterError":  value{"", "minLength=1,maxLength=4096", "Match jobs whose error contains this text, in the same case."},
	"FilterFrom":   value{"", "ref=TimeIn", "Match jobs whose latest failure was at or after this time."},
	"FilterTo":     value{"", "ref=TimeIn", "Match jobs whose latest failure was before this time."},
	"Group":        value{"", "minLength=1,maxLength=249", ""},
	"Headers": view{
		of:         value{[]api.Header{}, "minItems=1,null", "Message headers in their original order, including repeated names and null values. Null if there are none."},
		exactlyOne: []string{"key keyBase64", "value valueBase64"},
	},
	"HeadersIn": explained{
		"Message headers: an object with string, integer or null values, or an array of key-value pairs. The array form also takes binary data.",
		oneOf{raw(`{"type": "null"}`), value{of: map[string]string{}, tag: "types=string;integer;null"}, view{of: []HeaderIn{}, exactlyOne: []string{"key keyBase64"}}},
	},
	"Id":             value{"", "minLength=1,maxLength=65535", "A transactionId: text of 1 to 65,535 bytes. An id that is not UTF-8 uses the corresponding base64 field."},
	"IntegerId":      value{0, "", "An integer of any size, without a fraction or an exponent. It stands for its decimal text."},
	"JobState":       value{"", "enum=waiting,enum=running,enum=retrying,enum=held,enum=finished,enum=dead", ""},
	"KvKey":          value{"", "minLength=1,maxLength=1024", "1 to 1,024 bytes of UTF-8 without control characters."},
	"Label":          value{"", "ref=Name,null", "Null if the label is not set."},
	"Matched":        value{0, "minimum=0", "What the action would cover. Only in the response to a dry run."},
	"MessageStatus":  value{"", "enum=pending,enum=processing,enum=completed", "The state of the message in the group: waiting, leased or acknowledged."},
	"MissingQueues":  value{[]string{}, "minItems=1,items=Name", "The queues that the pop names and that do not exist."},
	"Name":           value{"", "minLength=1,maxLength=249", "1 to 249 bytes of UTF-8 without control characters."},
	"Offset":         value{0, "minimum=0,maximum=9223372036854775807", ""},
	"PartitionId":    value{"", "minLength=1", "An opaque partition identifier. Send it back unchanged."},
	"PopAckResults":  value{[]api.AckResult{}, "", "One result per acknowledgment of the request, in order."},
	"PopQueue":       oneOf{ref("Name"), api.PopQueue{}},
	"ResourceType":   value{"", "enum=topic,enum=group,enum=cluster,enum=transactional-id,enum=delegation-token,enum=user", ""},
	"SizeText":       value{"", "", "A size with a unit, such as 64KiB (powers of 1024) or 1GB (powers of 1000)."},
	"Time":           value{"", "format=date-time", ""},
	"TimeIn":         value{"", "types=string;integer", "RFC 3339, a date, a timestamp as psql prints it, epoch milliseconds, now, or a signed duration such as -1h. The default zone is UTC."},
	"TopicConfigsIn": value{map[string]string{}, "types=string;number;boolean;null", "Kafka topic configs by name. Durations and sizes may have units. Null selects the default."},
	"Uuid":           value{"", "format=uuid", ""},
	"WindowFrom":     value{"", "enum=default,enum=configured,enum=kafka", "The origin of the deduplication window: the default, a configure request, or the Kafka client that created the topic."},

	"AccessChanged":     api.Success{},
	"Ack":               view{of: api.Ack{}, exactlyOne: []string{"transactionId transactionIdBase64"}},
	"AckOutcome":        view{of: api.AckResult{}, exactlyOne: []string{"transactionId transactionIdBase64"}},
	"Acl":               api.ACL{},
	"Acls":              api.ACLList{},
	"BrowsedMessage":    view{of: api.BrowsedMessage{}, without: onlyPopped, exactlyOne: messageChoices},
	"DeadLetter":        view{of: api.DeadLetter{}, without: onlyPopped, optional: "id traceId createdAt headers"},
	"Deletion":          api.Deletion{},
	"EndedJob":          EndedJob{},
	"Error":             Error{},
	"Fetched":           Fetched{},
	"FetchedRecord":     view{of: FetchedRecord{}, exactlyOne: []string{"transactionId transactionIdBase64", "payload payloadBase64 tombstone", "key keyBase64"}},
	"FoundMessage":      view{of: api.Message{}, without: onlyPopped},
	"GroupConfigs":      api.GroupConfigs{},
	"GroupConversion":   GroupConversion{},
	"GroupLag":          api.GroupLag{},
	"GroupMember":       api.GroupMember{},
	"GroupPause":        api.GroupPause{},
	"GroupPositions":    api.Group{},
	"IdMatch":           api.IDMatch{},
	"Job":               api.Job{},
	"JobChange":         api.JobChange{},
	"JobList":           api.JobList{},
	"JobsChanged":       api.JobsChanged{},
	"JobsRequest":       view{of: api.JobsRequest{}, without: "consumerGroup"},
	"KvOp":              KvOp{},
	"KvOutcome":         view{of: KvOutcome{}, exactlyOne: []string{"found applied rows"}},
	"KvRow":             KvRow{},
	"Message":           view{of: api.LeasedMessage{}, exactlyOne: messageChoices},
	"MirrorGroup":       api.MirrorGroupCopy{},
	"MirrorSource":      api.MirrorSource{},
	"MirrorTopic":       api.MirrorTopic{},
	"MirrorTopicState":  api.MirrorTopicState{},
	"MirrorTransaction": api.MirrorTransaction{},
	"NothingPopped":     NothingPopped{},
	"Overview":          Overview{},
	"PendingTimer":      api.PendingTimer{},
	"Popped":            Popped{},
	"PushItem":          view{of: PushItem{}, exactlyOne: []string{"payload data payloadBase64 dataBase64 tombstone"}},
	"PushOutcome":       view{of: api.PushResult{}, exactlyOne: []string{"transaction_id transaction_id_base64"}},
	"Queue":             api.Queue{},
	"QueueTotals":       api.QueueTotals{},
	"Quota":             api.Quota{},
	"QuotaChange":       QuotaChange{},
	"QuotaList":         api.QuotaList{},
	"Status":            api.BrokerStatus{},
	"TimerOp":           TimerOp{},
	"TimerOutcome":      TimerOutcome{},
	"TimerRepeat":       api.TimerRepeat{},
	"TopicConfigs":      api.TopicConfigs{},
	"TxAck":             view{of: TxAck{}, without: "delayMs receipt result", optional: "leaseId"},
	"TxCommitted": view{
		of:       TxCommitted{},
		optional: "results.message_id results.queueName results.offset results.op results.ns results.ok results.queue results.timerKey results.deliverAt",
	},
	"TxPush":       TxPush{},
	"TxPushOne":    TxPushOne{},
	"TxRolledBack": TxRolledBack{},
}
