package jobs

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// choicesMax limits the partitions or offsets that the error for an ambiguous id names.
const choicesMax = 5

// Job finds a job. An id that was stored more than once stands for its unfinished message, or else its
// latest. It returns ErrUnresolvable if there is none, or if a timer will store a later one, and ErrInvalidRequest if the reference must say more.
func (svc *Control) Job(ctx context.Context, ref queentype.JobRef) (queentype.Job, error) {
	s, job, err := svc.findCurrent(ctx, ref)
	if err != nil {
		return job, err
	}
	err = s.addDetails(ctx, &job)
	return job, dbcall.Wrap("read jobs", err)
}

func (svc *Control) find(ctx context.Context, ref queentype.JobRef) (s *scope, job queentype.Job, err error) {
	if err := validateRef(&ref); err != nil {
		return nil, job, err
	}
	defer func() { err = svc.explainMissing(ctx, &ref, err) }()
	if ref.Offset == nil {
		if err := svc.cfg.Outbox.AwaitID(ctx, ref.Queue, ref.ID); err != nil {
			return nil, job, err
		}
	}
	s, err = svc.open(ctx, ref.Group, ref.Queue)
	if err != nil {
		return nil, job, err
	}
	job, err = s.findMessage(ctx, &ref)
	if err != nil {
		job, err = s.findByResult(ctx, &ref, err)
	}
	return s, job, err
}

// findMessage finds a job whose message or id is still stored.
func (s *scope) findMessage(ctx context.Context, ref *queentype.JobRef) (queentype.Job, error) {
	if ref.Offset != nil {
		return s.at(ctx, ref)
	}
	copies, err := s.search(ctx, ref)
	if err != nil {
		return queentype.Job{}, err
	}
	return s.choose(ctx, ref, copies)
}

func validateRef(ref *queentype.JobRef) error {
	switch {
	case len(ref.ID) > queentype.IDBytesMax || len(ref.ID) == 0 && ref.Offset == nil:
		return fmt.Errorf("%w: the id has %d bytes, must have 1 to %d", queentype.ErrInvalidRequest, len(ref.ID), queentype.IDBytesMax)
	case ref.Offset != nil && (*ref.Offset < 0 || ref.Partition == ""):
		return fmt.Errorf("%w: an offset must be 0 or more, and requires the partition", queentype.ErrInvalidRequest)
	}
	return nil
}

// at returns the job that a reference names by its offset.
func (s *scope) at(ctx context.Context, ref *queentype.JobRef) (queentype.Job, error) {
	p, err := s.cfg.Catalog.PartitionByName(ctx, ref.Queue, ref.Partition)
	if err != nil {
		return queentype.Job{}, err
	}
	jobs, err := s.describe(ctx, place{p.ID, p.Name}, []int64{*ref.Offset})
	if err != nil {
		return queentype.Job{}, err
	}
	job := jobs[0]
	switch {
	case job.ID == nil && len(ref.ID) > 0: // the id may have outlasted its message
		copies, err := s.indexedCopies(ctx, p.ID, ref.ID, *ref.Offset, 1)
		if err != nil || slices.Contains(copies, *ref.Offset) {
			job.ID = ref.ID
			return job, err
		}
	case job.ID != nil && (len(ref.ID) == 0 || bytes.Equal(ref.ID, job.ID)):
		return job, nil
	case job.ID != nil:
		return job, fmt.Errorf("%w: offset %d of partition %q has another id than %.80q", queentype.ErrUnresolvable, *ref.Offset, p.Name, ref.ID)
	}
	return job, fmt.Errorf("%w: partition %q has no committed message at offset %d", queentype.ErrUnresolvable, p.Name, *ref.Offset)
}

// describe returns the jobs at ascending offsets. One whose message is gone has no id.
func (s *scope) describe(ctx context.Context, p place, offsets []int64) ([]queentype.Job, error) {
	// The messages are read first. One that is deleted meanwhile has then finished, and not the reverse.
	k := s.in(p.id)
	messages, err := s.messagesAt(ctx, k, offsets)
	if err != nil {
		return nil, err
	}
	rows, err := s.cfg.DB.JobStates(ctx, k, offsets)
	if err != nil {
		return nil, dbcall.Wrap("read jobs", err)
	}
	jobs := make([]queentype.Job, len(rows))
	for i := range rows {
		row, m := &rows[i], messages[rows[i].Offset]
		if m == nil && row.Letter != 0 {
			letters, _, err := s.cfg.DeadLetters.DeadLetters(ctx, queentype.DeadQuery{Queue: s.queue.Name(), IDs: []int64{row.Letter}, AfterID: row.Letter - 1, Limit: 1, SkipCount: true})
			if err != nil {
				return nil, err
			}
			if len(letters) > 0 {
				m = &letters[0].Message
			}
		}
		jobs[i] = s.job(p, row, cmp.Or(m, &queentype.StoredMessage{}))
	}
	return jobs, nil
}

// choose returns the job that an id stands for: its unfinished copy, or else its latest.
func (s *scope) choose(ctx context.Context, ref *queentype.JobRef, copies map[place][]int64) (queentype.Job, error) {
	if len(copies) == 0 {
		return queentype.Job{}, noJobError(ref, errNoJob)
	}
	var names []string
	var p place
	for p = range copies {
		names = append(names, fmt.Sprintf("%.80q", p.name))
	}
	if len(names) > 1 {
		slices.Sort(names)
		return queentype.Job{}, ambiguous(ref, "is in the partitions", names, "partition")
	}
	offsets := slices.Compact(slices.Sorted(slices.Values(copies[p])))
	jobs, err := s.describe(ctx, p, offsets)
	if err != nil {
		return queentype.Job{}, err
	}
	if err := s.settleMissing(ctx, p, jobs); err != nil {
		return queentype.Job{}, err
	}
	chosen := jobs[len(jobs)-1]
	var open []string
	for _, j := range jobs {
		if unfinished(j.State) {
			chosen, open = j, append(open, fmt.Sprint(j.Offset))
		}
	}
	if len(open) > 1 {
		return queentype.Job{}, ambiguous(ref, fmt.Sprintf("is unfinished in partition %.80q at the offsets", p.name), open, "partition and offset")
	}
	chosen.ID = ref.ID
	return chosen, nil
}

// settleMissing corrects the waiting jobs whose messages could not be read. Behind an open Kafka
// transaction that is temporary. Otherwise compaction has removed them, and they will never run.
func (s *scope) settleMissing(ctx context.Context, p place, jobs []queentype.Job) error {
	for i := range jobs {
		j := &jobs[i]
		if j.ID != nil || j.State != queentype.JobWaiting || !s.queue.Describe().Options.CleanupCompact {
			continue
		}
		marks, err := s.cfg.DB.Marks(ctx, []int64{p.id})
		if err != nil {
			return dbcall.Wrap("read jobs", err)
		}
		if j.Offset < marks[0].LastStable() {
			j.State = queentype.JobFinished
		}
	}
	return nil
}

func ambiguous(ref *queentype.JobRef, where string, choices []string, missing string) error {
	if len(choices) > choicesMax {
		choices = append(choices[:choicesMax], "and others")
	}
	return fmt.Errorf("%w: the id %.80q %s %s; name the %s", queentype.ErrInvalidRequest, ref.ID, where, strings.Join(choices, ", "), missing)
}
