package httpapi

import (
	"sync"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/queueopt"
)

const (
	resetLogPeriod   = time.Minute
	resetLogLinesMax = 100 // in one period
)

// resetLog logs the options that /configure has reset, so that an operator can restore them. It logs
// the same reset once a period, so that a client in a loop does not hide the resets of other queues.
type resetLog struct {
	mu         sync.Mutex // guards all fields
	began      time.Time
	logged     map[loggedReset]bool // since began
	suppressed int                  // since the last line
}

type loggedReset struct{ queue, old string }

// record logs a reset, unless it changed no option. mode is the request's.
func (l *resetLog) record(x *exchange, mode string, got *queen.Configured, options []*queueopt.Option) {
	if len(options) == 0 {
		return
	}
	reset := loggedReset{got.Queue.Name, queueopt.Assignments(options, &got.Before)}
	suppressed, admitted := l.admit(time.Now(), reset)
	if !admitted {
		return
	}
	fix := "to keep them, send the mode merge"
	if mode == "" {
		fix += ", or start the brokers with --http-configure-merge"
	}
	attrs := []any{
		"queue", reset.queue, "old", reset.old, "new", queueopt.Assignments(options, &got.Queue.Options),
		"fix", fix, "remote", x.req.RemoteAddr, "request_id", x.id,
	}
	if suppressed > 0 {
		attrs = append(attrs, "suppressed", suppressed)
	}
	x.s.log.Warn("/configure reset queue options to their defaults", attrs...)
}

// admit counts a reset. If it may be logged, suppressed is the number of resets since the last line.
func (l *resetLog) admit(now time.Time, reset loggedReset) (suppressed int, admitted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.began) >= resetLogPeriod {
		l.began, l.logged = now, map[loggedReset]bool{}
	}
	if l.logged[reset] || len(l.logged) == resetLogLinesMax {
		l.suppressed++
		return 0, false
	}
	l.logged[reset] = true
	suppressed, l.suppressed = l.suppressed, 0
	return suppressed, true
}
