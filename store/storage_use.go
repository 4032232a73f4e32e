package store

import "time"

// StorageUse is a measurement of Queen's tables against the cluster's storage limit.
type StorageUse struct {
	MaxBytes   int64          `json:"maxBytes"`
	UsedBytes  int64          `json:"usedBytes"` // without the space that PostgreSQL can reuse; timers and outbox rows count twice
	FileBytes  int64          `json:"fileBytes"` // on the disk
	FreeBytes  int64          `json:"freeBytes"`
	Refusing   bool           `json:"refusing"` // new data is refused, at least for the largest queues
	Full       bool           `json:"full"`     // all new data is refused
	Largest    []QueueStorage `json:"largest"`  // up to ten, largest first
	MeasuredAt time.Time      `json:"measuredAt"`
}

// QueueStorage is the estimated space of a queue in PostgreSQL.
type QueueStorage struct {
	Queue   string `json:"queue"` // empty for the key-value store
	Bytes   int64  `json:"bytes"`
	Refused bool   `json:"refused"` // brokers refuse its new data
}
