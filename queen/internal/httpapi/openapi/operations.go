package openapi

import (
	"net/http"

	"queenmq/queen/api"
)

// subjects describes each route of httpapi's route table.
var subjects = []subject{
	{"access", "Users and ACLs, shared with the Kafka API.", []operation{
		{
			route: "GET /api/v1/users", id: "listUsers", summary: "List users.",
			response: body{of: api.UserList{}, about: "All users, by name."},
		},
		{
			route: "POST /api/v1/users", id: "createUser", summary: "Create a user.",
			request: body{of: view{of: api.UserRequest{}, without: "disabled", required: "name"}},
			status:  http.StatusCreated, response: body{of: api.Success{}, about: "The user was created."},
		},
		{
			route: "PATCH /api/v1/users/{user}", id: "updateUser", summary: "Change a user's password or superuser flag, or disable or enable it.",
			request:  body{of: view{of: api.UserRequest{}, without: "name"}},
			response: body{of: api.Success{}, about: "The user was changed."},
		},
		{
			route: "DELETE /api/v1/users/{user}", id: "deleteUser", summary: "Delete a user and its ACLs.",
			response: body{of: api.Success{}, about: "The user was deleted."},
		},
		{
			route: "GET /api/v1/acls", id: "listAcls", summary: "List ACLs.",
			params: []param{
				query("principal", "", "", "Only ACLs of exactly this principal."),
				query("resourceType", "", "ref=ResourceType", "Only ACLs of this resource type."),
				query("resourceName", "", "", "Only ACLs that apply to this name, including prefixes and wildcards."),
			},
			response: body{of: api.ACLList{}, about: "The matching ACLs."},
		},
		{
			route: "POST /api/v1/acls", id: "createAcls", summary: "Create ACLs atomically.",
			request: body{of: api.ACLList{}},
			status:  http.StatusCreated, response: body{of: api.ACLsCreated{}, about: "All of the ACLs exist."},
		},
		{
			route: "POST /api/v1/acls/delete", id: "deleteAcls", summary: "Delete ACLs atomically.",
			request: body{of: api.ACLList{}}, response: body{of: api.ACLList{}, about: "The ACLs that existed and were deleted."},
		},
		{
			route: "GET /api/v1/acls/check", id: "checkAcl", summary: "Test whether a user may perform an operation.",
			params: []param{
				query("user", "", "", "The user name. Required without roles."),
				query("roles", "", "", "Roles of a token, separated by commas."),
				query("host", "", "", "The client's IP address. Without it, ACLs for one host do not match."),
				query("operation", "", "ref=AclOperation", "The operation.").required(),
				query("resourceType", "", "ref=ResourceType", "The resource type.").required(),
				query("resourceName", "", "", "Required except for the cluster."),
			},
			response: body{of: api.Decision{}, about: "The decision, with the ACL that made it."},
		},
		{
			route: "GET /api/v1/quotas", id: "listQuotas", summary: "List the client quotas.",
			about:    "Ordered by user and client id.",
			response: body{of: api.QuotaList{}, about: "All quotas."},
		},
		{
			route: "POST /api/v1/quotas", id: "alterQuotas", summary: "Set or remove client quotas.",
			about:    "Applies all changes or none. Omitted limits keep their values.",
			request:  body{of: QuotasRequest{}},
			response: body{of: api.QuotaList{}, about: "The quotas that the entities of the request have after the change."},
		},
	}},
	{"messages", "Inspect stored messages without consuming them.", []operation{
		{
			route: "GET /api/v1/messages", id: "browse", summary: "Browse a queue's messages in partition and offset order.",
			about: "Takes no lease and commits no offset. A page may hold fewer messages than limit if they are large or if few match.",
			params: []param{
				query("queue", "", "ref=Name", "The queue to browse."),
				query("partition", "", "ref=Name", ""),
				query("consumerGroup", "", "ref=Group", "The group for which status is reported. Omit it for the default group."),
				query("status", "", "ref=MessageStatus", ""),
				query("from", "", "ref=TimeIn", "Start at the first message with this timestamp or a later one."),
				fromPartition,
				query("fromOffset", 0, "ref=Offset", "The offset to start at, in the partition given by partition or fromPartition."),
				query("offset", 0, "minimum=0,default=0", "The number of matching messages to skip."),
				query("limit", 0, "minimum=1,maximum=1000,default=50", ""),
			},
			response: body{of: api.MessagePage{}},
		},
		{
			route: "GET /api/v1/resources/queues/{queue}/ids", id: "findId", summary: "Find a transaction id: whether it is stored, where, and until when it is deduplicated.",
			about: "Searches the deduplication index and, without a match there, up to 64 MiB of older messages. An unknown id is not an error.",
			params: []param{
				query("transactionId", "", "", "The id to find."),
				query("transactionIdBase64", []byte{}, "", "The id to find, if it is not text."),
				query("partition", "", "ref=Name", "Search only this partition."),
			},
			response: body{of: api.IDSearch{}},
		},
	}},
	{"dead letters", "Messages that a consumer group failed to process. Retention does not delete them.", []operation{
		{
			route: "GET /api/v1/dlq", id: "listDeadLetters", summary: "List a queue's dead letters, oldest first.",
			params: []param{
				dlqQueue,
				filterPartition,
				dlqGroup,
				filterError,
				filterFrom,
				filterTo,
				query("limit", 0, "minimum=1,maximum=1000,default=100", "The maximum page size. A page of large messages may be shorter."),
				query("offset", 0, "minimum=0,default=0", "The number of dead letters to skip."),
			},
			response: body{of: api.DeadLetterList{}, about: "One page of dead letters and the total count."},
		},
		{
			route: "DELETE /api/v1/dlq", id: "purgeDeadLetters", summary: "Delete the matching dead letters.",
			params: []param{
				dlqQueue,
				filterPartition,
				dlqGroup,
				filterError,
				filterFrom,
				filterTo,
				query("id", 0, "minimum=1", "Delete only the dead letter with this id."),
				query("dryRun", false, "ref=DryRun", ""),
				query("cursor", "", "minLength=1", "The value of next in the previous response, with the same filter. The request then deletes up to 1,000 dead letters, and none that is newer than the dry run."),
			},
			response: deadPurged,
		},
		{
			route: "POST /api/v1/dlq/replay", id: "replayDeadLetters", summary: "Return dead letters to the groups that failed them, under their own ids.",
			request: body{of: ReplayRequest{}}, response: deadReplayed,
		},
		{
			route: "GET /api/v1/messages/{partition}/{message}", id: "getMessage", summary: "Get a dead letter, or a message whose transactionId is still tracked.",
			params:   []param{messagePartition},
			response: body{of: anyOf{api.Message{}, api.DeadLetter{}}, about: "The message."},
		},
		{
			route: "DELETE /api/v1/messages/{partition}/{message}", id: "deleteMessage", summary: "Delete a message's dead letters. Returns 409 if it has none.",
			params:   []param{messagePartition},
			response: deadPurged,
		},
		{
			route: "POST /api/v1/messages/{partition}/{message}/retry", id: "retryMessage", summary: "Replay a message's dead letters. Returns 409 if it has none.",
			params:  []param{messagePartition},
			request: body{of: RetryRequest{}, optional: true}, response: deadReplayed,
		},
	}},
	{"fetch", "Read messages by offset, without a lease or a consumer group.", []operation{
		{
			route: "POST /api/v1/partitions/changed", id: "changedPartitions", summary: "List the partitions written to at or after a given time.",
			request: body{of: ChangesRequest{}}, response: body{of: Changes{}, about: "One result per entry, in request order."},
		},
		{
			route: "POST /api/v1/fetch", id: "fetch", summary: "Read messages by offset.",
			request: body{of: FetchRequest{}}, response: body{of: FetchResponse{}, about: "One result per entry, in request order."},
		},
	}},
	{"groups", "Inspect, seek and delete consumer groups. Consumers that name no group belong to the default group, which is written __QUEUE_MODE__.", []operation{
		{
			route: "GET /api/v1/consumer-groups/{group}/configs", id: "getGroupConfigs", summary: "Get the configs of a KIP-848 or share group.",
			about:    "Includes the configs that have their default. The group need not exist.",
			response: body{of: api.GroupConfigs{}, about: "The configs."},
		},
		{
			route: "POST /api/v1/consumer-groups/{group}/configs", id: "alterGroupConfigs", summary: "Change the configs of a KIP-848 or share group.",
			about:   "Applies all changes or none. Omitted configs keep their values. The group need not exist.",
			request: body{of: GroupConfigsRequest{}}, response: body{of: api.GroupConfigs{}, about: "The configs after the change."},
		},
		{
			route: "GET /api/v1/consumer-groups/{group}/members", id: "getGroupMembers", summary: "Get a group's state and its Kafka members.",
			about:    "Any broker asks the group's coordinator, and returns 503 if it cannot. A group with offsets but no Kafka members is Empty. A group with neither is 404.",
			response: body{of: api.GroupMembers{}, about: "The group."},
		},
		{
			route: "GET /api/v1/consumer-groups", id: "listGroups", summary: "List consumer groups, one row per group and queue.",
			about: "Lists groups that have a committed offset or a subscription. A Kafka group that has not committed is visible only through the Kafka API. If counting is slow, the previous result is returned, and the Age header gives its age in seconds.",
			params: []param{
				groupSearch,
				query("limit", 0, "minimum=0,maximum=10000,default=10000", "The maximum number of rows. If the page is full, there may be more."),
				query("offset", 0, "minimum=0,maximum=2147483647,default=0", "The number of rows to skip."),
			},
			response: body{of: []api.GroupLag{}},
		},
		{
			route: "GET /api/v1/consumer-groups/lagging", id: "laggingGroups", summary: "List partitions in which a group lags, longest lag first.",
			about: "In a full list, each group's oldest partition in each queue has priority. If the query is slow, the previous result is returned, and the Age header gives its age in seconds.",
			params: []param{
				query("minLagSeconds", 0, "minimum=0,maximum=2147483647,default=60,or=DurationText", "The minimum age of the oldest unconsumed message, in seconds. Delivery and retry delays do not count."),
			},
			response: body{of: value{of: []api.LaggingPartition{}, tag: "maxItems=10000"}},
		},
		{
			route: "GET /api/v1/consumer-groups/{group}", id: "describeGroup", summary: "Get a group's offset and lag in each partition.",
			about: "Ordered by queue and partition number. next gives the start of the next page, or null on the last. Totals cover this page only.",
			params: []param{
				query("queue", "", "ref=Name", "Show only this queue, including partitions where the group has no committed offset."),
				query("fromQueue", "", "ref=Name", "Start at this queue, or at the next one in name order."),
				query("fromPartition", 0, "minimum=0,maximum=2147483647,default=0", "Start at this partition number in the first queue."),
				partitionLimit,
			},
			response: body{of: api.Group{}},
		},
		{
			route: "DELETE /api/v1/consumer-groups/{group}", id: "deleteGroup", summary: "Delete a group's committed offsets in all queues.",
			about:    "Returns 409 while the group has a Kafka member, a lease or a locked record, unless forced. The default group is deleted only from the queues that the client may read.",
			params:   []param{deleteMetadata, forceDelete},
			response: body{of: view{of: api.GroupDeleted{}, without: "queue"}},
		},
		{
			route: "DELETE /api/v1/consumer-groups/{group}/queues/{queue}", id: "deleteGroupFromQueue", summary: "Delete a group's committed offsets in one queue.",
			about:    "Returns 409 while a consumer of the group reads this queue, unless forced.",
			params:   []param{deleteMetadata, forceDelete},
			response: body{of: view{of: api.GroupDeleted{}, required: "queue"}},
		},
		{
			route: "POST /api/v1/consumer-groups/{group}/subscription", id: "setSubscription", summary: "Set where a group starts in partitions without a committed offset.",
			about:   "Committed offsets do not change. Use seek to move them.",
			request: body{of: SubscriptionRequest{}}, response: body{of: api.Subscription{}},
		},
		{
			route: "POST /api/v1/consumer-groups/{group}/queues/{queue}/seek", id: "seekGroup", summary: "Move a group's committed offsets forward or back.",
			about:   "Revokes the leases in the affected partitions. Partitions created later are read from their start. The group's Kafka consumers rejoin it and continue at its committed offsets.",
			request: body{of: api.SeekRequest{}}, response: body{of: api.SeekResult{}},
		},
		{
			route: "POST /api/v1/consumer-groups/{group}/queues/{queue}/pause", id: "pauseGroup", summary: "Pause an HTTP group or share group in a queue.",
			about:   "Its pops and share fetches return nothing, at every broker. Its leases continue.",
			params:  []param{groupOrDefault},
			request: body{of: struct{}{}, optional: true}, response: body{of: api.GroupPause{}},
		},
		{
			route: "POST /api/v1/consumer-groups/{group}/queues/{queue}/resume", id: "resumeGroup", summary: "Resume a paused group.",
			about:   "Waiting consumers get messages again within about a second.",
			params:  []param{groupOrDefault},
			request: body{of: struct{}{}, optional: true}, response: body{of: api.GroupPause{}},
		},
		{
			route: "POST /api/v1/consumer-groups/{group}/queues/{queue}/convert", id: "convertGroup", summary: "Give an HTTP group or a share group its queue's order, and keep its position.",
			about:   "It fails with group_not_empty while a job is leased. Repeat the request with pause until it succeeds.",
			params:  []param{groupOrDefault},
			request: body{of: ConvertRequest{}, optional: true}, response: body{of: GroupConversion{}},
		},
	}},
	{"health", "Health checks and metrics. Query parameters are ignored.", []operation{
		{
			route: "GET /health", id: "health", summary: "Check readiness and get the version.",
			response: body{of: Health{}, about: "The broker accepts writes."},
		},
		{
			route: "GET /livez", id: "livez", summary: "Check that the process responds, without querying the database.",
			response: body{of: Liveness{}, about: "The process is alive."},
		},
		{
			route: "GET /readyz", id: "readyz", summary: "Check that the broker accepts writes.",
			about:    "The broker stays ready when PostgreSQL's disk is full. Pushes then fail with storage_full on every broker, while reads and deletions still work.",
			response: body{of: Readiness{}, about: "The broker accepts writes."},
		},
		{
			route: "GET /status", id: "status", summary: "Get this broker's identity and the list of brokers.",
			response: body{of: api.BrokerStatus{}, about: "The status, served from memory."},
		},
		{
			route: "GET /metrics/prometheus", id: "metrics", summary: "Get metrics in the Prometheus text format.",
			response: body{of: "", mediaType: "text/plain", about: "All metrics of this broker."},
		},
		{
			route: "GET /metrics", id: "metricsShort", summary: "Alias of /metrics/prometheus.",
			response: body{of: "", mediaType: "text/plain", about: "All metrics of this broker."},
		},
		{
			route: "GET /api/v1/openapi.json", id: "openapi", summary: "Get the OpenAPI document.",
			response: body{of: raw(`{"type": "object", "required": ["openapi", "info", "paths", "components"]}`), about: "An OpenAPI 3.1 document."},
		},
	}},
	{"jobs", "See, retry and cancel single messages as one group sees them.", []operation{
		{
			route: "GET /api/v1/jobs/{queue}", id: "listJobs", summary: "List a group's retrying, running, held or waiting jobs.",
			about: "They are ordered by partition and offset. The cost does not depend on the backlog. A page can be short or empty without being the last. Waiting jobs can be filtered only by partition.",
			params: []param{
				jobGroup,
				query("state", "", "enum=retrying,enum=running,enum=held,enum=waiting,default=retrying", ""),
				filterPartition,
				filterError,
				filterFrom,
				filterTo,
				query("limit", 0, "minimum=1,maximum=1000,default=100", ""),
				query("cursor", "", "", "The value of next in the previous page."),
			},
			response: body{of: api.JobList{}},
		},
		{
			route: "GET /api/v1/jobs/{queue}/{id}", id: "getJob", summary: "Show a job's state, attempts, last error, next run and result.",
			about: "An id that was stored more than once stands for its unfinished message, or else its latest.",
			params: []param{
				jobGroup,
				jobPartition,
				jobOffset,
				query("wait", "", "", "How long to wait until the job is finished or dead: milliseconds, or a duration such as 30s. At most 10 minutes. When the time is up or the broker shuts down, the response has the job's current state."),
			},
			response: body{of: api.Job{}},
		},
		{
			route: "POST /api/v1/jobs/{queue}/{id}/retry", id: "retryJob", summary: "End a job's retry delay, or replay its dead letter.",
			about:   "In any other state, nothing changes. A dead letter returns to this group alone, under its own id.",
			params:  []param{jobGroup, jobPartition, jobOffset},
			request: body{of: struct{}{}, optional: true}, response: body{of: api.JobChange{}},
		},
		{
			route: "POST /api/v1/jobs/{queue}/{id}/cancel", id: "cancelJob", summary: "Make a group skip a job.",
			about:   "A running job loses its lease, and the lease keeps its other messages. A job that is finished or dead does not change.",
			params:  []param{jobGroup, jobPartition, jobOffset},
			request: body{of: struct{}{}, optional: true}, response: body{of: api.JobChange{}},
		},
		{
			route: "POST /api/v1/consumer-groups/{group}/queues/{queue}/retry-jobs", id: "retryJobs", summary: "Retry a group's jobs that match a filter.",
			about:   "A request changes up to 250 jobs, or replays up to 1,000 dead ones. Follow the cursor to take each job that matched at the first request once. A request with a cursor is safe to repeat, so begin with a dry run.",
			params:  []param{groupOrDefault},
			request: body{of: api.JobsRequest{}, optional: true}, response: body{of: api.JobsChanged{}},
		},
		{
			route: "POST /api/v1/consumer-groups/{group}/queues/{queue}/cancel-jobs", id: "cancelJobs", summary: "Cancel a group's jobs that match a filter.",
			about:   "A request changes up to 250 jobs. Follow the cursor to take each job that matched at the first request once. A request with a cursor is safe to repeat, so begin with a dry run.",
			params:  []param{groupOrDefault},
			request: body{of: api.JobsRequest{}, optional: true}, response: body{of: api.JobsChanged{}},
		},
		{
			route: "POST /api/v1/consumer-groups/{group}/queues/{queue}/retry-held", id: "retryHeldJobs", summary: "The same as retry-jobs with the state held.",
			about:   "Any other state in the body is refused.",
			params:  []param{groupOrDefault},
			request: body{of: api.JobsRequest{}, optional: true}, response: body{of: api.JobsChanged{}},
		},
		{
			route: "POST /api/v1/consumer-groups/{group}/queues/{queue}/cancel-held", id: "cancelHeldJobs", summary: "The same as cancel-jobs with the state held.",
			about:   "Any other state in the body is refused.",
			params:  []param{groupOrDefault},
			request: body{of: api.JobsRequest{}, optional: true}, response: body{of: api.JobsChanged{}},
		},
	}},
	{"kv", "A key-value store with versions, expiry and run-once markers.", []operation{
		{
			route: "POST /api/v1/kv", id: "kv", summary: "Apply key-value operations atomically, in order.",
			about:   "Takes up to 256 operations. A failed condition is reported in the operation's result and is not an error. If a required operation fails, all are rolled back and success is false.",
			request: body{of: oneOf{KvRequest{}, []KvOp{}}}, response: body{of: KvResponse{}, about: "The result of the request."},
		},
		{
			route: "GET /api/v1/kv/{ns}/{key}", id: "getKey", summary: "Get one key.",
			about:    "found is false if the key does not exist or has expired.",
			response: kvOne,
		},
		{
			route: "PUT /api/v1/kv/{ns}/{key}", id: "putKey", summary: "Set one key.",
			request: body{of: view{
				of: KvOp{}, without: "op ns key keys prefix after limit keysOnly required delta min max",
				required: "value", exactlyOne: []string{"ttlSeconds forever"},
			}},
			response: kvOne,
		},
		{
			route: "POST /api/v1/kv/{ns}/{key}", id: "operateKey", summary: "Apply one operation, such as incr or once, to a key.",
			request: body{of: view{of: KvOp{}, without: "ns key keys prefix after limit keysOnly required"}}, response: kvOne,
		},
		{
			route: "DELETE /api/v1/kv/{ns}/{key}", id: "deleteKey", summary: "Delete one key.",
			params:   []param{query("expect", 0, "minimum=0", "The version that the key must have.")},
			response: kvOne,
		},
	}},
	{"mirror", "Copying topics and offsets from Kafka. The command queen mirror uses these routes.", []operation{
		{
			route: "GET /api/v1/mirror", id: "mirrorStatus", summary: "List the topics and groups that are or were mirrored.",
			response: body{of: api.MirrorStatus{}, about: "Both lists, by name."},
		},
		{
			route: "GET /api/v1/mirror/topics/{queue}", id: "getMirror", summary: "Show a mirrored topic and its partitions.",
			about:    "A topic that was never mirrored is a 404.",
			response: body{of: api.MirrorTopicState{}, about: "The topic."},
		},
		{
			route: "POST /api/v1/mirror/topics/{queue}", id: "syncMirror", summary: "Create or update a mirrored topic.",
			about:   "Takes over an empty topic, adds partitions, and applies the configs that changed at the source. A topic with other data or another source is a 409 with the code mirror_conflict. A promoted topic is not changed.",
			request: body{of: api.MirrorSpec{}}, response: body{of: api.MirrorTopicState{}, about: "The topic."},
		},
		{
			route: "GET /api/v1/mirror/topics/{queue}/batches", id: "mirrorBatches", summary: "Read copied record batches, to compare them with the source.",
			about:    "A promoted topic is a 409 with the code mirror_conflict.",
			params:   []param{query("partition", 0, "minimum=0,default=0", ""), query("offset", 0, "minimum=0,default=0", "")},
			response: body{of: api.MirrorBatches{}, about: "Up to 512 KiB, but at least one batch. An offset outside the log has none."},
		},
		{
			route: "POST /api/v1/mirror/topics/{queue}/promote", id: "promoteMirror", summary: "Make a mirrored topic writable.",
			about:    "It may be repeated.",
			request:  body{of: api.MirrorPromotion{}, optional: true},
			response: body{of: api.MirrorTopicState{}, about: "The promoted topic."},
		},
		{
			route: "POST /api/v1/mirror/import", id: "importBatches", summary: "Store record batches at their source offsets.",
			about:    "After an error, the same request may be sent again.",
			request:  body{of: value{of: "", about: `One line of JSON, {"items":[…]}, a line feed, and the record batches of all items in order. Each of up to 1,000 items has topic, partition, source, from (where the partition must end now), end (where it ends afterwards), logStart and bytes (the length of its batches). It may have sourceEpoch and endTimestamp (in milliseconds, for a gap at the end). Aborted batches must be left out.`}, mediaType: "application/octet-stream"},
			response: body{of: ImportResponse{}, about: "One result per item."},
		},
		{
			route: "POST /api/v1/mirror/groups", id: "mirrorOffsets", summary: "Copy the position of a group.",
			about:   "The topics in which the group is or was used in this cluster are left out. An offset beyond the copied records is lowered to their end.",
			request: body{of: api.MirrorOffsets{}}, response: body{of: api.MirrorGroupCopy{}, about: "The group."},
		},
		{
			route: "POST /api/v1/mirror/transactions", id: "mirrorTransactions", summary: "Copy transactional ids.",
			about:   "A producer can then repeat the last commit that it made on the source, as a restored Flink job does.",
			request: body{of: MirrorTransactions{}}, response: body{of: struct{}{}, about: "The ids are stored."},
		},
		{
			route: "POST /api/v1/mirror/report", id: "reportMirrors", summary: "Record the progress of mirrored topics.",
			request: body{of: MirrorReports{}}, response: body{of: struct{}{}, about: "The reports are stored."},
		},
	}},
	{"sinks", "These routes are only for the command queen sink. Any release may change or remove them.", []operation{
		{
			route: "POST /api/v1/sinks/start", id: "startSink", summary: "Choose and record a sink's group. Only for queen sink.",
			about:   "It may be repeated. If no group is safe, the response is a 409 with the code sink_conflict.",
			request: body{of: api.SinkStart{}}, response: body{of: api.SinkStarted{}, about: "The group."},
		},
		{
			route: "POST /api/v1/sinks/order", id: "getSinkOrder", summary: "Read what decides the order of a row's records. Only for queen sink.",
			request: body{of: api.SinkOrderRequest{}}, response: body{of: api.SinkOrder{}, about: "The facts about the topic, and about the partition."},
		},
		{
			route: "POST /api/v1/sinks/report", id: "reportSink", summary: "Record why a sink waits. Only for queen sink.",
			about:   "A report counts for a minute.",
			request: body{of: api.SinkReport{}}, response: body{of: struct{}{}, about: "The report is stored."},
		},
	}},
	{"overview", "Statistics, computed in the database on demand.", []operation{
		{
			route: "GET /api/v1/resources/overview", id: "overview", summary: "Get totals for the whole cluster.",
			response: body{of: Overview{}},
		},
		{
			route: "GET /api/v1/status", id: "apiStatus", summary: "Alias of /api/v1/resources/overview.",
			response: body{of: Overview{}},
		},
		{
			route: "GET /api/v1/resources/namespaces", id: "namespaces", summary: "List namespaces by name.",
			params:   []param{listSearch, listLimit, listOffset},
			response: body{of: view{of: api.LabelList{}, without: "tasks namespaces.task", required: "namespaces namespaces.namespace"}},
		},
		{
			route: "GET /api/v1/resources/tasks", id: "tasks", summary: "List tasks by name.",
			params:   []param{listSearch, listLimit, listOffset},
			response: body{of: view{of: api.LabelList{}, without: "namespaces tasks.namespace", required: "tasks tasks.task"}},
		},
		{
			route: "GET /api/v1/resources/partitions", id: "allPartitions", summary: "List partitions by queue and number.",
			params:   []param{query("queue", "", "ref=Name", "Filter by queue."), listLimit, listOffset},
			response: body{of: view{of: api.PartitionList{}, without: "partitions.offset partitions.purged partitions.purgedAtMost", required: "partitions.queue"}},
		},
		{
			route: "GET /api/v1/status/queues", id: "queueTotals", summary: "List queues with their statistics.",
			params:   []param{listSearch, listLimit, listOffset},
			response: body{of: api.QueueTotalsList{}},
		},
		{
			route: "GET /api/v1/status/queues/{queue}", id: "queueStatus", summary: "Get a queue's statistics and consumer groups.",
			about:    "Returns one page of groups. consumerGroups is the total count.",
			params:   []param{groupSearch, listLimit, listOffset},
			response: body{of: api.QueueStatus{}},
		},
		{
			route: "POST /api/v1/stats/refresh", id: "refreshStats", summary: "Has no effect; accepted for Queen MQ clients.",
			request: body{of: struct{}{}, optional: true}, response: body{of: view{of: api.Success{}}},
		},
	}},
	{"pop", "Lease and acknowledge messages.", []operation{
		{
			route: "POST /api/v1/ack", id: "ack", summary: "Acknowledge, retry or dead-letter one message.",
			request: body{of: api.Ack{}}, response: acked,
		},
		{
			route: "POST /api/v1/ack/batch", id: "ackBatch", summary: "Acknowledge, retry or dead-letter several messages.",
			request: body{of: AckBatch{}}, response: acked,
		},
		{
			route: "GET /api/v1/pop", id: "popLabelled", summary: "Lease messages from queues selected by namespace, task or both.",
			params:   append([]param{popNamespace, popTask}, popParams...),
			response: popped, noContent: nothingToPop,
		},
		{
			route: "POST /api/v1/pop", id: "popLabelledByPost", summary: "Lease messages from the first of several queues that has any, or from queues selected by namespace, task or both.",
			params:  append([]param{popNamespace, popTask}, popParams...),
			request: popBody, response: popped, noContent: nothingToPop,
		},
		{
			route: "POST /api/v1/lease/{lease}/extend", id: "extendLease", summary: "Extend a lease in all its partitions.",
			request: body{of: ExtendRequest{}, optional: true}, response: extended,
		},
		{
			route: "GET /api/v1/pop/queue/{queue}", id: "pop", summary: "Lease messages from a queue.",
			params:   append([]param{popNamespace, popTask}, popParams...),
			response: popped, noContent: nothingToPop,
		},
		{
			route: "POST /api/v1/pop/queue/{queue}", id: "popByPost", summary: "Lease messages from a queue.",
			params:  append([]param{popNamespace, popTask}, popParams...),
			request: popBody, response: popped, noContent: nothingToPop,
		},
		{
			route: "GET /api/v1/pop/queue/{queue}/partition/{partition}", id: "popPartition", summary: "Lease messages from one partition.",
			params:   append([]param{popNamespace, popTask}, popParams...),
			response: popped, noContent: nothingToPop,
		},
		{
			route: "POST /api/v1/pop/queue/{queue}/partition/{partition}", id: "popPartitionByPost", summary: "Lease messages from one partition.",
			params:  append([]param{popNamespace, popTask}, popParams...),
			request: popBody, response: popped, noContent: nothingToPop,
		},
	}},
	{"push", "Store messages. An id is stored once per partition within the deduplication window.", []operation{
		{
			route: "POST /api/v1/push", id: "push", summary: "Store messages.",
			about:   "If any item fails, the response is an error whose items field holds the results. A failed item does not affect the others. The status is that of the items if all were rejected or all should be retried, and otherwise 422 with the code items_failed.",
			request: body{of: PushRequest{}},
			status:  http.StatusCreated, response: body{of: []api.PushResult{}, about: "Every item is stored or is a duplicate. One result per item, in request order."},
		},
	}},
	{"queues", "Manage queues, their options and their partitions.", []operation{
		{
			route: "POST /api/v1/configure", id: "configure", summary: "Create a queue or set its options.",
			about:   "An omitted or null option keeps its value. With mode replace it returns to its default, and is listed in reset if that changed it. With mode create, an existing queue is left unchanged and gives status 409. Mode declare applies the options that have changed since the last declaration, and gives status 409 if there are none. It converts a queue that nobody has configured. The code queue_conflict means that the queue is something else, or that its groups have another order. Mode convert is merge, and accepts such groups, which the caller then converts.",
			request: body{of: api.ConfigureRequest{}}, response: body{of: api.QueueConfigured{}, about: "The queue's current options."},
		},
		{
			route: "GET /api/v1/resources/queues", id: "listQueues", summary: "List queues by name.",
			params:   []param{listSearch, listLimit, listOffset},
			response: body{of: api.QueueList{}, about: "One page and the total count."},
		},
		{
			route: "GET /api/v1/resources/queues/{queue}", id: "getQueue", summary: "Get a queue and its options.",
			response: body{of: api.Queue{}, about: "The queue."},
		},
		{
			route: "DELETE /api/v1/resources/queues/{queue}", id: "deleteQueue", summary: "Delete a queue with its messages, timers and outbox rows.",
			about:    "The name can be reused immediately.",
			response: body{of: api.QueueDeleted{}, about: "The queue was deleted."},
		},
		{
			route: "POST /api/v1/resources/queues/{queue}", id: "createTopic", summary: "Create a Kafka topic with a fixed number of partitions.",
			about:   "The names, limits and defaults are those of the Kafka API. Returns 409 if the queue exists.",
			request: body{of: api.TopicRequest{}, optional: true},
			status:  http.StatusCreated, response: body{of: api.Queue{}, about: "The new topic."},
		},
		{
			route: "GET /api/v1/resources/queues/{queue}/inbound", id: "getInbound", summary: "Count the timers and outbox rows of a queue.",
			about:    "They are deleted with the queue. Each count ends at a million. The queue need not exist yet.",
			response: body{of: api.Inbound{}, about: "The counts."},
		},
		{
			route: "GET /api/v1/resources/queues/{queue}/depth", id: "depth", summary: "Count the unconsumed messages in each partition of a queue.",
			about: "Ordered by partition number. next gives the start of the next page, or null on the last. Totals cover this page only.",
			params: []param{
				fromPartition,
				partitionLimit,
				query("group", "", "ref=Group", "The group whose lag is reported. Defaults to the slowest group in each partition; without any group, all stored messages count. As in Queen MQ, this route uses group where the others use consumerGroup."),
			},
			response: body{of: api.Depth{}},
		},
		{
			route: "GET /api/v1/resources/queues/{queue}/partitions", id: "listPartitions", summary: "List a queue's partitions by number.",
			about:    "Ordered by partition number. next gives the start of the next page, or null on the last.",
			params:   []param{fromPartition, partitionLimit},
			response: body{of: view{of: api.PartitionPage{}, without: "partitions.queue partitions.offset partitions.purged partitions.purgedAtMost"}},
		},
		{
			route: "POST /api/v1/resources/queues/{queue}/partitions", id: "growTopic", summary: "Add partitions to a Kafka topic.",
			about:   "Keys and ids may map to other partitions afterward.",
			request: body{of: GrowRequest{}}, response: body{of: api.Queue{}, about: "The topic."},
		},
		{
			route: "GET /api/v1/resources/queues/{queue}/configs", id: "getTopicConfigs", summary: "Get a queue's Kafka topic configs.",
			about:    "Includes the configs that have their default.",
			response: body{of: api.TopicConfigs{}, about: "The configs."},
		},
		{
			route: "POST /api/v1/resources/queues/{queue}/configs", id: "alterTopicConfigs", summary: "Change a queue's Kafka topic configs.",
			about:   "Omitted configs keep their values.",
			request: body{of: TopicConfigsRequest{}}, response: body{of: api.TopicConfigs{}, about: "The configs after the change."},
		},
		{
			route: "GET /api/v1/resources/queues/{queue}/offsets", id: "offsetsByTime", summary: "Look up each partition's offset at a given time.",
			about: "Ordered by partition number.",
			params: []param{
				query("at", "", "ref=TimeIn", "").required(),
				query("fromPartition", 0, "minimum=0,default=0", ""),
				query("limit", 0, "minimum=1,maximum=1000,default=1000", ""),
			},
			response: body{of: view{of: api.PartitionPage{}, without: "partitions.queue partitions.purged partitions.purgedAtMost", required: "partitions.offset"}, about: "One page of partitions."},
		},
		{
			route: "POST /api/v1/resources/queues/{queue}/purge", id: "purgeQueue", summary: "Delete a queue's messages, or its oldest ones.",
			about:    "Purges up to 1,000 partitions, one after another. Options, dead letters, timers and deduplication ids are kept.",
			request:  body{of: api.PurgeRequest{}, optional: true},
			response: body{of: view{of: api.PartitionPage{}, without: "partitions.queue partitions.offset", required: "partitions.purged"}, about: "The purged partitions."},
		},
	}},
	{"timers", "Scheduled messages. Each timer produces exactly one message, at or shortly after its due time.", []operation{
		{
			route: "POST /api/v1/timers", id: "timers", summary: "Schedule and cancel timers atomically.",
			about:    "Takes up to 256 operations.",
			request:  body{of: oneOf{TimersRequest{}, []TimerOp{}}},
			response: body{of: TimersResponse{}, about: "One result per operation, in request order."},
		},
		{
			route: "GET /api/v1/timers", id: "listTimerQueues", summary: "List the queues that have pending timers.",
			params: []param{
				listSearch,
				query("limit", 0, "minimum=0,maximum=10000", "The maximum number of queues, capped at 100."),
				query("offset", 0, "minimum=0", ""),
			},
			response: body{of: api.TimerQueueList{}, about: "One page by name. A queue need not exist yet. Counting stops at countMax."},
		},
		{
			route: "GET /api/v1/timers/{queue}", id: "listTimers", summary: "List a queue's pending timers by key.",
			params: []param{
				query("after", "", "ref=KvKey", "Continue after this key."),
				query("limit", 0, "minimum=1", "The maximum number of rows, capped at 1,000."),
				query("failing", false, "", "List only the timers with a failed attempt."),
			},
			response: body{of: api.TimerPage{}, about: "One page of results."},
		},
		{
			route: "GET /api/v1/timers/{queue}/{timerKey}", id: "getTimer", summary: "Get a pending timer.",
			about:    "found is false if the timer has fired, was cancelled or never existed.",
			response: body{of: view{of: Timer{}, optional: "timerKey messageId deliverAt"}, about: "The timer and its payload."},
		},
		{
			route: "DELETE /api/v1/timers/{queue}/{timerKey}", id: "cancelTimer", summary: "Cancel a timer.",
			params:   []param{query("txn", "", "", "Echoed in the response; it has no other effect.")},
			response: body{of: TimerOutcome{}, about: "The result of the request."},
		},
	}},
	{"transaction", "Atomic combinations of pushes, acks, key-value operations and timers.", []operation{
		{
			route: "POST /api/v1/transaction", id: "transaction", summary: "Apply pushes, acks, key-value operations and timers atomically.",
			about:    "A transaction that rolls back has success false. reason is the first of these that applies: bad_request (status 400), payload_too_large (413), queue_not_found (404), and with status 200 duplicate, ack_rejected and kv_precondition.",
			request:  body{of: TxRequest{}},
			response: body{of: oneOf{TxCommitted{}, TxRolledBack{}}, about: "The result of the request."},
		},
	}},
}

