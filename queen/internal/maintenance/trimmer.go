package maintenance

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"queenmq/queen/internal/objectstore"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/task"
	"queenmq/store"
	"queenmq/store/delay"
)

// TrimmerConfig configures a Trimmer.
type TrimmerConfig struct {
	DB       *store.DB            // runs the SQL calls
	LogCache *reader.Cache        // is invalidated when records are removed
	Objects  *objectstore.Service // nil without an object store
	Every    time.Duration        // is the pause between rounds
}

// Trimmer deletes the finished jobs that the log start cannot pass, because an earlier job is unfinished. It also shrinks
// the copies of segments that dead letters keep. Every broker runs it; concurrent rounds are safe.
type Trimmer struct {
	cfg TrimmerConfig

	mu      sync.Mutex // guards stalled, and the fields seen and seenAt of its values
	stalled map[int64]*stalled

	lastCopy store.DeadSegmentKey // where the pass over the copies resumes; owned by the task
}

// stalled is a partition in which the groups have passed an unfinished job.
type stalled struct {
	seen   store.Consumption // at retention's last check
	seenAt time.Time

	passed  int64             // seen.Passed at the last round
	trimmed store.Consumption // seen when a pass had nothing left to do
	next    time.Time         // the earliest time of the next pass
}

const (
	trimBytesMax = 2 << 20 // bytes that one call deletes or replaces; may be exceeded by one segment
	// After a pass, a partition rests this many times as long as it took to check it, because each pass reads all its unfinished jobs.
	trimRest = 20
	// stalledExpiry is the time after which a partition that retention no longer reports is dropped.
	stalledExpiry = time.Hour
)

// NewTrimmer returns a Trimmer. It starts no goroutines.
func NewTrimmer(cfg TrimmerConfig) *Trimmer {
	return &Trimmer{cfg: cfg, stalled: map[int64]*stalled{}}
}

// Observe records what a check of retention has found.
func (svc *Trimmer) Observe(checks []store.RetentionCheck) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	now := time.Now()
	for i := range checks {
		c := &checks[i]
		if c.Consumption.Passed <= c.Consumption.Lowest+1 {
			delete(svc.stalled, c.Partition)
			continue
		}
		if svc.stalled[c.Partition] == nil {
			svc.stalled[c.Partition] = &stalled{}
		}
		s := svc.stalled[c.Partition]
		s.seen, s.seenAt = c.Consumption, now
	}
}

// Task trims in rounds.
func (svc *Trimmer) Task() task.Task {
	return task.Task{Name: "trimming", Every: svc.cfg.Every, Round: svc.TrimOnce}
}

// TrimOnce runs one round. It looks only at the jobs that the groups had passed at the round before, so it leaves a
// partition alone whose jobs finish soon. It continues past a failed partition and returns the first error.
func (svc *Trimmer) TrimOnce(ctx context.Context) (failed error) {
	svc.mu.Lock()
	maps.DeleteFunc(svc.stalled, func(_ int64, s *stalled) bool { return time.Since(s.seenAt) > stalledExpiry })
	partitions := maps.Clone(svc.stalled)
	svc.mu.Unlock()

	for partition, s := range partitions {
		svc.mu.Lock()
		seen := s.seen
		svc.mu.Unlock()
		before := s.passed
		s.passed = seen.Passed
		if before <= seen.Lowest || seen == s.trimmed || time.Now().Before(s.next) || ctx.Err() != nil {
			continue
		}
		complete, checking, err := svc.trim(ctx, partition, seen.Lowest, before)
		s.next, failed = time.Now().Add(trimRest*checking), cmp.Or(failed, err)
		if complete && before == seen.Passed {
			s.trimmed = seen
		}
	}
	return cmp.Or(failed, svc.trimCopies(ctx))
}

// trim makes one pass over the segments that end from an offset to before another. The pass is not complete if a
// segment or a group has changed meanwhile. checking is the time spent on pages with nothing to trim.
func (svc *Trimmer) trim(ctx context.Context, partition, from, before int64) (complete bool, checking time.Duration, _ error) {
	for complete = true; ; {
		began := time.Now()
		page, err := svc.cfg.DB.TrimCandidates(ctx, partition, from, before)
		if err != nil || len(page) == 0 {
			return complete && err == nil, checking, err
		}
		steps := trimSteps(page)
		if len(steps) == 0 {
			checking += time.Since(began)
		}
		for _, step := range steps {
			done, err := svc.trimSegments(ctx, partition, step)
			if err != nil {
				return false, checking, err
			}
			complete = complete && done
			delay.Sleep(ctx, compactPause)
		}
		from = page[len(page)-1].EndOffset + 1
	}
}

// trimSteps divides the due segments of a page between calls.
func trimSteps(page []store.TrimCandidate) (steps [][]store.TrimCandidate) {
	size := 0
	for _, s := range page {
		if !s.Due {
			continue
		}
		if len(steps) == 0 || size >= trimBytesMax {
			steps, size = append(steps, nil), 0
		}
		steps[len(steps)-1], size = append(steps[len(steps)-1], s), size+s.Size
	}
	return steps
}

// trimSegments deletes or rewrites segments in one call. It reads only those that keep a record.
func (svc *Trimmer) trimSegments(ctx context.Context, partition int64, segments []store.TrimCandidate) (done bool, err error) {
	var kept []int64
	edits := make([]store.CompactedSegment, len(segments))
	for i, s := range segments {
		edits[i] = store.CompactedSegment{End: s.EndOffset, Was: s.Header}
		if len(s.Kept) == 0 {
			continue
		}
		rows, _, err := svc.cfg.DB.ScanWithAborted(ctx, partition, s.EndOffset, 1, 1)
		if err != nil || len(rows) == 0 || rows[0].End != s.EndOffset {
			return false, err
		}
		edits[i], err = keepOffsets(rows[0], s.Kept)
		if err != nil || edits[i].Records == rows[0].Records { // another broker has trimmed it
			return false, err
		}
		kept = append(kept, s.Kept...)
	}
	err = withObjects(ctx, svc.cfg.Objects, edits, func() (err error) {
		done, err = svc.cfg.DB.TrimSegments(ctx, partition, kept, edits)
		return err
	})
	if done {
		svc.cfg.LogCache.InvalidateBelow(partition, segments[len(segments)-1].EndOffset+1)
	}
	return done, err
}
