package localpg

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
)

// ErrNotRunning means that a data directory has no running server.
var ErrNotRunning = errors.New("no database is running")

// URL returns the connection URL, which uses the Unix socket and needs no password.
func (s *Server) URL() string { return socketURL(s.socketDir, s.cfg.Port) }

func socketURL(socketDir string, port int) string {
	q := url.Values{"host": {socketDir}, "port": {strconv.Itoa(port)}, "sslmode": {"disable"}}
	query := strings.ReplaceAll(q.Encode(), "+", "%20") // PostgreSQL URLs take + literally
	return (&url.URL{Scheme: "postgres", User: url.User(roleName), Path: "/" + databaseName, RawQuery: query}).String()
}

// URLOf returns the URL of the server that another process runs in a data directory, or
// ErrNotRunning. It is for tools that run beside a broker.
func URLOf(dataDir string) (string, error) {
	none := fmt.Errorf("embedded PostgreSQL: %w in %s", ErrNotRunning, dataDir)
	pgDir, err := filepath.EvalSymlinks(filepath.Join(dataDir, "pg"))
	if errors.Is(err, fs.ErrNotExist) {
		return "", none
	}
	if err != nil {
		return "", fmt.Errorf("embedded PostgreSQL: %w", err)
	}
	p, ok, err := readPidfile(pgDir)
	if err != nil {
		return "", fmt.Errorf("embedded PostgreSQL: %w", err)
	}
	if !ok || p.socketDir == "" || !isServer(p.pid, pgDir) {
		return "", none
	}
	return socketURL(p.socketDir, p.port), nil
}
