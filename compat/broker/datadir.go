package broker

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// NewDataDir returns the path for a broker's data directory, inside a new temporary directory. That
// parent is accessible to all users, because under root PostgreSQL runs as another user.
func NewDataDir() (string, error) {
	dir, err := os.MkdirTemp("", "queen-")
	if err != nil {
		return "", fmt.Errorf("data directory: %w", err)
	}
	if err := os.Chmod(dir, 0o755); err != nil {
		return "", fmt.Errorf("data directory: %w", err)
	}
	return filepath.Join(dir, "data"), nil
}

// Discard removes a directory from NewDataDir. It first stops any PostgreSQL server that a killed
// broker left running there.
func Discard(dataDir string) error {
	var err error
	if pg, pgErr := Postgres(dataDir); pgErr == nil {
		err = pg.end()
	}
	return errors.Join(err, os.RemoveAll(filepath.Dir(dataDir)))
}

// PG describes the embedded PostgreSQL server of a data directory.
type PG struct {
	PID       int
	Dir       string // PostgreSQL's data directory
	SocketDir string
	Port      int
}

// Postgres reads postmaster.pid of the server that a broker supervises.
func Postgres(dataDir string) (PG, error) {
	b, err := os.ReadFile(filepath.Join(dataDir, "pg", "postmaster.pid"))
	if err != nil {
		return PG{}, fmt.Errorf("postgres of %s: %w", dataDir, err)
	}
	lines := strings.Split(string(b), "\n")
	if len(lines) < 5 {
		return PG{}, fmt.Errorf("postgres of %s: postmaster.pid has %d lines", dataDir, len(lines))
	}
	pg := PG{Dir: strings.TrimSpace(lines[1]), SocketDir: strings.TrimSpace(lines[4])}
	pg.PID, err = strconv.Atoi(strings.TrimSpace(lines[0]))
	if err != nil {
		return PG{}, fmt.Errorf("postgres of %s: %w", dataDir, err)
	}
	pg.Port, err = strconv.Atoi(strings.TrimSpace(lines[3]))
	if err != nil {
		return PG{}, fmt.Errorf("postgres of %s: %w", dataDir, err)
	}
	return pg, nil
}

// Socket is the path of the server's unix socket.
func (pg PG) Socket() string {
	return filepath.Join(pg.SocketDir, ".s.PGSQL."+strconv.Itoa(pg.Port))
}

// URL returns a connection URL that uses the unix socket.
func (pg PG) URL() string {
	q := url.Values{"host": {pg.SocketDir}, "port": {strconv.Itoa(pg.Port)}, "sslmode": {"disable"}}
	return "postgres://queen@/queen?" + q.Encode()
}

// URLAt returns a URL for the same database at a TCP address, such as a proxy's.
func (pg PG) URLAt(addr string) string {
	return "postgres://queen@" + addr + "/queen?sslmode=disable"
}

// Immediate stops the server like `pg_ctl stop -m immediate`. There is no checkpoint, so the next
// start runs crash recovery.
func (pg PG) Immediate() error { return syscall.Kill(pg.PID, syscall.SIGQUIT) }

// end stops the server and waits for it to exit. Its data is about to be deleted, so a clean
// shutdown is unnecessary.
func (pg PG) end() error {
	if err := pg.Immediate(); errors.Is(err, syscall.ESRCH) {
		return nil
	}
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		if errors.Is(syscall.Kill(pg.PID, 0), syscall.ESRCH) {
			return nil
		}
		time.Sleep(50 * time.Millisecond)
	}
	return fmt.Errorf("postgres %d has not exited", pg.PID)
}
