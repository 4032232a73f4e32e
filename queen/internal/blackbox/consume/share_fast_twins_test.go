//go:build long

package consume_test

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"queenmq/compat/testkit/level"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

var twinsSeed = flag.Uint64("twins.seed", 0, "the seed of the fast path's model test; 0 draws one")

// lockTwins are two databases with the same history. One gets each call of the group "g" on the fast path, and the
// other in the general function. Their results and rows must stay equal.
type lockTwins struct {
	*rand.Rand
	fast, general enginetest.StoredLog
	kind          store.GroupKind
	byKey         bool
	alone         bool // each call has a commit of its own, so that most go to share_apply_one
	queue         int64
	partitions    []int64
	held          []heldRange
	counts        map[string]int
}

type heldRange struct {
	partition   int64
	member      string
	first, last int64
}

func TestFastRecordLocksEqualTheGeneralOnes(t *testing.T) {
	t.Parallel()
	for _, name := range []string{
		"unordered", "share", "unordered by key", "share by key", "unordered alone", "share alone", "unordered by key alone", "share by key alone",
	} {
		kind, alone := strings.CutSuffix(name, " alone")
		kind, byKey := strings.CutSuffix(kind, " by key")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			seed := cmp.Or(*twinsSeed, rand.Uint64())
			t.Logf("to repeat these calls, add -twins.seed=%d", seed)
			w := &lockTwins{Rand: rand.New(rand.NewPCG(seed, 0)), kind: store.GroupKind(kind), byKey: byKey, alone: alone, counts: map[string]int{}}
			w.fast, w.general = w.open(t), w.open(t)
			each := level.Choose(35, 100)
			for step := 0; step < 3*each || min(w.counts["acks"], w.counts["grants"], w.counts["skipped"]) < each; step++ {
				w.fast.Want(step < 5000, true)
				w.step()
			}
			t.Log(w.counts)
		})
	}
}

// These are the conditions that the model test does not draw.
func TestFastRecordLocksLeaveAnAckToTheGeneralCall(t *testing.T) {
	t.Parallel()
	w := &lockTwins{kind: store.GroupUnordered}
	l := w.open(t)
	l.Exec(`SELECT share_start($1, 'g', 'unordered', $2)`, w.queue, w.partitions)
	states, err := l.DB.ShareStates(t.Context(), "g", w.partitions)
	l.Must(err)
	lease := store.NewUnorderedLease()
	for change, applied := range map[string]bool{
		`SELECT`: true,
		`UPDATE subscriptions SET key_order = true`: false,
		`UPDATE subscriptions SET kind = 'share'`:   false,
		`UPDATE queues SET deleted_at = now()`:      false,
		`UPDATE share_ranges SET dead_segment = 0`:  false, // a replay
	} {
		l.Exec(`UPDATE queues SET deleted_at = NULL; UPDATE subscriptions SET key_order = false, kind = 'unordered'; DELETE FROM share_ranges;
			UPDATE share_progress SET start_offset = 0, next_offset = 1, unfinished = 1, due_at = now() + interval '1 hour'`)
		l.Exec(`INSERT INTO share_ranges (partition_id, group_name, first_offset, last_offset, state, due_at, member, session, deliveries, last_attempt, dead_letter)
			SELECT id, 'g', 0, 0, 'acquired', now() + interval '1 hour', $1, gen_random_uuid(), 1, false, true FROM log_partitions`, lease.String())
		l.Exec(change)
		var ids []uuid.UUID
		var calls []store.ShareCall
		for i, p := range w.partitions {
			ids, calls = append(ids, uuid.New()), append(calls, store.ShareCall{
				ShareKey: store.ShareKey{Partition: p, Group: "g"}, Kind: w.kind, Reset: states[i].Reset, Done: []store.RangeAck{{Lease: lease}},
			})
		}
		alone, err := l.Shares.ApplyFast(t.Context(), w.queue, ids[:1], calls[:1], false)
		together, otherErr := l.Shares.ApplyFast(t.Context(), w.queue, ids[1:], calls[1:], false)
		l.Must(err, otherErr)
		for i, result := range slices.Concat(alone, together) {
			if (result != nil && result.Done[0]) != applied {
				t.Errorf("after %s, call %d has the result %+v", change, i, result)
			}
		}
	}
}

