package main

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"queenmq/cmd/queen/bench"
)

// cpuCost is the CPU time per record of one side, in µs. Each list has an element per round.
type cpuCost struct{ brokers, database []float64 }

// withCPU is a side that also measures its servers. It needs /proc.
type withCPU struct {
	bench.Side
	target target
	cost   *cpuCost
}

func (s withCPU) Round(ctx context.Context, t bench.Times, m *bench.Meter) error {
	brokers, database := s.target.threads()
	began := time.Now()
	err := s.Side.Round(ctx, t, m)
	records := m.Read(time.Now()).RecordsPerSecond * min(time.Since(began), t.WarmUp+t.Duration).Seconds()
	brokersAfter, databaseAfter := s.target.threads()
	s.cost.brokers = append(s.cost.brokers, brokersAfter.since(brokers)/records)
	s.cost.database = append(s.cost.database, databaseAfter.since(database)/records)
	return err
}

// threadTimes holds the CPU time of threads in µs, by their file in /proc.
type threadTimes map[string]float64

// threads returns the times of a target's brokers, and of the PostgreSQL processes that work in its database.
func (t target) threads() (brokers, database threadTimes) {
	brokers, database = threadTimes{}, threadTimes{}
	for _, p := range t.brokers {
		brokers.add(fmt.Sprint("/proc/", p.PID()))
	}
	location, _ := url.Parse(t.database) // newDatabase has built it
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range processes {
		title, _ := os.ReadFile(dir + "/cmdline")
		words := strings.Fields(strings.TrimRight(string(title), "\x00"))
		if slices.Contains(words, "postgres:") && slices.Contains(words, location.Path[1:]) {
			database.add(dir)
		}
	}
	return brokers, database
}

func (times threadTimes) add(process string) {
	files, _ := filepath.Glob(process + "/task/*/schedstat")
	for _, file := range files {
		var ns float64
		text, _ := os.ReadFile(file)
		if _, err := fmt.Sscan(string(text), &ns); err == nil {
			times[file] = ns / 1000
		}
	}
}

func (times threadTimes) since(before threadTimes) (sum float64) {
	for thread, used := range times {
		sum += used - before[thread]
	}
	return sum
}

// cpuWithChildren returns the CPU seconds of some processes and of their children, running or not.
func cpuWithChildren(pids ...int) (seconds float64) {
	running := threadTimes{}
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range processes {
		pid, _ := strconv.Atoi(filepath.Base(dir))
		if parent, ended := processStat(dir); slices.Contains(pids, pid) || slices.Contains(pids, parent) {
			running.add(dir)
			seconds += ended
		}
	}
	return seconds + running.since(nil)/1e6
}

// childrenRunning returns the children of this process that have an argument.
func childrenRunning(argument string) (pids []int) {
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range processes {
		if parent, _ := processStat(dir); parent != os.Getpid() {
			continue
		}
		if command, _ := os.ReadFile(dir + "/cmdline"); slices.Contains(strings.Split(string(command), "\x00"), argument) {
			pid, _ := strconv.Atoi(filepath.Base(dir))
			pids = append(pids, pid)
		}
	}
	return pids
}

// processStat returns a process's parent, and the CPU seconds of its children that have ended.
func processStat(process string) (parent int, ended float64) {
	const ppid, cutime, cstime, ticksPerSecond = 1, 13, 14, 100 // see proc_pid_stat(5)
	text, _ := os.ReadFile(process + "/stat")
	fields := strings.Fields(string(text[strings.LastIndex(string(text), ")")+1:]))
	if len(fields) <= cstime {
		return 0, 0
	}
	parent, _ = strconv.Atoi(fields[ppid])
	user, _ := strconv.Atoi(fields[cutime])
	system, _ := strconv.Atoi(fields[cstime])
	return parent, float64(user+system) / ticksPerSecond
}

// cpuCell returns the median time of an operation in the last rounds, and its median ratio to the other side's.
func cpuCell(own, other []float64, rounds, records int) string {
	own, other = own[len(own)-rounds:], other[len(other)-rounds:]
	ratios := make([]float64, rounds)
	for i := range ratios {
		ratios[i] = own[i] / other[i]
	}
	return fmt.Sprintf("%s µs, %.2f", rounded(median(own)*float64(max(records, 1))), median(ratios))
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[len(sorted)/2] + sorted[(len(sorted)-1)/2]) / 2
}
