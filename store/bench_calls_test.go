package store_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

// BenchmarkHotCalls makes the calls that every message needs, one at a time and with little data.
// It shows the fixed cost of a call.
func BenchmarkHotCalls(b *testing.B) {
	for _, c := range []struct {
		name string
		call func(*hotCalls) error
	}{
		{"append", func(h *hotCalls) error { return h.append(1, 1, false) }},
		{"append_one", func(h *hotCalls) error { return h.append(1, 1, true) }},
		{"append_fast", func(h *hotCalls) error { return h.append(2, 1, true) }},
		{"claim_and_ack", (*hotCalls).claimAndAck},
		{"deliver_fast", (*hotCalls).deliverFast},
		{"share_apply", (*hotCalls).applyShare},
		{"commit", (*hotCalls).commit},
		{"commit_fast", (*hotCalls).commitFast},
	} {
		b.Run("call="+c.name, func(b *testing.B) {
			h := newHotCalls(b)
			b.ReportAllocs()
			for b.Loop() {
				if err := c.call(h); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// hotCalls is a queue with a backlog. It has the ordered group "g", the unordered group "u" and
// the Kafka group "k".
type hotCalls struct {
	b          *testing.B
	db         *store.DB
	topic      uuid.UUID
	partitions []int64
	end        int64            // of the partitions that the benchmark appends to
	offset     int64            // the last one committed, or the next one to lease
	leased     []store.RangeAck // by the previous call
}

var hotPartitions = []string{"a", "b"}

func newHotCalls(b *testing.B) *hotCalls {
	h := &hotCalls{b: b, db: storetest.New(b)}
	for _, name := range hotPartitions {
		q, p, err := h.db.EnsurePartition(b.Context(), "q", name)
		if err != nil {
			b.Fatal(err)
		}
		h.topic, h.partitions = q.TopicID, append(h.partitions, p.ID)
	}
	_, err := storetest.Pool(b, h.db).Exec(b.Context(), `
		INSERT INTO subscriptions SELECT id, 'g', '-infinity' FROM queues;
		INSERT INTO subscriptions SELECT id, 'u', '-infinity', 'unordered' FROM queues`)
	// The fast paths need cursors that exist.
	if err := errors.Join(err, h.append(2, 10_000_000, false), h.claimAndAck(), h.commit()); err != nil {
		b.Fatal(err)
	}
	h.offset = 0
	return h
}

func (h *hotCalls) segments(partitions int, records int32) []store.Segment {
	segs := make([]store.Segment, partitions)
	for i := range segs {
		segs[i] = store.Segment{
			Partition: h.partitions[i], TopicID: h.topic, PartitionName: hotPartitions[i],
			Epoch: h.db.Incarnation().Epoch, Known: h.end, Window: 3600, Verified: h.end - 1,
			IDHi: 7 << 12, IDLo: h.end << 20, Header: make([]byte, 24+32), Data: []byte{0},
			Parts: []store.Part{{Bytes: 1, Batches: 1, Span: records, Records: records, Producer: -1}},
		}
	}
	return segs
}

func (h *hotCalls) append(partitions int, records int32, fast bool) (err error) {
	segs := h.segments(partitions, records)
	var res []store.SegmentResult
	if fast {
		res, err = h.db.AppendFast(h.b.Context(), segs)
	} else {
		res, err = h.db.Append(h.b.Context(), segs, true)
	}
	if err != nil || res[0].Status != store.SegmentStored {
		return errors.Join(err, fmt.Errorf("not stored: %+v", res))
	}
	h.end = res[0].Next
	return nil
}

func (h *hotCalls) claimRequest() store.ClaimRequest {
	return store.ClaimRequest{
		Group: "g", Partitions: h.partitions[:1], Most: 1, Batch: 1, MaxBytes: 1 << 20, Lease: uuid.Must(uuid.NewV7()), LeaseFor: time.Hour,
	}
}

func (h *hotCalls) claimAndAck() error {
	r := h.claimRequest()
	given, _, err := h.db.Claim(h.b.Context(), r)
	if err != nil || len(given) == 0 {
		return errors.Join(err, errors.New("nothing was claimed"))
	}
	ack := store.CursorAck{Group: "g", Partition: h.partitions[0], Lease: r.Lease, Offsets: []int64{given[0].Next}, Outcomes: []store.Outcome{store.Completed}}
	acked, err := h.db.Ack(h.b.Context(), uuid.New(), []store.CursorAck{ack})
	if err != nil {
		return err
	}
	return acked[0].Err
}

func (h *hotCalls) deliverFast() error {
	r := h.claimRequest()
	got, err := h.db.DeliverFast(h.b.Context(), uuid.New(), h.leased, []store.FastClaim{{ClaimRequest: r}})
	if err != nil || got.Claims[0] == nil {
		return errors.Join(err, errors.New("nothing was claimed"))
	}
	h.leased = []store.RangeAck{{Group: "g", Partition: h.partitions[0], Lease: r.Lease, First: got.Claims[0].Next, Last: got.Claims[0].End}}
	return nil
}

func (h *hotCalls) applyShare() error {
	lease, offsets := store.NewUnorderedLease(), []int64{h.offset}
	call := store.ShareCall{
		ShareKey: store.ShareKey{Partition: h.partitions[0], Group: "u"}, Kind: store.GroupUnordered, Epoch: h.db.Incarnation().Epoch, Done: h.leased,
		Wants: []store.ShareWant{{Member: lease.String(), Records: 1, Exact: true, First: true, Bytes: 100, LockMs: 3_600_000, LocksMax: 100}},
	}
	p := &call.Proposal
	p.Firsts, p.Lasts, p.Producers, p.BatchEnds, p.BatchTotals = offsets, offsets, []int64{store.ShareCommitted}, offsets, []int64{1}
	got, err := h.db.ApplyShare(h.b.Context(), uuid.New(), &call)
	if err != nil || len(got.Grants[0]) == 0 {
		return errors.Join(err, errors.New("nothing was granted"))
	}
	h.leased = []store.RangeAck{{Group: "u", Partition: h.partitions[0], Lease: lease, First: h.offset, Last: h.offset}}
	h.offset++
	return nil
}

func (h *hotCalls) nextCursor() []store.CursorRow {
	h.offset++
	return []store.CursorRow{{Partition: h.partitions[0], Offset: h.offset, Epoch: -1}}
}

func (h *hotCalls) commit() error {
	_, err := h.db.CommitCursors(h.b.Context(), "k", store.Fence{}, h.nextCursor(), true, nil)
	return err
}

func (h *hotCalls) commitFast() error {
	stored, err := h.db.CommitFast(h.b.Context(), []store.OffsetCommit{{Group: "k", Cursors: h.nextCursor()}})
	if err != nil || !stored[0] {
		return errors.Join(err, errors.New("nothing was committed"))
	}
	return nil
}
