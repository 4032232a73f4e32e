package storagelimit

import (
	"maps"

	"queenmq/store"
)

// PostgreSQL shows its free space maps only to a superuser, so the reusable space of a file is estimated in two ways,
// and the lower result counts:
//
//   - The file's size, less its rows according to a sample. That needs no history, but is not exact.
//   - The share of its rows that vacuum has removed since the file last grew. PostgreSQL extends a file only if it finds
//     no reusable space there, so an estimate that was too high corrects itself.

// The values of part.Kind.
const (
	heap    = "heap"
	indexes = "indexes"
	toast   = "toast"
)

const (
	chunkBytes = 2048 // of a row in a TOAST table
	// Rows do not fill their pages. These factors err on the high side, because the file's size limits the result.
	heapOverhead, toastOverhead = 1.25, 1.09
	deadRowBytes                = 256      // assumed for a table without live rows
	baseBytesMin                = 64 << 10 // smaller parts are not listed in estimator.base
	// overheadMax limits a queue's share of a file to a multiple of its sampled rows. The rest is taken by rows that no sample
	// can see, such as uncommitted ones, and they may be another queue's.
	overheadMax = 8
)

// presentRows counts the live and dead rows. Only its changes have a meaning, because the counters can be reset.
func presentRows(p store.TablePart) int64 { return p.Inserted - p.Deleted + p.Dead }

// sampledIn returns the rows and bytes that are in a part of the given kind. Indexes are taken to be as large as the heap.
func sampledIn(s *store.TableSample, kind string) (rows, bytes float64) {
	if kind == toast {
		return float64(s.ToastBytes) / chunkBytes, float64(s.ToastBytes) * toastOverhead
	}
	return float64(s.Rows), float64(s.HeapBytes) * heapOverhead
}

// history is what earlier measurements have shown about a part.
type history struct {
	last   store.TablePart
	size   int64 // of the file when it last grew or shrank
	grew   bool
	fullAt int64 // if it grew: the highest value of present since then
}

// observe records a measurement.
func (h *history) observe(p store.TablePart) {
	switch {
	case p.Inserted < h.last.Inserted || p.Vacuumed != h.last.Vacuumed: // a crash or a failover resets the counters
		h.size, h.grew = p.Bytes, false
	case p.Bytes > h.size+h.size/64+64<<10: // less growth also happens beside reusable space
		h.size, h.grew, h.fullAt = p.Bytes, true, presentRows(h.last)
	}
	h.size, h.fullAt, h.last = min(h.size, p.Bytes), max(h.fullAt, presentRows(p)), p
}

// used returns the bytes of the part that cannot be reused, and how many of them are dead rows.
func (h *history) used(total *store.TableSample) (used, dead float64) {
	rows, live := sampledIn(total, h.last.Kind)
	rowBytes := float64(deadRowBytes)
	if h.last.Kind == toast {
		rowBytes = chunkBytes
	} else if rows > 0 {
		rowBytes = live / rows
	}
	size, dead := float64(h.last.Bytes), float64(h.last.Dead)*rowBytes
	used = live + dead
	if h.grew {
		kept, removed := rows+float64(h.last.Dead), float64(h.fullAt-presentRows(h.last))
		used = max(used, size*(1-removed/max(kept+removed, 1)))
	}
	used = min(used, size)
	return used, used * dead / max(live+dead, 1)
}

// usage is the result of a measurement, in bytes.
type usage struct {
	files, used, free int64
	pending           int64            // the files of the tables that SQL clients write to
	queues            map[string]int64 // by name; only the larger ones
	// excess is the data in the part of the files that has grown beyond the limit, and excessOf each queue's share of it.
	excess   int64
	excessOf map[string]int64
	dead     map[string]int64 // by table: the part of used that this broker's vacuum may free
}

func (u *usage) short(limit int64) bool { return u.free < limit/4 }

