package localpg

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"strings"
	"time"
)

// Config configures the embedded server. DataDir is required, and a zero value in any other field
// means its default.
type Config struct {
	// DataDir holds all files of the server. It is created if it is missing.
	DataDir string
	// Port is the suffix of the socket's name (default 5432). It opens no port.
	Port int
	// ApplicationAddr is a loopback address on which the role of [Server.AdmitApplications] can log in
	// with a generated password. No other role can. Port 0 picks a free port. The default opens none.
	// In a container, 0.0.0.0 lets the engine publish the port. The port has no TLS.
	ApplicationAddr netip.AddrPort
	// Log receives the server's events. The default discards them.
	Log *slog.Logger
	// StartTimeout limits how long a starting server may show no progress, and how long a leftover
	// server may take to shut down (default 60 s). Crash recovery has no timeout.
	StartTimeout time.Duration
	// RestartsMax is the number of consecutive failed restarts after which the supervisor gives up
	// (default 20).
	RestartsMax int
	// Settings are additional PostgreSQL settings. They cannot override the settings for durability
	// and access.
	Settings map[string]string
	// BinDir is the directory of initdb and postgres. The default is the value of BinDirVar, or
	// else the result of the search in locate.go.
	BinDir string
	// GuardDisk makes Queen's tables refuse new data before the disk is full, so that reads,
	// acks, deletions and restarts keep working.
	GuardDisk bool

	// detached lets the server outlive this process, as it does on systems without a parent-death
	// signal. Only tests set it.
	detached bool
	// ephemeral is set by StartEphemeral, to the programs that it has found and tried in DataDir.
	ephemeral *binaries
}

// BinDirVar is the environment variable that names the directory of PostgreSQL's programs. Tests
// use it too, so that a whole test run uses one PostgreSQL version.
const BinDirVar = "QUEEN_POSTGRES_BIN"

const (
	restartWaitMin = 100 * time.Millisecond
	restartWaitMax = 5 * time.Second
	immediateWait  = 5 * time.Second // from an immediate shutdown to SIGKILL
)

func (c Config) withDefaults() Config {
	if c.Port == 0 {
		c.Port = 5432
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.BinDir == "" {
		c.BinDir = os.Getenv(BinDirVar)
	}
	if c.StartTimeout == 0 {
		c.StartTimeout = 60 * time.Second
	}
	if c.RestartsMax == 0 {
		c.RestartsMax = 20
	}
	return c
}

func (c Config) validate() error {
	if c.DataDir == "" {
		return errors.New("embedded PostgreSQL: DataDir is empty")
	}
	if c.Port < 1 || c.Port > 65535 {
		return fmt.Errorf("embedded PostgreSQL: Port is %d, must be 1 to 65535", c.Port)
	}
	if host := c.ApplicationAddr.Addr(); host.IsValid() && !host.IsLoopback() && host != netip.IPv4Unspecified() {
		return fmt.Errorf("embedded PostgreSQL: ApplicationAddr is %s, must be a loopback address or 0.0.0.0", c.ApplicationAddr)
	}
	if c.StartTimeout < 0 {
		return fmt.Errorf("embedded PostgreSQL: StartTimeout is %s, must not be negative", c.StartTimeout)
	}
	if c.RestartsMax < 0 {
		return fmt.Errorf("embedded PostgreSQL: RestartsMax is %d, must not be negative", c.RestartsMax)
	}
	for name := range c.Settings {
		if !settingName(name) {
			return fmt.Errorf("embedded PostgreSQL: %q is not a valid setting name", name)
		}
		if _, fixed := fixedSettings("", 0)[strings.ToLower(name)]; fixed {
			return fmt.Errorf("embedded PostgreSQL: setting %s is fixed and cannot be changed", name)
		}
	}
	return nil
}
