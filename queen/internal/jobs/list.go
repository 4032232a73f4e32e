package jobs

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"queenmq/queen/budget"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits of List.
const (
	pageDefault = 100
	totalMax    = 10_000
)

// cursorFormat has the partition id and the offset at which a page starts.
const cursorFormat = "%d-%d"

// listing is the start of the jobs in one state, without their messages.
type listing struct {
	rows       []store.StartedJob
	total      int
	incomplete bool   // the scan has stopped early, so there may be more than total
	next       string // where it has stopped, if that is right after rows
	cursorAt   func(partition, offset int64) string
}

// listState reads up to limit jobs.
func (s *scope) listState(ctx context.Context, q *queentype.JobQuery, from [2]int64, limit int) (l listing, _ error) {
	filter, err := storeFilter(ctx, s.cfg.Catalog, q.Queue, q.Filter)
	if err != nil {
		return l, err
	}
	if q.State == queentype.JobWaiting {
		return s.listWaiting(ctx, filter.Partition, from, limit)
	}
	l.cursorAt = func(partition, offset int64) string { return fmt.Sprintf(cursorFormat, partition, offset) }
	l.rows, l.total, err = s.cfg.DB.StartedJobs(ctx, s.GroupQueue, string(q.State), filter, from, limit, totalMax+1)
	return l, dbcall.Wrap("list jobs", err)
}

// Jobs lists a group's waiting, running, retrying or held jobs. The cost does not depend on the backlog.
// Long ids may shorten the page.
func (svc *Control) Jobs(ctx context.Context, q queentype.JobQuery) (page queentype.JobPage, _ error) {
	from, err := parseCursor(q.Cursor)
	if err := cmp.Or(err, checkListable(&q)); err != nil {
		return page, err
	}
	s, err := svc.open(ctx, q.Group, q.Queue)
	if err != nil {
		return page, err
	}
	memory, err := svc.cfg.Responses.Page(ctx, q.Room)
	if err != nil {
		return page, err
	}
	defer memory.Close()
	limit := min(cmp.Or(max(q.Limit, 0), pageDefault), queentype.JobPageMax)
	l, err := s.listState(ctx, &q, from, limit+1)
	if err != nil {
		return page, err
	}
	page = queentype.JobPage{Paused: s.Paused, Kafka: s.Kafka, Total: min(l.total, totalMax), TotalCapped: l.total > totalMax || l.incomplete, Next: l.next}
	page.Jobs = []queentype.Job{}
	read, limit := 0, min(limit, len(l.rows))
	for read < limit && !memory.Full() {
		step := l.rows[read:min(limit, read+memory.Rows(queentype.IDBytesMax))]
		jobs, err := s.describeStarted(ctx, step)
		if err != nil {
			return page, err
		}
		for i := range jobs {
			j := &jobs[i]
			if memory.Full() {
				page.Next = l.cursorAt(j.PartitionID, j.Offset)
				return page, nil
			}
			memory.Used += budget.RowOverhead + len(j.Partition) + budget.TextSize(j.ID) + budget.TextSize(j.Key) + budget.TextSize(j.LastError)
			page.Jobs = append(page.Jobs, *j)
		}
		read, page.Total = read+len(step), page.Total-(len(step)-len(jobs))
	}
	if read < len(l.rows) {
		page.Next = l.cursorAt(l.rows[read].Partition, l.rows[read].Offset)
	}
	return page, nil
}

func checkListable(q *queentype.JobQuery) error {
	var instead string
	switch q.State {
	case queentype.JobWaiting:
		return checkWaitingFilter(q.Filter)
	case queentype.JobRunning, queentype.JobRetrying, queentype.JobHeld:
		return nil
	case queentype.JobDead:
		instead = "; for dead letters, run: " + queentype.Command("dlq list", []string{q.Queue}, nil)
	case queentype.JobFinished:
		instead = "; to read the stored messages, run: " + queentype.Command("consume", []string{q.Queue}, nil)
	}
	return fmt.Errorf("%w: the state is %.40q, must be waiting, running, retrying or held%s", queentype.ErrInvalidRequest, q.State, instead)
}

func parseCursor(text string) (from [2]int64, _ error) {
	if text == "" {
		return from, nil
	}
	_, err := fmt.Sscanf(text, cursorFormat, &from[0], &from[1])
	if err != nil || fmt.Sprintf(cursorFormat, from[0], from[1]) != text || from[0] <= 0 || from[1] < 0 {
		return from, invalidCursor(text)
	}
	return from, nil
}

// No index has a queue's partitions by id, and a waiting job has no row that would lead to its partition. So waiting jobs
// are listed by partition number. Their cursor has that number plus 1, because a cursor starts with a positive number.

// listWaiting reads up to limit waiting jobs, of the partition only unless that is 0.
func (s *scope) listWaiting(ctx context.Context, only int64, from [2]int64, limit int) (l listing, _ error) {
	rows, err := s.cfg.DB.WaitingJobs(ctx, store.WaitingQuery{
		Queue: s.Queue, Group: s.Group, Only: only, Number: from[0] - 1, From: from[1], Rows: limit, TotalMax: totalMax + 1,
	})
	l.cursorAt = func(partition, offset int64) string {
		i := slices.IndexFunc(rows, func(r store.WaitingJob) bool { return r.Partition == partition })
		return fmt.Sprintf(cursorFormat, rows[i].Number+1, offset)
	}
	for i := range rows {
		r := &rows[i]
		l.total, l.incomplete = r.Total, r.Incomplete
		if r.Partition == 0 {
			l.next = l.cursorAt(0, r.Offset)
			break
		}
		l.rows = append(l.rows, store.StartedJob{Partition: r.Partition, Name: r.Name, JobRow: store.JobRow{
			Offset: r.Offset, State: "waiting", Deliveries: r.Deliveries, Failures: r.Failures, LastError: r.LastError, Until: r.Until,
		}})
	}
	return l, dbcall.Wrap("list jobs", err)
}
