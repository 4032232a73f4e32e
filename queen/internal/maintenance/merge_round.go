package maintenance

import (
	"cmp"
	"context"
	"slices"

	"queenmq/queen/internal/segment"
	"queenmq/store"
)

// Limits of a round.
const (
	candidatesMax  = 4000     // segments of one pass
	passBytesMax   = 32 << 20 // rewritten by one pass
	objectBytesMax = 8 << 20  // of one upload; may be exceeded by one segment
	objectRowsMax  = 1000
)

// round collects the segments to offload, so that many partitions share an object.
type round struct {
	*Merger
	pending      []*store.MergedSegment
	pendingBytes int
	advanced     []mergeProgress
	conflicts    map[int64]bool // partitions with a failed replacement, whose progress is not saved
	behind       bool           // a limit ended a pass
	outcome      BlockOutcome
}

type mergeProgress struct {
	store.MergeProgress
	more bool // a limit ended the pass
}

// runPass rewrites the groups of segments that are due.
func (r *round) runPass(ctx context.Context, s *store.MergeState, p plan) error {
	segments, err := r.db.MergeCandidates(ctx, s.Partition, s.Next, s.Below, candidatesMax)
	if err != nil {
		return err
	}
	reached, truncated := mergeProgress{MergeProgress: s.MergeProgress}, len(segments) == candidatesMax
	for bytes := 0; len(segments) > 0 && !segments[0].Oldest.After(p.due) && !r.conflicts[s.Partition]; {
		n, size := p.group(segments)
		reached.more = bytes >= passBytesMax || truncated && n == len(segments)
		if reached.more {
			break
		}
		if n > 1 || p.offload && !segments[0].Fixed {
			n, err = r.rewrite(ctx, s.Partition, segments[:n], size, p.offload)
			if err != nil {
				return err
			}
			bytes += size
		}
		reached.Next, segments = segments[n-1].End+1, segments[n:]
	}
	if reached.Next > s.Next {
		r.advanced = append(r.advanced, reached)
	}
	return nil
}

// rewrite replaces the start of a group, and returns how many segments it has dealt with.
func (r *round) rewrite(ctx context.Context, partition int64, group []store.MergeCandidate, size int, offload bool) (int, error) {
	rows, err := r.db.ScanRows(ctx, partition, group[0].End, size, len(group))
	if err != nil {
		return 0, err
	}
	if !slices.EqualFunc(rows, group, func(row store.SegmentRow, c store.MergeCandidate) bool {
		return row.Base == c.Base && row.End == c.End && !row.InObject()
	}) {
		r.conflicts[partition] = true
		return len(group), nil
	}
	merged, err := segment.Merge(rows, offload)
	if err != nil {
		r.cfg.Log.Error("a segment cannot be merged and stays as it is", "partition", partition, "offset", rows[0].Base, "error", err)
		return 1, nil
	}
	if offload {
		r.pending, r.pendingBytes = append(r.pending, merged), r.pendingBytes+len(merged.Data)+2*len(merged.Header)
		if r.pendingBytes >= objectBytesMax || len(r.pending) >= objectRowsMax {
			err = r.offload(ctx)
		}
	} else if len(merged.Was) > 1 && savesSpace(merged, rows) {
		_, err = r.replace(ctx, merged)
	}
	return len(merged.Was), err
}

func (r *round) replace(ctx context.Context, m *store.MergedSegment) (bool, error) {
	done, err := r.db.MergeSegments(ctx, m)
	if done {
		r.merged.Add(float64(len(m.Was) - 1))
	} else {
		r.conflicts[m.Partition] = true
	}
	return done, err
}

// offload writes the pending segments to one object, and then replaces their rows.
func (r *round) offload(ctx context.Context) error {
	pending := r.pending
	r.pending, r.pendingBytes = nil, 0
	if len(pending) == 0 {
		return nil
	}
	pieces := make([][]byte, len(pending))
	for i, m := range pending {
		pieces[i] = m.Data
	}
	refs, err := r.cfg.Objects.Write(ctx, pieces)
	for i, m := range pending {
		done := false
		if err == nil {
			m.Data = refs[i].AppendTo(nil)
			done, err = r.replace(ctx, m)
		}
		if done {
			r.offloaded.Add(float64(len(m.Was)))
		} else {
			r.conflicts[m.Partition] = true
		}
	}
	if store.IsObjectClosed(err) {
		r.cfg.Objects.Retire()
	}
	return err
}

// finish offloads the remaining segments and saves the progress.
func (r *round) finish(ctx context.Context) error {
	err := r.offload(ctx)
	var save []store.MergeProgress
	for _, p := range r.advanced {
		if !r.conflicts[p.Partition] {
			save, r.behind = append(save, p.MergeProgress), r.behind || p.more
		}
	}
	if len(save) == 0 {
		return err
	}
	return cmp.Or(err, r.db.SaveMergeProgress(ctx, save))
}
