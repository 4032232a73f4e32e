// Package objectstore keeps record batches in an object store. Call [Open] before the broker
// registers, and start [Service.Tasks]. [Service.Write] returns references to store in a
// segment's row. Reads through store.DB then resolve them.
//
// # Guarantees
//
//   - An object has a row in PostgreSQL before its first byte is written.
//   - A reference is returned only once its bytes are durable, and is verified on each read.
//   - An object is deleted only after it was closed without references, and a delay passed.
//   - Nothing is written or deleted unless this database owns the store.
//   - Nothing is deleted that a known standby, or the source of a copied database, may need.
//   - No lock or database connection is held during object I/O.
package objectstore

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/task"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/objects"
)

// Config holds the dependencies and settings of a Service.
type Config struct {
	Context  context.Context // ends when the engine stops
	DB       *store.DB
	Log      *slog.Logger
	Store    objects.Store
	Registry prometheus.Registerer

	DefaultMode    string        // StorageDefault chooses by the kind of store
	DirectBytesMin int           // 0 chooses by the kind of store
	DeleteDelay    time.Duration // from closing an object to deleting it
	EraseAfter     time.Duration // from finding deleted records in an object to rewriting it
	CollectEvery   time.Duration // pause between rounds of garbage collection
	ReadTimeout    time.Duration
}

// checkInterval is the time between checks of the store's identity, and between probes after a failed write.
const checkInterval = 5 * time.Second

// profile holds the settings that depend on the kind of store.
type profile struct {
	mode           string
	directBytesMin int
	concurrency    int // of direct uploads
	registerAhead  int // objects per registration
}

var (
	localProfile  = profile{queentype.StorageDirect, 128 << 10, 3, 4}
	remoteProfile = profile{queentype.StorageTiered, 512 << 10, 32, 32}
)

// Service writes, reads and deletes objects. It is safe for concurrent use.
type Service struct {
	cfg      Config
	db       *store.DB
	appender objects.Appender // nil for a remote store
	profile  profile
	metrics  *metrics
	targets  targets
	cache    extentCache
	health   readHealth
	sweep    sweep

	renewalRefused atomic.Bool // the last write of the lineage record failed

	writes, reads, silentReads, readAheads, probes chan struct{} // semaphores

	mu       sync.Mutex
	failed   writeFailure               // guarded by mu
	checked  error                      // guarded by mu: the result of the last check
	epoch    int32                      // guarded by mu: the database epoch of the last check
	usage    queentype.ObjectStoreUsage // guarded by mu
	deletion store.ObjectDeletion       // guarded by mu
}

// Open attaches the store to the cluster on first use. It fails for a wrong store, but not for
// an outage of the cluster's store.
func Open(ctx context.Context, cfg Config) (*Service, error) {
	s := &Service{
		cfg: cfg, db: cfg.DB, profile: remoteProfile,
		writes: make(chan struct{}, writesMax), reads: make(chan struct{}, readsMax), readAheads: make(chan struct{}, readAheadsMax),
		silentReads: make(chan struct{}, silentReadsMax), probes: make(chan struct{}, 1),
	}
	s.appender, _ = cfg.Store.(objects.Appender)
	if s.Local() {
		s.profile = localProfile
	}
	if cfg.DefaultMode != queentype.StorageDefault {
		s.profile.mode = cfg.DefaultMode
	}
	attach, cancel := context.WithTimeout(ctx, 4*cfg.ReadTimeout)
	defer cancel()
	if err := s.db.AttachObjectStore(attach, cfg.Store); err != nil {
		return nil, err
	}
	if err := s.Check(ctx); errors.Is(err, store.ErrWrongStore) || errors.Is(err, store.ErrUnavailable) {
		return nil, err
	} else if err == nil {
		_ = s.renew(ctx) // begins the generation before the first write; a task retries
	}
	s.metrics = newMetrics(s)
	s.registerDeletionMetrics()
	s.db.SetObjectLoader(s.load)
	return s, nil
}

// Tasks check the store and collect garbage. mine divides the objects between the live brokers.
func (s *Service) Tasks(mine func(int64) bool) []task.Task {
	return []task.Task{
		{
			Name: "object_collection", Every: s.cfg.CollectEvery, MidPass: func() bool { return s.sweep != sweep{} },
			Round: func(ctx context.Context) error { return s.CollectOnce(ctx, mine) },
		},
		{Name: "object_lineage", Every: store.ObjectAuthorityInterval(s.cfg.DeleteDelay), Round: s.renewalRound},
		{Name: "object_probe", Every: checkInterval, Quiet: true, Round: s.probeRound},
		{Name: "object_check", Every: checkInterval, Quiet: true, Round: func(ctx context.Context) error {
			_ = s.Check(ctx) // it logs the result
			s.targets.drop(func(t *target) bool { return !s.usable(t) })
			s.cache.expire(time.Now())
			return s.Failure()
		}},
	}
}

