package task

import (
	"regexp"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

const (
	failingAfter  = 3         // failed rounds without a recovery
	stalledAfter  = time.Hour // without a success; a round with a backlog can take many minutes
	errorBytesMax = 500
)

// state is the controls and the recent history of a task.
type state struct {
	start    func()
	started  chan struct{}     // closed by start
	requests chan chan<- error // each asks for a round, and gets its result
	stopped  <-chan struct{}

	name        string
	every       time.Duration
	failures    prometheus.Counter
	lastSuccess prometheus.Gauge

	succeededAt time.Time
	failed      int   // rounds since the last recovery
	err         error // of the last of those rounds
	passFailed  bool  // a round of the current pass has failed
}

// record notes the result of a round. The first success after a backoff resets the count of failures, which otherwise
// takes a whole pass. Until the task counts as failing, each success renews its time.
func (s *state) record(err error, midPass bool) {
	if err != nil {
		s.failures.Inc()
		s.failed, s.err, s.passFailed = s.failed+1, err, true
	} else if backsOff(s.err) || !midPass && !s.passFailed {
		s.failed, s.err = 0, nil
	}
	if err == nil && s.failed < failingAfter {
		s.lastSuccess.SetToCurrentTime()
		s.succeededAt = time.Now()
	}
	s.passFailed = s.passFailed && midPass
}

// Failing returns the tasks that keep failing or have stalled. It does not set their Broker.
func (r *Runner) Failing() (tasks []store.FailingTask) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.states {
		if age := time.Since(s.succeededAt); s.failed >= failingAfter || age-s.every >= stalledAfter {
			tasks = append(tasks, store.FailingTask{Name: s.name, For: age, LastError: storedText(s.err)})
		}
	}
	return tasks
}

// urlSecrets matches a URL, and captures all but its user and its query, which can hold credentials.
var urlSecrets = regexp.MustCompile(`(://)(?:[^\s"]*@)?([^\s"?]*)[^\s"]*`)

// storedText returns an error's text in a form that is safe to keep in PostgreSQL.
func storedText(err error) string {
	if err == nil {
		return ""
	}
	text := urlSecrets.ReplaceAllString(strings.ReplaceAll(dbcall.Cause(err).Error(), "\x00", ""), "$1$2")
	return strings.ToValidUTF8(text[:min(len(text), errorBytesMax)], "")
}
