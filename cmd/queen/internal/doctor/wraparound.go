package doctor

import (
	"fmt"
	"strings"

	"queenmq/store"
)

// PostgreSQL refuses writes when an unfrozen transaction ID or multixact ID is about 2.1 billion old.
const (
	idAgeWarn = 500_000_000
	idAgeFail = 1_000_000_000
	// freezeAllowance is the number of IDs that autovacuum gets to finish, once it is due. It delays
	// the warning on a server that is configured to freeze late.
	freezeAllowance = 100_000_000
	// holderAgeMin is PostgreSQL's default of vacuum_freeze_min_age. Younger IDs are not frozen anyway.
	holderAgeMin = 50_000_000
	holdersMax   = 5
)

// judgeIDAges reports the IDs that approach wraparound, and then what keeps vacuum from freezing them.
func judgeIDAges(db *store.Diagnosis, r *report) {
	old := false
	for _, c := range []struct {
		name, setting, vacuumFlag string
		age                       int64
		store.Unfrozen
	}{
		{"transaction ID", "autovacuum_freeze_max_age", "--min-xid-age", db.TransactionIDAge, db.Freezing.TransactionIDs},
		{"multixact ID", "autovacuum_multixact_freeze_max_age", "--min-mxid-age", db.MultiXactAge, db.Freezing.MultiXacts},
	} {
		status := statusFail
		if c.age <= idAgeFail {
			status = statusWarn
			if c.age <= max(idAgeWarn, c.AutovacuumAge+freezeAllowance) {
				continue
			}
		}
		old = true
		location := fmt.Sprintf("database %q", c.Database)
		if c.Table != "" {
			location = "table " + c.Table + " of " + location
		}
		fix := fmt.Sprintf("once nothing holds vacuum back, run as a superuser: vacuumdb --all %s %d", c.vacuumFlag, idAgeWarn/2)
		switch {
		case c.Temporary:
			fix = "autovacuum skips temporary tables, so drop it or end its session; " + fix
		case !c.Connectable:
			fix = "only autovacuum can reach that database, so look for its errors in the server's log; " + fix
		}
		if c.AutovacuumAge >= c.age {
			fix += "; also lower " + c.setting
		}
		r.add(status, fmt.Sprintf("the oldest unfrozen %s has age %d, in %s; writes stop at about 2.1 billion", c.name, c.age, location), fix)
	}
	if old {
		reportHolders(db.Freezing.Holders, holderAgeMin, r)
	}
}

// reportHolders names the oldest holders. It leaves out those that only wait for a transaction,
// because every snapshot, slot and standby is at least as old as the oldest one that has written.
func reportHolders(holders []store.Holder, ageMin int64, r *report) {
	var writerAge int64
	for _, h := range holders {
		if hasWritten(h) {
			writerAge = max(writerAge, h.Age)
		}
	}
	named := 0
	for _, h := range holders {
		if h.Age < ageMin || named == holdersMax {
			return
		}
		if hasWritten(h) || h.Age > writerAge+ageMin {
			who, fix := describeHolder(h)
			r.warn(fmt.Sprintf("%s holds vacuum back by %d transactions", who, h.Age), fix)
			named++
		}
	}
}

func hasWritten(h store.Holder) bool {
	return h.Kind == store.HolderTransaction || h.Kind == store.HolderPrepared
}

func describeHolder(h store.Holder) (who, fix string) {
	switch h.Kind {
	case store.HolderPrepared:
		literal := "'" + strings.ReplaceAll(h.Name, "'", "''") + "'"
		return fmt.Sprintf("prepared transaction %q", h.Name), fmt.Sprintf("end it in its database: COMMIT PREPARED %s; or ROLLBACK PREPARED %[1]s;", literal)
	case store.HolderSlot: // a slot name has only letters, digits and underscores
		if h.PID != 0 {
			return "replication slot " + h.Name, "end the long queries on its standby, or make its subscriber catch up"
		}
		return "inactive replication slot " + h.Name, fmt.Sprintf("start its replica, or if that is gone: SELECT pg_drop_replication_slot('%s');", h.Name)
	case store.HolderStandby:
		return fmt.Sprintf("standby %q", h.Name), "end the long queries on that standby, and limit them with statement_timeout; without its hot_standby_feedback, Queen's traffic would cancel them"
	default:
		return fmt.Sprintf("the %s of process %d (%q)", h.Kind, h.PID, h.Name), fmt.Sprintf("let it finish, or end it: SELECT pg_terminate_backend(%d);", h.PID)
	}
}
