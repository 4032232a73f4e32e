package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// GroupRecord is one part of the state of a Kafka consumer group, such as a member. The Kafka
// listener defines the keys and values. The keys above 0 are members.
type GroupRecord struct {
	Group string
	Key   int64
	Value []byte // in a write, nil deletes the record
}

// SlotRecords holds group records of one coordinator slot.
type SlotRecords struct {
	Fence Fence
	// Version counts the writes to the slot. In a write, it is the version to change.
	Version int64
	Records []GroupRecord
}

// ReplaceRecords is the SlotRecords.Version of a write that replaces all records of its slot.
// A read returns it, with no records, if clients may have seen a later state than the stored one.
const ReplaceRecords int64 = -1

// ErrRecordsChanged means that nothing was written, because the stored group records are not
// those that the write was based on.
var ErrRecordsChanged = errors.New("the stored group records have changed")

// ReadGroupRecords returns the records of slots. It omits the slots that owner has lost.
func (db *DB) ReadGroupRecords(ctx context.Context, owner uuid.UUID, fences []Fence) ([]SlotRecords, error) {
	slots, epochs := make([]int32, len(fences)), make([]int64, len(fences))
	for i, f := range fences {
		slots[i], epochs[i] = int32(f.Slot), f.Epoch
	}
	return queryRows(ctx, db, groupRecordsReadSQL, namedArgs{
		{"owner", owner}, {"slots", slots}, {"epochs", epochs},
	}, func(row pgx.CollectableRow) (s SlotRecords, err error) {
		var groups, values [][]byte
		var keys []int64
		if err := row.Scan(&s.Fence.Slot, &s.Fence.Epoch, &s.Version, &groups, &keys, &values); err != nil {
			return s, err
		}
		for i, key := range keys {
			s.Records = append(s.Records, GroupRecord{Group: string(groups[i]), Key: key, Value: values[i]})
		}
		return s, nil
	})
}

// WriteGroupRecords applies changes atomically and returns the new version. It returns
// ErrFenced if owner has lost the slot. After any other error, write all records again with
// ReplaceRecords and a higher serial. That also keeps the failed write from applying late.
func (db *DB) WriteGroupRecords(ctx context.Context, owner uuid.UUID, changes SlotRecords) (int64, error) {
	n, f := len(changes.Records), changes.Fence
	groups, keys, values := make([][]byte, n), make([]int64, n), make([][]byte, n)
	for i, r := range changes.Records {
		groups[i], keys[i], values[i] = []byte(r.Group), r.Key, r.Value
	}
	version, err := only(query[int64](ctx, db, groupRecordsWriteSQL, namedArgs{
		{"owner", owner},
		{"slot", f.Slot},
		{"slot_epoch", f.Epoch},
		{"serial", f.Serial},
		{"base", changes.Version},
		{"group", groups},
		{"key", keys},
		{"value", values},
	}))
	switch version {
	case -1:
		return 0, fmt.Errorf("store the groups of slot %d: %w", f.Slot, ErrFenced)
	case -2:
		return 0, fmt.Errorf("store the groups of slot %d: %w", f.Slot, ErrRecordsChanged)
	}
	return version, err
}

// KafkaGroup locates the records of a Kafka consumer group.
type KafkaGroup struct {
	ID   string
	Slot int
}

// params returns the SQL parameters for a group, or a null id for nil.
func (g *KafkaGroup) params() (slot int, id []byte) {
	if g == nil {
		return 0, nil
	}
	return g.Slot, append([]byte{}, g.ID...)
}

// ErrHasMembers means that a Kafka consumer group has members. Nothing was written.
var ErrHasMembers = errors.New("the group has members")

// GroupMembers returns the number of a Kafka consumer group's stored members.
func (db *DB) GroupMembers(ctx context.Context, g *KafkaGroup) (int, error) {
	slot, id := g.params()
	return only(query[int](ctx, db, groupMembersSQL, namedArgs{{"slot", slot}, {"id", id}}))
}

// GroupConfigs returns the configs that are set on a group, by name.
func (db *DB) GroupConfigs(ctx context.Context, group string) (map[string]string, error) {
	return only(query[map[string]string](ctx, db, groupConfigsSQL, namedArgs{{"group", group}}))
}

// ConfiguredGroups returns the sorted names of the groups that have configs.
func (db *DB) ConfiguredGroups(ctx context.Context) ([]string, error) {
	return query[string](ctx, db, groupConfigsListSQL, nil)
}

// AlterGroupConfigs removes configs of a group, then sets others, and raises the catalog
// version. Retries with the same call id take effect once. A change of queen.order fails with
// ErrGroupType if the group has unfinished records.
func (db *DB) AlterGroupConfigs(ctx context.Context, call uuid.UUID, group string, set map[string]string, remove []string) error {
	_, err := query[struct{}](ctx, db, groupConfigsAlterSQL, namedArgs{{"call", call}, {"group", group}, {"set", set}, {"delete", remove}})
	return err
}

// GroupConfigBounds returns the cluster-wide bounds of group configs that are set, by name.
func (db *DB) GroupConfigBounds(ctx context.Context) (map[string]string, error) {
	return only(query[map[string]string](ctx, db, groupConfigBoundsSQL, nil))
}

// AlterGroupConfigBounds is AlterGroupConfigs for the cluster-wide bounds.
func (db *DB) AlterGroupConfigBounds(ctx context.Context, call uuid.UUID, set map[string]string, remove []string) error {
	_, err := query[struct{}](ctx, db, groupConfigBoundsAlterSQL, namedArgs{{"call", call}, {"set", set}, {"delete", remove}})
	return err
}

// StoredGroup has the keys and values of a group's records.
type StoredGroup struct {
	GroupID []byte
	Keys    []int64
	Vals    [][]byte
}

// AllGroupRecords returns the records of each stored group, whichever broker coordinates it.
func (db *DB) AllGroupRecords(ctx context.Context) ([]StoredGroup, error) {
	return query[StoredGroup](ctx, db, offsetsTopicGroupsSQL, nil)
}
