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

var errPushWithComplete = errors.New("client: Job.Push cannot be combined with Complete; call the SQL function push in the same transaction instead")

// Complete completes a job in a transaction on Queen's database. Of all attempts of the job, at most one commits such a
// transaction. Once it has, the job is completed, whatever the handler returns and even if the worker dies.
//
// exec is the transaction's method: tx.ExecContext of database/sql, or tx.Exec of pgx. Begin the transaction in the handler.
//
// After an error, roll back and return the error from the handler, wrapped or not. These refusals count no failure:
//
//   - [ErrAlreadyCompleted] acknowledges the job as completed.
//   - [ErrInProgress] postpones it by a second.
//   - [ErrLeaseLost] leaves it to its next worker.
//
// A job cannot use both Complete and [Job.Push].
func Complete[Result any](ctx context.Context, job *Job, exec func(context.Context, string, ...any) (Result, error)) error {
	if len(job.results) > 0 {
		return errPushWithComplete
	}
	job.completing = true
	schema := `"` + strings.ReplaceAll(cmp.Or(job.schema, "queen"), `"`, `""`) + `"`
	_, err := exec(ctx, "SELECT "+schema+".complete($1::text, $2::bigint, $3::bigint)", job.LeaseID, job.PartitionID, job.Offset)
	if err == nil {
		return nil
	}
	if refused := sqlError(nil); errors.As(err, &refused) {
		switch refused.SQLState() {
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

// sqlError is an error from PostgreSQL, as pgx and lib/pq return it.
type sqlError interface{ SQLState() string }
