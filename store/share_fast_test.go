//go:build long

package store_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

// unorderedModel runs the workers of an unordered group. The general twin gets each ack through Ack.
type unorderedModel struct {
	*twins
	batches []store.RangeAck // that are not acknowledged yet
}

func TestFastUnorderedAcksEqualTheGeneralOnes(t *testing.T) {
	t.Parallel()
	m := &unorderedModel{twins: newTwins(t, 1, `SELECT * FROM share_ranges ORDER BY last_offset`, `SELECT * FROM leases ORDER BY id`,
		`SELECT next_offset, start_offset, unfinished, rejected, due_at, skipped FROM share_progress`, canceledRows)}
	m.exec(`INSERT INTO subscriptions SELECT id, 'g', '-infinity', 'unordered' FROM queues`)
	m.exec(`ALTER TABLE share_progress ALTER reset_id SET DEFAULT '11111111-1111-1111-1111-111111111111'`) // leases record it
	m.until(60, []string{"ack", "ack skipped"}, m.step)
	m.until(2, []string{"cancel waiting", "cancel running"}, m.step)
	m.exec(`UPDATE queues SET cumulative_ack = false`)
	m.delayCommits("calls")
	clear(m.counts)
	m.until(servedInRaces, []string{"ack"}, m.raceCalls)
}

func (m *unorderedModel) step() {
	switch m.IntN(48) {
	case 0:
		m.exec(`UPDATE share_ranges SET due_at = now() WHERE state = 'acquired'; UPDATE share_progress SET due_at = now() WHERE unfinished > 0`)
	case 1, 2:
		m.exec(`UPDATE queues SET cumulative_ack = $1`, m.oneIn(3))
	case 3:
		m.exec(`DELETE FROM leases`) // keeps the comparison short
	case 4, 5, 6, 7, 8, 9:
		m.whileHeld(m.apply)
	case 10, 11, 12: // a job that is leased, or among the next
		next := query[int64](m.t, m.general.pool, `SELECT COALESCE(max(next_offset), 0) FROM share_progress`)
		m.cancel(store.ShareKey{Partition: m.partitions[0], Group: "g"}, max(next-4+m.Int64N(8), 0))
	default:
		m.apply()
	}
}

// shareRequest is a ShareCall with its call id.
type shareRequest struct {
	id uuid.UUID
	store.ShareCall
}

func (r shareRequest) send(c consumer) (store.ShareResult, error) {
	r.Epoch = c.db.Incarnation().Epoch
	return c.db.ApplyShare(c.t.Context(), r.id, &r.ShareCall)
}

// draw returns a request without acks.
func (m *unorderedModel) draw() shareRequest {
	call := store.ShareCall{ShareKey: store.ShareKey{Partition: m.partitions[0], Group: "g"}, Kind: store.GroupUnordered}
	states, err := m.general.db.ShareStates(m.t.Context(), "g", m.partitions)
	m.must(err)
	m.propose(&call, &states[0])
	return shareRequest{uuid.New(), call}
}

func (m *unorderedModel) apply() {
	r := m.draw()
	r.Done = m.drawAcks()
	fast, err := r.send(m.fast)
	m.must(err)
	if m.oneIn(4) {
		again, err := r.send(m.fast)
		m.must(err)
		m.same("a retry", again.Done, fast.Done)
	}
	m.replay(r, fast)
	m.compareTables()
	m.sendSkipped(r, fast)
}

// raceCalls lets several brokers ack and acquire in the same partition. Each call adds its row to
// the table calls while it holds the partition's lock, so those rows give the commit order.
func (m *unorderedModel) raceCalls() {
	var requests []shareRequest
	for _, acks := range deal(m.twins, m.drawAcks()) {
		r := m.draw()
		r.Done = acks
		requests = append(requests, r)
	}
	results := race(m.twins, requests, func(r shareRequest) (store.ShareResult, error) { return r.send(m.fast) })
	times := make([]time.Time, len(requests))
	for i, r := range requests {
		times[i] = query[time.Time](m.t, m.fast.pool, `SELECT called_at FROM calls WHERE id = $1`, r.id)
	}
	for _, i := range sortedIndexes(times, time.Time.UnixMicro) {
		if !m.skippedAsBusy(requests[i], results[i]) {
			m.replay(requests[i], results[i])
		}
	}
	m.compareTables()
	for i, r := range requests {
		m.sendSkipped(r, results[i])
	}
}

