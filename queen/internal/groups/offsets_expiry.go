package groups

import (
	"context"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// expiryGroupsMax limits the groups in one query.
const expiryGroupsMax = 500

// expiryRowsMax limits the rows that one SQL call deletes.
const expiryRowsMax = 500

// OldOffsets calls f, in name order, for each group with a Kafka commit at least age old.
// It stops at the first error.
func (svc *OffsetStore) OldOffsets(ctx context.Context, age time.Duration, f func(group string) error) error {
	after := ""
	for {
		rows, err := svc.db.ExpirableGroups(ctx, after, expiryGroupsMax, age)
		if err != nil {
			return dbcall.Wrap("find expired offsets", err)
		}
		for _, r := range rows {
			after = r.Group
			if !r.Old {
				continue
			}
			if err := f(queentype.KafkaGroupID(r.Group)); err != nil {
				return err
			}
		}
		if len(rows) < expiryGroupsMax {
			return nil
		}
		delay.Sleep(ctx, 5*time.Millisecond) // yield to other database work
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
}

// GroupsSeen records for ExpireOffsets that the groups recently had members. It deletes
// the records of groups that have no offsets and were last seen more than retention ago.
func (svc *OffsetStore) GroupsSeen(ctx context.Context, ids []string, retention time.Duration) (err error) {
	groups := make([]string, len(ids))
	for i, id := range ids {
		groups[i], err = queentype.StoredGroupName(id)
		if err != nil {
			return err
		}
	}
	for {
		n := min(len(groups), expiryGroupsMax)
		if err := svc.db.GroupsSeen(ctx, groups[:n], retention, expiryRowsMax); err != nil {
			return dbcall.Wrap("record active groups", err)
		}
		groups = groups[n:]
		if len(groups) == 0 {
			return nil
		}
	}
}

// ExpireOffsets deletes a group's expired offsets under its coordinator's fence and
// returns their number. Offsets leased or last written by an HTTP consumer never expire.
func (svc *OffsetStore) ExpireOffsets(ctx context.Context, group string, fence store.Fence, x queentype.Expiry) (int, error) {
	group, err := queentype.StoredGroupName(group)
	if err != nil {
		return 0, err
	}
	var keep []string
	if x.Live {
		keep = append([]string{}, x.Topics...)
	}
	deleted := 0
	err = dbcall.RepeatStep(ctx, func() (more bool, err error) {
		n, err := svc.db.ExpireCursors(ctx, group, fence, x.Age, x.Seen, keep, expiryRowsMax)
		deleted += n
		return n >= expiryRowsMax, err
	})
	return deleted, GroupError("expire offsets", group, err)
}
