package storetest

import (
	"context"
	_ "embed"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store"
)

// templateName names both the template database and its schema.
const templateName = "queen_template"

//go:embed reset_script.sql
var resetScriptSQL string

// newDatabasePool creates the template on s, unless another test binary has.
func newDatabasePool(ctx context.Context, s *Server) (*databasePool, error) {
	admin, err := pgx.Connect(ctx, s.URL)
	if err != nil {
		return nil, err
	}
	p := &databasePool{server: s, admin: admin}
	if err := p.loadTemplate(ctx); err != nil {
		return nil, errors.Join(err, admin.Close(ctx))
	}
	return p, nil
}

func (p *databasePool) loadTemplate(ctx context.Context) error {
	_, err := p.admin.Exec(ctx, `SELECT pg_advisory_lock(hashtext('storetest'));
		CREATE SCHEMA IF NOT EXISTS storetest;
		CREATE TABLE IF NOT EXISTS storetest.template (reset_script text NOT NULL);
		CREATE TABLE IF NOT EXISTS storetest.unused (name text PRIMARY KEY, fingerprint text, released timestamptz DEFAULT now())`)
	if err != nil {
		return err
	}
	err = p.admin.QueryRow(ctx, `SELECT reset_script FROM storetest.template`).Scan(&p.resetScript)
	if errors.Is(err, pgx.ErrNoRows) {
		err = p.createTemplate(ctx)
	}
	if err != nil {
		return err
	}
	_, err = p.admin.Exec(ctx, `SELECT pg_advisory_unlock_all()`)
	return err
}

func (p *databasePool) createTemplate(ctx context.Context) error {
	if _, err := p.admin.Exec(ctx, "CREATE DATABASE "+templateName); err != nil {
		return err
	}
	cfg := config(p.server.databaseURL(templateName))
	cfg.Schema = templateName
	if err := store.Migrate(ctx, cfg); err != nil {
		return err
	}
	conn, err := pgx.Connect(ctx, cfg.URL)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }()
	// Schema ids count from 1, as for an ephemeral broker.
	if _, err := conn.Exec(ctx, "UPDATE "+templateName+".registry_state SET epoch = NULL"); err != nil {
		return err
	}
	if err := conn.QueryRow(ctx, resetScriptSQL).Scan(&p.resetScript); err != nil {
		return err
	}
	_, err = p.admin.Exec(ctx, `INSERT INTO storetest.template VALUES ($1)`, p.resetScript)
	return err
}

// copyTemplate creates a database from the template. Each attempt waits five seconds for sessions
// in the template to end, which on a busy machine may be too short for the migration's.
func (s *Server) copyTemplate(name string) error {
	const objectInUse = "55006"
	for began := time.Now(); ; {
		err := execute(s.URL, "CREATE DATABASE "+name+" TEMPLATE "+templateName)
		if pe, ok := errors.AsType[*pgconn.PgError](err); !ok || pe.Code != objectInUse || time.Since(began) > startTimeout {
			return err
		}
	}
}