// skippedAsBusy reports whether a call found the partition locked and did not wait. See share_busy.
func (m *unorderedModel) skippedAsBusy(r shareRequest, got store.ShareResult) bool {
	if query[bool](m.t, m.fast.pool, `SELECT answer ? 'grants' FROM calls WHERE id = $1`, r.id) {
		return false
	}
	if len(r.Done) > 0 || slices.ContainsFunc(r.Wants, func(w store.ShareWant) bool { return w.First }) || len(slices.Concat(got.Grants...)) > 0 {
		m.t.Fatalf("the call %+v did not wait for the lock, and got %+v", r, got)
	}
	return true
}

// replay gives the general twin the acks that the fast path has applied, and then the wants.
func (m *unorderedModel) replay(r shareRequest, fast store.ShareResult) {
	for i, a := range r.Done {
		if fast.Done[i] {
			m.counts["ack"]++
			general, err := m.general.db.Ack(m.t.Context(), uuid.New(), []store.CursorAck{cursorAck(a)})
			m.must(err)
			m.must(general[0].Err)
		}
	}
	r.Done = nil
	general, err := r.send(m.general)
	m.must(err)
	m.same("grants", fast.Grants, general.Grants)
	for i, grants := range fast.Grants {
		for _, g := range grants {
			m.batches = append(m.batches, store.RangeAck{Group: "g", Partition: m.partitions[0], Lease: uuid.MustParse(r.Wants[i].Member), First: g.First, Last: g.Last})
		}
	}
}

// sendSkipped sends the acks that the fast path has skipped to both twins.
func (m *unorderedModel) sendSkipped(r shareRequest, fast store.ShareResult) {
	for i, a := range r.Done {
		if !fast.Done[i] {
			m.counts["ack skipped"]++
			both(m.twins, func(c consumer) (string, error) { return sendAck(c, cursorAck(a)) })
		}
	}
}

// propose offers the available messages and some new ones, sometimes from a stale state.
func (m *unorderedModel) propose(call *store.ShareCall, state *store.ShareState) {
	first := max(state.Next+pick[int64](m.twins, 0, 0, 0, 0, -2, 1), 0)
	if len(state.Available) > 0 && !m.oneIn(4) {
		first = state.Available[0][0]
	}
	p := &call.Proposal
	p.Firsts, p.Lasts, p.Producers = []int64{first}, []int64{max(first, state.Next) + m.Int64N(10)}, []int64{store.ShareCommitted}
	for offset := first; offset <= p.Lasts[0]; offset++ {
		p.BatchEnds, p.BatchTotals = append(p.BatchEnds, offset), append(p.BatchTotals, 10*(offset-first+1))
	}
	for range m.IntN(5) {
		w := store.ShareWant{
			Member: store.NewUnorderedLease().String(), Records: 1 + m.IntN(3), Exact: true, Bytes: 30, First: !m.oneIn(5),
			LockMs: 3_600_000 * (1 + m.Int64N(2)), LocksMax: 10_000, DeliveriesMax: pick(m.twins, 0, 3), DeadLetter: m.oneIn(2), Confirm: m.oneIn(2),
		}
		switch m.IntN(30) {
		case 0:
			w.Bytes = pick(m.twins, 5, 19, 20)
		case 1:
			w.DeliveriesMax = 1
		case 2, 3:
			w.LocksMax = m.IntN(8)
		case 4, 5: // a lease's second grant
			if len(m.batches) > 0 {
				w.Member = pick(m.twins, m.batches...).Lease.String()
			}
		}
		call.Wants = append(call.Wants, w)
	}
}

func (m *unorderedModel) drawAcks() (acks []store.RangeAck) {
	open := m.batches
	m.batches = nil
	for _, b := range open {
		switch wrong := b; m.IntN(12) {
		case 0, 1:
			m.batches = append(m.batches, b)
		case 2:
			wrong.First = b.Last
			b.Last--
			if b.First <= b.Last {
				m.batches = append(m.batches, b)
			}
			acks = append(acks, wrong)
		case 3:
			wrong.Lease = store.NewUnorderedLease()
			acks, m.batches = append(acks, wrong), append(m.batches, b)
		case 4:
			acks = append(acks, b, b)
		default:
			acks = append(acks, b)
		}
	}
	return acks
}
