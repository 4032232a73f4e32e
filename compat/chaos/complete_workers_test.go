//go:build long

package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/queen/client"
)

const countsLease = time.Second

var (
	isolationLevels = []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"}
	errKilled       = errors.New("the worker was killed")
)

// mishap is what happens to a worker after a step of an attempt, and so before the next. The zero value is none.
type mishap struct {
	action string // kill, freeze, or both
	step   string
}

var mishaps = func() (all []mishap) {
	for _, action := range []string{"freeze", "kill", "freeze and kill"} {
		for _, step := range []string{"pop", "begin", "effect", "complete", "commit", "ack"} {
			all = append(all, mishap{action, step})
		}
	}
	return all
}()

func (m mishap) String() string { return m.action + " after " + m.step }

// counter is a worker of the workload complete. It runs one attempt at a time.
type counter struct {
	*counting
	order  string
	conn   *pgx.Conn
	mishap mishap      // of the current attempt
	line   *workerLine // to the brokers, if it is a Go worker
}

func (c *counter) group() string { return "counts-" + c.order }

// planMishap chooses the mishap of the next attempt. It prefers the rarest, so that a short run has them all.
func (c *counter) planMishap(r *rand.Rand, wanted bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch i := r.IntN(len(mishaps)); {
	case !wanted:
		c.mishap = mishap{}
	case c.line != nil:
		c.mishap = mishaps[i]
	default:
		c.mishap = slices.MinFunc(slices.Concat(mishaps[i:], mishaps[:i]), func(a, b mishap) int { return c.seen[a.String()] - c.seen[b.String()] })
	}
}

// after applies the mishap if it follows this step. A freeze outlasts the lease, and keeps the transaction open.
func (c *counter) after(r *rand.Rand, step string) error {
	if c.mishap.step != step {
		return nil
	}
	if c.line == nil {
		c.note(c.mishap.String())
	} else {
		c.note(c.mishap.action + " a Go worker")
		c.line.held.Lock()
		defer c.line.held.Unlock()
	}
	if strings.HasPrefix(c.mishap.action, "freeze") {
		wait(c.ctx, r, 3*countsLease)
	}
	if !strings.HasSuffix(c.mishap.action, "kill") {
		return nil
	}
	if c.line != nil {
		c.line.cut.Store(true)
	}
	c.disconnect()
	return errKilled
}

func (c *counter) disconnect() {
	if c.conn != nil {
		_ = c.conn.PgConn().Conn().Close() // without a word to the server
		c.conn = nil
	}
}

// count runs the transaction of an attempt. complete is its call of the named function.
// The timeout and the new connection after an error leave a former primary behind.
func (c *counter) count(r *rand.Rand, ids []string, function string, complete func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(c.ctx, requestTimeout)
	defer cancel()
	defer func() {
		if err != nil {
			c.disconnect()
			c.noteRefusal(err)
		}
	}()
	if c.conn == nil {
		c.conn, err = c.site.connect(ctx)
		if err != nil {
			return err
		}
	}
	exec := func(sql string, args ...any) func(context.Context) error {
		return func(ctx context.Context) error { _, err := c.conn.Exec(ctx, sql, args...); return err }
	}
	level := isolationLevels[r.IntN(len(isolationLevels))]
	for _, step := range []struct {
		name string
		run  func(context.Context) error
	}{
		{"pop", func(context.Context) error { return nil }},
		{"begin", exec("BEGIN ISOLATION LEVEL " + level + "; SELECT")}, // the query takes the snapshot
		{"effect", exec(`INSERT INTO counts (job_order, job) SELECT $1, unnest($2::text[])::integer`, c.order, ids)},
		{"complete", complete},
		{"commit", exec("COMMIT")},
	} {
		if err := step.run(ctx); err != nil {
			return err
		}
		if err := c.after(r, step.name); err != nil {
			return err
		}
	}
	c.note("order "+c.order, c.order+" at "+level, function)
	return nil
}

func sqlState(err error) string {
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok {
		return refused.Code
	}
	return ""
}

