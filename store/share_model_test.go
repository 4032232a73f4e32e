//go:build long

package store_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
)

// The model's log has batches of equal length and size.
const (
	modelOffsets    = 64
	modelBatch      = 4
	modelBatchBytes = 10
)

type modelRecord struct {
	state, member        string
	session              uuid.UUID
	deliveries           int
	lastAttempt, expired bool
}

// shareModel keeps one entry per unfinished offset.
type shareModel struct {
	next, logStart int64
	records        map[int64]*modelRecord
	holes          map[int64]bool
	letters        []int64
}

func (r *modelRecord) release() {
	r.state = "available"
	if r.lastAttempt {
		r.state = "rejected"
	}
}

func (m *shareModel) unlock(sessions []uuid.UUID) {
	for o, r := range m.records {
		if r.state == "acquired" && (r.expired || slices.Contains(sessions, r.session)) {
			r.release()
		}
		if r.state == "available" && o < m.logStart {
			delete(m.records, o)
		}
	}
}

func (m *shareModel) sweep() {
	m.unlock(nil)
	for o, r := range m.records {
		if r.state == "rejected" {
			m.letters = append(m.letters, o)
			delete(m.records, o)
		}
	}
}

func (m *shareModel) ack(a store.ShareAck) bool {
	types := map[int64]int64{}
	for _, span := range a.Ranges {
		for o := span[0]; o <= span[1]; o++ {
			if r := m.records[o]; r == nil || r.state != "acquired" || r.member != a.Member || r.expired {
				return false
			}
			types[o] = span[2]
		}
	}
	for o, t := range types {
		switch t {
		case 0, 1:
			delete(m.records, o)
		case 2:
			m.records[o].release()
		case 3:
			m.records[o].state = "rejected"
		}
	}
	return true
}

func (m *shareModel) grant(w store.ShareWant, read []int64) (granted []string) {
	batch, final := int64(-1), false
	for _, o := range read {
		r := m.records[o]
		switch {
		case o > m.next:
			return granted
		case o < m.next && (r == nil || r.state != "available"):
			continue
		case m.holes[o]:
			delete(m.records, o)
			m.next = max(m.next, o+1)
			continue
		case r == nil:
			r = &modelRecord{}
		}
		sameBatch, first := o/modelBatch == batch, w.First && granted == nil
		wanted := len(granted) < w.Records && (o < m.next || len(m.records) < w.LocksMax) || sameBatch && !w.Exact
		if !sameBatch {
			batch, w.Bytes = o/modelBatch, w.Bytes-modelBatchBytes
		}
		final = final || r.deliveries+1 >= w.DeliveriesMax
		if !wanted || !first && (final || w.Bytes < 0 && !sameBatch) {
			return granted
		}
		m.records[o] = &modelRecord{state: "acquired", member: w.Member, session: w.Session, deliveries: r.deliveries + 1, lastAttempt: final}
		m.next = max(m.next, o+1)
		granted = append(granted, fmt.Sprint(o, "x", r.deliveries+1))
	}
	return granted
}

// propose describes the offsets that a broker has read.
func (m *shareModel) propose(read []int64) (p store.ShareProposal) {
	for _, o := range read {
		producer := int64(store.ShareCommitted)
		if m.holes[o] {
			producer = store.ShareHole
		} else if end := o | (modelBatch - 1); !slices.Contains(p.BatchEnds, end) {
			p.BatchEnds = append(p.BatchEnds, end)
			p.BatchTotals = append(p.BatchTotals, int64(len(p.BatchEnds))*modelBatchBytes)
		}
		if n := len(p.Lasts) - 1; n >= 0 && p.Lasts[n] == o-1 && p.Producers[n] == producer {
			p.Lasts[n] = o
		} else {
			p.Firsts, p.Lasts, p.Producers = append(p.Firsts, o), append(p.Lasts, o), append(p.Producers, producer)
		}
	}
	return p
}

// shareRun applies random steps to PostgreSQL and to the model.
type shareRun struct {
	*ledger
	shareModel
	*rand.Rand
	key   store.ShareKey
	state store.ShareState
}

func newShareRun(t *testing.T) *shareRun {
	t.Helper()
	r := &shareRun{ledger: newLedger(t, 0, 1), Rand: rand.New(rand.NewPCG(1, 2))}
	r.records, r.holes = map[int64]*modelRecord{}, map[int64]bool{}
	seg := r.segment(0, 0, r.Perm(modelOffsets)...)
	r.append(r.db, seg)
	r.key = store.ShareKey{Partition: seg.Partition, Group: "g"}
	r.same("init", r.db.InitShareGroup(t.Context(), "g", query[int64](t, r.pool, `SELECT id FROM queues`), []int64{seg.Partition}, []int64{0}), nil)
	r.apply(store.ShareCall{}, nil)
	return r
}

func (r *shareRun) same(what string, got, want any) {
	r.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.t.Fatalf("%s:\n got %v\nwant %v", what, got, want)
	}
}

// apply sends a call, sometimes twice, and compares its result with the model's.
func (r *shareRun) apply(call store.ShareCall, read []int64) {
	call.ShareKey, call.Kind, call.Proposal = r.key, store.GroupShare, r.propose(read)
	var acked []bool
	for _, a := range call.Acks {
		acked = append(acked, r.ack(a))
	}
	r.unlock(call.Closed)
	r.next = max(r.next, r.logStart)
	want := make([][]string, len(call.Wants))
	for i, w := range call.Wants {
		if call.Reset == r.state.Reset && call.Epoch == r.state.StoredEpoch {
			want[i] = r.grant(w, read)
		}
	}
	id := uuid.New()
	for range 1 + r.IntN(4)/3 {
		result, err := r.db.ApplyShare(r.t.Context(), id, &call)
		r.same("error", err, nil)
		got := make([][]string, len(want))
		for i, grants := range result.Grants {
			for _, g := range grants {
				for o := g.First; o <= g.Last; o++ {
					got[i] = append(got[i], fmt.Sprint(o, "x", g.Deliveries))
				}
			}
		}
		r.same(fmt.Sprintf("result of %+v", call), []any{result.Acked, got}, []any{acked, want})
		r.state = result.State
	}
}