// open returns a broker without background work, which would change the rows.
func (w *lockTwins) open(t *testing.T) enginetest.StoredLog {
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, l.Broker, "q", 3)
	l.Must(l.Close(t.Context()))
	l.Exec(`ALTER TABLE share_progress ALTER reset_id SET DEFAULT '11111111-1111-1111-1111-111111111111'`)
	l.Exec(`INSERT INTO subscriptions SELECT id, 'g', '-infinity', $1 FROM queues`, w.kind)
	l.Exec(`UPDATE subscriptions SET key_order = $1`, w.byKey)
	w.queue = enginetest.Query[int64](t, l.DB, `SELECT id FROM queues`)
	w.partitions = enginetest.Query[[]int64](t, l.DB, `SELECT array_agg(id ORDER BY id) FROM log_partitions`)
	return l
}

func (w *lockTwins) oneIn(n int) bool { return w.IntN(n) == 0 }

func (w *lockTwins) exec(sql string, args ...any) {
	w.fast.Exec(sql, args...)
	w.general.Exec(sql, args...)
}

func (w *lockTwins) step() {
	p := w.partitions[w.IntN(len(w.partitions))]
	switch w.IntN(40) {
	case 0:
		w.exec(`WITH r AS (UPDATE share_ranges SET due_at = now() WHERE state = 'acquired' AND partition_id = $1)
		        UPDATE share_progress SET due_at = now() WHERE unfinished > 0 AND partition_id = $1`, p)
	case 1:
		w.exec(`UPDATE subscriptions SET paused_at = now()`)
	case 2:
		w.exec(`UPDATE queues SET max_leased = 2`)
	case 3:
		w.exec(`UPDATE queues SET cumulative_ack = true`)
	case 4:
		w.exec(`SELECT job_cancel($2, $1, 'g', next_offset + 1, 'id', 100) FROM share_progress WHERE partition_id = $1`, p, uuid.New())
	case 5:
		w.exec(`UPDATE log_partitions p SET start_offset = s.next_offset + 1 FROM share_progress s WHERE s.partition_id = p.id AND p.id = $1`, p)
	case 6, 7:
		w.exec(`UPDATE queues SET max_leased_per_partition = $1`, 1+w.IntN(12))
	case 8, 9, 10, 11: // the bucket holds up to 11 jobs, and hardly drains during a step
		w.exec(`UPDATE queues SET max_rate = $1, partition_rate = $2, max_rate_seconds = 1e8, partition_rate_seconds = 1e8`, 180*w.IntN(3), 90*w.IntN(3))
	}
	calls := w.draw()
	for together := range slices.Chunk(calls, w.callsPerCommit(len(calls))) {
		w.send(together)
	}
	w.exec(`DELETE FROM leases; UPDATE share_progress SET acked_at = 'epoch'; UPDATE subscriptions SET paused_at = NULL WHERE paused_at IS NOT NULL;
	        UPDATE queues SET max_leased = 0, cumulative_ack = false, max_leased_per_partition = 0, max_rate = 0, partition_rate = 0
	         WHERE max_leased > 0 OR cumulative_ack OR has_start_limits(queues);
	        DELETE FROM start_rates`)
}

func (w *lockTwins) callsPerCommit(calls int) int {
	if w.alone {
		return 1
	}
	return max(calls, 1)
}

