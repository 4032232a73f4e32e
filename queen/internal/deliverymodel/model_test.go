//go:build long

package deliverymodel_test

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/queentype"
)

// kind is the kind of a group.
type kind string

const (
	ordered   kind = "ordered"
	unordered kind = "unordered"
	share     kind = "share"
)

// shareDeliveriesMax is the default of share.delivery.count.limit.
const shareDeliveriesMax = 5

type queue struct {
	rates      *rates // nil without rates
	name       string
	options    queentype.QueueOptions
	partitions map[string]*partition
	groups     map[string]*group
	letters    []*letter
	deletedAt  map[string]int // the step of each group's last deletion
	floor      int            // the offset at which a new partition starts
	// shared has each id's latest copy that was stored under dedupScope=queue.
	shared map[string]place
	kafka  *kafkaGroup       // nil unless a Kafka consumer group reads the queue
	runs   map[groupJob]*run // of the jobs that an attempt has seen
}

type partition struct {
	name  string
	id    int64
	log   []message // by offset, including the deleted messages
	start int64
	// idsFrom is the offset below which retention has deleted the ids.
	idsFrom int64
	// number is the partition's number in the Kafka protocol.
	number int32
}

// message is what an offset holds. It is empty for a transaction marker or a dropped record.
type message struct {
	id, key, value string
	at             int           // the step that stored it
	age            time.Duration // the time that has passed since, by the steps
	txn            *transaction  // nil unless a Kafka transaction wrote it
	compacted      bool
}

// group is a group in one queue.
type group struct {
	name     string
	kind     kind
	since    int // where it has no offset, it gets the messages stored after this step
	paused   bool
	byKey    bool
	unused   bool // no pop has decided its order yet
	progress map[*partition]*progress
	outcomes map[place]string // of the finished jobs that were not completed
	results  map[place]string // of the completed jobs that have returned one
	removed  map[place]string // expired, purged or skipped, for the jobs that it had not finished when their messages were deleted
	replays  map[place]string // the ids for which jobs were replayed under dedupUntil=completed
}

// progress is a group's state in a partition. A seek replaces it.
type progress struct {
	q       *queue
	g       *group
	p       *partition
	from    int64   // lower offsets are skipped, unless they are replayed
	started int64   // it has run no lower offset
	passed  []int64 // the unfinished offsets that its seeks have passed
	reached int64   // the group has been given no offset from here on
	records map[int64]*record
	paused  bool // by an ordered group's retry delay
	// consumed is set once the group has received or canceled a job here, or was moved here after it had done so anywhere.
	consumed bool
}

// record is a group's state of one message.
type record struct {
	done                 bool
	sent                 bool // it was delivered, even if the delivery was given back
	canceled             bool
	delayed, everDelayed bool
	held, everHeld       bool
	everExpired          bool
	lastError            string
	last                 bool // its latest delivery was the last permitted one
	deliveries, failures int
	lease                *lease  // the live lease that awaits its ack
	replay               *letter // set while it is replayed to the group
}

// lease is the part of a lease, or of a share member's locks, in one partition.
type lease struct {
	*progress
	id        uuid.UUID
	delivered []int64
	open      []int64 // the offsets that it may still acknowledge
	canceled  []int64 // the offsets that were canceled while open, until their acks arrive
	live      bool    // false with open offsets: a returned message has ended an ordered lease
	overtaken bool    // the partition was leased again after it had ended
}

type letter struct {
	group      string
	p          *partition
	offset     int64
	deliveries int
	hidden     bool // while it is replayed to its group

	failures  int
	lastError string
}

// uncounted stands for the failures of a share group's dead letter, which the manual does not define.
const uncounted = -1

// sorted returns a map's values in the order of their keys, so that a seed repeats its sequence.
func sorted[V any](m map[string]V) (values []V) {
	for _, k := range slices.Sorted(maps.Keys(m)) {
		values = append(values, m[k])
	}
	return values
}

func (g *group) storedName() string { return cmp.Or(g.name, queentype.DefaultGroup) }

func (q *queue) addGroup(name string, k kind, since int) {
	q.groups[name] = &group{name: name, kind: k, byKey: k == unordered && q.options.Order == queentype.OrderKey, since: since, progress: map[*partition]*progress{}}
}

// progressOf returns a group's state in every partition.
func (q *queue) progressOf(g *group) (all []*progress) {
	for _, p := range sorted(q.partitions) {
		all = append(all, q.progressIn(g, p))
	}
	return all
}