func (r *shareRun) acquire() {
	call := store.ShareCall{Reset: r.state.Reset, Epoch: r.state.StoredEpoch}
	switch r.IntN(20) {
	case 0:
		call.Reset = uuid.New()
	case 1:
		call.Epoch--
	}
	for range 1 + r.IntN(2) {
		session := r.IntN(4)
		call.Wants = append(call.Wants, store.ShareWant{
			Member: fmt.Sprint("m", session/2), Session: uuid.UUID{byte(session)}, Records: 1 + r.IntN(8), Exact: r.IntN(2) == 0,
			Bytes: r.IntN(5 * modelBatchBytes), First: r.IntN(5) > 0, LockMs: 3_600_000, LocksMax: 20, DeliveriesMax: 3, DeadLetter: true,
		})
	}
	var read []int64
	for o := range int64(modelOffsets) {
		if r.IntN(15) > 0 {
			read = append(read, o)
		}
	}
	r.apply(call, read)
}

// acknowledge mostly names offsets that the member has received.
func (r *shareRun) acknowledge() {
	ack := store.ShareAck{Member: fmt.Sprint("m", r.IntN(2)), LockMs: 3_600_000, Ranges: [][3]int64{}}
	for o := range int64(modelOffsets) {
		held := r.records[o] != nil && r.records[o].state == "acquired" && r.records[o].member == ack.Member
		switch n := len(ack.Ranges) - 1; {
		case held && r.IntN(3) == 0, !held && r.IntN(200) > 0:
		case n >= 0 && ack.Ranges[n][1] == o-1 && r.IntN(3) > 0:
			ack.Ranges[n][1] = o
		default:
			ack.Ranges = append(ack.Ranges, [3]int64{o, o, []int64{0, 1, 2, 2, 2, 3, 4}[r.IntN(7)]})
		}
	}
	if r.IntN(10) == 0 {
		ack.Member = "other"
	}
	r.apply(store.ShareCall{Acks: []store.ShareAck{ack}}, nil)
}

func (r *shareRun) expire(session uuid.UUID) {
	r.exec(`WITH r AS (UPDATE share_ranges SET due_at = 'epoch' WHERE state = 'acquired' AND session = $1) UPDATE share_progress SET due_at = 'epoch'`, session)
	for _, record := range r.records {
		record.expired = record.expired || record.session == session
	}
}

func (r *shareRun) seek() {
	r.sweep()
	r.exec(`UPDATE log_partitions SET start_offset = 0`)
	clear(r.records)
	clear(r.holes)
	r.next, r.logStart = r.Int64N(8), 0
	gone, err := r.db.CommitCursors(r.t.Context(), "g", store.Fence{}, []store.CursorRow{{Partition: r.key.Partition, Offset: r.next}}, false, nil)
	r.same("seek", []any{gone, err}, "[[false] <nil>]")
	before := r.state.Reset
	r.apply(store.ShareCall{}, nil)
	r.same("new reset id", r.state.Reset != before, true)
}

func (r *shareRun) step() {
	switch n := r.IntN(40); {
	case n < 15:
		r.acquire()
	case n < 27:
		r.acknowledge()
	case n < 30:
		r.expire(uuid.UUID{byte(r.IntN(4))})
		if len(r.records) > 0 && slices.Min(slices.Collect(maps.Keys(r.records))) < r.logStart {
			r.acknowledge() // SQL counts dropped records against the lock limit until the end of a call
		}
	case n < 32:
		r.apply(store.ShareCall{Closed: []uuid.UUID{{byte(r.IntN(4))}}}, nil)
	case n < 35:
		r.holes[r.next-8+r.Int64N(16)] = true
	case n < 38:
		r.sweep()
		_, _, err := r.db.SweepShare(r.t.Context(), r.key)
		r.same("sweep", err, nil)
	case n < 39:
		r.logStart = max(r.logStart, min(r.next-10+r.Int64N(14), modelOffsets))
		r.exec(`UPDATE log_partitions SET start_offset = $1`, r.logStart)
		r.acknowledge()
	default:
		r.seek()
	}
}

func TestShareStateMatchesAPerOffsetModel(t *testing.T) {
	t.Parallel()
	r := newShareRun(t)
	for step := range 800 {
		r.step()
		var got, want []string
		var summary, letters []int64
		r.scan(`SELECT ARRAY(SELECT concat_ws('/', o, state, member, deliveries) FROM share_ranges, generate_series(first_offset, last_offset) o ORDER BY o),
			(SELECT ARRAY[start_offset, next_offset, unfinished] FROM share_progress),
			ARRAY(SELECT record_offset FROM dead_letters ORDER BY 1)`, nil, &got, &summary, &letters)
		start := r.next
		for _, o := range slices.Sorted(maps.Keys(r.records)) {
			record := r.records[o]
			start, want = min(start, o), append(want, fmt.Sprintf("%d/%s/%s/%d", o, record.state, record.member, record.deliveries))
		}
		slices.Sort(r.letters)
		r.same(fmt.Sprint("state after step ", step), []any{got, summary, letters}, []any{want, []any{start, r.next, len(want)}, r.letters})
	}
}
