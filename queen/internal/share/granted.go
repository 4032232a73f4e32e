package share

import (
	"slices"
	"time"

	"queenmq/queen/internal/message"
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
				out.messages, out.bytes = append(out.messages, m), out.bytes+message.Size(&m)
			} else {
				out.batches, out.bytes = append(out.batches, p.batches[next]), out.bytes+len(p.batches[next])
			}
		}
	}
	return out
}
