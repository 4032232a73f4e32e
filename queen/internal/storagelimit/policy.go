package storagelimit

import (
	"cmp"
	"maps"
	"slices"

	"queenmq/store"
)

// rule says when a queue is refused.
type rule struct {
	ratio   int64 // it is this many times as large as the free space, so the largest comes first
	reserve int64 // or it is large, and less than 1/reserve of the limit is free
}

// A queue that is alone stops at 90 % of the limit. SQL clients go on to 95 %, because their error fails an application's transaction.
var brokerRule, sqlRule = rule{ratio: 9, reserve: 20}, rule{ratio: 19, reserve: 40}

const (
	largeShare  = 50 // a queue is large from this fraction of the limit
	excessShare = 10 // the files may outgrow the limit by this fraction, if their free space is in other tables
)

// refuses returns the queues to refuse, sorted. Those in before resume with some space to spare, so that they do not
// start and stop with each measurement.
func (r rule) refuses(limit int64, u usage, before []string) (queues []string) {
	for name, bytes := range u.queues {
		free := u.free
		if slices.Contains(before, name) {
			free -= free / 8
		}
		tooLarge := bytes/r.ratio > free || bytes > limit/largeShare && free < limit/r.reserve
		excess, allowed := u.excessOf[name], limit/excessShare
		// The excess includes dead rows, whose queue is unknown. They count against a very small queue only as a last resort.
		outgrows := min(excess, bytes*overheadMax) > limit/largeShare && excess/r.ratio > allowed-u.excess || excess > limit/1000 && u.excess > 2*allowed
		if tooLarge || outgrows {
			queues = append(queues, name)
		}
	}
	slices.Sort(queues)
	return queues
}

const (
	allowanceMin                    = 256 << 10
	smallWriteBytes, smallAllowance = 16 << 10, 128 << 10
	largestListed                   = 10
)

// refusals says whose new data is refused.
type refusals struct {
	all          bool
	brokers, sql []string // queues, sorted
	outgrown     bool     // there is free space, but in other tables than those queues need
}

// next returns the refusals after a measurement.
func (r refusals) next(limit int64, u usage) refusals {
	return refusals{
		all: u.free == 0 || r.all && u.free < limit/100, outgrown: !u.short(limit),
		brokers: brokerRule.refuses(limit, u, r.brokers), sql: sqlRule.refuses(limit, u, r.sql),
	}
}

func (r refusals) any() bool { return r.all || len(r.brokers) > 0 }

// room is the free space that is certain. Reusable space is only an estimate, so it counts for at most a tenth of the limit.
func (u *usage) room(limit int64) int64 { return min(u.free, max(limit-u.files, limit/excessShare)) }

// allowance returns the bytes that one of several brokers may admit until its next measurement. Together they get
// a quarter of the room, less what they have admitted but not yet stored.
func allowance(room, unstored int64, brokers int) int64 {
	return max(room/4/int64(max(brokers, 1)), allowanceMin) - unstored/2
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
