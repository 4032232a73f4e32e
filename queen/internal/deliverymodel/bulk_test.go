//go:build long

package deliverymodel_test

import (
	"cmp"
	"slices"
	"strings"

	"queenmq/queen/queentype"
)

// changeAll retries or cancels the group's jobs in a state, or cancels those of all states. It sometimes takes only those of a partition or with an error.
func (s *sequence) changeAll(state queentype.JobState) {
	q := s.queues[s.queueName]
	if q == nil || q.groups[s.groupName] == nil {
		return
	}
	all := q.progressOf(q.groups[s.groupName])
	if len(all) == 0 {
		return
	}
	a := queentype.JobAction{Queue: q.name, Group: s.groupName, State: state, Cancel: s.chance(50), DryRun: true}
	a.Cancel = a.Cancel || state != queentype.JobRetrying && state != queentype.JobHeld
	if s.chance(30) {
		a.Partition = pick(s, all...).p.name
	}
	if pr := pick(s, all...); s.chance(30) && len(pr.unfinished()) > 0 && state != queentype.JobWaiting {
		a.Error = pr.record(pick(s, pr.unfinished()...)).lastError
	}
	start, err := s.broker.ChangeJobs(s.ctx, a)
	s.must(err)
	var got queentype.BulkStep
	if start.Next != "" {
		a.DryRun, a.Cursor = false, start.Next
		got, err = s.broker.ChangeJobs(s.ctx, a)
	}
	s.logf("change all %+v: %d matched, %+v, %v", a, start.Matched, got, err)
	s.must(err)
	want := 0
	for _, pr := range all {
		selected := slices.DeleteFunc(slices.Clone(pr.unfinished()), func(o int64) bool { return !pr.selects(&a, o) })
		want += len(selected)
		if len(selected) > 0 {
			s.createJobGroup(q, pr.g)
		}
		for _, o := range selected {
			if a.Cancel {
				pr.cancel(o, s.leases)
			} else {
				pr.retry(o)
			}
		}
	}
	got.Note = ""
	if start.Matched != want || got != (queentype.BulkStep{Changed: want}) {
		s.t.Fatalf("wrong count, want %d", want)
	}
}

func (pr *progress) selects(a *queentype.JobAction, offset int64) bool {
	j := pr.job(offset)
	return j.State == cmp.Or(a.State, j.State) && (a.Error == "" || j.State != queentype.JobWaiting) &&
		(a.Partition == "" || a.Partition == pr.p.name) && strings.Contains(j.LastError, a.Error) &&
		(a.Cancel || j.State == queentype.JobHeld || j.Delayed)
}

// withoutExpiry removes the cause that a job shows after an expired lease.
func withoutExpiry(text string) (_ string, had bool) {
	rest, had := strings.CutPrefix(text, "its lease expired")
	return strings.TrimPrefix(rest, "; earlier error: "), had
}
