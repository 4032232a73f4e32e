//go:build bench

package perf

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/released"
)

const (
	orderRounds  = 3
	retryWaiters = 10_000
)

func setting(name string, otherwise int) int {
	n, err := strconv.Atoi(os.Getenv(name))
	if err != nil {
		return otherwise
	}
	return n
}

// orderFigures holds each round's figures, by measure and load.
type orderFigures map[[2]string][]float64

// TestPartitionPerOrder compares a new partition per message with other loads, in interleaved rounds.
// Clients push at one broker and pop at another.
//
//	FINISHED  the idle partitions beside the load
//	ORDERS    the messages of each measurement
//	BACKLOG   if set, a stopped group has finished none of those, and 10,000 more wait for a retry
//	ORDERED   false for an unordered group
//	RELEASE   a release whose drain rate is compared, such as 0.3.0
func TestPartitionPerOrder(t *testing.T) {
	idle, n := setting("FINISHED", finishedReal), setting("ORDERS", 10*orderClients)
	orders, none := startOrders(t, "", idle, os.Getenv("BACKLOG") != ""), startOrders(t, "", finishedReal, false)
	if os.Getenv("BACKLOG") != "" {
		waiting := min(retryWaiters, 10*n)
		orders.rate(waiting, orders.push)
		orders.rate(waiting, func(c int) int { return orders.work(c, 256, 1e8, `"failed","delayMs":3600000`) })
		orders.settle()
	}
	fixed := orders
	fixed.queue, fixed.fixed = "fixed", true
	fixed.configure(fixed.queue, finishedGroup)
	oneBroker := fixed
	oneBroker.popAt = fixed.pushAt

	figures := orderFigures{}
	steps := []func(){
		func() { figures.measure("orders", orders, n) },
		func() { figures.measure("none", none, n) },
		func() {
			figures.measure("fixed", fixed, n)
			figures.add("latency", "one broker", oneBroker.latency())
		},
	}
	if version := os.Getenv("RELEASE"); version != "" {
		for name, l := range map[string]orderLoad{"release": startOrders(t, buildRelease(t, version), 0, false), "current": startOrders(t, "", 0, false)} {
			steps = append(steps, func() { // in a new queue, because that release slows down with each idle partition
				l.queue = fmt.Sprint("drain-", orderSerial.Add(1))
				l.publish(n, pushSQL, "outbox_pending")
				l.settle()
				figures.add("drain", name, l.rate(n, l.worker(256)))
				l.settle()
			})
		}
	}
	for round := range orderRounds + 1 {
		if round == 1 { // the first fills the caches
			clear(figures)
		}
		for _, step := range steps {
			step()
		}
		slices.Reverse(steps)
	}

	for _, row := range [][4]string{
		{"Pushes a second, against fixed", "push", "orders", "fixed"},
		{"Pops with acks a second, against fixed", "pop", "orders", "fixed"},
		{"Pushes from SQL a second, against fixed", "sql", "orders", "fixed"},
		{"Timers a second, against fixed", "timers", "orders", "fixed"},
		{"Rows a second from a backlog in the outbox, against fixed", "outbox", "orders", "fixed"},
		{"Milliseconds from a push to a waiting worker's ack, against fixed", "latency", "orders", "fixed"},
		{"That time for fixed, against one broker", "latency", "fixed", "one broker"},
		{"Pushes a second, against no idle partitions", "push", "orders", "none"},
		{"Pops with acks a second, against no idle partitions", "pop", "orders", "none"},
		{"Messages a second with `partitions=256`, against no idle partitions", "drain", "orders", "none"},
		{"That rate without idle partitions, against " + os.Getenv("RELEASE"), "drain", "current", "release"},
	} {
		figures.report(t, row[0], figures[[2]string{row[1], row[2]}], figures[[2]string{row[1], row[3]}])
	}
	_, pushing := harness.ResidentMB(t, orders.pushAt[0].p.PID())
	_, popping := harness.ResidentMB(t, orders.popAt[0].p.PID())
	harness.Figure(t, "Peak RSS of the pushing and the popping broker", "%d MB and %d MB | | ", pushing, popping)
}

// TestFirstOrders compares the first pushes to a new queue, each to a new partition, with pushes to fixed partitions.
func TestFirstOrders(t *testing.T) {
	const n, rounds = 1000, 9
	young := startOrders(t, "", 0, false)
	fixed := young
	fixed.queue, fixed.fixed = "fixed", true
	fixed.rate(n, fixed.push)
	var ours, other []float64
	for round := range rounds {
		young.queue = fmt.Sprint("new-", round)
		ours, other = append(ours, young.rate(n, young.push)), append(other, fixed.rate(n, fixed.push))
	}
	orderFigures{}.report(t, "The first 1,000 pushes to a new queue, against fixed", ours, other)
}

const (
	pushSQL     = `push($1, '{}'::jsonb, 'created-' || n, %s)`
	scheduleSQL = `schedule($1, 'timer-' || n, '{}'::jsonb, now(), 'created-' || n, %s)`
)

// startOrders starts a database with two brokers, and fills it with idle partitions.
func startOrders(t *testing.T, binary string, idle int, backlog bool) orderLoad {
	s := &finishedSite{site: site{t: t, dir: broker.TempDataDir(t)}, binary: binary, backlog: backlog}
	s.start()
	if idle > 0 {
		s.finishPartitions(idle)
	}
	return orderLoad{finishedSite: s, pushAt: []*site{&s.site}, popAt: []*site{s.another(harness.NoForwarding)}, queue: finishedQueue}
}

func buildRelease(t *testing.T, version string) string {
	source, err := released.Extract(t.Context(), version, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	binary, err := released.Build(t.Context(), source)
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// configure makes retention delete the messages of a queue that the groups have completed.
func (s *finishedSite) configure(queue string, groups ...string) {
	options := map[string]any{"queue": queue, "options": map[string]any{"retentionGroups": groups, "workerGroups": groups}}
	harness.Call(s.t.Context(), s.t, s.p, http.MethodPost, "/api/v1/configure", options, nil, http.StatusOK)
}

func (f orderFigures) add(measure, load string, figure float64) {
	f[[2]string{measure, load}] = append(f[[2]string{measure, load}], figure)
}

func (f orderFigures) measure(name string, l orderLoad, n int) {
	f.add("latency", name, l.latency())
	f.add("push", name, l.rate(n, l.push))
	f.add("pop", name, l.rate(n, l.worker(1)))
	f.add("sql", name, l.publishSingly(n/2, pushSQL, "outbox_pending"))
	f.add("timers", name, l.publishSingly(n/2, scheduleSQL, "timers"))
	f.add("outbox", name, l.publish(n/2, pushSQL, "outbox_pending"))
	f.add("drain", name, l.rate(n/2*3, l.worker(256)))
	l.settle()
}

func (orderFigures) report(t *testing.T, measure string, ours, other []float64) {
	if len(other) == 0 {
		return
	}
	ratios := make([]float64, len(ours))
	for i := range ratios {
		ratios[i] = ours[i] / other[i]
	}
	format := func(v float64) string {
		if v < 100 {
			return fmt.Sprintf("%.1f", v)
		}
		return fmt.Sprintf("%.0f", v)
	}
	harness.Figure(t, measure, "%s | %s | %.2f (%.2f–%.2f)", format(median(ours)), format(median(other)), median(ratios), slices.Min(ratios), slices.Max(ratios))
}
