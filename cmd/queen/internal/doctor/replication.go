package doctor

import (
	"context"
	"fmt"

	"queenmq/cmd/queen/internal/terminal"
	"queenmq/store"
)

// walBacklogWarn is the amount of WAL by which a standby or slot may be behind.
const walBacklogWarn = 1 << 30

func checkStandby(_ context.Context, f *facts, r *report) {
	skipped := r.skipIfDenied(f, store.SourceStandbys)
	if skipped {
		return
	}
	const addSynchronous = "name a standby in synchronous_standby_names"
	db := f.db
	switch missing := db.MissingStandbys(); {
	case missing > 0:
		r.fail(fmt.Sprintf("writes are blocked: synchronous_standby_names is %q and needs %d more", db.SyncStandbyNames, missing),
			"start the standby and check its application_name, or change synchronous_standby_names")
	case db.SyncStandbyNames != "" && db.Restricted:
		r.skip("this role cannot see whether the connected standbys are synchronous")
	case db.SyncStandbyNames != "":
	case len(db.Standbys) > 0:
		r.warn("replication is asynchronous, so a failover can lose acknowledged messages", addSynchronous)
	case f.flags.DatabaseURL == "":
		r.skip("embedded PostgreSQL has no standby; run queen backup regularly")
	default:
		r.warn("no standby is connected", "unless the storage is replicated, set up streaming replication and "+addSynchronous)
	}
	for _, s := range db.Standbys {
		if s.LagBytes != nil && *s.LagBytes > walBacklogWarn {
			r.warn(fmt.Sprintf("standby %q is %s behind", s.Name, terminal.ByteSize(*s.LagBytes)), "check its disk and network")
		}
	}
	r.otherwiseOK("replication is synchronous; %d connected", len(db.Standbys))
}

// checkReadReplicas cannot see whether anybody queries a standby, or its max_standby_streaming_delay.
func checkReadReplicas(_ context.Context, f *facts, r *report) {
	for _, source := range []string{store.SourceStandbys, store.SourceSlots, store.SourceSessions} {
		skipped := r.skipIfDenied(f, source)
		if skipped {
			return
		}
	}
	for _, name := range f.db.StandbysWithoutFeedback {
		r.warn(fmt.Sprintf("standby %q sends no feedback, so Queen's traffic can cancel the application's long queries there; if it runs none, pass --skip='read replicas'", name),
			"set hot_standby_feedback = on there, with a statement_timeout because its queries then hold back vacuum; or raise its max_standby_streaming_delay")
	}
	r.otherwiseOK("no standby would cancel an application's queries")
}

func checkSlots(_ context.Context, f *facts, r *report) {
	skipped := r.skipIfDenied(f, store.SourceSlots)
	if skipped {
		return
	}
	for _, s := range f.db.Slots {
		kept := terminal.ByteSize(s.RetainedBytes)
		if !f.db.Knows(store.SourceWAL) {
			kept = "an unknown amount"
		}
		switch {
		case !s.Active: // a slot name has only letters, digits and underscores
			r.warn(fmt.Sprintf("slot %s is inactive and keeps %s of WAL", s.Name, kept),
				fmt.Sprintf("start its replica, or if that is gone: SELECT pg_drop_replication_slot('%s');", s.Name))
		case s.RetainedBytes > walBacklogWarn:
			r.warn(fmt.Sprintf("slot %s keeps %s of WAL", s.Name, kept), "check its replica, and limit the WAL with max_slot_wal_keep_size")
		}
	}
	if len(f.db.Slots) > 0 {
		r.skipIfDenied(f, store.SourceWAL)
	}
	r.otherwiseOK("none is inactive or far behind")
}

// checkPublications only warns, because a publication may serve a move to another server.
func checkPublications(_ context.Context, f *facts, r *report) {
	skipped := r.skipIfDenied(f, store.SourcePublications)
	if skipped {
		return
	}
	for _, p := range f.db.Publications {
		r.warn(p.Warning(f.flags.DatabaseSchema.Name()))
	}
	r.otherwiseOK("none covers Queen's tables")
}
