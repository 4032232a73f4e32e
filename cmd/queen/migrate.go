package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/database"
)

type migrateCommand struct {
	database.Flags
	database.InstallFlags
}

// Run migrates the database. Embedded PostgreSQL is started for the migration, then stopped.
func (c *migrateCommand) Run(env *command.Env) error {
	if c.DatabaseURL != "" {
		if _, err := database.ExistingDataDir(c.DataDir); c.DataDir != "" && err == nil {
			env.Log.Warn("migrating --database-url (QUEEN_DATABASE_URL); unset it to migrate the embedded database in --data-dir", "dir", c.DataDir)
		}
	} else if err := c.mustExist(); err != nil {
		return err
	}
	db, err := database.Open(env.Ctx, c.Flags, version, env.Log)
	if err != nil {
		return err
	}
	db.Install, db.InitializeEmptySchema = c.InstallFlags, true
	migrated := db.Migrate(env.Ctx)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(env.Ctx), time.Minute)
	defer cancel()
	if err := errors.Join(migrated, db.Close(ctx)); err != nil {
		return err
	}
	_, err = fmt.Fprintln(env.Stdout, "migrated")
	return err
}

// mustExist prevents migrate from creating a new database in a mistyped directory.
func (c *migrateCommand) mustExist() error {
	dir, err := database.DataDir(c.DataDir)
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, "pg")); err != nil {
		return fmt.Errorf("no embedded database in %s: %w; set --data-dir to an existing data directory, or use --database-url", dir, err)
	}
	return nil
}
