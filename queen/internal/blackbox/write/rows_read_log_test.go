package write_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"queenmq/store/storetest"
)

// explainSettings let a server log the executed plans, once auto_explain.log_min_duration is set.
var explainSettings = []string{
	"shared_preload_libraries=auto_explain", "log_line_prefix='@@%p '", "auto_explain.log_format=json",
	"auto_explain.log_nested_statements=on", "auto_explain.log_analyze=on", "auto_explain.log_timing=off",
}

// executedPlan is a node of a plan that auto_explain has logged.
type executedPlan struct {
	Type     string         `json:"Node Type"`
	Table    string         `json:"Relation Name"`
	Index    string         `json:"Index Name"`
	Cond     string         `json:"Index Cond"`
	Rows     float64        `json:"Actual Rows"`
	Filtered float64        `json:"Rows Removed by Filter"`
	Loops    float64        `json:"Actual Loops"`
	Children []executedPlan `json:"Plans"`
}

// scans returns the nodes that read a table.
func (p executedPlan) scans() (nodes []executedPlan) {
	if p.Table != "" && strings.HasSuffix(p.Type, "Scan") {
		nodes = append(nodes, p)
	}
	for _, child := range p.Children {
		nodes = append(nodes, child.scans()...)
	}
	return nodes
}

// executedQuery is a statement of a broker, or one that a function has run for it.
type executedQuery struct {
	Text string       `json:"Query Text"`
	Plan executedPlan `json:"Plan"`
}

func (q executedQuery) String() string {
	return fmt.Sprintf("%.200s", strings.Join(strings.Fields(regexp.MustCompile(`--.*`).ReplaceAllString(q.Text, "")), " "))
}

// loggedQueries returns the queries in a server's log, by the name of the statement in store/query that caused them.
func loggedQueries(t *testing.T, s *storetest.Server) map[string][]executedQuery {
	t.Helper()
	log, err := os.ReadFile(filepath.Join(s.Dir, "log"))
	wantErr(t, err, nil)
	statement := regexp.MustCompile(`(?s)^.*-- name: (\w+)`) // the last name, because a write is wrapped in another statement
	byStatement, bySession := map[string][]executedQuery{}, map[string][]executedQuery{}
	for entry := range strings.SplitSeq(string(log), "\n@@") {
		head, plan, _ := strings.Cut(entry, "plan:\n")
		var q executedQuery
		if json.Unmarshal([]byte(plan), &q) != nil { // another message, or one that is still being written
			continue
		}
		// A statement is logged after the queries of its functions.
		session, _, _ := strings.Cut(head, " ")
		bySession[session] = append(bySession[session], q)
		if m := statement.FindStringSubmatch(q.Text); m != nil {
			byStatement[m[1]] = append(byStatement[m[1]], bySession[session]...)
			delete(bySession, session)
		}
	}
	return byStatement
}
