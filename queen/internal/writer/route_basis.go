package writer

import (
	"fmt"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

// routeBasis is the state of a queue that a route depends on. A message is stored only while
// its basis holds.
type routeBasis struct {
	count       int // see catalog.Routing
	source      string
	window      int  // searched for originals under former counts; 0 if the topic never grew
	windowUnset bool // a message with an id must first turn deduplication on
}

// countNever is a partition count that no queue has. SQL reports the duplicates of a segment
// that assumes it, but stores nothing.
const countNever = -1

// duplicateOnly is the basis of a message that is sent to a partition only to meet its original.
var duplicateOnly = routeBasis{count: countNever}

// errStaleRoute makes Push route a message again. Clients see it only after routeAttempts.
var errStaleRoute = fmt.Errorf("%w: the queue changed during every attempt; retry", queentype.ErrUnavailable)

const routeAttempts = 8

func basisOf(r *catalog.Routing, o *queentype.QueueOptions) routeBasis {
	b := routeBasis{count: r.Count, source: o.DedupSource, windowUnset: o.WindowUnset()}
	if len(r.FormerCounts) > 0 {
		b.window = o.DedupWindowSeconds
	}
	return b
}

// assumeBasis makes SQL check the basis of the encoded native messages.
func (f *flush) assumeBasis(o *queentype.QueueOptions) {
	var checked *routeBasis
	for _, it := range f.natives {
		if it == nil || it.basis == nil || it.basis == checked {
			continue
		}
		if *it.basis != basisOf(f.p.Queue.Routing.Load(), o) || checked != nil && *it.basis != *checked {
			f.call.PartitionCount = countNever
			return
		}
		checked = it.basis
		f.call.PartitionCount, f.call.Source = int32(checked.count), checked.source
	}
}

// returnStale hands the messages whose basis no longer holds back to Push.
func (f *flush) returnStale() {
	current := basisOf(f.p.Queue.Routing.Load(), &f.p.Queue.Desc.Load().Options)
	for _, e := range f.seg.entries {
		for _, it := range e.items {
			if !it.settled && it.basis != nil && *it.basis != current {
				it.settle(queentype.Failed, uuid.UUID{}, -1, errStaleRoute)
			}
		}
	}
}