// estimator turns measurements into usage. The zero value is ready to use.
type estimator struct {
	parts map[store.PartID]*history
	// base is nil unless the files are beyond the limit. It has the size with which each part, by its key, passed the limit.
	base   map[string]int64
	queues map[string]int64 // of the last estimate
}

func partKey(id store.PartID) string { return id.Table + " " + id.Kind }

// observe records the files. A part that is missing keeps its last values.
func (e *estimator) observe(limit int64, parts []store.TablePart) {
	if e.parts == nil {
		e.parts = map[store.PartID]*history{}
	}
	for _, p := range parts {
		if e.parts[p.PartID] == nil {
			e.parts[p.PartID] = &history{last: p, size: p.Bytes}
		}
		e.parts[p.PartID].observe(p)
	}
	files, sizes, unseen := int64(0), map[string]int64{}, maps.Clone(e.base)
	for id, h := range e.parts {
		files += h.last.Bytes
		delete(unseen, partKey(id))
		if h.last.Bytes > baseBytesMin {
			sizes[partKey(id)] = h.last.Bytes
		}
	}
	for _, bytes := range unseen { // it was locked whenever this broker looked
		files += bytes
	}
	if files <= limit {
		e.base = nil
	} else if e.base == nil {
		e.base = sizes
	}
}

// estimate takes the samples by table, each with the totals first. A table without one counts as full.
func (e *estimator) estimate(limit int64, parts []store.TablePart, samples map[string][]store.TableSample) usage {
	e.observe(limit, parts)
	u, allDead := usage{queues: map[string]int64{}, excessOf: map[string]int64{}, dead: map[string]int64{}}, int64(0)
	reserved := int64(0) // for the messages of timers and outbox rows
	for id, h := range e.parts {
		// Timers and outbox rows count twice, because the log cannot reuse their space when they are published.
		copies := 1.0
		if id.Table == "outbox_pending" || id.Table == "timers" {
			copies, u.pending = 2, u.pending+h.last.Bytes
		}
		used, dead, sampled := float64(h.last.Bytes), 0.0, float64(h.last.Bytes)
		sample, excess := samples[id.Table], 0.0
		if len(sample) > 0 {
			used, dead = h.used(&sample[0])
			_, sampled = sampledIn(&sample[0], id.Kind)
			sample = sample[1:]
		}
		if e.base != nil {
			excess = max(used-float64(max(e.base[partKey(id)], baseBytesMin)), 0)
		}
		for _, q := range sample {
			_, own := sampledIn(&q, id.Kind)
			u.queues[*q.Queue] += int64(copies * own * min((used-dead)/max(sampled, 1), overheadMax))
			u.excessOf[*q.Queue] += int64(excess * own / max(sampled, 1))
		}
		reserved += int64((copies - 1) * min(used-dead, sampled))
		u.files, u.used, u.excess = u.files+h.last.Bytes, u.used+int64(used), u.excess+int64(excess)
		unexplained := max(dead, used-sampled) // the counters lag behind a deletion
		allDead += int64(unexplained)
		if !h.last.Vacuumed {
			dead = unexplained
		}
		if h.last.Owned {
			u.dead[id.Table] += int64(dead)
		}
	}
	u.used = withReserve(limit, u.used, reserved)
	u.free = max(limit-u.used, 0)
	// While space is short, a large queue keeps its size until vacuum has removed what it lost. It would otherwise
	// take the space of the small ones meanwhile.
	for name, before := range e.queues {
		if u.short(limit) && before > limit/largeShare && before > u.queues[name] {
			u.queues[name] = min(before, u.queues[name]+allDead)
		}
	}
	e.queues = u.queues
	return u
}

// withReserve adds the space that is reserved for publishing. A row that is being published is already in the log's files,
// while the sample of its own table still finds it. That must not refuse every queue. So the reserve leaves a hundredth
// of the limit free, unless it exceeds the limit by a tenth.
func withReserve(limit, used, reserved int64) int64 {
	if used+reserved > limit+limit/excessShare {
		return used + reserved
	}
	return max(used, min(used+reserved, limit-limit/100))
}
