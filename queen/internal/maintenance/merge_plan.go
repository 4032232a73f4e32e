package maintenance

import (
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// The passes over a partition. Their numbers are stored. Each rewrites a byte at most once.
const (
	passRecent  = iota // merges after MergerConfig.After
	passOld            // merges the segments of slow partitions over a longer time span
	passOffload        // merges and moves to the object store
)

// oldFactor is the ratio of the ages and time spans of passOld and passRecent.
const oldFactor = 60

// A pop reads whole segments, so merged segments stay small.
const (
	smallBytes     = 8 << 10 // larger segments do not repay a rewrite within PostgreSQL
	mergedBytesMax = 128 << 10
	headerBytesMax = 16 << 10 // about 290 single batches
	offsetsMax     = 16 << 10 // limits the gaps left by compaction, which a pop completes offset by offset
)

// rowOverheadBytes is the size of a row and its index entry, without header and data.
const rowOverheadBytes = 120

// savesSpace reports whether the merged data is at most half the size of the rows it replaces. A
// merged row moves to TOAST, which cannot use the space that small rows leave. So until new writes
// reuse that space, the table grows by the size of the merged data.
func savesSpace(merged *store.MergedSegment, rows []store.SegmentRow) bool {
	freed := 0
	for _, row := range rows[:len(merged.Was)] {
		freed += rowOverheadBytes + len(row.Header) + len(row.Data)
	}
	return 2*len(merged.Data) <= freed
}

// plan holds the rules of one pass over one partition.
type plan struct {
	offload bool
	due     time.Time     // a group starts with a segment that is at least this old
	span    time.Duration // and holds only batches created within this time
	cleanTo int64
}

// planFor returns the rules of a pass, and whether it has segments to work on once they are old enough.
func (m *Merger) planFor(s *store.MergeState) (p plan, wanted bool) {
	p = plan{offload: s.Pass == passOffload, cleanTo: s.CleanTo}
	age := max(m.cfg.After, 0)
	if s.Pass == passOld {
		age *= oldFactor
	}
	// Retention deletes a segment when its newest batch expires.
	p.span = age / 2
	if s.RetentionMs >= 0 && s.RetentionMs/10 < p.span.Milliseconds() {
		p.span = time.Duration(s.RetentionMs/10) * time.Millisecond
	}
	wanted = m.cfg.After > 0 && s.Segments > 1
	if p.offload {
		o := &queentype.QueueOptions{Configs: s.Configs}
		age = o.LocalRetention(m.cfg.LocalRetention)
		p.span = min(p.span, age)
		age += p.span
		wanted = s.Segments > 0 && m.cfg.Objects.Mode(o) != queentype.StorageDatabase
	}
	p.due = s.Now.Add(-age)
	return p, wanted
}

func (p plan) accepts(c *store.MergeCandidate) bool {
	return !c.Fixed && (p.offload || c.Size < smallBytes)
}

// group returns how many leading segments belong together, which is at least one, and their size.
func (p plan) group(segments []store.MergeCandidate) (n, size int) {
	first := &segments[0]
	size, headers := first.Size, first.HeaderSize
	for n = 1; n < len(segments) && p.accepts(first); n++ {
		c := &segments[n]
		if !p.accepts(c) || c.Epoch != first.Epoch || c.Newest.Sub(first.Oldest) > p.span || c.End-first.Base >= offsetsMax ||
			first.End < p.cleanTo && c.End >= p.cleanTo || size+c.Size > mergedBytesMax || headers+c.HeaderSize > headerBytesMax {
			break
		}
		size, headers = size+c.Size, headers+c.HeaderSize
	}
	return n, size
}
