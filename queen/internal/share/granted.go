package share

import (
	"cmp"
	"slices"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// granted holds the records that one request has locked in one partition.
type granted struct {
	ranges         []queentype.ShareAcquired
	batches        [][]byte
	messages       []queentype.StoredMessage
	records, bytes int
	lastAttempt    bool
	counted        bool                // confirm may have counted the last attempt
	origin         *store.ShareAttempt // identifies the grant to confirm or undo; nil without records
	requested      time.Time           // when the SQL call began; the locks are no older than this
}

// collect returns the proposed records that belong to grants.
func (p *proposal) collect(grants []store.ShareGrant, expiries []int) (out granted) {
	next := 0 // the first batch not collected yet
	for i, g := range grants {
		if n := len(out.ranges) - 1; n >= 0 && out.ranges[n].Last+1 == g.First && out.ranges[n].DeliveryCount == g.Deliveries {
			out.ranges[n].Last = g.Last
		} else {
			out.ranges = append(out.ranges, queentype.ShareAcquired{First: g.First, Last: g.Last, DeliveryCount: g.Deliveries})
		}
		out.records += int(g.Last - g.First + 1)
		out.lastAttempt = g.LastAttempt
		first, _ := slices.BinarySearch(p.BatchEnds, g.First)
		last, _ := slices.BinarySearch(p.BatchEnds, g.Last)
		for next = max(next, first); next <= last; next++ {
			if p.decode {
				m := p.messages[next]
				m.DeliveryCount, m.ExpiredLeases = g.Deliveries, expiries[i]
				out.messages, out.bytes = append(out.messages, m), out.bytes+record.MessageSize(&m)
			} else if batch := p.batchFor(next, grants); batch != nil {
				out.batches, out.bytes = append(out.batches, batch), out.bytes+len(batch)
			}
		}
	}
	return out
}

// batchFor returns the proposed batch with the index i as it is sent to the holder of grants. With order by key, a grant
// may have only a few records of each batch, so the others are removed. Any other group gets whole batches, as in Kafka.
func (p *proposal) batchFor(i int, grants []store.ShareGrant) []byte {
	if p.keys == nil {
		return p.batches[i]
	}
	trimmed, err := record.Trim(p.batches[i], segment.StoredRecordsMax, func(offset int64) bool {
		if i > 0 && offset <= p.BatchEnds[i-1] {
			return false // the record was proposed from the cache by key, as a batch of its own
		}
		n, _ := slices.BinarySearchFunc(grants, offset, func(g store.ShareGrant, offset int64) int { return cmp.Compare(g.Last, offset) })
		return n < len(grants) && grants[n].First <= offset
	})
	if err != nil {
		return p.batches[i] // a record after the proposed ones is damaged, which the client will report
	}
	return trimmed
}
