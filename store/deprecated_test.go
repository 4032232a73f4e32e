package store_test

import (
	"errors"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

// This file covers the methods of deprecated.go that no other test of this package calls.

// newDeprecatedRun returns a fixture with two partitions and no group. The first partition has the
// segments 0–1 and 2–4, and the second is empty.
func newDeprecatedRun(t *testing.T) *shareRun {
	t.Helper()
	r := &shareRun{ledger: newLedger(t, 0, 2)}
	for _, s := range []store.Segment{r.segment(0, 0, 1, 2), r.segment(0, 0, 3, 4, 5)} {
		s.Header[0] = 1 // LeaseWhole checks the format version
		r.append(r.db, s)
	}
	return r
}

func TestDeprecatedScansPageThroughTheLog(t *testing.T) {
	t.Parallel()
	r := newDeprecatedRun(t)
	rows, err := r.db.ScanSegments(t.Context(), r.parts[0], 3, 1<<20, 10)
	if err != nil || len(rows) != 1 || rows[0].Base != 2 || string(rows[0].Data) != "xxx" {
		t.Errorf("got %+v, %v; want the second segment", rows, err)
	}
	var after int64
	for i, segments := range []int{2, 0} {
		states, err := r.db.MergeStates(t.Context(), after, 1, 2)
		if err != nil || len(states) != 2 || states[1].Partition != r.parts[i] || states[1].Segments != segments {
			t.Fatalf("got %+v, %v; want two passes over %d segments of partition %d", states, err, segments, r.parts[i])
		}
		after = r.parts[i]
	}
}

func TestDeprecatedCursorMethodsFollowASeek(t *testing.T) {
	t.Parallel()
	r, ctx := newDeprecatedRun(t), t.Context()
	gone, removed, err := r.db.SeekCursors(ctx, "g", nil, []store.CursorRow{{Partition: r.parts[0], Offset: 2}, {Partition: 1 << 40}})
	r.same("seek", []any{gone, removed, err}, "[[false true] 0 <nil>]")

	ready, err := r.db.ReadyIn(ctx, []store.Selection{{Queue: r.queue, Partition: "1", Group: "g"}, {Queue: r.queue, Partition: "0", Group: "g"}}, 10)
	if err != nil || len(ready) != 1 || ready[0].Pair != 1 || ready[0].Partition != r.parts[0] {
		t.Errorf("got %+v, %v; want only the second selection", ready, err)
	}
}

func TestDeprecatedMirrorOffsetsStopsAtTheEndOfTheCopy(t *testing.T) {
	t.Parallel()
	r := newDeprecatedRun(t)
	r.exec(`INSERT INTO mirrors VALUES ($1, 'c', 't', '{}')`, r.queue)
	group, err := r.db.MirrorOffsets(t.Context(), "g", nil, false, []store.CursorRow{{Partition: r.parts[0], Offset: 7}})
	if err != nil || group.Group != "g" || group.Active || group.Behind != 2 {
		t.Fatalf("got %+v, %v; want an inactive group that is 2 offsets behind", group, err)
	}
	r.same("committed offset", query[int64](t, r.pool, `SELECT next_offset FROM cursors`), 5)
}

func TestDeprecatedLeaseWholeLeasesEachMessageOnce(t *testing.T) {
	t.Parallel()
	r, ctx := newDeprecatedRun(t), t.Context()
	_, err := r.db.SubscribeAs(ctx, []int64{r.queue}, "g", store.Subscription{}, store.GroupUnordered)
	r.same("subscribe", err, nil)
	lease := func(first, last int64, segments int) {
		t.Helper()
		got, err := r.db.LeaseWhole(ctx, uuid.New(), store.ClaimRequest{
			Group: "g", Partitions: r.parts, Batch: 10, MaxBytes: 1 << 20, Lease: uuid.New(), LeaseFor: time.Hour,
		})
		if err != nil || len(got) != 2 || got[0].Lost || got[1].First != -1 {
			t.Fatalf("got %+v, %v; want both partitions served, and nothing leased in the second", got, err)
		}
		r.same("offsets and segments", []any{got[0].First, got[0].Last, len(got[0].Segments)}, []any{first, last, segments})
	}
	lease(0, 4, 2)
	lease(-1, 4, 0)
	s := r.segment(0, 0, 6)
	s.Header[0] = 1
	r.append(r.db, s)
	lease(5, 5, 1)

	// The general path must understand the locks that LeaseWhole has stored.
	r.expire(uuid.Nil)
	expired, _, err := r.db.SweepShare(ctx, store.ShareKey{Partition: r.parts[0], Group: "g"})
	r.same("expired locks", []any{expired, err}, "[6 <nil>]")
}

func TestDeprecatedShareMethodsFindExpiredLocksAndReplay(t *testing.T) {
	t.Parallel()
	r, ctx := newShareRun(t), t.Context()
	_, err := r.db.ApplyShare(ctx, uuid.New(), &store.ShareCall{
		ShareKey: r.key, Kind: store.GroupShare, Epoch: r.state.StoredEpoch, Proposal: r.propose([]int64{0, 1, 2, 3}),
		Wants: []store.ShareWant{{Member: "m", Records: 4, First: true, LockMs: 3_600_000, LocksMax: 10, DeadLetter: true}},
	})
	r.same("acquire", err, nil)
	const reject = 3
	_, err = r.db.ApplyShare(ctx, uuid.New(), &store.ShareCall{
		ShareKey: r.key, Kind: store.GroupShare, Acks: []store.ShareAck{{Member: "m", Ranges: [][3]int64{{1, 1, reject}}}},
	})
	r.same("reject", err, nil)

	r.expire(uuid.Nil)
	due, next, err := r.db.DueShares(ctx, store.ShareKey{}, 1)
	r.same("first page", []any{due, next, err}, []any{[]store.ShareKey{r.key}, r.key, nil})
	due, next, err = r.db.DueShares(ctx, next, 1)
	r.same("last page", []any{len(due), next, err}, []any{0, store.ShareKey{}, nil})

	_, _, err = r.db.SweepShare(ctx, r.key) // stores the dead letter
	r.same("sweep", err, nil)
	status, err := r.db.ReplayToGroup(ctx, uuid.New(), query[int64](t, r.pool, `SELECT id FROM dead_letters`))
	r.same("replay", []any{status, err}, []any{store.ReplayDone, nil})
	r.same("replayed offset", query[int64](t, r.pool, `SELECT record_offset FROM share_retries`), 1)
}

func TestDeprecatedTimerMethodsFindDelayAndFire(t *testing.T) {
	t.Parallel()
	r, ctx := newDeprecatedRun(t), t.Context()
	r.exec(`SELECT timer_put('q', k, NULL, 't', 'p', NULL, NULL, 1, n, now()) FROM (VALUES ('a', 1), ('b', 2)) t(k, n)`)
	r.exec(`UPDATE timers SET due_at = now() - interval '1 hour'`)
	queues, err := r.db.TimerQueues(ctx, 10)
	r.same("queues", []any{queues, err}, "[[q] <nil>]")
	due, err := r.db.DueTimers(ctx, time.Minute, 10)
	r.same("recently due timers", []any{len(due), err}, "[0 <nil>]")
	due, err = r.db.DueTimers(ctx, 0, 10)
	r.same("all due timers", []any{len(due), err}, "[2 <nil>]")

	r.same("delay", r.db.DelayTimer(ctx, due[1], time.Hour, "full"), nil)
	var firing []store.FiringTimer
	for i, timer := range due {
		s := r.segment(i, 0, -1)
		s.IDHi, s.IDLo = timer.IDHi, timer.IDLo
		firing = append(firing, store.FiringTimer{Queue: timer.Queue, Key: timer.Key, Segment: s})
	}
	results, fired, err := r.db.FireTimers(ctx, firing)
	r.same("fired", []any{fired, err}, "[[true false] <nil>]")
	r.same("offset", results[0].Base, 5)
	left, err := r.db.DueTimers(ctx, 0, 10)
	if err != nil || len(left) != 1 || left[0].Key != due[1].Key || left[0].Attempts != 1 || left[0].Wait < 50*time.Minute {
		t.Errorf("got %+v, %v; want only the delayed timer", left, err)
	}
}

func TestDeprecatedPeerKeyIsEmptyWithoutEndpoints(t *testing.T) {
	t.Parallel()
	for want, row := range map[string]store.BrokerRow{"": {}, "key": {Endpoints: &store.Endpoints{PeerKey: "key"}}} {
		if got := row.PeerKey(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