// draw returns calls without wants, and then at most one with wants for each partition.
func (w *lockTwins) draw() (calls []store.ShareCall) {
	states, err := w.general.DB.ShareStates(w.general.T.Context(), "g", w.partitions)
	w.general.Must(err)
	lease := store.NewUnorderedLease().String() // of a pop from several partitions
	for _, wants := range []bool{false, true} {
		for i, p := range w.partitions {
			call := store.ShareCall{ShareKey: store.ShareKey{Partition: p, Group: "g"}, Kind: w.kind, Reset: states[i].Reset, Epoch: states[i].StoredEpoch}
			w.addAcks(&call)
			if wants && !w.oneIn(4) {
				w.addWants(&call, &states[i], lease)
			}
			if call.Wants != nil || call.Acks != nil || call.Done != nil {
				calls = append(calls, call)
			}
		}
	}
	return calls
}

func (w *lockTwins) addAcks(call *store.ShareCall) {
	w.held = slices.DeleteFunc(w.held, func(h heldRange) bool {
		if h.partition != call.Partition || w.oneIn(2) {
			return false
		}
		wrong := w.IntN(30)
		switch wrong {
		case 0:
			h.member = store.NewUnorderedLease().String()
		case 1:
			h.first = h.last
		}
		if w.kind == store.GroupUnordered {
			call.Done = append(call.Done, store.RangeAck{Lease: uuid.MustParse(h.member), First: h.first, Last: h.last})
		} else {
			call.Acks = append(call.Acks, store.ShareAck{Member: h.member, Ranges: [][3]int64{{h.first, h.last, int64(queentype.ShareAccept)}}})
		}
		return wrong > 2 || w.oneIn(3)
	})
}

// addWants proposes the available records and some new ones, sometimes from a stale state.
func (w *lockTwins) addWants(call *store.ShareCall, state *store.ShareState, lease string) {
	first := max(state.Next+[]int64{0, 0, 0, 0, 0, -2, 1}[w.IntN(7)], 0)
	if len(state.Available) > 0 {
		first = state.Available[0][0]
	}
	p, batch := &call.Proposal, int64(1)
	if w.kind == store.GroupShare {
		batch += w.Int64N(4)
	}
	p.Firsts, p.Lasts, p.Producers = []int64{first}, []int64{max(first, state.Next) + w.Int64N(10)}, []int64{store.ShareCommitted}
	for end := first + w.Int64N(batch); end < p.Lasts[0]+batch; end += batch {
		p.BatchEnds, p.BatchTotals = append(p.BatchEnds, end), append(p.BatchTotals, 10*int64(len(p.BatchEnds)+1))
	}
	for o := first; w.byKey && o <= p.Lasts[0]; o++ {
		p.Offsets, p.Keys = append(p.Offsets, o), append(p.Keys, rand.New(rand.NewPCG(uint64(o), 0)).Int64N(100))
	}
	for i := range 1 + w.IntN(3) {
		want := store.ShareWant{
			Member: store.NewUnorderedLease().String(), Records: 1 + w.IntN(3), Exact: w.kind == store.GroupUnordered || w.oneIn(2), Bytes: 1000, First: !w.oneIn(5),
			LockMs: 3_600_000 * (1 + w.Int64N(2)), LocksMax: 10_000, DeadLetter: w.oneIn(2), Confirm: w.oneIn(2),
		}
		if i == 0 && w.oneIn(2) {
			want.Member, want.First = lease, want.First && !w.alone // only a lease without records is First
		}
		switch w.IntN(40) {
		case 0, 1:
			want.Bytes = 10 * w.IntN(4)
		case 2:
			want.DeliveriesMax = 1
		case 3, 4, 5:
			want.LocksMax = int(state.Unfinished) + w.IntN(4)
		case 6:
			call.Reset = uuid.New()
		case 7:
			call.Epoch++
		}
		call.Wants = append(call.Wants, want)
	}
}

