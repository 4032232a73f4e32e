package localpg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"queenmq/store/datadir"
	"queenmq/store/delay"
	"queenmq/store/localpg/internal/diskguard"
	"queenmq/store/localpg/internal/tempdir"
)

// firstStartsMax is how often a failed first start is retried.
const firstStartsMax = 3

// Server is a running embedded PostgreSQL. Its supervisor goroutine starts the server, restarts it
// when it dies, and shuts it down.
type Server struct {
	// Immutable after Start.
	cfg       Config
	as        *account
	bin       binaries
	dataDir   string
	pgDir     string
	socketDir string
	tcp       tcpAccess
	unlock    func() error
	guard     *diskguard.Guard   // nil without Config.GuardDisk
	cancel    context.CancelFunc // asks the supervisor to shut down
	done      chan struct{}
	temporary *tempdir.Dir // set by StartEphemeral; Stop removes it

	mu      sync.Mutex
	pid     int             // of the postmaster; 0 while there is none
	stopCtx context.Context // set by the first Stop; limits the fast shutdown
	err     error           // why the supervisor gave up; set before done closes
	stopErr error           // the result of Stop; set before done closes
}

// Start creates the cluster if there is none. It then launches the server, or adopts one that a
// killed broker left running, and returns after the first successful connection. ctx limits only
// the start. Call Stop to end the server.
func Start(ctx context.Context, cfg Config) (*Server, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	s, err := prepare(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("embedded PostgreSQL: %w", blameDisk(cfg.DataDir, err))
	}
	if cfg.GuardDisk {
		s.guard = diskguard.New(diskguard.Config{Dir: s.pgDir, URL: s.URL(), Log: cfg.Log, Own: s.as.own, Measure: diskguard.Measure})
	}
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.cancel = cancel
	first := make(chan error, 1)
	go s.supervise(life, first)
	select {
	case err = <-first:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		// ctx may have ended already. A server that is not ready has no work that would justify a
		// slow shutdown.
		short, release := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer release()
		return nil, fmt.Errorf("embedded PostgreSQL: %w", errors.Join(err, s.Stop(short)))
	}
	return s, nil
}

// prepare runs all steps before the first launch. On success, the returned Server holds the data
// directory lock.
func prepare(ctx context.Context, cfg Config) (_ *Server, err error) {
	as, err := chooseAccount(filepath.Join(cfg.DataDir, "pg"), true)
	if err != nil {
		return nil, err
	}
	dataDir, err := makeDataDir(cfg.DataDir, as)
	if err != nil {
		return nil, err
	}
	diskguard.PrepareStart(filepath.Join(dataDir, "pg"))
	unlock, err := datadir.Lock(dataDir)
	if err != nil {
		return nil, err
	}
	s := &Server{
		cfg: cfg, as: as, dataDir: dataDir, pgDir: filepath.Join(dataDir, "pg"),
		unlock: unlock, done: make(chan struct{}),
	}
	defer func() {
		if err != nil {
			s.tcp.release()
			err = errors.Join(err, unlock())
		}
	}()
	if err := sweepUnfinished(dataDir); err != nil {
		return nil, err
	}
	major, err := clusterMajor(s.pgDir)
	if err != nil {
		return nil, err
	}
	s.bin, err = s.programs(ctx, major)
	if err != nil {
		return nil, err
	}
	if major == 0 {
		began := time.Now()
		if err := initCluster(ctx, s.bin, as, dataDir, s.pgDir, cfg.ephemeral != nil); err != nil {
			return nil, err
		}
		cfg.Log.InfoContext(ctx, "database cluster created", "dir", s.pgDir, "postgres", s.bin.major,
			"user", as.String(), "took", time.Since(began).Round(time.Millisecond))
	}
	s.pgDir, err = filepath.EvalSymlinks(s.pgDir)
	if err != nil {
		return nil, err
	}
	if err := includeSettings(s.pgDir); err != nil {
		return nil, err
	}
	if err := s.prepareListeners(ctx); err != nil {
		return nil, err
	}
	compression := "off"
	if cfg.ephemeral == nil {
		compression = walCompression(ctx, s.bin, as, s.pgDir)
	}
	tuned := tunedSettings(datadir.MemoryBytes(), compression)
	if cfg.GuardDisk {
		maps.Copy(tuned, diskguard.WALSettings(s.pgDir))
	}
	if err := writeSettings(s.pgDir, as, tuned, cfg.Settings); err != nil {
		return nil, err
	}
	return s, nil
}