func (q *queue) progressIn(g *group, p *partition) *progress {
	if g.progress[p] == nil {
		from := len(p.log)
		if first := slices.IndexFunc(p.log, func(m message) bool { return m.at > g.since }); first >= 0 {
			from = first
		}
		g.progress[p] = &progress{q: q, g: g, p: p, from: int64(from), started: int64(from), records: map[int64]*record{}}
	}
	return g.progress[p]
}

func (pr *progress) record(offset int64) *record {
	if pr.records[offset] == nil {
		pr.records[offset] = &record{done: offset < pr.from}
	}
	return pr.records[offset]
}

// unfinished returns the offsets that the group must still get or acknowledge.
func (pr *progress) unfinished() (offsets []int64) {
	for o := range int64(len(pr.p.log)) {
		if r := pr.record(o); !r.done && (o >= pr.p.start || r.replay != nil) {
			offsets = append(offsets, o)
		}
	}
	return offsets
}

// leased reports whether a live lease awaits an ack.
func (pr *progress) leased() bool {
	for _, r := range pr.records {
		if r.lease != nil {
			return true
		}
	}
	return false
}

// available returns the offsets that a pop may deliver now.
func (pr *progress) available() []int64 {
	if pr.g.kind == ordered {
		return pr.nextInOrder()
	}
	return slices.DeleteFunc(pr.unfinished(), func(o int64) bool {
		r := pr.record(o)
		return r.lease != nil || r.delayed || r.held || pr.g.byKey && pr.blocker(o) != noTarget
	})
}

// nextInOrder is available for an ordered group. The replays before its next message come first, and only their own delays
// and holds stop them.
func (pr *progress) nextInOrder() []int64 {
	left := pr.unfinished()
	switch {
	case len(left) == 0 || pr.leased():
		return nil
	case pr.replayed(left[0]):
		stop := slices.IndexFunc(left, func(o int64) bool { return !pr.replayed(o) || pr.record(o).delayed || pr.record(o).held })
		if stop >= 0 {
			return left[:stop]
		}
		return left
	case pr.paused || pr.holds():
		return nil
	case slices.ContainsFunc(left, pr.replayed): // no later message passes a replay
		return left[:slices.IndexFunc(left, pr.replayed)]
	}
	return left
}

func (pr *progress) replayed(offset int64) bool { return pr.record(offset).replay != nil }

// inLog returns the unfinished offsets that are no replays.
func (pr *progress) inLog() []int64 { return slices.DeleteFunc(pr.unfinished(), pr.replayed) }

func (pr *progress) deliveriesMax() int {
	if pr.g.kind == share {
		return shareDeliveriesMax
	}
	return pr.q.options.MaxDeliveries
}

// exhausted reports whether a message has had its last delivery. An unordered group fixes that at
// the delivery, and an ordered group follows the current option.
func (pr *progress) exhausted(r *record) bool {
	return r.last && (pr.g.kind != ordered || pr.deliveriesMax() > 0 && r.deliveries >= pr.deliveriesMax())
}

func (pr *progress) finish(offset int64) {
	r := pr.record(offset)
	pr.q.letters = slices.DeleteFunc(pr.q.letters, func(l *letter) bool { return l == r.replay })
	r.done, r.lease, r.replay = true, nil, nil
}

func (pr *progress) deadLetter(offset int64) {
	pr.finish(offset)
	r := pr.record(offset)
	l := &letter{group: pr.g.name, p: pr.p, offset: offset, deliveries: r.deliveries, failures: r.failures, lastError: r.lastError}
	if pr.g.kind == share {
		l.failures = uncounted
	}
	pr.q.letters = append(pr.q.letters, l)
}

// release makes a message available again. An ordered group dead-letters it only in its next pop.
func (pr *progress) release(offset int64) {
	r := pr.record(offset)
	r.lease = nil
	if pr.g.kind != ordered && pr.exhausted(r) {
		pr.giveUp(offset)
	}
}

// cancelReplays turns the replays below an offset into dead letters again.
func (pr *progress) cancelReplays(below int64) {
	for o, r := range pr.records {
		if r.replay != nil && o < below {
			r.replay.hidden = false
			if l := r.lease; l != nil {
				l.open = slices.DeleteFunc(l.open, func(open int64) bool { return open == o })
			}
			r.done, r.replay, r.lease = true, nil, nil
		}
	}
}
