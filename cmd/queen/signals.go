package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// signalDebounce is how long further signals are ignored after the first. Supervisors and
// timeout(1) often signal both the process and its process group.
const signalDebounce = time.Second

// shutdownContext returns a context that the first signal cancels. A signal that arrives at
// least signalDebounce later is passed to forceExit, unless it only reports a closed terminal.
// Call release to stop listening.
func shutdownContext(signals <-chan os.Signal, forceExit func(os.Signal)) (ctx context.Context, release func()) {
	ctx, cancel := context.WithCancelCause(context.Background())
	released := make(chan struct{})
	go func() {
		var first time.Time
		for {
			select {
			case s := <-signals:
				switch {
				case first.IsZero():
					first = time.Now()
					cancel(errors.New(s.String() + " signal received"))
				case time.Since(first) >= signalDebounce && s != syscall.SIGHUP:
					forceExit(s)
				}
			case <-released:
				return
			}
		}
	}()
	return ctx, func() { close(released); cancel(nil) }
}

// catchServiceSignals sends SIGHUP and SIGQUIT to stop, and discards SIGPIPE. The Go runtime discards
// SIGUSR1, SIGUSR2 and SIGALRM itself. Under nohup, SIGHUP is discarded too.
func catchServiceSignals(stop chan<- os.Signal) {
	discard := make(chan os.Signal, 1) // child programs would inherit signal.Ignore
	signal.Notify(discard, syscall.SIGPIPE)
	signal.Notify(stop, syscall.SIGQUIT)
	if signal.Ignored(syscall.SIGHUP) {
		stop = discard
	}
	signal.Notify(stop, syscall.SIGHUP)
}
