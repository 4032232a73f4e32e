package main

import (
	"os"
	"os/signal"
	"runtime"
	"syscall"
)

// Only an init function can keep the main goroutine on the first thread, and all others off it.
func init() { runtime.LockOSThread() }

// reapOrphans collects the processes that this one adopts as process 1 or as a subreaper. It never
// returns. Call it from the main goroutine, and start no process there.
//
// Linux gives orphans to the first thread, and a child to the thread that started it. So a wait
// for this thread's children cannot take an exit status from package exec.
func reapOrphans() {
	exited := make(chan os.Signal, 1)
	signal.Notify(exited, syscall.SIGCHLD)
	for {
		if pid, _ := syscall.Wait4(-1, nil, syscall.WNOHANG|syscall.WNOTHREAD, nil); pid <= 0 {
			<-exited
		}
	}
}
