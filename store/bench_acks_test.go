package store_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

// BenchmarkAcks leases jobs and acknowledges them on the general path. An operation takes one batch through all its deliveries.
func BenchmarkAcks(b *testing.B) {
	for _, c := range []struct {
		name, options string
		outcomes      []store.Outcome // of each delivery
	}{
		{"completed", "retry_limit = 1, retry_delay_ms = 0, retry_backoff = 0", []store.Outcome{store.Completed}},
		{"retried", "retry_limit = 1, retry_delay_ms = 0, retry_backoff = 0", []store.Outcome{store.Failed, store.Completed}},
		{"delayed", "retry_limit = 1, retry_delay_ms = 1, retry_jitter = 100", []store.Outcome{store.Failed, store.Completed}},
		{"dead", "retry_limit = 0", []store.Outcome{store.Failed}},
	} {
		for _, kind := range []store.GroupKind{store.GroupOrdered, store.GroupUnordered} {
			for _, batch := range []int{1, 100} {
				b.Run(fmt.Sprintf("job=%s/group=%s/batch=%d", c.name, kind, batch), func(b *testing.B) {
					h := newHotCalls(b)
					_, err := storetest.Pool(b, h.db).Exec(b.Context(), "UPDATE queues SET "+c.options)
					for err == nil && b.Loop() {
						for _, outcome := range c.outcomes {
							err = errors.Join(err, h.deliverBatch(kind, batch, outcome))
						}
						h.offset += int64(batch)
					}
					if err != nil {
						b.Fatal(err)
					}
				})
			}
		}
	}
}

// deliverBatch leases each of the next jobs once, as soon as it is due, and acknowledges it.
func (h *hotCalls) deliverBatch(kind store.GroupKind, batch int, outcome store.Outcome) error {
	lease := h.leaseOrdered
	if kind == store.GroupUnordered {
		lease = h.leaseUnordered
	}
	for left := batch; left > 0; {
		ack, err := lease(batch)
		if err != nil {
			return err
		}
		n := len(ack.Offsets)
		if n == 0 {
			continue
		}
		ack.Partition, ack.FromConsumer, ack.Outcomes = h.partitions[0], true, slices.Repeat([]store.Outcome{outcome}, n)
		if outcome == store.Failed {
			ack.Reasons = slices.Repeat([]string{"connection refused"}, n)
		}
		acked, err := h.db.Ack(h.b.Context(), uuid.New(), []store.CursorAck{ack})
		if err != nil || acked[0].Err != nil {
			return errors.Join(err, fmt.Errorf("not acknowledged: %+v", acked))
		}
		left -= n
	}
	return nil
}

func (h *hotCalls) leaseOrdered(batch int) (store.CursorAck, error) {
	r := h.claimRequest()
	r.Batch = batch
	ack := store.CursorAck{Group: "g", Lease: r.Lease}
	given, _, err := h.db.Claim(h.b.Context(), r)
	for _, g := range given {
		for o := g.Next; o <= g.End; o++ {
			ack.Offsets = append(ack.Offsets, o)
		}
	}
	return ack, err
}

func (h *hotCalls) leaseUnordered(batch int) (store.CursorAck, error) {
	ack, last := store.CursorAck{Group: "u", Lease: store.NewUnorderedLease()}, []int64{h.offset + int64(batch) - 1}
	got, err := h.db.ApplyShare(h.b.Context(), uuid.New(), &store.ShareCall{
		ShareKey: store.ShareKey{Partition: h.partitions[0], Group: "u"}, Kind: store.GroupUnordered, Epoch: h.db.Incarnation().Epoch,
		Wants:    []store.ShareWant{{Member: ack.Lease.String(), Records: batch, Exact: true, First: true, LockMs: 3_600_000, LocksMax: 1000, DeadLetter: true}},
		Proposal: store.ShareProposal{Firsts: []int64{h.offset}, Lasts: last, Producers: []int64{store.ShareCommitted}, BatchEnds: last, BatchTotals: []int64{1}},
	})
	for _, g := range slices.Concat(got.Grants...) {
		for o := g.First; o <= g.Last; o++ {
			ack.Offsets = append(ack.Offsets, o)
		}
	}
	return ack, err
}
