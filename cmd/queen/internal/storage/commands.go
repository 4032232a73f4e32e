package storage

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/database"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/store"
	"queenmq/store/objects"
)

// Commands is queen storage. The commands work whether or not brokers are running.
type Commands struct {
	Status statusCommand `cmd:"" help:"Show the store's owner, and count used, unused and unknown objects."`
	Verify verifyCommand `cmd:"" help:"Read all records in the store and check their checksums. Exits 1 if any are missing or damaged."`
	Adopt  adoptCommand  `cmd:"" help:"Let this restored, moved or promoted database write to the store and delete from it. Every other copy loses that right."`
	Prune  pruneCommand  `cmd:"" help:"List the objects that the database does not know. With --yes, delete them."`
}

// target selects a database and its store.
type target struct {
	database.Flags
	StoreFlag
}

// session is an open database with its own store.
type session struct {
	db      *store.DB
	objects objects.Store
	owned   bool
}

func (t *target) with(env *command.Env, use func(session) error) error {
	configured, err := t.OpenStore()
	if err == nil && configured == nil {
		err = errors.New("--object-store is missing: use the same value as for queen serve")
	}
	if err != nil {
		return command.Exit(command.ExitUsage, err)
	}
	return database.Attach(env.Ctx, t.Flags, env.Version, env.Log, func(cfg store.Config) error {
		cfg.UnsafeDatabase = t.UnsafeDatabase
		db, err := store.Open(env.Ctx, cfg)
		if err != nil {
			return err
		}
		defer db.Close()
		_, err = db.CheckObjectStore(env.Ctx, configured)
		if err != nil && !errors.Is(err, store.ErrStoreNotOwned) {
			return err
		}
		return use(session{db, configured, err == nil})
	})
}

// total counts objects and their bytes.
type total struct{ objects, bytes int64 }

func (t *total) add(bytes int64) { t.objects, t.bytes = t.objects+1, t.bytes+bytes }

func (t *total) String() string { return fmt.Sprintf("%d (%s)", t.objects, terminal.ByteSize(t.bytes)) }

type statusCommand struct{ target }

func (c *statusCommand) Run(env *command.Env) error {
	return c.with(env, func(s session) error {
		var used, unknown total
		unused := 0
		err := errors.Join(s.db.EachObject(env.Ctx, func(o store.ObjectRow) error {
			if o.LiveBytes > 0 {
				used.add(o.LiveBytes)
			} else {
				unused++
			}
			return nil
		}), s.db.UnknownObjects(env.Ctx, s.objects, func(o objects.Info) error {
			unknown.add(o.Size)
			return nil
		}))
		deletion, deletionErr := s.db.ObjectDeletion(env.Ctx)
		if err := errors.Join(err, deletionErr); err != nil {
			return err
		}
		owner := "this database"
		seen, err := s.db.OtherCopySeen(env.Ctx, s.objects)
		if err != nil {
			fmt.Fprintln(env.Stderr, "warning: no objects are deleted:", terminal.Escape(err.Error()))
		}
		if !s.owned || deletion.Lost || !seen.IsZero() {
			owner = "another copy of this database; see queen storage adopt --help"
		}
		_, err = fmt.Fprintf(env.Stdout, "store: %s\nowner: %s\nobjects in use: %s\nobjects reserved or awaiting deletion: %d\nunknown objects: %s\n",
			terminal.Escape(s.objects.String()), owner, &used, unused, &unknown)
		held := &total{deletion.HeldObjects, deletion.HeldBytes}
		switch cause, fix := deletion.Obstacle(); {
		case err != nil:
		case cause != "":
			_, err = fmt.Fprintf(env.Stdout, "held objects: %s, because %s; %s\n", held, terminal.Escape(cause), fix)
		case s.owned && seen.IsZero() && !deletion.Authority:
			_, err = fmt.Fprintf(env.Stdout, "held objects: %s, until brokers have seen that no other copy of the database uses the store; "+
				"that takes a minute, and the store must accept writes\n", held)
		}
		return err
	})
}

type verifyCommand struct{ target }

// verifiers is the number of objects that are read at a time.
const verifiers = 8

