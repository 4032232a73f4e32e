package client

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/internal/shell"
)

// hintInterval is the least time between two checks of hintConcurrency.
const hintInterval = 5 * time.Second

// hint is the state of hintConcurrency.
type hint struct {
	settled   bool
	checkedAt time.Time
}

// hintConcurrency warns once if jobs wait while the group's order by partition leaves handlers idle. Call
// it after each batch of the queue. Without waiting jobs it checks again, because pushes may yet add partitions.
func (s *session) hintConcurrency(q *workQueue) {
	if q.hint.settled || q.unordered || s.cfg.Order != "" || s.cfg.Concurrency == 1 || time.Since(q.hint.checkedAt) < hintInterval {
		return
	}
	q.hint.settled = true // while the check runs, and if it fails
	group := cmp.Or(s.cfg.Group, "__QUEUE_MODE__")
	var depth api.Depth
	s.spawn(func() {
		ctx, cancel := context.WithTimeout(s.handlers, requestTimeoutMin)
		defer cancel()
		query := url.Values{"group": {group}, "limit": {strconv.Itoa(s.cfg.Concurrency)}}
		depth, _ = s.brokers.clients[s.brokers.current.Load()].Depth(ctx, q.name, query) // a hint is not worth a retry
	}, func() {
		limit := "only one job runs at a time, because the group keeps the order of each partition and the queue has one partition"
		switch n := len(depth.Partitions); {
		case n == 0 || n >= s.cfg.Concurrency:
			return
		case depth.Pending <= int64(n):
			q.hint = hint{checkedAt: time.Now()}
			return
		case n > 1:
			limit = fmt.Sprintf("only %d jobs run at a time, because the group keeps the order of each partition and the queue has %[1]d partitions", n)
		}
		convert := shell.Command("queue convert", []string{q.name, "order=none"}, shell.Flag("group", group))
		q.log.warn(limit+"; if the jobs need no order, run: "+convert, "concurrency", s.cfg.Concurrency)
	})
}
