//go:build bench

package perf

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

// These tests measure the cost of a message as the number of partitions, the number of connections
// or the log grows. Cost is the CPU time of the broker and its database, which varies less on a
// busy machine than rates and latencies do. `make bench NAME=scale` runs them at full size and prints tables;
// SCALE selects the parts. Without SCALE the run is small and checks only that the loads work.

// costSizes holds the steps of each part and the duration of each measurement.
type costSizes struct {
	sized       bool
	partitions  []int
	connections []int
	logMB       []int
	span        time.Duration // duration of one load
	idle        time.Duration
	clients     int
}

// costSizesOf returns the sizes for a part: small ones, or those that SCALE selects. ok is false if
// SCALE names only other parts. SCALE lists parts with optional steps: "partitions:1,10000 log".
func costSizesOf(t *testing.T, part string) (s costSizes, ok bool) {
	t.Helper()
	asked := os.Getenv("SCALE")
	if asked == "" {
		return costSizes{
			partitions: []int{1, 30}, connections: []int{1, 20}, logMB: []int{4},
			span: 5 * time.Millisecond, idle: 5 * time.Millisecond, clients: 2,
		}, true
	}
	s = costSizes{
		sized: true, partitions: []int{1, 100, 10_000, 100_000}, connections: []int{1, 10, 100, 1000},
		logMB: []int{1 << 10, 5 << 10, 20 << 10}, span: 4 * time.Second, idle: 15 * time.Second, clients: 8,
	}
	for one := range strings.FieldsSeq(asked) {
		name, steps, some := strings.Cut(one, ":")
		if name != part {
			continue
		}
		if some {
			var to []int
			for text := range strings.SplitSeq(steps, ",") {
				n, err := strconv.Atoi(text)
				if err != nil || n < 1 {
					t.Fatalf("SCALE: %q is no step of %s", text, part)
				}
				to = append(to, n)
			}
			s.partitions, s.connections, s.logMB = to, to, to
		}
		return s, true
	}
	return s, false
}

// site is the broker and database under measurement, with the results so far.
type site struct {
	t     *testing.T
	p     *broker.Process
	dir   string
	db    *pgx.Conn
	table costTable
	first map[string]float64 // µs per message at each load's first step; nil disables flat's check
}

// TestCost measures what a message costs as partitions, connections and the log grow.
func TestCost(t *testing.T) {
	var p *broker.Process
	var dir string
	for _, part := range []struct {
		name, title string
		run         func(s *site, size costSizes)
	}{
		{"partitions", "Cost as partitions grow", (*site).costOfPartitions},
		{"headline", "Cost of the loads in the manual", (*site).costOfHeadline},
		{"connections", "Cost as connections grow", (*site).costOfConnections},
		{"log", "Cost as the log grows", (*site).costOfTheLog}, // last, because it restarts the broker
	} {
		size, asked := costSizesOf(t, part.name)
		if !asked {
			continue
		}
		if p == nil || size.sized { // small runs share a broker
			dir = broker.TempDataDir(t)
			p = harness.Start(t, broker.Config{DataDir: dir, Args: strings.Fields(os.Getenv("SCALE_ARGS"))})
		}
		t.Run(part.name, func(t *testing.T) {
			s := &site{t: t, p: p, dir: dir, db: harness.Database(t.Context(), t, dir), table: costTable{title: part.title}}
			if size.sized {
				s.table.progress = t.Log // a full-size run takes minutes
				s.first = map[string]float64{}
			}
			defer func() { t.Logf("\n%s", s.table.String()) }()
			part.run(s, size)
		})
	}
}
