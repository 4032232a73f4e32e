package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// purgeReplaysMax limits the replays that one call cancels. It holds the partition's lock, and must
// end within the statement timeout.
const purgeReplaysMax = 10_000

// PurgeLog serves a user's purge. It raises the log start offset to before, but never beyond the
// log's end, and never lowers it. It also turns the unfinished replays of offsets below
// before back into dead letters. It returns the resulting log start, or ErrNotFound.
//
// at is zero unless before was derived from that time. The replays of messages that had left the log
// then stay unless they are older. Beyond 10,000 replays, it takes several commits.
func (db *DB) PurgeLog(ctx context.Context, partition, before int64, at time.Time) (int64, error) {
	type step struct{ LogStart, Resume *int64 }
	var timestamp *int64
	if !at.IsZero() {
		timestamp = new(at.UnixMilli())
	}
	for {
		s, err := only(queryRows(ctx, db, logPurgeSQL, Args{
			{"partition", partition}, {"before", before}, {"timestamp", timestamp}, {"replays", purgeReplaysMax},
		}, pgx.RowToStructByPos[step]))
		if err == nil && s.LogStart == nil {
			err = ErrNotFound
		}
		if err != nil || s.Resume == nil {
			return orMinus1(s.LogStart), err
		}
		before, timestamp = *s.Resume, nil
	}
}