func (c *verifyCommand) Run(env *command.Env) error {
	return c.with(env, func(s session) error {
		var checked total
		var mu sync.Mutex // guards damaged and the output
		damaged := 0
		report := func(row store.ObjectSegment, cause error) {
			mu.Lock()
			defer mu.Unlock()
			damaged++
			location := fmt.Sprintf("partition id %d", row.Partition)
			if queue, name, _, err := s.db.PartitionPlace(env.Ctx, row.Partition); err == nil {
				location = fmt.Sprintf("topic %q, partition %q", queue, name)
			}
			if row.Dead {
				location = "dead letters of " + location
			}
			fmt.Fprintf(env.Stdout, "%s, segment ending at offset %d: %v\n", location, row.End, cause)
		}
		readers, ctx := errgroup.WithContext(env.Ctx)
		readers.SetLimit(verifiers)
		listErr := s.db.EachObject(ctx, func(o store.ObjectRow) error {
			if o.LiveBytes > 0 {
				checked.add(o.LiveBytes)
				readers.Go(func() error { return s.db.VerifyObject(ctx, s.objects, o.ID, report) })
			}
			return ctx.Err()
		})
		err := cmp.Or(readers.Wait(), listErr)
		if err != nil {
			return err
		}
		if damaged > 0 {
			return fmt.Errorf("unreadable segments: %d; restore their objects from a backup, or delete the records up to these offsets", damaged)
		}
		_, err = fmt.Fprintf(env.Stdout, "intact objects: %s\n", &checked)
		return err
	})
}

// runningWithin is the age of a renewal up to which its database counts as running.
const runningWithin = 5 * time.Minute

type adoptCommand struct {
	target
	Yes bool `help:"Confirm that no other cluster uses the store. Required."`
}

func (c *adoptCommand) Run(env *command.Env) error {
	if !c.Yes {
		return command.Exit(command.ExitUsage, errors.New("this database would delete objects that another copy may need; if no other cluster uses the store, add --yes"))
	}
	return c.with(env, func(s session) error {
		// An adoption also replaces a record that cannot be read.
		if seen, _ := s.db.OtherCopySeen(env.Ctx, s.objects); time.Since(seen) < runningWithin {
			fmt.Fprintf(env.Stderr, "warning: another copy of this database used the store %s ago. If it must keep its records, "+
				"run queen storage adopt on it again before a broker runs on this one\n", time.Since(seen).Round(time.Second))
		}
		if err := s.db.AdoptObjectStore(env.Ctx, s.objects); err != nil {
			return err
		}
		_, err := fmt.Fprintln(env.Stdout, "adopted", terminal.Escape(s.objects.String()))
		return err
	})
}

type pruneCommand struct {
	target
	Yes bool `help:"Delete the objects. Newer backups of the database may need them."`
}

func (c *pruneCommand) Run(env *command.Env) error {
	return c.with(env, func(s session) error {
		var found total
		err := s.db.UnknownObjects(env.Ctx, s.objects, func(o objects.Info) (err error) {
			if c.Yes {
				err = s.db.PruneObject(env.Ctx, s.objects, o.Name)
			}
			if err == nil {
				found.add(o.Size)
				_, err = fmt.Fprintln(env.Stdout, o.Name)
			}
			return err
		})
		switch {
		case err != nil:
		case c.Yes:
			fmt.Fprintf(env.Stderr, "deleted objects: %s\n", &found)
		default:
			fmt.Fprintf(env.Stderr, "unknown objects: %s; --yes deletes them\n", &found)
		}
		return err
	})
}

// DescribeUse summarizes the use of the storage limit.
func DescribeUse(use *store.StorageUse) string {
	text := fmt.Sprintf("%s of %s used, %s free", terminal.ByteSize(use.UsedBytes), terminal.ByteSize(use.MaxBytes), terminal.ByteSize(use.FreeBytes))
	if use.Full {
		text += "; all new data is refused"
	}
	return text
}

// DescribeLargest lists the five largest queues.
func DescribeLargest(use *store.StorageUse) string {
	var items []string
	for _, q := range use.Largest[:min(len(use.Largest), 5)] {
		item := strconv.Quote(q.Queue)
		if q.Queue == "" {
			item = "the key-value store"
		}
		item += " " + terminal.ByteSize(q.Bytes)
		if q.Refused {
			item += " (refused)"
		}
		items = append(items, item)
	}
	return strings.Join(items, ", ")
}
