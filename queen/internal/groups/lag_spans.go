package groups

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// stepSizes holds the initial, minimum and maximum number of partitions per query.
type stepSizes struct{ initial, min, max int }

const (
	countSpansMax = 500 // partition ranges per query
	// The step size adapts to keep each query between these durations.
	stepDurationMax = 200 * time.Millisecond
	stepDurationMin = 50 * time.Millisecond
	// spanGapMax is how many partitions are counted needlessly to join two spans, which costs less.
	spanGapMax = 2
)

// queueSpan is a range of partition numbers in the queue with the given index.
type queueSpan struct {
	queue, from, to int
}

// joinSpans sorts spans of one queue, and joins those that overlap or nearly touch.
func joinSpans(spans []queueSpan) (joined []queueSpan) {
	slices.SortFunc(spans, func(a, b queueSpan) int { return cmp.Compare(a.from, b.from) })
	for _, s := range spans {
		if n := len(joined); n > 0 && s.from <= joined[n-1].to+spanGapMax {
			joined[n-1].to = max(joined[n-1].to, s.to)
		} else {
			joined = append(joined, s)
		}
	}
	return joined
}

// stepFunc queries some spans. queueIndex maps each to its index in the list of queues.
type stepFunc func(ctx context.Context, spans []store.Span, queueIndex []int) error

// inSteps calls step for all spans, in chunks sized by the previous step's duration, because a single
// query could exceed the statement timeout.
func (svc *LagCounter) inSteps(ctx context.Context, queues []queentype.Queue, all []queueSpan, step stepFunc) error {
	size := svc.steps.initial
	var spans []store.Span
	var queueIndex []int
	remaining := size
	flush := func() error {
		ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
		defer cancel()
		began := time.Now()
		if err := step(ctx, spans, queueIndex); err != nil {
			return err
		}
		switch took := time.Since(began); {
		case took > stepDurationMax:
			size = max(size/2, svc.steps.min)
		case took < stepDurationMin:
			size = min(2*size, svc.steps.max)
		}
		spans, queueIndex, remaining = nil, nil, size
		return nil
	}
	for _, whole := range all {
		q := &queues[whole.queue]
		for from := whole.from; from < whole.to; {
			to := min(from+remaining, whole.to)
			remaining -= to - from
			s := store.Span{Queue: q.ID, From: from, To: to}
			from = to
			if to == q.Partitions {
				s.To = math.MaxInt32 // include newly created partitions
			}
			spans, queueIndex = append(spans, s), append(queueIndex, whole.queue)
			if remaining == 0 || len(spans) == countSpansMax {
				if err := flush(); err != nil {
					return err
				}
			}
		}
	}
	if len(spans) == 0 {
		return nil
	}
	return flush()
}
