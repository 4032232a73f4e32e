package forward

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
	"time"
)

// A broker is busy from when it uses most of its CPUs until it has used few for a while. The gap is wide,
// because spreading the queues lowers its load.
const (
	busyFrom  = 0.75
	busyAbove = 0.25
	busyFor   = 30 * time.Second
)

// load decides whether this broker is busy.
type load struct {
	at        time.Time
	used      time.Duration
	busyUntil time.Time
}

// observe takes the CPU time that the process has used so far, divided by its number of CPUs.
func (l *load) observe(now time.Time, used time.Duration) (busy bool) {
	share := float64(used-l.used) / float64(now.Sub(l.at))
	if share >= busyFrom || share > busyAbove && now.Before(l.busyUntil) {
		l.busyUntil = now.Add(busyFor)
	}
	l.at, l.used = now, used
	return now.Before(l.busyUntil)
}

// cpusMax is the most CPUs that a broker counts on. It may share a larger host with other programs.
const cpusMax = 4

func usedPerCPU() time.Duration {
	cpus := float64(min(runtime.GOMAXPROCS(0), cpusMax))
	// GOMAXPROCS follows a container's limit only down to 2.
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
