package groups

import (
	"context"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/groupcommit"
	"queenmq/queen/internal/reader"
	"queenmq/store"
)

// OffsetStoreConfig configures an OffsetStore.
type OffsetStoreConfig struct {
	Context  context.Context                          // ends when the engine closes
	DB       *store.DB                                // runs the SQL calls
	Retrier  *dbcall.Retrier                          // retries calls whose outcome is unknown
	Brokers  *cluster.Registry                        // tracks the live brokers
	Catalog  *catalog.Catalog                         // resolves queues and partitions
	Reader   *reader.Reader                           // reads and watches the log
	OnMove   func(group string, p *catalog.Partition) // is called after a group's offset changes
	OnDelete func(group string)                       // is called after an attempt to delete a group's offsets
	ListMax  int                                      // if positive, a list of all offsets omits queues with more partitions
}

// OffsetStore reads and writes committed offsets.
type OffsetStore struct {
	ctx      context.Context
	db       *store.DB
	retrier  *dbcall.Retrier
	brokers  *cluster.Registry
	catalog  *catalog.Catalog
	reader   *reader.Reader
	onMove   func(group string, p *catalog.Partition)
	onDelete func(group string)
	listMax  int
	order    writeOrder
	fast     *groupcommit.Queue[*fastCommit]
}

// NewOffsetStore returns an OffsetStore. It starts no goroutines.
func NewOffsetStore(cfg OffsetStoreConfig) *OffsetStore {
	svc := &OffsetStore{
		ctx:      cfg.Context,
		db:       cfg.DB,
		retrier:  cfg.Retrier,
		brokers:  cfg.Brokers,
		catalog:  cfg.Catalog,
		reader:   cfg.Reader,
		onMove:   cfg.OnMove,
		onDelete: cfg.OnDelete,
		listMax:  cfg.ListMax,
		order:    writeOrder{assignSerial: cfg.Brokers.AssignSerial, inFlight: map[string][]*orderedWrite{}, unknown: map[int]int64{}},
	}
	svc.fast = groupcommit.New(svc.commitFast)
	return svc
}

// Run waits for ctx to end, and then for the commits in flight, which may outlive their callers.
func (svc *OffsetStore) Run(ctx context.Context) {
	<-ctx.Done()
	for _, ended := range svc.order.allEnds() {
		<-ended
	}
}
