package doctor

import (
	"context"
	"fmt"
	"time"

	"queenmq/store"
)

const (
	transactionAgeWarn = 5 * time.Minute
	deadRowsWarn       = 100_000 // if they also outnumber the live rows
)

func checkTransactions(_ context.Context, f *facts, r *report) {
	skipped := r.skipIfDenied(f, store.SourceSessions)
	if skipped {
		return
	}
	db := f.db
	switch age := time.Duration(db.OldestTransactionSeconds) * time.Second; {
	case age < transactionAgeWarn && db.Restricted:
		r.skip("this role cannot see other roles' transactions")
	case age < transactionAgeWarn:
		r.otherwiseOK("none is older than %.0f minutes", transactionAgeWarn.Minutes())
	case db.OldestTransactionPID == 0:
		r.warn(fmt.Sprintf("prepared transaction %q has delayed vacuum for %s", db.OldestTransactionName, age),
			"end it with COMMIT PREPARED or ROLLBACK PREPARED")
	default:
		r.warn(fmt.Sprintf("process %d (%q) has delayed vacuum for %s", db.OldestTransactionPID, db.OldestTransactionName, age),
			fmt.Sprintf("let it finish, or end it: SELECT pg_terminate_backend(%d);", db.OldestTransactionPID))
	}
}

func checkBloat(_ context.Context, f *facts, r *report) {
	for _, name := range []string{"autovacuum", "track_counts"} {
		if f.db.Settings[name] != "on" {
			r.fail(name+" is off, so the space of deleted messages is not reused", enableSetting(name))
		}
	}
	judgeIDAges(f.db, r)
	r.skipIfDenied(f, store.SourceDatabases)
	r.skipIfDenied(f, store.SourceTables)
	var dead int64
	for _, t := range f.db.Tables {
		dead += t.DeadRows
		switch {
		case t.AutovacuumOff:
			r.warn("autovacuum is off for "+t.Name, "ALTER TABLE "+t.Name+" RESET (autovacuum_enabled);")
		case t.DeadRows > max(deadRowsWarn, t.LiveRows):
			r.warn(fmt.Sprintf("%s has about %d dead and %d live rows", t.Name, t.DeadRows, t.LiveRows), "end long transactions, then: VACUUM "+t.Name+";")
		}
	}
	r.otherwiseOK("autovacuum is on; about %d dead rows; transaction ID age %d, multixact age %d", dead, f.db.TransactionIDAge, f.db.MultiXactAge)
}
