package localpg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

const (
	confFile      = "queen.conf"
	localConfFile = "local.conf"
	// connectionsMax is enough for the pools of two brokers, psql and backups.
	connectionsMax = 64
)

// fixedSettings go on the server's command line, which overrides every file and ALTER SYSTEM. No
// configuration change can therefore weaken durability or expose the server to other users.
func fixedSettings(socketDir string, port int) map[string]string {
	return map[string]string{
		"fsync":                   "on",
		"full_page_writes":        "on",
		"synchronous_commit":      "on",
		"listen_addresses":        "",
		"unix_socket_directories": socketDir,
		"unix_socket_permissions": "0700",
		"port":                    strconv.Itoa(port),
	}
}

// tunedSettings suit a workload of small commits and large values. Operators can override them in
// local.conf.
func tunedSettings(memory int64, walCompression string) map[string]string {
	return map[string]string{
		"cluster_name":             "queen",
		"max_connections":          strconv.Itoa(connectionsMax),
		"shared_buffers":           strconv.FormatInt(sharedBuffers(memory)>>20, 10) + "MB",
		"wal_buffers":              "16MB",
		"wal_compression":          walCompression,
		"max_wal_size":             "4GB",
		"min_wal_size":             "256MB",
		"max_slot_wal_keep_size":   "20GB",
		"checkpoint_timeout":       "15min",
		"autovacuum_naptime":       "15s",
		"jit":                      "off",
		"track_io_timing":          "on",
		"timezone":                 "UTC",
		"log_timezone":             "UTC",
		"log_lock_waits":           "on",
		"log_checkpoints":          "on",
		"log_destination":          "stderr",
		"logging_collector":        "on",
		"log_directory":            "log",
		"log_filename":             "postgresql-%a.log",
		"log_truncate_on_rotation": "on",
		"log_rotation_age":         "1d",
		"log_rotation_size":        "0",
		"log_line_prefix":          "%m [%p] %a ",
		"restart_after_crash":      "on",
	}
}

// sharedBuffers returns a quarter of the memory, between 128 MB and 2 GB. The broker and the page
// cache need the rest.
func sharedBuffers(memory int64) int64 {
	return min(max(memory/4, 128<<20), 2<<30)
}

// walCompression returns the best WAL compression method that the server was built with.
func walCompression(ctx context.Context, b binaries, as *account, pgDir string) string {
	for _, method := range []string{"zstd", "lz4"} {
		cmd := b.command(ctx, as, pgDir, "postgres", "-C", "wal_compression",
			"-D", pgDir, "-c", "config_file=/dev/null", "-c", "wal_compression="+method)
		if cmd.Run() == nil {
			return method
		}
	}
	return "on"
}

// writeSettings replaces queen.conf atomically.
func writeSettings(pgDir string, as *account, tuned, extra map[string]string) error {
	var b strings.Builder
	b.WriteString("# Written by queen at every start. Your own settings go into " + localConfFile + ".\n")
	all := maps.Clone(tuned)
	maps.Copy(all, extra)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintf(&b, "%s = %s\n", name, quoteSetting(all[name]))
	}
	fmt.Fprintf(&b, "include_if_exists = '%s'\n", localConfFile)
	return replaceFile(filepath.Join(pgDir, confFile), as, b.String())
}

// includePattern matches a line that includes queen.conf, and no comment.
var includePattern = regexp.MustCompile(`(?m)^[ \t]*(?i:include|include_if_exists)[ \t=]*'` + regexp.QuoteMeta(confFile) + `'`)

// includeSettings makes postgresql.conf include queen.conf, unless it already does. After
// pg_upgrade, the cluster has a new postgresql.conf without that line.
func includeSettings(pgDir string) (err error) {
	path := filepath.Join(pgDir, "postgresql.conf")
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if includePattern.Match(text) {
		return nil
	}
	line := "include_if_exists = '" + confFile + "'"
	conf, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY|syscall.O_NOFOLLOW, 0) // the broker may be root
	if errors.Is(err, syscall.ELOOP) {
		return fmt.Errorf("%w; Queen does not write through a link, so add the line %s yourself", err, line)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(conf, "\n# queen's settings; your own go into %s.\n%s\n", localConfFile, line)
	return errors.Join(err, conf.Sync(), conf.Close())
}

func quoteSetting(v string) string {
	return "'" + strings.NewReplacer(`'`, `''`, `\`, `\\`, "\n", `\n`).Replace(v) + "'"
}

var settingPattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.]*$`)

func settingName(s string) bool { return settingPattern.MatchString(s) }
