package store

import (
	"context"
	"time"
)

// FastShareCall holds the parameters of share_apply_fast. That function's SQL file describes them.
type FastShareCall struct {
	Queue       int64
	Group, Kind string
	Wait, Rated bool

	Call, Reset                    [][16]byte
	Partition, First, Last, Latest []int64
	Epoch, Total, LocksMax         []int32

	Acks              []int32
	AckMember         []string
	AckFirst, AckLast []int64

	Wants, Skip, Records []int32
	Member               []string
	Session              [][16]byte
	LockMs               []int64
	DeadLetter           []bool

	KeysAt []int32
	Keys   []int64
}

// FastShareRow is a result row of share_apply_fast. There is one for each call that it has applied.
type FastShareRow struct {
	Call                                      int32
	Refused                                   []int32
	NextBefore, UnfinishedBefore              int64
	Paused                                    bool
	Reset                                     [16]byte
	Version, Start, Next, Unfinished, Waiting int64
	Now                                       time.Time
	Due                                       *time.Time
	StoredEpoch                               int32
	LogStart, LogEnd                          int64
	OpenFrom, LastAbort                       *int64
}

// ApplyShareFast is the fast path of ApplyShare, for many calls of one group.
func (db *DB) ApplyShareFast(ctx context.Context, a *FastShareCall) ([]FastShareRow, error) {
	return query[FastShareRow](ctx, db, shareApplyFastSQL, namedArgs{
		{"queue", a.Queue},
		{"group", a.Group},
		{"kind", a.Kind},
		{"wait", a.Wait},
		{"call", a.Call},
		{"reset", a.Reset},
		{"partition", a.Partition},
		{"first", a.First},
		{"last", a.Last},
		{"latest", a.Latest},
		{"epoch", a.Epoch},
		{"total", a.Total},
		{"locks_max", a.LocksMax},
		{"acks", a.Acks},
		{"ack_member", a.AckMember},
		{"ack_first", a.AckFirst},
		{"ack_last", a.AckLast},
		{"wants", a.Wants},
		{"skip", a.Skip},
		{"records", a.Records},
		{"member", a.Member},
		{"session", a.Session},
		{"lock_ms", a.LockMs},
		{"dead_letter", a.DeadLetter},
		{"keys_at", a.KeysAt},
		{"rated", a.Rated},
		{"keys", a.Keys},
	})
}

// ApplyShareOne is ApplyShareFast for the arguments of one call.
func (db *DB) ApplyShareOne(ctx context.Context, a *FastShareCall) ([]FastShareRow, error) {
	rows, err := query[*FastShareRow](ctx, db, shareApplyOneSQL, namedArgs{
		{"queue", a.Queue},
		{"group", a.Group},
		{"kind", a.Kind},
		{"wait", a.Wait},
		{"key_order", a.KeysAt != nil},
		{"call", a.Call[0]},
		{"reset", a.Reset[0]},
		{"partition", a.Partition[0]},
		{"first", a.First[0]},
		{"last", a.Last[0]},
		{"latest", a.Latest[0]},
		{"epoch", a.Epoch[0]},
		{"total", a.Total[0]},
		{"locks_max", a.LocksMax[0]},
		{"ack_member", a.AckMember},
		{"member", a.Member},
		{"ack_first", a.AckFirst},
		{"ack_last", a.AckLast},
		{"lock_ms", a.LockMs},
		{"keys", a.Keys},
		{"skip", a.Skip},
		{"records", a.Records},
		{"session", a.Session},
		{"dead_letter", a.DeadLetter},
	})
	if err != nil || rows[0] == nil {
		return nil, err
	}
	return []FastShareRow{*rows[0]}, nil
}
