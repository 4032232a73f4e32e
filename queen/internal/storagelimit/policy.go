package storagelimit

import (
	"cmp"
	"maps"
	"slices"

	"queenmq/store"
)

// A queue is refused once it is this many times as large as the free space. So the largest comes first, and a queue
// that is alone stops at 90 % of the limit. SQL clients go on to 95 %, because their error fails an application's transaction.
const brokerRatio, sqlRatio = 9, 19

const (
	allowanceMin                    = 256 << 10
	smallWriteBytes, smallAllowance = 16 << 10, 128 << 10
	largestListed                   = 10
)

// refusals says whose new data is refused.
type refusals struct {
	all          bool
	brokers, sql []string // queues, sorted
}

// next returns the refusals after a measurement. Writes resume with some space to spare, so that they do not
// start and stop with each measurement.
func (r refusals) next(limit int64, u usage) refusals {
	over := func(before []string, ratio int64) (queues []string) {
		for name, bytes := range u.queues {
			if bytes/ratio > u.free || bytes/(ratio-1) > u.free && slices.Contains(before, name) {
				queues = append(queues, name)
			}
		}
		slices.Sort(queues)
		return queues
	}
	return refusals{all: u.free == 0 || r.all && u.free < limit/100, brokers: over(r.brokers, brokerRatio), sql: over(r.sql, sqlRatio)}
}

func (r refusals) any() bool { return r.all || len(r.brokers) > 0 }

// allowance returns the bytes that one of several brokers may admit until its next measurement. Together they get
// a quarter of the free space, less what they have admitted but not yet stored. Reusable space is only an estimate,
// so it counts for at most a tenth of the limit.
func allowance(limit int64, u usage, unstored int64, brokers int) int64 {
	free := min(u.free, max(limit-u.files, limit/10))
	return max(free/4/int64(max(brokers, 1)), allowanceMin) - unstored/2
}

// report returns a measurement as monitoring shows it.
func report(limit int64, u usage, r refusals) store.StorageUse {
	use := store.StorageUse{
		MaxBytes: limit, UsedBytes: u.used, FileBytes: u.files, FreeBytes: u.free,
		Refusing: r.any(), Full: r.all, Largest: []store.QueueStorage{},
	}
	names := slices.SortedFunc(maps.Keys(u.queues), func(a, b string) int { return cmp.Or(cmp.Compare(u.queues[b], u.queues[a]), cmp.Compare(a, b)) })
	for _, name := range names[:min(len(names), largestListed)] {
		use.Largest = append(use.Largest, store.QueueStorage{Queue: name, Bytes: u.queues[name], Refused: r.all || slices.Contains(r.brokers, name)})
	}
	return use
}
