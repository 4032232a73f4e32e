package sink

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// beginSQL keeps a transaction from holding the table's locks for long: while it waits for another, or once the sink is frozen.
// No statement is run often enough to repay compiling it.
const beginSQL = `BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL jit = off; SET LOCAL lock_timeout = '5s'; SET LOCAL idle_in_transaction_session_timeout = %d`

// reasonCharsMax limits the error of a dead letter, which may quote a whole record.
const reasonCharsMax = 1000

// statement is a SQL statement with binary parameters.
type statement struct {
	sql    string
	params [][]byte
}

// refusedError is an error of the statement that is worth waiting for, but may concern only one record, as with row-level
// security. An error of the connection, the server, or another transaction is none.
type refusedError struct{ error }

var binaryParams = []int16{pgx.BinaryFormatCode}

// commit writes and acknowledges records in one transaction. A badRecordError means that at least one of them cannot be written.
// With errStartOver, the records must be popped again. After any other error, the transaction may have committed.
func (db *database) commit(ctx context.Context, to *definition, b *batch, records []*record) error {
	var write statement
	if rows := slices.DeleteFunc(slices.Clone(records), func(r *record) bool { return r.failure != nil || r.superseded }); len(rows) > 0 {
		write = to.statement(rows)
	}
	return db.use(ctx, func(ctx context.Context) error {
		if b.conn != nil && b.conn != db.conn { // a refusal of a former primary must not become a dead letter
			return errStartOver
		}
		b.conn = db.conn
		began := time.Now()
		text, err := db.begin(ctx, write)
		b.writeTime += time.Since(began)
		switch {
		case blamesRecord(err):
			return cmp.Or(db.rollback(ctx), error(badRecordError{explain(err)}))
		case hasState(err, "25006"):
			return fmt.Errorf("%w PostgreSQL at %s is a standby or read-only; list all its hosts in --database-url", explain(err), db.address())
		case lacksPrivilege(err): // this may concern one record too, as a tombstone needs DELETE
			return refusedError{fmt.Errorf("%w Grant role %q the privilege on that object", explain(err), db.cfg.Database.User)}
		case hasState(err, "") && !hasState(err, "08", "25", "40", "53", "55", "57", "58"):
			return refusedError{explain(err)}
		case err != nil:
			return explain(err)
		case text != to.text:
			_, err := db.define(text)
			return cmp.Or(err, db.rollback(ctx), errStartOver)
		case len(records) == 0:
			return db.rollback(ctx)
		}
		return db.acknowledge(ctx, b.lease, records)
	})
}

// begin opens a transaction and runs a statement, unless that is empty. It returns the definition of the destination. The
// statement may have waited for an ALTER TABLE, so only now is that certain.
func (db *database) begin(ctx context.Context, write statement) (definition string, _ error) {
	conn := db.conn.PgConn()
	if err := conn.Exec(ctx, fmt.Sprintf(beginSQL, db.cfg.Lease.Milliseconds())).Close(); err != nil {
		return "", err
	}
	var work pgconn.Batch
	if write.sql != "" {
		// The idle timeout lasts only until PostgreSQL has the first message of a request. So that must be the large one, with
		// the rows. Otherwise a sink that freezes while it sends them keeps the lock that parsing has taken.
		if _, err := conn.Prepare(ctx, "", write.sql, nil); err != nil {
			return "", err
		}
		work.ExecPrepared("", write.params, binaryParams, nil)
		work.ExecParams("SET CONSTRAINTS ALL IMMEDIATE", nil, nil, nil, nil) // so that no trigger runs while the offsets are locked
	}
	sql, name := db.definitionQuery()
	work.ExecParams(sql, [][]byte{[]byte(name)}, nil, nil, nil)
	results, err := conn.ExecBatch(ctx, &work).ReadAll()
	if err != nil {
		return "", err
	}
	return string(results[len(results)-1].Rows[0][0]), nil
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

// query returns the rows of a statement that changes nothing.
func (db *database) query(ctx context.Context, s statement) (rows [][][]byte, err error) {
	err = db.use(ctx, func(ctx context.Context) error {
		result := db.conn.PgConn().ExecParams(ctx, s.sql, s.params, nil, binaryParams, nil).Read()
		rows = result.Rows
		if blamesRecord(result.Err) {
			return badRecordError{result.Err}
		}
		return explain(result.Err)
	})
	return rows, err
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
