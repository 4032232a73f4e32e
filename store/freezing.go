package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
)

// Freezing explains the ages in [Health]. It leaves out what the server denies.
type Freezing struct {
	TransactionIDs, MultiXacts Unfrozen
	Holders                    []Holder // oldest first
}

// Unfrozen locates the server's oldest unfrozen transaction ID or multixact ID.
type Unfrozen struct {
	AutovacuumAge int64 // at which autovacuum freezes a table, even if it is turned off
	Database      string
	Connectable   bool   // the database allows connections
	Table         string // qualified and quoted; empty in another database
	Temporary     bool   // the table is temporary, so autovacuum skips it
}

// Holder keeps vacuum from freezing the transaction IDs that are younger than Age.
type Holder struct {
	Kind string // such as HolderSlot
	Name string // of the application, prepared transaction, slot or standby
	PID  int    // 0 if there is no process
	Age  int64
}

// The values of [Holder.Kind].
const (
	HolderTransaction = "transaction" // a session that has written
	HolderSnapshot    = "snapshot"    // a session that reads
	HolderPrepared    = "prepared"
	HolderSlot        = "slot"
	HolderStandby     = "standby" // with hot_standby_feedback and without a slot
)

func readFreezing(ctx context.Context, conn *pgx.Conn) (f Freezing, err error) {
	if err := conn.QueryRow(ctx, unfrozenSQL.text).Scan(&f); err != nil && !isDenied(err) {
		return f, fmt.Errorf("find the oldest unfrozen table: %w", err)
	}
	for _, sql := range []*sqlStatement{holdersPreparedSQL, holdersSessionsSQL, holdersSlotsSQL, holdersStandbysSQL} {
		rows, _ := conn.Query(ctx, sql.text) // CollectRows returns the error
		holders, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Holder])
		if err != nil && !isDenied(err) {
			return f, fmt.Errorf("find what delays freezing: %w", err)
		}
		f.Holders = append(f.Holders, holders...)
	}
	slices.SortStableFunc(f.Holders, func(a, b Holder) int { return cmp.Compare(b.Age, a.Age) })
	return f, nil
}
