package store

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
)

// Health describes the PostgreSQL server.
type Health struct {
	Version   string
	SizeBytes int64 // of the database, without WAL
	// Restricted means that the role lacks pg_read_all_stats. Other roles' transactions and
	// the state of standbys are then hidden.
	Restricted bool
	// Denied lists the system functions and views that the server refuses, such as
	// [SourceSize]. The fields that come from them are zero.
	Denied []string

	Connections    int // of all clients of the server
	ConnectionsMax int // without reserved connections

	// The oldest transaction that delays vacuum. A prepared transaction has PID 0, and its
	// identifier in place of the application name.
	OldestTransactionSeconds float64
	OldestTransactionPID     int
	OldestTransactionName    string
	TransactionIDAge         int64 // PostgreSQL refuses writes at about 2.1 billion
	MultiXactAge             int64 // has the same limit

	SyncStandbyNames string // the setting synchronous_standby_names
	Standbys         []Standby
	Slots            []ReplicationSlot

	Storage *StorageUse // nil without a storage limit
}

// Standby is a connected replica.
type Standby struct {
	Name      string
	SyncState string // async, potential, sync or quorum; empty if hidden
	LagBytes  *int64 // WAL that it has not flushed; nil if unknown
}

// ReplicationSlot is a slot that keeps WAL for a replica.
type ReplicationSlot struct {
	Name          string
	Active        bool
	RetainedBytes int64
}

// Health reads the state of the server.
func (db *DB) Health(ctx context.Context) (Health, error) {
	h, err := readHealth(func(sql *sqlStatement, args namedArgs) ([]byte, error) {
		return only(query[[]byte](ctx, db, sql, args))
	})
	if err == nil {
		h.Storage, err = only(query[*StorageUse](ctx, db, storageUseSQL, nil))
	}
	return h, err
}

// readHealth merges the JSON results of the health queries.
func readHealth(read func(sql *sqlStatement, args namedArgs) ([]byte, error)) (Health, error) {
	var h struct {
		Health
		LSN *string
	}
	var err error
	add := func(source string, sql *sqlStatement, args namedArgs) {
		if err != nil {
			return
		}
		var fields []byte
		fields, err = read(sql, args)
		if err == nil {
			err = json.Unmarshal(fields, &h)
		} else if source != "" && isDenied(err) {
			h.Denied, err = append(h.Denied, source), nil
		}
	}
	add("", healthSQL, nil)
	add(SourceSize, healthSizeSQL, nil)
	add(SourceSessions, healthSessionsSQL, nil)
	add(SourcePrepared, healthPreparedSQL, namedArgs{{"seconds", h.OldestTransactionSeconds}})
	add(SourceDatabases, healthIDAgeSQL, nil)
	add(SourceWAL, healthWALSQL, nil)
	add(SourceStandbys, healthStandbysSQL, namedArgs{{"lsn", h.LSN}})
	add(SourceSlots, healthSlotsSQL, namedArgs{{"lsn", h.LSN}})
	return h.Health, err
}

// Knows reports whether the server allows all of the sources.
func (h Health) Knows(sources ...string) bool {
	return !slices.ContainsFunc(sources, func(s string) bool { return slices.Contains(h.Denied, s) })
}

var standbyCount = regexp.MustCompile(`(?i)^\s*(?:(?:first|any)\s+)?(\d+)\s*\(`)

// MissingStandbys returns how many more synchronous standbys must connect before commits
// succeed. A standby whose state is hidden counts as synchronous. The result is 0 if the
// server denies the list of standbys.
func (h Health) MissingStandbys() int {
	if h.SyncStandbyNames == "" || !h.Knows(SourceStandbys) {
		return 0
	}
	missing := 1
	if m := standbyCount.FindStringSubmatch(h.SyncStandbyNames); m != nil {
		missing, _ = strconv.Atoi(m[1]) // PostgreSQL has validated the number
	}
	for _, s := range h.Standbys {
		if s.SyncState != "async" && s.SyncState != "potential" {
			missing--
		}
	}
	return max(missing, 0)
}