// send gives the general twin the calls that the fast path has served, and then both twins the others.
func (w *lockTwins) send(calls []store.ShareCall) {
	ctx, ids := w.fast.T.Context(), make([]uuid.UUID, len(calls))
	for i := range ids {
		ids[i] = uuid.New()
	}
	results, err := w.fast.Shares.ApplyFast(ctx, w.queue, ids, calls, w.byKey)
	w.fast.Must(err)
	apply := func(l enginetest.StoredLog, i int) *store.ShareResult {
		result, err := l.DB.ApplyShare(ctx, ids[i], &calls[i])
		l.Must(err)
		return &result
	}
	states := map[int64][2]*store.ShareState{}
	for i, fast := range results {
		if fast != nil {
			general := apply(w.general, i)
			w.compare(&calls[i], fast, general)
			w.fast.Want(outcomeOf(apply(w.fast, i)), outcomeOf(fast)) // a retry
			states[calls[i].Partition] = [2]*store.ShareState{&fast.State, &general.State}
			w.counts["acks"] += len(fast.Acked) + len(fast.Done)
			w.counts["grants"] += len(slices.Concat(fast.Grants...))
		}
	}
	for _, s := range states {
		w.fast.Want(summaryOf(s[0]), summaryOf(s[1]))
	}
	for i, fast := range results {
		if fast == nil {
			w.compare(&calls[i], apply(w.fast, i), apply(w.general, i))
			w.counts["skipped"]++
		}
	}
	late, err := w.fast.Shares.ApplyFast(ctx, w.queue, ids, calls, w.byKey) // as if it arrived after its retry
	w.fast.Must(err)
	w.fast.Want(late, make([]*store.ShareResult, len(calls)))
	const rows = `SELECT concat_ws(E'\n',
		(SELECT string_agg((to_jsonb(r) || jsonb_build_object('failed_at', failed_at IS NOT NULL, 'due_at', round(extract(epoch FROM GREATEST(due_at, now()) - now()) / 3600)))::text, E'\n'
		                   ORDER BY partition_id, last_offset) FROM share_ranges r),
		(SELECT string_agg((to_jsonb(s) - 'acked_at' - 'due_at' - 'awaited_keys' || jsonb_build_object('awaited', ARRAY(SELECT unnest(awaited_keys) ORDER BY 1),
		                    'acked', acked_at > 'epoch', 'due', round(extract(epoch FROM GREATEST(due_at, now()) - now()) / 3600)))::text, E'\n' ORDER BY partition_id) FROM share_progress s),
		(SELECT string_agg(concat_ws(' ', partition_id, round(level)), E'\n' ORDER BY partition_id) FROM start_rates),
		(SELECT string_agg(concat_ws(' ', id, partitions, lease_ms, ARRAY(SELECT jsonb_array_elements(grants) ORDER BY 1)), E'\n' ORDER BY id) FROM leases))`
	var fast, general string
	w.fast.Must(w.fast.Pool.QueryRow(ctx, rows).Scan(&fast), w.general.Pool.QueryRow(ctx, rows).Scan(&general))
	w.fast.Want(fast, general)
}

func (w *lockTwins) compare(call *store.ShareCall, fast, general *store.ShareResult) {
	w.fast.T.Helper()
	w.fast.Want(outcomeOf(fast), outcomeOf(general))
	for i, grants := range fast.Grants {
		for _, g := range grants {
			w.held = append(w.held, heldRange{call.Partition, call.Wants[i].Member, g.First, g.Last})
		}
	}
}

func outcomeOf(r *store.ShareResult) string {
	return fmt.Sprint(r.Acked, r.Done, r.Grants, r.Expiries, r.Expired, r.Rejected, r.Limited)
}

func summaryOf(s *store.ShareState) string {
	return fmt.Sprint(s.Kind, s.Paused, s.Reset, s.Version, s.Start, s.Next, s.Unfinished, s.Waiting, s.Available, s.Retries, s.Due.IsZero(), s.LogStart, s.LogEnd)
}
