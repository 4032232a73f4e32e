package api

// Health is the response of /health, /livez and /readyz, which have no /api/v1 prefix.
type Health struct {
	Status   string  `json:"status"`
	Database string  `json:"database,omitempty"` // only in /health
	Version  *string `json:"version,omitempty"`  // only in /health
}

// BrokerStatus is the response of GET /status without the /api/v1 prefix.
type BrokerStatus struct {
	Version       string   `json:"version"`
	UptimeSeconds int64    `json:"uptimeSeconds" jsonschema:"minimum=0"`
	Closing       bool     `json:"closing"`
	ClusterID     string   `json:"clusterId" jsonschema:"minLength=22,maxLength=22"`
	BrokerID      int32    `json:"brokerId" jsonschema:"minimum=1"`
	LeaderEpoch   int32    `json:"leaderEpoch" jsonschema:"minimum=0"`
	Brokers       []Broker `json:"brokers" jsonschema:"minItems=1"`
}

// Broker is a live broker of the cluster.
type Broker struct {
	ID         int32   `json:"id" jsonschema:"minimum=1"`
	Kafka      Address `json:"kafka"`
	GroupSlots int     `json:"groupSlots" jsonschema:"minimum=0,maximum=64"`
	// The health state: serving, degraded, unavailable, cut_off or stopping. Absent for another broker that does not
	// respond.
	State string `json:"state,omitempty"`
	// The reason for the state, such as slow_database.
	Cause string `json:"cause,omitempty"`
}

// Address is the advertised address of a listener.
type Address struct {
	Host string `json:"host" jsonschema:"minLength=1"`
	Port int    `json:"port" jsonschema:"minimum=1,maximum=65535"`
}

// Overview is the response of GET /resources/overview and GET /status: the cluster's totals.
type Overview struct {
	Queues         int   `json:"queues" jsonschema:"minimum=0"`
	Partitions     int64 `json:"partitions" jsonschema:"minimum=0"`
	Namespaces     int   `json:"namespaces" jsonschema:"minimum=0"`
	Tasks          int   `json:"tasks" jsonschema:"minimum=0"`
	ConsumerGroups int   `json:"consumerGroups" jsonschema:"minimum=0"`
	// Each group counts once for every queue in which it is paused. Absent without any.
	PausedGroups    int    `json:"pausedGroups,omitempty" jsonschema:"minimum=1"`
	TotalMessages   int64  `json:"totalMessages" jsonschema:"minimum=0"`
	PendingMessages int64  `json:"pendingMessages" jsonschema:"minimum=0"`
	ServerVersion   string `json:"serverVersion"`
	// This broker's uptime in seconds.
	UptimeSeconds int64 `json:"uptime" jsonschema:"minimum=0"`
}

// LabelList is the response of GET /resources/namespaces or GET /resources/tasks. Only the
// requested list is set.
type LabelList struct {
	Namespaces []Label `json:"namespaces,omitzero" jsonschema:"required"`
	Tasks      []Label `json:"tasks,omitzero" jsonschema:"required"`
	// The number in all pages.
	Total int `json:"total" jsonschema:"minimum=0"`
}

// Label counts the queues and partitions of one namespace or one task.
type Label struct {
	Namespace  string `json:"namespace,omitempty" jsonschema:"required,ref=Name"`
	Task       string `json:"task,omitempty" jsonschema:"required,ref=Name"`
	Queues     int    `json:"queues" jsonschema:"minimum=1"`
	Partitions int64  `json:"partitions" jsonschema:"minimum=0"`
}

// QueueTotals holds the sizes of a queue.
type QueueTotals struct {
	Name           string `json:"name" jsonschema:"ref=Name"`
	Partitions     int    `json:"partitions" jsonschema:"minimum=0"`
	ConsumerGroups int    `json:"consumerGroups" jsonschema:"minimum=0"`
	// The number of stored messages.
	TotalMessages int64 `json:"totalMessages" jsonschema:"minimum=0"`
	// The lag of the slowest group in each partition, summed.
	PendingMessages int64 `json:"pendingMessages" jsonschema:"minimum=0"`
}

// QueueTotalsList is the response of GET /status/queues.
type QueueTotalsList struct {
	Queues []QueueTotals `json:"queues"`
	// The number in all pages.
	Total int `json:"total" jsonschema:"minimum=0"`
}

// QueueStatus is the response of GET /status/queues/{queue}.
type QueueStatus struct {
	QueueTotals
	// One page of the queue's groups.
	Groups []GroupLag `json:"groups"`
	// The id of the broker that serves the queue's pushes, pops and acks for the others. Absent unless several brokers
	// forward.
	PreferredBroker *int32 `json:"preferredBroker,omitempty"`
}
