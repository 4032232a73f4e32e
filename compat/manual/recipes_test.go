//go:build long

package manual

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

var queueCount atomic.Int64

type fields = map[string]any

// recipeSite is a broker for the recipes of docs/sql.md, whose server has another database for applications.
type recipeSite struct {
	broker  *broker.Process
	dataDir string
}

func newRecipeSite(t *testing.T) recipeSite {
	t.Helper()
	dir := broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir, Args: []string{"--kafka-group-session=2s", "--kafka-group-heartbeat=200ms"}})
	if _, err := harness.Database(t.Context(), t, dir).Exec(t.Context(), "CREATE DATABASE application"); err != nil {
		t.Fatal(err)
	}
	return recipeSite{p, dir}
}

// application follows a recipe. The effect of a message is a row with its value.
type application struct {
	*testing.T
	recipeSite
	ctx       context.Context
	name      string // of its queue, group and schema
	isolation pgx.TxIsoLevel
	pageDir   string
	observer  *pgx.Conn
}

func (s recipeSite) newApplication(t *testing.T, isolation pgx.TxIsoLevel) *application {
	t.Helper()
	a := &application{
		T: t, recipeSite: s, ctx: harness.Within(t, harness.CaseMax), name: fmt.Sprint("recipe_", queueCount.Add(1)),
		isolation: isolation, pageDir: exampleDir(t, readRepoFile(t, "docs/sql.md")),
	}
	a.observer = a.connect()
	a.exec("CREATE SCHEMA " + a.name + "; CREATE TABLE effects (position serial, value text);" + a.sql("marks") + a.sql("inbox"))
	return a
}

func (a *application) must(errs ...error) {
	a.Helper()
	if err := errors.Join(errs...); err != nil {
		a.Fatal(err)
	}
}

// sql returns a named block of the page.
func (a *application) sql(name string) string {
	text, err := os.ReadFile(filepath.Join(a.pageDir, name+".sql"))
	if err != nil {
		a.Error(err)
	}
	return string(text)
}

func (a *application) connect() *pgx.Conn {
	a.Helper()
	pg, err := broker.Postgres(a.dataDir)
	a.must(err)
	conn, err := pgx.Connect(a.ctx, pg.URL()+"&dbname=application&search_path="+a.name)
	a.must(err)
	a.Cleanup(func() { _ = conn.Close(context.WithoutCancel(a.ctx)) })
	return conn
}

func (a *application) exec(sql string, args ...any) (rows int64) {
	a.Helper()
	tag, err := a.observer.Exec(a.ctx, sql, args...)
	a.must(err)
	return tag.RowsAffected()
}

func (a *application) call(path string, body, response any) {
	a.Helper()
	harness.Call(a.ctx, a.T, a.broker, http.MethodPost, "/api/v1/"+path, body, response, http.StatusOK, http.StatusCreated)
}

// wantEffects fails unless exactly these values have taken effect, in this order.
func (a *application) wantEffects(want ...string) {
	a.Helper()
	rows, _ := a.observer.Query(a.ctx, "SELECT value FROM effects ORDER BY position")
	got, err := pgx.CollectRows(rows, pgx.RowTo[string])
	a.must(err)
	if !slices.Equal(got, want) {
		a.Fatalf("the effects are %q, want %q", got, want)
	}
}

// consumer is a process of the application.
type consumer struct {
	*application
	conn *pgx.Conn
	// step receives the next messages, applies and acknowledges them, and returns their values.
	step func() ([]string, error)
	// silence stops or resumes what the consumer sends to the broker in the background.
	silence func(bool)
	// leave gives up the consumer's partitions.
	leave func()
	// after is called after each of stepsOfARecipe. An error ends the attempt.
	after func(step string) error
}

var stepsOfARecipe = []string{"receive", "effect", "commit"}

func (a *application) newConsumer() *consumer {
	return &consumer{application: a, conn: a.connect(), silence: func(bool) {}, leave: func() {}, after: func(string) error { return nil }}
}

// transact applies the values that fresh returns, in its transaction. It repeats both after a serialization failure.
func (c *consumer) transact(fresh func(pgx.Tx) ([]string, error)) error {
	if err := c.after("receive"); err != nil {
		return err
	}
	for {
		err := pgx.BeginTxFunc(c.ctx, c.conn, pgx.TxOptions{IsoLevel: c.isolation}, func(tx pgx.Tx) error {
			values, err := fresh(tx)
			if err != nil {
				return err
			}
			if _, err := tx.Exec(c.ctx, "INSERT INTO effects (value) SELECT unnest($1::text[])", values); err != nil {
				return err
			}
			return c.after("effect")
		})
		if err == nil {
			return c.after("commit")
		}
		if refused, ok := errors.AsType[*pgconn.PgError](err); !ok || refused.Code != "40001" {
			return err
		}
	}
}

// consumeThrough takes steps until the consumer has received a value, and then leaves.
func (c *consumer) consumeThrough(value string) error {
	defer c.leave()
	for {
		if values, err := c.step(); err != nil || slices.Contains(values, value) {
			return err
		}
	}
}

// mishap is what happens to a consumer after a step.
type mishap struct {
	killed bool // or else frozen
	step   string
}

// inEachMishap runs a test for a killed and a frozen consumer after each step, at two isolation levels.
func (s recipeSite) inEachMishap(t *testing.T, name string, test func(*application, mishap)) {
	t.Helper()
	for _, isolation := range []pgx.TxIsoLevel{pgx.ReadCommitted, pgx.Serializable} {
		for _, step := range stepsOfARecipe {
			for action, killed := range map[string]bool{"killed": true, "frozen": false} {
				t.Run(strings.Join([]string{name, action, "after", step, "at", string(isolation)}, " "), func(t *testing.T) {
					t.Parallel()
					test(s.newApplication(t, isolation), mishap{killed, step})
				})
			}
		}
	}
}

// interrupt lets the consumer suffer a mishap in its next attempt, while a rival takes over and consumes through
// the last value. A frozen consumer wakes once the rival has finished, or waits for its transaction.
func (c *consumer) interrupt(m mishap, newRival func() *consumer, last string) {
	c.Helper()
	errKilled := errors.New("killed")
	var rivalErr error
	var running sync.WaitGroup
	c.Cleanup(running.Wait)
	c.after = func(step string) error {
		if step != m.step {
			return nil
		}
		c.after = func(string) error { return nil }
		c.silence(true)
		if m.killed {
			c.must(c.conn.PgConn().Conn().Close())
		}
		rival := newRival()
		pid := rival.conn.PgConn().PID()
		running.Go(func() { rivalErr = rival.consumeThrough(last) })
		if m.killed {
			return errKilled
		}
		if step == "effect" {
			poll.Until(c, "the rival to wait", func() bool { return c.exec("SELECT WHERE pg_blocking_pids($1) <> '{}'", pid) > 0 })
		} else {
			running.Wait()
		}
		c.silence(false)
		return nil
	}
	if _, err := c.step(); m.killed != (err != nil) || m.killed && !errors.Is(err, errKilled) {
		c.Fatalf("the interrupted attempt returned %v", err)
	}
	c.leave()
	running.Wait()
	c.must(rivalErr)
}
