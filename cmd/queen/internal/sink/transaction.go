package sink

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// beginTemplate keeps a transaction from holding the table's locks for long: while it waits for another, or once the sink is frozen.
// No statement is run often enough to repay compiling it.
const beginTemplate = `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL jit = off; SET LOCAL lock_timeout = '5s'; SET LOCAL idle_in_transaction_session_timeout = %d`

var binaryParams = []int16{pgx.BinaryFormatCode}

// commit writes and acknowledges records in one transaction. After a refusedError or errTryAgain, nothing has changed. With errStartOver,
// the records must be popped again. After any other error, the transaction may have committed.
func (db *database) commit(ctx context.Context, to *definition, b *batch, records []*record) error {
	rows := slices.DeleteFunc(slices.Clone(records), func(r *record) bool { return !r.isWritten() })
	if err := to.prepare(ctx, db, rows); err != nil {
		return err
	}
	var write []statement
	if len(rows) > 0 {
		write = to.statements(rows, b.refused)
	}
	return db.use(ctx, func(ctx context.Context) error {
		if b.conn != nil && b.conn != db.conn { // a refusal of a former primary must not become a dead letter
			return errStartOver
		}
		b.conn = db.conn
		if !db.placements.admit(rows) {
			return errTryAgain
		}
		began := time.Now()
		text, err := db.begin(ctx, write)
		b.writeTime += time.Since(began)
		switch {
		case hasState(err, "25006"):
			return fmt.Errorf("%w PostgreSQL at %s is a standby or read-only; list all its hosts in --database-url", explain(err), db.address())
		case err != nil:
			return db.abandon(ctx, err)
		case text != to.text:
			_, err := db.define(text)
			return cmp.Or(err, db.rollback(ctx), errStartOver)
		case len(records) == 0:
			return db.rollback(ctx)
		}
		err = db.acknowledge(ctx, b.lease, records)
		if err == nil {
			db.placements.note(rows)
		}
		return err
	})
}

// beginSQL returns the statements that open a transaction.
func (db *database) beginSQL() string {
	sql := fmt.Sprintf(beginTemplate, db.cfg.Lease.Milliseconds())
	if db.cfg.SearchPath != "" {
		sql += "; SELECT set_config('search_path', " + literal(db.cfg.SearchPath) + ", true)"
	}
	return sql
}

// begin opens a transaction and runs the statements. It returns the definition of the destination. A statement may have waited
// for an ALTER TABLE, so only now is that certain.
//
// Planning the query for the definition takes longer than writing a small batch, so it is prepared. A pooler may give each
// transaction another session, so each one looks for it.
func (db *database) begin(ctx context.Context, write []statement) (definition string, _ error) {
	conn := db.conn.PgConn()
	sql, name := db.definitionQuery()
	prepared := fmt.Sprintf("queen_sink_%08x", crc32.ChecksumIEEE([]byte(sql)))
	results, err := conn.Exec(ctx, db.beginSQL()+"; SELECT FROM pg_catalog.pg_prepared_statements WHERE name = "+literal(prepared)).ReadAll()
	if err == nil && results[len(results)-1].CommandTag.RowsAffected() == 0 {
		err = conn.Exec(ctx, "PREPARE "+prepared+"(text) AS "+sql).Close()
	}
	if err != nil {
		return "", err
	}
	if len(write) > 0 {
		write = append(write, checkAtOnce) // so that no trigger runs while the offsets are locked
	}
	// The idle timeout lasts only until PostgreSQL has the first message of a request. So each statement is a request, whose first
	// message has all its bytes. Otherwise a sink that freezes while it sends them would keep its locks.
	parsed := ""
	for _, s := range write {
		switch {
		case s.params == nil:
			parsed, err = "", conn.Exec(ctx, s.sql).Close()
		case s.sql != parsed:
			parsed = s.sql
			_, err = conn.Prepare(ctx, "", s.sql, nil)
		}
		if err == nil && s.params != nil {
			_, err = conn.ExecPrepared(ctx, "", s.params, binaryParams, nil).Close()
		}
		if err != nil {
			return "", err
		}
	}
	results, err = conn.Exec(ctx, "SET LOCAL plan_cache_mode = force_generic_plan; EXECUTE "+prepared+"("+literal(name)+")").ReadAll()
	if err != nil {
		return "", err
	}
	return string(results[1].Rows[0][0]), nil
}

// abandon ends a transaction that has failed with err. It returns a refusedError if the connection is still of use.
func (db *database) abandon(ctx context.Context, err error) error {
	err = asRefusal(err)
	if errors.As(err, new(refusedError)) {
		return cmp.Or(db.rollback(ctx), err)
	}
	return err
}

// acknowledge finishes records and commits. That is one message, so a sink that freezes cannot leave the offsets locked.
func (db *database) acknowledge(ctx context.Context, lease string, records []*record) error {
	acks, err := json.Marshal(runsOf(records))
	if err != nil {
		return err
	}
	_, err = db.conn.Exec(ctx, "SELECT "+identifier(db.cfg.Schema)+".sink_ack($1, $2); COMMIT", pgx.QueryExecModeSimpleProtocol, lease, string(acks))
	switch {
	case hasState(err, "QJ001"):
		return errors.New("a batch was rolled back, because its lease has expired or a command has changed the group")
	case hasState(err, "QJ005"): // not fatal, because a former primary cannot be told from a copy
		return fmt.Errorf("the database does not know the lease of a batch, as during a failover. "+
			"If this lasts, its schema %q holds another installation of Queen or a copy; %s", db.cfg.Schema, sameDatabase)
	}
	return explain(err)
}

// read runs statements in a transaction that it rolls back. With a refusedError, it returns the results of those that succeeded.
func (db *database) read(ctx context.Context, statements ...statement) (results []*pgconn.Result, err error) {
	var work pgconn.Batch
	for _, s := range statements {
		work.ExecParams(s.sql, s.params, nil, binaryParams, nil)
	}
	err = db.use(ctx, func(ctx context.Context) error {
		conn := db.conn.PgConn()
		if err := conn.Exec(ctx, db.beginSQL()).Close(); err != nil {
			return explain(err)
		}
		results, err = conn.ExecBatch(ctx, &work).ReadAll()
		results = slices.DeleteFunc(results, func(r *pgconn.Result) bool { return r.Err != nil || !r.CommandTag.Select() })
		if err != nil {
			return db.abandon(ctx, err)
		}
		return db.rollback(ctx)
	})
	return results, err
}

func (db *database) rollback(ctx context.Context) error {
	_, err := db.conn.Exec(ctx, "ROLLBACK")
	return explain(err)
}

// run is an element of the acks of sink_ack.
type run struct {
	Partition int64   `json:"partition"`
	First     int64   `json:"first"`
	Last      int64   `json:"last"`
	Reason    *string `json:"reason,omitempty"` // of a dead letter
}

func runsOf(records []*record) (runs []run) {
	for _, r := range records {
		switch n := len(runs) - 1; {
		case r.failure != nil:
			runs = append(runs, run{r.PartitionID, r.Offset, r.Offset, new(r.reason())})
		case n >= 0 && runs[n].Reason == nil && runs[n].Partition == r.PartitionID && runs[n].Last+1 == r.Offset:
			runs[n].Last++
		default:
			runs = append(runs, run{r.PartitionID, r.Offset, r.Offset, nil})
		}
	}
	return runs
}
