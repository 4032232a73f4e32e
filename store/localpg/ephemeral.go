package localpg

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"syscall"

	"github.com/jackc/pgx/v5"

	"queenmq/store/datadir"
	"queenmq/store/localpg/internal/tempdir"
)

//go:embed new_identity.sql
var newIdentitySQL string

// StartEphemeral starts a server for tests, with Queen's tables in the given schema. It syncs nothing
// to disk, so brokers need UnsafeDatabase. Stop deletes its data. If the process is killed, the next
// call does.
//
// cfg.DataDir is optional here. It is the preferred parent of the temporary directory, and must not
// hold other files.
func StartEphemeral(ctx context.Context, cfg Config, schema string) (*Server, error) {
	cfg = cfg.withDefaults()
	as, err := defaultAccount()
	if err != nil {
		return nil, fmt.Errorf("embedded PostgreSQL: %w", err)
	}
	bin, err := locate(ctx, cfg.BinDir, as, 0)
	if err != nil {
		return nil, fmt.Errorf("embedded PostgreSQL: %w", err)
	}
	dir, err := tempdir.New(tempdir.Config{Parent: cfg.DataDir, Log: cfg.Log, Release: stopAbandoned, Check: func(dir string) error {
		if !holdsSocket(filepath.Join(dir, "run"), math.MaxUint16) {
			return errors.New("the path is too long for a socket, or has a comma")
		}
		if err := checkReach(ctx, dir, as, bin); err != nil {
			return fmt.Errorf("user %s, which runs PostgreSQL, cannot use it", as)
		}
		return nil
	}})
	if err != nil {
		return nil, err
	}
	settings := ephemeralSettings()
	maps.Copy(settings, cfg.Settings)
	cfg.DataDir, cfg.Settings, cfg.GuardDisk, cfg.ephemeral = dir.Path, settings, false, &bin
	if err := (template{cfg, as, schema}).install(ctx); err != nil {
		return nil, errors.Join(err, dir.Remove())
	}
	s, err := Start(ctx, cfg)
	if err != nil {
		return nil, errors.Join(err, dir.Remove())
	}
	s.temporary = dir
	if err := s.execute(ctx, "SET search_path = "+pgx.Identifier{schema}.Sanitize(), newIdentitySQL); err != nil {
		return nil, errors.Join(fmt.Errorf("embedded PostgreSQL: set the cluster's identity: %w", err), s.Stop(ctx))
	}
	return s, nil
}

// ephemeralSettings keep a server small, because a test run may start many.
func ephemeralSettings() map[string]string {
	return map[string]string{
		"shared_buffers": "32MB", "wal_buffers": "-1", "min_wal_size": "8MB", "max_wal_size": "128MB", "wal_init_zero": "off", "wal_recycle": "off",
		"dynamic_shared_memory_type": "mmap", // in the data directory, so that a killed server leaves nothing in /dev/shm
	}
}

// stopAbandoned ends the server that a killed broker has left in a temporary directory.
func stopAbandoned(dataDir string) error {
	unlock, err := datadir.Lock(dataDir) // fails if someone has started an ordinary broker there
	if errors.Is(err, datadir.ErrInUse) {
		return err
	} else if err == nil { // a full disk must not prevent the removal
		defer func() { _ = unlock() }()
	}
	pgDir := filepath.Join(dataDir, "pg")
	if file, exists, _ := readPidfile(pgDir); exists && isServer(file.pid, pgDir) {
		_ = syscall.Kill(file.pid, syscall.SIGQUIT)
	}
	killLeftovers(pgDir)
	return nil
}
