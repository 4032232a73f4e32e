package jobs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/store"
)

// No index has a queue's partitions by id, and a waiting job has no row that would lead to its partition. So waiting jobs
// are listed by partition number. Their cursor has that number plus 1, because a cursor starts with a positive number.

type waitingRow struct {
	Number, Partition, Offset int64
	Name, LastError           string
	Deliveries, Failures      int
	Until                     *time.Time
	Total                     int
	Incomplete                bool
}

// listWaiting reads up to limit waiting jobs.
func (s *scope) listWaiting(ctx context.Context, from [2]int64, limit int) (l listing, _ error) {
	rows, err := store.Query[waitingRow](ctx, s.cfg.DB, store.JobsWaitingPageSQL, store.Args{
		{"queue", s.Queue}, {"group", s.Group}, {"number", from[0] - 1}, {"from", from[1]}, {"rows", limit}, {"limit", totalMax + 1},
	})
	l.cursorAt = func(partition, offset int64) string {
		i := slices.IndexFunc(rows, func(r waitingRow) bool { return r.Partition == partition })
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
	return l, err
}
