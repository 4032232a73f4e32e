package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Refusals of [Complete], besides [ErrLeaseLost].
var (
	// ErrAlreadyCompleted means that another attempt of the job has committed.
	ErrAlreadyCompleted = errors.New("the job is already completed")
	// ErrInProgress means that another attempt has completed the job in a transaction that is still open.
	ErrInProgress = errors.New("the job is in progress elsewhere")
)

// abortTimeout limits the statement that aborts a transaction.
const abortTimeout = 10 * time.Second

var (
	errPushWithComplete    = errors.New("client: Job.Push cannot be combined with Complete; call the SQL function push in the same transaction instead")
	errResultAfterComplete = errors.New("client: the result of a job that is completed in SQL must be in that transaction; call Job.SetResult before Complete")
)

// Complete completes a job in a transaction on Queen's database. Of all attempts of the job, at most one commits such a
// transaction. Once it has, the job is completed, whatever the handler returns and even if the worker dies.
//
// exec is the transaction's method: tx.ExecContext of database/sql, or tx.Exec of pgx. Begin the transaction in the handler.
// Outside a transaction, Complete fails. If the transaction has not committed when the job is acknowledged, the job fails
// although the handler has returned nil; see [Job.RequireComplete].
//
// After an error, roll back and return the error from the handler, wrapped or not. These refusals count no failure:
//
//   - [ErrAlreadyCompleted] acknowledges the job as completed.
//   - [ErrInProgress] postpones it by a second.
//   - [ErrLeaseLost] leaves it to its next worker.
//
// The transaction also stores the result of an earlier [Job.SetResult].
//
// A job cannot use both Complete and [Job.Push]. Complete after Push returns an error, and Push after Complete keeps the transaction from committing.
func Complete[Result any](ctx context.Context, job *Job, exec func(context.Context, string, ...any) (Result, error)) error {
	if len(job.results) > 0 {
		return errPushWithComplete
	}
	if job.invalid != nil {
		return job.invalid
	}
	job.RequireComplete()
	if job.result.err != nil {
		return fmt.Errorf("client: set the job's result: %w", job.result.err)
	}
	schema := `"` + strings.ReplaceAll(cmp.Or(job.schema, "queen"), `"`, `""`) + `"`
	// This fails outside a transaction, where the job would be completed apart from its effect.
	_, err := exec(ctx, "SAVEPOINT queen_complete")
	params, args := "$1::text, $2::bigint, $3::bigint", []any{job.LeaseID, job.PartitionID, job.Offset}
	if job.result.value != nil {
		params, args = params+", $4::text", append(args, string(job.result.value))
	}
	if err == nil {
		_, err = exec(ctx, "SELECT "+schema+".complete("+params+")", args...)
	}
	if err == nil {
		job.abort, job.passed = func(why error) { abort(ctx, exec, why) }, true
		return nil
	}
	if refused := sqlError(nil); errors.As(err, &refused) {
		switch refused.SQLState() {
		case "25P01":
			return fmt.Errorf("client: Complete needs an open transaction; pass the method of the transaction, and not that of its pool: %w", err)
		case "QJ001":
			return &outcomeError{interrupted, fmt.Errorf("%w: %w", ErrLeaseLost, err)}
		case "QJ002":
			return &outcomeError{outcome{status: statusCompleted}, fmt.Errorf("%w: %w", ErrAlreadyCompleted, err)}
		case "QJ003":
			return &outcomeError{outcome{status: statusPostpone, delay: new(time.Second)}, fmt.Errorf("%w: %w", ErrInProgress, err)}
		}
	}
	return fmt.Errorf("complete the job: %w", err)
}

// abort keeps a transaction from committing, by a statement that fails. If that does not reach PostgreSQL, as while the
// connection is reading rows, it panics so that the handler does not go on to the commit.
func abort[Result any](ctx context.Context, exec func(context.Context, string, ...any) (Result, error), why error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	_, err := exec(ctx, "DO $$BEGIN RAISE '"+why.Error()+"'; END$$")
	if refused := sqlError(nil); !errors.As(err, &refused) {
		panic(why)
	}
}

// sqlError is an error from PostgreSQL, as pgx and lib/pq return it.
type sqlError interface{ SQLState() string }
