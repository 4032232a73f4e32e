//go:build clients

package clientfaults

import (
	"fmt"
	"strings"
	"sync"
)

type result struct {
	client, scenario string
	verdict
}

// results collects the verdicts of parallel scenarios.
type results struct {
	mu   sync.Mutex
	list []result // guarded by mu
}

func (rs *results) add(r result) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.list = append(rs.list, r)
}

// table returns the totals of each client, in Markdown.
func (rs *results) table(clients []client) string {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	var b strings.Builder
	b.WriteString("| Client | Scenarios passed | Acknowledged | Lost | Copies | Failed sends | Consumer errors | Longest pause |\n")
	b.WriteString("|---|---:|---:|---:|---:|---:|---:|---|\n")
	for _, c := range clients {
		var total, slowest result
		var scenarios, passed, losses int
		for _, r := range rs.list {
			if r.client != c.name {
				continue
			}
			scenarios++
			if len(r.violations) == 0 {
				passed++
			}
			losses += len(r.violations[lost])
			total.acked += r.acked
			total.copies += r.copies
			total.failed += r.failed
			total.consumerErrors += r.consumerErrors
			if r.longestPause >= slowest.longestPause {
				slowest = r
			}
		}
		fmt.Fprintf(&b, "| %s | %d of %d | %d | %d | %d | %d | %d | %.0f s (%s) |\n", c.name, passed, scenarios,
			total.acked, losses, total.copies, total.failed, total.consumerErrors, slowest.longestPause.Seconds(), slowest.scenario)
	}
	return b.String()
}
