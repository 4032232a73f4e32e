package delivery

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/groupcommit"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/share"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Config configures the service Leases.
type Config struct {
	DB             *store.DB                // runs the SQL calls
	Log            *slog.Logger             // receives background errors
	Retrier        *dbcall.Retrier          // retries calls whose outcome is unknown
	Brokers        *cluster.Registry        // tracks the live brokers
	Catalog        *catalog.Catalog         // resolves queues and partitions
	ResponseBudget *reader.ResponseBudget   // limits the memory held by responses
	ReadySet       *ReadySet                // suggests partitions to claim
	Reader         *reader.Reader           // reads and watches the log
	Shares         *share.RecordLocks       // leases messages to unordered groups
	Storage        *storagelimit.Guard      // admits results
	OnConsume      func(*catalog.Partition) // reports that an ordered group has leased messages

	CallTimeout time.Duration // limits one SQL call
}

// Leases serves pops and acks.
type Leases struct {
	cfg            Config
	db             *store.DB
	log            *slog.Logger
	retrier        *dbcall.Retrier
	brokers        *cluster.Registry
	catalog        *catalog.Catalog
	responseBudget *reader.ResponseBudget
	readySet       *ReadySet
	reader         *reader.Reader

	leases       *leaseCache
	heldSegments heldSegments
	missing      missingQueues
	undos        *dbcall.UndoQueue
	fast         *groupcommit.Queue[*fastRequest]
}

// New returns the service Leases. It starts no goroutines.
func New(cfg Config) *Leases {
	svc := &Leases{
		cfg:            cfg,
		db:             cfg.DB,
		log:            cfg.Log,
		retrier:        cfg.Retrier,
		brokers:        cfg.Brokers,
		catalog:        cfg.Catalog,
		responseBudget: cfg.ResponseBudget,
		readySet:       cfg.ReadySet,
		reader:         cfg.Reader,
		leases:         newLeaseCache(),
		undos:          cfg.Shares.Undos,
	}
	svc.fast = groupcommit.New(svc.commitFast)
	return svc
}

// LeaseScope returns the group and the partition ids of a lease. An unknown lease has none.
func (svc *Leases) LeaseScope(ctx context.Context, lease uuid.UUID) (group string, partitions []int64, err error) {
	row, err := svc.db.Lease(ctx, lease)
	if errors.Is(err, store.ErrNotFound) {
		return "", nil, nil
	}
	return queentype.DisplayGroup(row.Group), row.Partitions, dbcall.Wrap("find lease", err)
}