// Close retires the open objects. Call it once the tasks have stopped.
func (s *Service) Close(ctx context.Context) {
	s.Retire()
	report, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	s.reportFiles(report)
}

var (
	errBrokersWithout = errors.New("a live broker cannot read objects: set --object-store on each broker")
	errUnchecked      = errors.New("the database was restarted or restored, and the object store has not been checked since")
)

// Check verifies that this database owns the store and all brokers can read it. Nothing is written
// while it fails. It only reads, so it does not clear the failure of a write; see [Service.Probe].
func (s *Service) Check(ctx context.Context) error {
	call, cancel := context.WithTimeout(ctx, s.cfg.ReadTimeout)
	defer cancel()
	epoch := s.db.Incarnation().Epoch
	state, err := s.db.CheckObjectStore(call, s.cfg.Store)
	if err == nil && state.BrokersWithout > 0 {
		err = errBrokersWithout
	}
	if ctx.Err() == nil && !dbcall.AlreadyLogged(err) {
		s.updateProblem(func() { s.checked, s.epoch, s.failed.recent = err, epoch, 0 })
	}
	return err
}

// updateProblem calls change under the lock, and logs if that stops or resumes writes.
func (s *Service) updateProblem(change func()) {
	s.mu.Lock()
	was := cmp.Or(s.checked, s.failed.err)
	change()
	err := cmp.Or(s.checked, s.failed.err)
	s.mu.Unlock()
	switch {
	case err != nil && (was == nil || errors.Is(err, store.ErrWrongStore) != errors.Is(was, store.ErrWrongStore)):
		s.cfg.Log.Warn("cannot write to the object store; new records stay in PostgreSQL", "error", err)
	case err == nil && was != nil:
		s.cfg.Log.Info("resuming writes to the object store")
	}
}

// Problem returns why the store cannot be written to, or nil.
func (s *Service) Problem() error {
	err := s.checkProblem()
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(err, s.failed.err)
}

// BackgroundProblem returns why [Service.Write] would refuse to try a large write, or nil.
func (s *Service) BackgroundProblem() error { return s.problemWriting(math.MaxInt64) }

// problemWriting returns why [Service.Write] would refuse to try a write of size bytes, or nil.
func (s *Service) problemWriting(size int64) error {
	err := s.checkProblem()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil && s.failed.recent > 0 && size >= s.failed.recent {
		return s.failed.err
	}
	return err
}

// checkProblem returns why this broker must not even try to write, or nil.
func (s *Service) checkProblem() error {
	epoch := s.db.Incarnation().Epoch
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.checked != nil:
		return s.checked
	case s.epoch != epoch:
		return errUnchecked
	}
	return nil
}

// Failure returns the error of this broker's last check. Unlike Problem, it ignores failed uploads and other brokers.
func (s *Service) Failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if errors.Is(s.checked, errBrokersWithout) {
		return nil
	}
	return s.checked
}

// Mode returns the storage mode in force for a queue.
func (s *Service) Mode(o *queentype.QueueOptions) string {
	if mode := o.Storage(); mode != queentype.StorageDefault {
		return mode
	}
	if o.Configs["remote.storage.enable"] == "true" {
		return queentype.StorageTiered
	}
	return s.profile.mode
}

// Local reports whether objects are files.
func (s *Service) Local() bool { return s.appender != nil }

// DirectBytesMin returns the smallest write that is worth an upload.
func (s *Service) DirectBytesMin() int { return cmp.Or(s.cfg.DirectBytesMin, s.profile.directBytesMin) }

// Concurrency returns how many direct uploads should run at once.
func (s *Service) Concurrency() int { return s.profile.concurrency }

// Status is a broker's view of the store.
type Status struct {
	queentype.ObjectStoreUsage
	Location    string
	DefaultMode string
	Problem     error // nil if the store is writable
	Deletion    store.ObjectDeletion
}

// Status returns the status from memory.
func (s *Service) Status() Status {
	problem := s.Problem()
	s.mu.Lock()
	defer s.mu.Unlock()
	deletion := s.deletion
	deletion.Authority = deletion.Authority && !errors.Is(problem, store.ErrStoreNotOwned)
	return Status{s.usage, s.cfg.Store.String(), s.profile.mode, problem, deletion}
}
