package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"
)

// GroupKind says how a group consumes a queue.
type GroupKind string

// The kinds of group.
const (
	GroupOrdered   GroupKind = "ordered"   // Kafka consumers or HTTP workers with a committed offset
	GroupUnordered GroupKind = "unordered" // HTTP workers that lease single messages
	GroupShare     GroupKind = "share"     // a Kafka share group
)

// ErrGroupType means that the name belongs to another kind of group. Nothing was written.
var ErrGroupType = errors.New("another kind of group has this name")

// isGroupTypeError reports an error from the refuse_other_group_kind triggers.
func isGroupTypeError(err error) bool {
	var pe *pgconn.PgError
	return errors.As(err, &pe) && pe.Code == "QG001" && !isLostDeadlockError(err)
}

// InitShareGroup creates a share group, or returns ErrGroupType. If the group is new to the
// queue, which may be 0 for none, it starts there at the given offsets. It is idempotent.
func (db *DB) InitShareGroup(ctx context.Context, group string, queue int64, partitions, offsets []int64) error {
	ok, err := only(query[bool](ctx, db, shareInitSQL, namedArgs{{"group", group}, {"queue", orNull(queue)}, {"partitions", partitions}, {"offsets", offsets}}))
	if err == nil && !ok {
		return ErrGroupType
	}
	return err
}

// ShareGroupTopics returns the topic ids of a share group in name order, or ErrNotFound.
func (db *DB) ShareGroupTopics(ctx context.Context, group string) ([]uuid.UUID, error) {
	return only(query[[]uuid.UUID](ctx, db, shareGroupFindSQL, namedArgs{{"group", group}}))
}

// ShareGroups returns the sorted names of the share groups.
func (db *DB) ShareGroups(ctx context.Context) ([]string, error) {
	return query[string](ctx, db, shareGroupListSQL, nil)
}

// AlterShareOffsets restarts a share group at the given offsets, once per call id. It returns
// the sorted partitions that still exist, or ErrFenced, or ErrLeased if a record is locked.
func (db *DB) AlterShareOffsets(ctx context.Context, call uuid.UUID, group string, under Fence, partitions, offsets []int64) ([]int64, error) {
	type result struct {
		Refused string
		Reset   []int64
	}
	r, err := only(query[result](ctx, db, shareAlterSQL, namedArgs{
		{"call", call}, {"group", group}, {"slot", under.Slot}, {"slot_epoch", under.Epoch}, {"partitions", partitions}, {"offsets", offsets},
	}))
	if refusal := map[string]error{"leased": ErrLeased, "fenced": ErrFenced}[r.Refused]; refusal != nil {
		return nil, fmt.Errorf("alter share offsets of %q: %w", group, refusal)
	}
	return r.Reset, err
}
