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
	UptimeSeconds int64    `json:"uptimeSeconds"`
	Closing       bool     `json:"closing"`
	ClusterID     string   `json:"clusterId"`
	BrokerID      int32    `json:"brokerId"`
	LeaderEpoch   int32    `json:"leaderEpoch"`
	Brokers       []Broker `json:"brokers"`
}

// Broker is a live broker of the cluster.
type Broker struct {
	ID         int32   `json:"id"`
	Kafka      Address `json:"kafka"`
	GroupSlots int     `json:"groupSlots"`
	State      string  `json:"state,omitempty"` // its health state; empty for another broker that does not respond
	Cause      string  `json:"cause,omitempty"` // the reason for the state
}

// Address is the advertised address of a listener.
type Address struct {
	Host string `json:"host"`
	Port int    `json:"port"`
}

// Overview is the response of GET /resources/overview and GET /status: the cluster's totals.
type Overview struct {
	Queues          int    `json:"queues"`
	Partitions      int64  `json:"partitions"`
	Namespaces      int    `json:"namespaces"`
	Tasks           int    `json:"tasks"`
	ConsumerGroups  int    `json:"consumerGroups"`
	PausedGroups    int    `json:"pausedGroups,omitempty"` // each group once per queue
	TotalMessages   int64  `json:"totalMessages"`
	PendingMessages int64  `json:"pendingMessages"`
	ServerVersion   string `json:"serverVersion"`
	UptimeSeconds   int64  `json:"uptime"`
}

// LabelList is the response of GET /resources/namespaces or GET /resources/tasks. Only the
// requested list is set.
type LabelList struct {
	Namespaces []Label `json:"namespaces,omitzero"`
	Tasks      []Label `json:"tasks,omitzero"`
	Total      int     `json:"total"` // in all pages
}

// Label counts the queues and partitions of one namespace or one task.
type Label struct {
	Namespace  string `json:"namespace,omitempty"`
	Task       string `json:"task,omitempty"`
	Queues     int    `json:"queues"`
	Partitions int64  `json:"partitions"`
}

// QueueTotals holds the sizes of a queue.
type QueueTotals struct {
	Name            string `json:"name"`
	Partitions      int    `json:"partitions"`
	ConsumerGroups  int    `json:"consumerGroups"`
	TotalMessages   int64  `json:"totalMessages"`
	PendingMessages int64  `json:"pendingMessages"`
}

// QueueTotalsList is the response of GET /status/queues.
type QueueTotalsList struct {
	Queues []QueueTotals `json:"queues"`
	Total  int           `json:"total"` // in all pages
}

// QueueStatus is the response of GET /status/queues/{queue}.
type QueueStatus struct {
	QueueTotals
	Groups []GroupLag `json:"groups"` // one page
	// PreferredBroker serves the queue's pushes, pops and acks for the others. It is nil unless several brokers forward.
	PreferredBroker *int32 `json:"preferredBroker,omitempty"`
}
