package backup

import (
	"errors"
	"fmt"
	"os"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/database"
	"queenmq/cmd/queen/internal/storage"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/store"
	"queenmq/store/localpg"
)

// RestoreCommand is queen restore.
type RestoreCommand struct {
	embeddedFlags
	ObjectStore database.Location `env:"QUEEN_OBJECT_STORE" name:"object-store" placeholder:"URL" help:"Where to put the backup's objects: an empty directory or prefix, or the cluster's store, which gains only those it lacks (default: the original directory, if it is empty or complete)."`

	File string `arg:"" help:"File written by queen backup, or - for standard input."`
}

// Run restores a backup into a data directory without a database.
func (c *RestoreCommand) Run(env *command.Env) error {
	dir, err := database.DataDir(c.DataDir)
	if err != nil {
		return err
	}
	if _, err := (&storage.StoreFlag{ObjectStore: c.ObjectStore}).OpenStore(); err != nil {
		return command.Exit(command.ExitUsage, err)
	}
	in := env.Stdin
	if c.File != "-" {
		f, err := os.Open(c.File)
		if err != nil {
			return err
		}
		defer f.Close()
		in = f
	}
	p := newProgress(env.Stderr, "restoring")
	objects := &objectRestore{RestoreCommand: c, env: env, dataDir: dir, targets: map[string]*objectTarget{}}
	err = localpg.Restore(env.Ctx, localpg.Config{DataDir: dir, BinDir: string(c.PostgresBin), Log: env.Log}, in, p.update, objects.read, func(url string) error {
		cfg := store.Config{URL: url, Application: env.Version}
		if err := c.eachInstallation(env.Ctx, cfg, func(cfg store.Config) error { return store.ClearBrokers(env.Ctx, cfg) }); err != nil {
			return err
		}
		return objects.finish(cfg)
	})
	p.clear()
	if err != nil {
		return errors.Join(err, objects.undo())
	}
	for _, note := range objects.notes {
		fmt.Fprintln(env.Stderr, note)
	}
	result := "restored to " + terminal.Escape(dir)
	if len(objects.skipped) > 0 {
		result += " without the backup's objects"
	}
	if objects.missing > 0 {
		result += fmt.Sprintf(", but records are missing (objects: %d); put the objects back, or list the offsets with queen storage verify", objects.missing)
		if len(objects.targets) > 0 { // otherwise restoring the store is the operator's next step
			return errors.New(result)
		}
	}
	_, err = fmt.Fprintln(env.Stdout, result)
	return err
}
