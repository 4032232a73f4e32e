package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// runningSeconds returns the CPU time of a process's threads, which is more precise than that of the process.
func runningSeconds(process string) (seconds float64) {
	files, _ := filepath.Glob(process + "/task/*/schedstat")
	for _, file := range files {
		var ns float64
		text, _ := os.ReadFile(file)
		if _, err := fmt.Sscan(string(text), &ns); err == nil {
			seconds += ns / 1e9
		}
	}
	return seconds
}

// cpuWithChildren returns the CPU seconds of some processes and of their children, running or not.
func cpuWithChildren(pids ...int) (seconds float64) {
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range processes {
		pid, _ := strconv.Atoi(filepath.Base(dir))
		if parent, ended := processStat(dir); slices.Contains(pids, pid) || slices.Contains(pids, parent) {
			seconds += runningSeconds(dir) + ended
		}
	}
	return seconds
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

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[len(sorted)/2] + sorted[(len(sorted)-1)/2]) / 2
}
