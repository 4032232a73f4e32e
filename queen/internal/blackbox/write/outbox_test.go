package write_test

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/objects"
	"queenmq/store/storetest"
)

// app is an application beside a broker.
type app struct{ enginetest.StoredLog }

// openOutbox starts a broker that publishes the outbox.
func openOutbox(t *testing.T, db *store.DB, change ...func(*queen.Config)) app {
	t.Helper()
	a := app{enginetest.OpenStoredLog(t, db, append(change, func(c *queen.Config) {
		c.Log = slog.New(slog.NewTextHandler(t.Output(), nil))
	})...)}
	a.StartTasks("outbox")
	return a
}

func (a app) run(name string, test func(app)) {
	a.T.Run(name, func(t *testing.T) { a.T = t; test(a) })
}

func (a app) begin(sql string) pgx.Tx {
	a.T.Helper()
	tx, err := a.Pool.Begin(a.T.Context())
	a.Must(err)
	a.T.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	a.Must(enginetest.ErrorOf(tx.Exec(a.T.Context(), sql)))
	return tx
}

// drained waits until a queue has no pending rows. It gives up before the periodic full scan
// would hide a skipped row.
func (a app) drained(queue string) {
	a.T.Helper()
	poll.Within(45*time.Second).Until(a.T, "no pending rows of "+queue, func() bool {
		return a.Count("outbox_pending WHERE queue = '"+queue+"'") == 0
	})
}

// messages returns the contents of a partition once its queue is drained.
func (a app) messages(queue, partition string) []queentype.StoredMessage {
	a.T.Helper()
	a.drained(queue)
	n := a.Count(fmt.Sprintf("partition_info, generate_series(1, end_offset) WHERE queue = '%s' AND partition_name = '%s'", queue, partition))
	return enginetest.UntilStored(a.T, a.Broker, queue, partition, n)
}

func (a app) numbers(queue, partition string) (values []int) {
	a.T.Helper()
	for _, m := range a.messages(queue, partition) {
		n, err := strconv.Atoi(strings.TrimSpace(string(m.Value)))
		a.Must(err)
		values = append(values, n)
	}
	return values
}

func TestDirectTopicsDoNotDependOnTheObjectStore(t *testing.T) {
	t.Parallel()
	files, err := objects.Open("file://" + t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	a := openOutbox(t, storetest.Isolated(t), func(c *queen.Config) {
		c.ObjectStore, c.DefaultStorage, c.DirectBytesMin = files, queentype.StorageDirect, 1
	})
	a.Exec(`SELECT push('q', rpad(n::text, 400000)) FROM generate_series(1, 3) n`)
	a.Want(a.numbers("q", "Default"), "[1 2 3]")
	a.Want(a.Rows(), "1 2") // in PostgreSQL, and at most 1 MiB each
}