const nothingToPop = "No message was available before the timeout."

// The bodies that several operations have.
var (
	failure      = body{of: Error{}, component: "Error", about: "The request was rejected, or its outcome is unknown. See the status and the error code."}
	deadPurged   = body{of: api.DeadLettersDeleted{}, component: "DeadPurged", about: "The number of dead letters deleted."}
	deadReplayed = body{of: api.Replay{}, component: "DeadReplayed", about: "One result per dead letter."}
	kvOne        = body{of: KvOutcome{}, component: "KvOne", about: "The result of the operation and the current state of the key."}
	acked        = body{of: []api.AckResult{}, component: "Acked", about: "One result per acknowledgment, in request order."}
	popped       = body{of: oneOf{Popped{}, NothingPopped{}}, component: "Popped", about: "Messages from one or more partitions, under one lease. The top-level queue and partition fields describe the first message. A pop with acknowledgments gets 200 even without messages."}
	popBody      = body{of: PopRequest{}, optional: true, component: "PopBody", about: "Acknowledgments to apply before the pop, where possible in the same commit. The parameters go in the query string. The pop does not wait while the acknowledgments of waiting pops hold a quarter of the request memory."}
	extended     = body{of: LeaseExtended{}, component: "Extended", about: "success is false if the lease has ended or does not exist."}
)