// programs returns the binaries for a cluster's major version, if they can run in the data directory.
func (s *Server) programs(ctx context.Context, major int) (binaries, error) {
	if s.cfg.ephemeral != nil {
		return *s.cfg.ephemeral, nil
	}
	bin, err := locate(ctx, s.cfg.BinDir, s.as, major)
	if err != nil {
		return binaries{}, err
	}
	return bin, checkReach(ctx, s.dataDir, s.as, bin)
}

// supervise runs the server until Stop, or until restarts keep failing. It stays locked to one
// thread, because the kernel signals the server when the thread that started it exits. That must
// happen only when the broker dies.
func (s *Server) supervise(ctx context.Context, first chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer close(s.done)
	defer s.releaseDirectory(ctx)

	failures, limit, pause := 0, firstStartsMax, restartWaitMin
	wasReady := false
	for {
		began := time.Now()
		p, err := s.adoptOrLaunch(ctx)
		if err == nil {
			s.setPID(p.pid)
			err = s.waitReady(ctx, p)
			if err == nil {
				s.cfg.Log.InfoContext(ctx, "database ready", "pid", p.pid, "postgres", s.bin.major,
					"adopted", p.adopted, "took", time.Since(began).Round(time.Millisecond), "url", s.URL())
				stopDiskTasks := s.startDiskTasks(ctx)
				if !wasReady {
					wasReady, limit = true, s.cfg.RestartsMax
					first <- nil
				}
				failures = 0
				began = time.Now()
				select {
				case <-p.exited:
					err = fmt.Errorf("server exited: %w", p.exitErr())
				case <-ctx.Done():
				}
				stopDiskTasks()
			}
			if ctx.Err() != nil {
				s.end(nil, s.shutdown(p))
				return
			}
			s.abandon(p)
			s.setPID(0)
			if p.adopted && errors.Is(err, errServerEnded) {
				continue // it was already shutting down when it was adopted
			}
		}
		if ctx.Err() != nil {
			s.end(nil, nil)
			return
		}
		if time.Since(began) > restartWaitMax {
			pause = restartWaitMin
		}
		err = blameDisk(s.pgDir, err)
		if !wasReady || diskguard.CheckStart(s.pgDir) == nil { // a running broker waits for space
			failures++
		}
		if failures > limit {
			err = fmt.Errorf("gave up after %d failed starts: %w", failures, err)
			s.end(err, nil)
			first <- err
			return
		}
		s.cfg.Log.ErrorContext(ctx, "database server is not running; restarting it", "error", err, "wait", pause)
		if err := delay.Sleep(ctx, pause); err != nil {
			s.end(nil, nil)
			return
		}
		pause = (delay.Backoff{Min: restartWaitMin, Max: restartWaitMax}).After(pause)
	}
}

// end records the final result. The supervisor returns right afterwards.
func (s *Server) end(err, stopErr error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pid, s.err, s.stopErr = 0, err, stopErr
}

func (s *Server) setPID(pid int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pid = pid
}

func (s *Server) releaseDirectory(ctx context.Context) {
	s.tcp.release()
	if s.socketDir != filepath.Join(s.dataDir, "run") {
		// This fails if the directory is not empty. The next start then reuses it.
		_ = os.Remove(s.socketDir)
	}
	if err := s.unlock(); err != nil {
		s.cfg.Log.WarnContext(ctx, "failed to unlock the data directory", "error", err)
	}
}

// Stop requests a fast shutdown. If ctx ends first, it forces an immediate shutdown and returns an
// error, and the next start runs crash recovery.
func (s *Server) Stop(ctx context.Context) error {
	s.mu.Lock()
	if s.stopCtx == nil {
		s.stopCtx = ctx
	}
	s.mu.Unlock()
	s.cancel()
	<-s.done
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.temporary != nil {
		return errors.Join(s.stopErr, s.temporary.Remove())
	}
	return s.stopErr
}

// Done is closed once the server has stopped for good: after Stop, or after restarts have failed.
// Err tells the two cases apart.
func (s *Server) Done() <-chan struct{} { return s.done }

// Err returns the reason why the supervisor gave up. It is nil while the server runs, and after
// Stop.
func (s *Server) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// DataDir returns the data directory with symlinks resolved.
func (s *Server) DataDir() string { return s.dataDir }
