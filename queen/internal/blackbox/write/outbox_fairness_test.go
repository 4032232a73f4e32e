//go:build long

package write_test

import (
	"slices"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

func TestQueuesAndPartitionsDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	cfg := storetest.Isolated(t).Config()
	cfg.StatementTimeout, cfg.LockTimeout = 2*time.Hour, time.Hour // a timeout must not be what lets the other rows pass
	a := openOutbox(t, storetest.OpenConfig(t, cfg), func(c *queen.Config) { c.CallTimeout = time.Hour })
	a.run("backlog", func(a app) {
		// The backlog's second batch cannot be stored while the gate is locked.
		a.Exec(`CREATE TABLE gate ();
			CREATE FUNCTION pass_gate() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM FROM gate; RETURN NEW; END';
			CREATE TRIGGER gate BEFORE INSERT ON log_txns FOR EACH ROW WHEN (NEW.base_offset > 0) EXECUTE FUNCTION pass_gate()`)
		gate := a.begin(`LOCK gate`)
		a.Exec(`SELECT push('bulk', to_json(n)) FROM generate_series(1, 6000) n; SELECT push('small', '1')`)
		a.Want(a.numbers("small", "Default"), "[1]")
		a.Must(gate.Rollback(a.T.Context()))
		a.wantAscending("bulk", "Default", 6000)
	})
	for name, fault := range enginetest.PartitionFaults {
		a.run(name, func(a app) {
			enginetest.CreateTopic(a.T, a.Broker, name, 2)
			end := fault(a.StoredLog, name, "0")
			a.Exec(`SELECT push($1, to_json(n), partition_name => (n % 1050 = 0)::int::text) FROM generate_series(1, 2100) n`, name)
			enginetest.UntilStored(a.T, a.Broker, name, "1", 2)
			end()
			a.wantAscending(name, "0", 2098)
		})
	}
}

func (a app) wantAscending(queue, partition string, n int) {
	a.T.Helper()
	got := a.numbers(queue, partition)
	a.Want([]any{len(got), slices.IsSorted(got)}, []any{n, true})
}
