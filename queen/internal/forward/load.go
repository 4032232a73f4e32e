package forward

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
	"time"
)

// A broker becomes busy when its CPU utilization reaches busyFrom. It stays busy until the utilization has been at most
// staysBusyAbove for busyFor. The thresholds are far apart because a busy broker's queues are spread over all brokers, which
// lowers its load.
const (
	busyFrom       = 0.75
	staysBusyAbove = 0.25
	busyFor        = 30 * time.Second
)

// load decides whether this broker is busy.
type load struct {
	at        time.Time
	used      time.Duration
	busyUntil time.Time
}

// observe records a sample and reports whether the broker is busy. used is the CPU time that the process has used so
// far, divided by its number of CPUs.
func (l *load) observe(now time.Time, used time.Duration) (busy bool) {
	share := float64(used-l.used) / float64(now.Sub(l.at))
	if share >= busyFrom || share > staysBusyAbove && now.Before(l.busyUntil) {
		l.busyUntil = now.Add(busyFor)
	}
	l.at, l.used = now, used
	return now.Before(l.busyUntil)
}

// cpusMax limits the CPUs that a broker assumes it can use, because it may share a larger host with other programs.
const cpusMax = 4

func usedPerCPU() time.Duration {
	cpus := float64(min(runtime.GOMAXPROCS(0), cpusMax))
	// Read the container's CPU limit too, because Go does not lower GOMAXPROCS below 2 for it.
	limit, _ := os.ReadFile("/sys/fs/cgroup/cpu.max")
	var quota, period float64
	if _, err := fmt.Sscan(string(limit), &quota, &period); err == nil {
		cpus = min(cpus, quota/period)
	}
	return time.Duration(float64(cpuTime()) / cpus)
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
