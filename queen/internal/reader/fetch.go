package reader

import (
	"context"
	"fmt"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// Fetch is Read for the HTTP API. It returns decoded messages, with one result per item,
// and commits no offsets. It is always read-committed.
func (rd *Reader) Fetch(ctx context.Context, r queentype.FetchRequest) ([]queentype.Fetched, error) {
	if err := rd.catalog.SyncDeletions(ctx); err != nil {
		return nil, err
	}
	items := make([]readState, len(r.Items))
	for i, it := range r.Items {
		p, err := rd.catalog.PartitionByName(ctx, it.Queue, it.Partition)
		items[i] = readState{p: p, committed: true, noReadAhead: it.NoReadAhead, item: queentype.ReadItem{
			Partition: queentype.PartitionRef{Queue: queentype.QueueRef{Name: it.Queue}}, // for error messages
			Offset:    it.Offset, MaxBytes: it.MaxBytes, CurrentEpoch: -1, LastFetchedEpoch: -1,
		}}
		if err != nil {
			items[i].p, items[i].result = nil, errorResult(err)
		}
	}
	out := make([]queentype.Fetched, len(items))
	deadline := time.Now().Add(r.MaxWait)
	for {
		held, err := rd.read(ctx, items, request{
			ReadRequest: queentype.ReadRequest{MinBytes: r.MinBytes, MaxWait: max(0, time.Until(deadline)), MaxBytes: r.MaxBytes},
			sizeFactor:  DecodedSizeFactor,
		})
		if err != nil {
			return nil, err
		}
		holes, found, behind := false, false, false
		budget := NewDecodeBudget(DecodedSizeFactor * held.bytesMax)
		for i := range items {
			s := &items[i]
			out[i] = queentype.Fetched{Err: s.result.Err, LogStart: s.result.LogStart, HighWatermark: s.result.HighWatermark, Next: s.item.Offset}
			n := len(s.result.Batches)
			if n == 0 || budget.spent() {
				continue
			}
			last := record.LastOffset(s.result.Batches[n-1])
			filter := segment.NewFilter(s.result.LastStable, s.result.Aborted)
			for k, seg := range s.segs {
				s.segs[k] = filter.Apply(seg)
			}
			var cut bool
			out[i].Messages, cut, err = DecodeMessages(s.p, s.segs, s.item.Offset, last, budget)
			if err != nil {
				rd.LogUnreadable(s.p, err)
				out[i].Err, found = fmt.Errorf("fetch: %w", err), true
				continue
			}
			if n := len(out[i].Messages); n > 0 {
				out[i].Next = out[i].Messages[n-1].Offset + 1
			}
			if cut || len(out[i].Messages) > 0 {
				found = true
				continue
			}
			// Only dropped duplicates, markers or aborted records were read. Skip them, or the
			// client would request this offset forever.
			s.item.Offset, out[i].Next, holes = last+1, last+1, true
			behind = behind || s.item.Offset < s.result.LastStable
		}
		if behind || holes && !found {
			held.Release()
			continue
		}
		if r.Room != nil {
			rd.responseBudget.transfer(&held.AnswerRoom, r.Room, 2*budget.Used) // the decoded messages and their JSON encoding
		}
		held.Release()
		return out, nil
	}
}
