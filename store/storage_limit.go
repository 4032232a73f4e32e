package store

import (
	"context"
	"time"

	"github.com/google/uuid"
)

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

// DefaultStorageLimit returns the default limit, or 0 while a broker states its own. stated says that the calling broker does.
func (db *DB) DefaultStorageLimit(ctx context.Context, instance uuid.UUID, stated bool, bytesMin int64) (int64, error) {
	return only(query[int64](ctx, db, storageDefaultLimitSQL, namedArgs{
		{"instance", instance}, {"stated", stated}, {"dead_ms", BrokerDeadAfter.Milliseconds()}, {"min_bytes", bytesMin}, {"tables", TableNames()},
	}))
}

// StorageLimit is the cluster's storage limit.
type StorageLimit struct {
	MaxBytes  int64
	Mine      bool             // it is that of the calling broker, which must report the use
	BaseBytes map[string]int64 // of the last StorageReport
}

// DeclareStorageLimit declares a broker's limit, and returns the one that applies.
func (db *DB) DeclareStorageLimit(ctx context.Context, instance uuid.UUID, maxBytes int64) (StorageLimit, error) {
	return only(query[StorageLimit](ctx, db, storageLimitDeclareSQL, namedArgs{
		{"instance", instance}, {"max_bytes", maxBytes}, {"dead_ms", BrokerDeadAfter.Milliseconds()},
	}))
}

// PartID names a part of a table. Space that is free in one part is of no use to another.
type PartID struct{ Table, Kind string }

// TablePart is the size of a part, with PostgreSQL's counters of its rows.
type TablePart struct {
	PartID
	Bytes                   int64
	Inserted, Deleted, Dead int64
	Vacuumed                bool // since the counters were reset. Until then, Dead may lack older rows
	Owned                   bool // this role can vacuum it
}

// TableParts measures the files of Queen's tables.
func (db *DB) TableParts(ctx context.Context) ([]TablePart, error) {
	return query[TablePart](ctx, db, storageFilesSQL, namedArgs{{"tables", TableNames()}})
}

// TableSample is an estimate of the live data in a table.
type TableSample struct {
	Queue                       *string // nil in the total
	Rows, HeapBytes, ToastBytes int64
}

// SampleTable estimates the live data of a table from about pages of its pages. It returns the total, and the largest queues.
func (db *DB) SampleTable(ctx context.Context, table string, pages int) ([]TableSample, error) {
	return query[TableSample](ctx, db, storageSampleSQL, namedArgs{{"table", table}, {"pages", pages}})
}

// StorageReport is a broker's measurement, with the refusals that apply to pushes from SQL.
type StorageReport struct {
	Instance        uuid.UUID
	Report          StorageUse
	RefusesAll      bool
	RefusedQueues   []string
	PendingBytesMax int64
	BaseBytes       map[string]int64
	Advice          map[string]string // by queue: the text to add to its refusal
}

// ReportStorage stores a measurement, if the limit is still that of the broker.
func (db *DB) ReportStorage(ctx context.Context, r *StorageReport) error {
	_, err := query[struct{}](ctx, db, storageReportSQL, namedArgs{
		{"instance", r.Instance},
		{"report", r.Report},
		{"refuses_all", r.RefusesAll},
		{"refused_queues", r.RefusedQueues},
		{"pending_bytes_max", r.PendingBytesMax},
		{"base_bytes", r.BaseBytes},
		{"advice", r.Advice},
	})
	return err
}
