package dedup

import "bytes"

// Firsts finds repeated IDs within one request. The first message with an ID is the leader, and
// later messages with that ID are its followers. Hashes only select candidates; the IDs are
// compared byte by byte. Queue, partition and ID are compared as separate fields, so no separator
// character in them can make different messages equal.
//
// Pass only valid messages to Lead, so that a rejected message never becomes a leader. Pass the
// partition that the message will be written to: the caller resolves a missing partition and
// "Default" first.
//
// The zero value is ready to use. A Firsts is not safe for concurrent use.
type Firsts struct {
	leaders map[targetHash]int // index into firsts
	firsts  []firstID
	others  map[targetID]int // request index of each leader whose hash collides with another's
	targets map[[2]string]int32
	at      int32 // cached result of target for queue and part
	queue   string
	part    string
}

type targetHash struct {
	h      Hash
	target int32
}

type targetID struct {
	target int32
	id     string
}

type firstID struct {
	id    []byte // owned by the caller
	index int
}

// Lead returns the leader of the request's message i: either i itself, or an earlier message that
// it follows. A message with a nil id is always its own leader. h is the hash of id. The caller
// must not modify id until Reset.
func (f *Firsts) Lead(queue, partition string, id []byte, h Hash, i int) (leader int, follows bool) {
	if id == nil {
		return i, false
	}
	if f.leaders == nil {
		f.leaders = map[targetHash]int{}
	}
	key := targetHash{h, f.target(queue, partition)}
	n, taken := f.leaders[key]
	switch {
	case !taken:
		f.leaders[key] = len(f.firsts)
		f.firsts = append(f.firsts, firstID{id, i})
		return i, false
	case bytes.Equal(f.firsts[n].id, id):
		return f.firsts[n].index, true
	}
	if l, follows := f.others[targetID{key.target, string(id)}]; follows {
		return l, true
	}
	if f.others == nil {
		f.others = map[targetID]int{}
	}
	f.others[targetID{key.target, string(id)}] = i
	return i, false
}

// target returns a number that identifies the queue and partition. It caches the last result,
// because consecutive messages usually share a partition.
func (f *Firsts) target(queue, partition string) int32 {
	if len(f.targets) > 0 && queue == f.queue && partition == f.part {
		return f.at
	}
	if f.targets == nil {
		f.targets = map[[2]string]int32{}
	}
	at, known := f.targets[[2]string{queue, partition}]
	if !known {
		at = int32(len(f.targets))
		f.targets[[2]string{queue, partition}] = at
	}
	f.at, f.queue, f.part = at, queue, partition
	return at
}

// Apart reports whether the leaders of each partition all have distinct hashes. If so,
// SegmentFirsts would find no repeats among them.
func (f *Firsts) Apart() bool { return len(f.others) == 0 }

// Reset clears f and keeps its allocations for reuse.
func (f *Firsts) Reset() {
	clear(f.leaders)
	clear(f.firsts)
	clear(f.targets)
	*f = Firsts{leaders: f.leaders, firsts: f.firsts[:0], targets: f.targets}
}

// SegmentFirsts finds repeated hashes within one segment. It is used only for queues with a dedup
// window. The zero value is ready to use. It is not safe for concurrent use.
type SegmentFirsts struct {
	leaders map[Hash]int
}

// Lead returns the leader of the segment's message i: either i itself, or the first message with
// the same hash. A minted message is always its own leader.
func (f *SegmentFirsts) Lead(h Hash, i int) (leader int, follows bool) {
	if h.IsMinted() {
		return i, false
	}
	if leader, ok := f.leaders[h]; ok {
		return leader, true
	}
	if f.leaders == nil {
		f.leaders = make(map[Hash]int)
	}
	f.leaders[h] = i
	return i, false
}

// Reset clears f and keeps its allocations for reuse.
func (f *SegmentFirsts) Reset() { clear(f.leaders) }
