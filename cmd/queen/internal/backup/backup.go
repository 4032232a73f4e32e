// Package backup implements queen backup and queen restore. Add [Command] and
// [RestoreCommand] to a kong grammar. Package localpg defines the file format.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/database"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/store"
	"queenmq/store/fileowner"
	"queenmq/store/localpg"
)

// embeddedFlags selects an embedded database.
type embeddedFlags struct {
	DataDir        database.Location `env:"QUEEN_DATA_DIR" name:"data-dir" placeholder:"DIR" help:"Data directory (default: the same as for queen serve)."`
	PostgresBin    database.Location `env:"QUEEN_POSTGRES_BIN" name:"postgres-bin" placeholder:"DIR" help:"Directory of the PostgreSQL binaries (default: the version that created the database)."`
	DatabaseURL    database.Location `env:"QUEEN_DATABASE_URL" name:"database-url" placeholder:"URL" help:"Must not be set. For an external database, use pg_dump and pg_restore."`
	DatabaseSchema database.Schema   `env:"QUEEN_DATABASE_SCHEMA" name:"database-schema" placeholder:"NAME" help:"Fail unless Queen is installed in this schema. A backup always holds all schemas."`
}

// Validate rejects an external database. Ignoring it could back up an unused data directory.
func (f *embeddedFlags) Validate() error {
	if f.DatabaseURL != "" {
		return fmt.Errorf("--database-url (QUEEN_DATABASE_URL) is set, but this command is for embedded PostgreSQL; use pg_dump --schema=%s and pg_restore", f.DatabaseSchema.Name())
	}
	return nil
}

// eachInstallation calls use for every schema in which Queen is installed.
func (f *embeddedFlags) eachInstallation(ctx context.Context, cfg store.Config, use func(store.Config) error) error {
	schemas, err := store.Installations(ctx, cfg)
	if err != nil {
		return err
	}
	if f.DatabaseSchema != "" && !slices.Contains(schemas, f.DatabaseSchema.Name()) {
		return fmt.Errorf("--database-schema is %q, but Queen is installed in %q: correct or remove the flag", f.DatabaseSchema, schemas)
	}
	for _, cfg.Schema = range schemas {
		if err := use(cfg); err != nil {
			return err
		}
	}
	return nil
}

// Command is queen backup.
type Command struct {
	embeddedFlags
	ObjectStore database.Location `env:"QUEEN_OBJECT_STORE" name:"object-store" placeholder:"URL" help:"The broker's object store. Needed to copy a bucket, or a directory that has moved (default: the directory that the database records)."`
	Objects     string            `env:"QUEEN_OBJECTS" default:"auto" enum:"auto,all,none" help:"Objects to include: ${enum}. auto includes a file store, and all also a bucket."`

	File string `arg:"" help:"File to create, such as queen.tar.zst, or - for standard output."`
}

// Run writes a backup.
func (c *Command) Run(env *command.Env) error {
	dir, err := database.ExistingDataDir(c.DataDir)
	if err != nil {
		return err
	}
	objects := &objectBackup{env: env}
	write := func(w io.Writer) error {
		return database.Attach(env.Ctx, database.Flags{DataDir: c.DataDir, PostgresBin: c.PostgresBin}, env.Version, env.Log, func(cfg store.Config) error {
			if err := objects.prepare(c, cfg); err != nil {
				return err
			}
			p := newProgress(env.Stderr, "backing up")
			defer p.clear()
			return localpg.Backup(env.Ctx, localpg.Config{DataDir: dir, BinDir: string(c.PostgresBin)}, w, p.update, objects.write)
		})
	}
	if c.File == "-" {
		if env.Terminal {
			return command.Exit(command.ExitUsage, errors.New("a backup is binary: name a file, or redirect standard output"))
		}
		return errors.Join(write(env.Stdout), objects.incomplete())
	}
	size, err := createFile(c.File, write)
	if err != nil {
		return err
	}
	if len(objects.sources) > 0 {
		fmt.Fprintf(env.Stderr, "note: objects included: %d\n", objects.copied)
	}
	_, err = fmt.Fprintf(env.Stdout, "backed up %s to %s (%s)\n", terminal.Escape(dir), terminal.Escape(c.File), terminal.ByteSize(size))
	return errors.Join(err, handOver(c.File, dir), objects.incomplete())
}

// handOver gives a backup to the owner of its directory, if that user owns the database too.
func handOver(file, dataDir string) error {
	var dir, pg syscall.Stat_t
	if syscall.Stat(filepath.Dir(file), &dir) == nil && syscall.Stat(filepath.Join(dataDir, "pg"), &pg) == nil && dir.Uid == pg.Uid {
		return fileowner.Inherit(file)
	}
	return nil
}

// createFile creates a private file that appears only once it is complete and durable.
func createFile(path string, write func(io.Writer) error) (size int64, err error) {
	if _, err := os.Lstat(path); err == nil {
		return 0, fmt.Errorf("%s already exists: name a new file", path)
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return 0, err
	}
	defer dir.Close()
	f, err := os.CreateTemp(dir.Name(), filepath.Base(path)+".partial-*")
	if err != nil {
		return 0, err
	}
	err = write(f)
	if err == nil {
		size, err = f.Seek(0, io.SeekCurrent)
		err = errors.Join(err, f.Sync())
	}
	err = errors.Join(err, f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return 0, errors.Join(err, os.Remove(f.Name()))
	}
	return size, dir.Sync()
}

// eraseLine clears the rest of a terminal line and returns to its start, so that a log line
// overwrites the progress.
const eraseLine = "\x1b[K\r"

// progress rewrites one line on a terminal, and otherwise prints a line every few seconds.
type progress struct {
	w        io.Writer
	verb     string
	ending   string
	interval time.Duration
	printed  time.Time
}

func newProgress(w io.Writer, verb string) *progress {
	if terminal.Is(w) {
		return &progress{w: w, verb: verb, ending: eraseLine, interval: 100 * time.Millisecond}
	}
	return &progress{w: w, verb: verb, ending: "\n", interval: 5 * time.Second}
}

func (p *progress) update(done, total int64) {
	if time.Since(p.printed) < p.interval {
		return
	}
	p.printed, total = time.Now(), max(total, done, 1)
	fmt.Fprintf(p.w, "%s: %d%% (%s of about %s)%s", p.verb, min(100*done/total, 99), terminal.ByteSize(done), terminal.ByteSize(total), p.ending)
}

func (p *progress) clear() {
	if p.ending == eraseLine {
		fmt.Fprint(p.w, eraseLine)
	}
}