// noteRefusal counts an error from PostgreSQL, and fails the test if neither a rival nor a fault can have caused it.
func (c *counter) noteRefusal(err error) {
	if code := sqlState(err); code != "" {
		c.note(code)
		if code == "QJ004" || slices.Contains([]string{"22", "23", "42", "55", "P0"}, code[:2]) {
			c.Errorf("complete: %v", err)
		}
	}
}

// popAndCount counts the jobs of one pop in one transaction, and acknowledges them.
func (c *counter) popAndCount(_ context.Context, r *rand.Rand) error {
	unlucky, lease := (!c.light() || c.overtime.Load()) && r.IntN(2) == 0, c.lease(countsLease)
	if unlucky {
		lease = countsLease
	}
	var popped struct{ Messages []received }
	query := fmt.Sprintf("&order=%s&batch=%d&leaseSeconds=%.0f", c.order, 1+r.IntN(3), lease.Seconds())
	if err := c.call(http.MethodPost, popPath(countsQueue, c.group(), query), nil, &popped); err != nil || len(popped.Messages) == 0 {
		return err
	}
	var ids, partitions []string
	var offsets []int64
	byStatus := map[string][]received{}
	for _, m := range popped.Messages {
		ids, partitions, offsets = append(ids, m.TransactionID), append(partitions, m.PartitionID), append(offsets, m.Offset)
		status := statusAfterCommit(m.TransactionID)
		byStatus[status] = append(byStatus[status], m)
	}
	function, sql := "complete_batch", `SELECT queen.complete_batch($1, $2::text[]::bigint[], $3)`
	if len(ids) == 1 {
		function, sql = "complete", `SELECT queen.complete($1, ($2::text[])[1]::bigint, ($3::bigint[])[1])`
	}
	attempt := func(unlucky bool) error {
		c.planMishap(r, unlucky)
		return c.count(r, ids, function, func(ctx context.Context) error {
			_, err := c.conn.Exec(ctx, sql, popped.Messages[0].LeaseID, partitions, offsets)
			return err
		})
	}
	err := attempt(unlucky)
	switch code := sqlState(err); {
	case errors.Is(err, errKilled) || code == "QJ001":
		return nil
	case code == "QJ003":
		err := c.ack("postpone", popped.Messages)
		_ = attempt(false) // by mistake, with the lease that it has returned
		return err
	case err != nil && code != "QJ002": // the commit may have succeeded
		return c.ack("failed", popped.Messages)
	case err == nil:
		for status := range byStatus {
			c.note("then " + cmp.Or(status, "no ack"))
		}
	}
	err = errors.Join(c.ack("completed", byStatus["completed"]), c.ack("dlq", byStatus["dlq"]), c.ack("failed", byStatus["failed"]))
	_ = c.after(r, "ack") // nothing follows
	return err
}

// runGoWorker runs a client.Worker until it is killed or the load changes.
func (c *counter) runGoWorker(ctx context.Context, r *rand.Rand) error {
	period := c.period.Load()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(period.ctx, stop)()
	c.line = &workerLine{}
	defer c.line.CloseIdleConnections()
	cfg := c.site.clientConfig()
	c.line.TLSClientConfig, cfg.Transport = cfg.TLS, c.line
	worker, err := client.NewWorker(client.WorkerConfig{
		URLs: []string{c.anyNode(r).url(), c.site.Nodes[0].url(), c.site.Nodes[1].url()}, Client: cfg, Queue: countsQueue, Group: c.group(), Order: c.order,
		Lease: period.lease(countsLease), ShutdownTimeout: time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	}, func(_ context.Context, job *client.Job) error { // like a frozen process, it does not notice a lost lease
		c.planMishap(r, !period.light && r.IntN(3) == 0)
		err := c.count(r, []string{job.ID}, "client.Complete", func(ctx context.Context) error { return client.Complete(ctx, job, c.conn.Exec) })
		if errors.Is(err, errKilled) {
			stop()
		}
		switch status := statusAfterCommit(job.ID); {
		case status == "completed" || err != nil && !errors.Is(err, client.ErrAlreadyCompleted):
			return err
		case status == "dlq":
			return client.DeadLetter(errors.New("after the commit"))
		default: // a Go worker cannot leave out the ack
			return errors.New("after the commit")
		}
	})
	if err != nil {
		return err
	}
	return worker.Run(ctx)
}
