package openapi

// pathParams describes the variables of a path, unless its operation does.
var pathParams = []param{
	inPath("user", "", "The user name, percent-encoded as one path segment."),
	inPath("message", "", "The transactionId of the message.").named("message"),
	inPath("queue", "ref=Name", "The queue name, percent-encoded as one path segment.").named("queue"),
	inPath("group", "ref=Group", "The group name, percent-encoded as one path segment.").named("group"),
	inPath("id", "", "The transactionId, percent-encoded."),
	inPath("ns", "ref=Name", "The namespace, percent-encoded as one path segment.").named("kvNs"),
	inPath("key", "ref=KvKey", "The key. It takes the rest of the path and may contain slashes.").named("kvKey"),
	inPath("lease", "", ""),
	inPath("partition", "ref=Name", "The partition name, percent-encoded as one path segment.").named("partition"),
	inPath("timerKey", "ref=KvKey", "The timer key. It takes the rest of the path and may contain slashes.").named("timerKey"),
}

// The parameters that several operations have.
var (
	fromPartition    = query("fromPartition", 0, "minimum=0,maximum=2147483647,default=0", "The number of the partition to start at.")
	dlqQueue         = query("queue", "", "ref=Name", "").required().named("dlqQueue")
	filterPartition  = query("partition", "", "ref=Name", "Filter by partition name.").named("filterPartition")
	dlqGroup         = query("consumerGroup", "", "", "Filter by consumer group.").named("dlqGroup")
	filterError      = query("error", "", "ref=FilterError", "").named("filterError")
	filterFrom       = query("from", "", "ref=TimeIn", "Match jobs whose latest failure was at or after this time.").named("filterFrom")
	filterTo         = query("to", "", "ref=TimeIn", "Match jobs whose latest failure was before this time.").named("filterTo")
	messagePartition = inPath("partition", "", "The partitionId of the message.").named("messagePartition")
	groupSearch      = query("search", "", "", "Match groups whose name contains this text.")
	partitionLimit   = query("limit", 0, "minimum=1,maximum=10000,default=10000", "The maximum number of partitions.")
	deleteMetadata   = query("deleteMetadata", false, "default=true", "Also delete the group's subscriptions.").named("deleteMetadata")
	forceDelete      = query("force", false, "default=false", "Remove the group's Kafka consumers and end its leases, instead of returning 409.").named("forceDelete")
	groupOrDefault   = inPath("group", "", "The group, or __QUEUE_MODE__ for the default group.")
	jobGroup         = query("consumerGroup", "", "", "The group, if not the default group.")
	jobPartition     = query("partition", "", "ref=Name", "Needed if several partitions have the id, or if there are too many to search.")
	jobOffset        = query("offset", 0, "ref=Offset", "Needed if the id is unfinished more than once in its partition. Requires partition.")
	listSearch       = query("search", "", "", "Match names that contain this text.")
	listLimit        = query("limit", 0, "minimum=0,maximum=10000,default=10000", "")
	listOffset       = query("offset", 0, "minimum=0,maximum=2147483647,default=0", "")
	popNamespace     = query("namespace", "", "", "Pop only from queues with this label.").named("popNamespace")
	popTask          = query("task", "", "", "Pop only from queues with this label.").named("popTask")
	popBatch         = query("batch", 0, "minimum=1,maximum=10000,default=200", "The maximum number of messages across all partitions.").named("popBatch")
	popWait          = query("wait", false, "default=false", "Wait for a message if none is available.").named("popWait")
	popTimeout       = query("timeout", 0, "minimum=0,maximum=600000,default=30000,or=DurationText", "How long to wait, in milliseconds.").named("popTimeout")
	popGroup         = query("consumerGroup", "", "", "Each group has its own committed offsets. Omit it for the default group.").named("popGroup")
	popAutoAck       = query("autoAck", false, "default=false", "Acknowledge the messages on delivery, without a lease.").named("popAutoAck")
	popOrder         = query("order", "", "enum=partition,enum=key,enum=none", "Which messages run in sequence. With key or none, the workers of a group share each partition and lease single messages. The group's first pop from a queue decides, and by default follows the queue's option order. A later pop that asks for another order gets 409 group_kind_conflict.").named("popOrder")
	popOrdered       = query("ordered", false, "", "Another form of order: true is partition, and false is none.").named("popOrdered")
	popLease         = query("leaseSeconds", 0, "minimum=1,maximum=43200,or=DurationText", "The lease duration in seconds. Defaults to the queue's leaseTime.").named("popLease")
	popPartitions    = query("partitions", 0, "minimum=1,maximum=10000,default=1", "The maximum number of partitions to lease, capped at 256. With autopilot=true the default is 16.").named("popPartitions")
	popAutopilot     = query("autopilot", false, "default=false", "Let the broker choose batch and partitions if they are omitted, and report the values used. An unordered group then gets one message, unless autoAck is set.").named("popAutopilot")
	popFrames        = query("frames", false, "default=false", "Has no effect; the response is always JSON.").named("popFrames")
	popMode          = query("subscriptionMode", "", "enum=all,enum=new", "Where a new group starts: with all stored messages, or only with new ones.").named("popMode")
	popFrom          = query("subscriptionFrom", "", "ref=TimeIn", "Where a new group starts: now, or with the messages stored after a given time, which must not lie in the future.").named("popFrom")
	popConflation    = query("conflation", false, "const=false", "Not supported; must be false.").named("popConflation")
	popParams        = []param{
		popBatch, popWait, popTimeout, popGroup, popAutoAck, popOrder, popOrdered,
		popLease, popPartitions, popAutopilot, popFrames, popMode, popFrom, popConflation,
	}
)
