package sink

import (
	"log/slog"
	"sync"
	"time"
)

// A lasting cause is logged again after repeatAfter, and a changing one after changeAfter.
const (
	repeatAfter = time.Minute
	changeAfter = 2 * time.Second
)

// subjectsMax limits the partitions whose waits are logged, because a missing column may hold up thousands.
const subjectsMax = 10

// subject is what waits: a step of all lanes, or the partition with this id.
type subject int64

const (
	stepConnect subject = -1 - iota
	stepPop
	stepWrite
	topicMissing
	groupLag
)

// report logs why the sink waits, and when it goes on. It is safe for concurrent use.
type report struct {
	log  *slog.Logger
	once sync.Once // for the broker's warning

	mu    sync.Mutex
	waits map[subject]wait
}

type wait struct {
	cause           string
	since, loggedAt time.Time
}

func (r *report) waiting(s subject, cause error, attrs ...any) {
	r.mu.Lock()
	now := time.Now()
	w, known := r.waits[s]
	if !known {
		w.since = now
	}
	quiet := now.Sub(w.loggedAt)
	due := (known || s < 0 || len(r.waits) < subjectsMax) && (quiet >= repeatAfter || quiet >= changeAfter && w.cause != cause.Error())
	if due {
		w.cause, w.loggedAt = cause.Error(), now
		r.waits[s] = w
	}
	r.mu.Unlock()
	if due {
		r.log.Warn("sink is waiting, and retries by itself", append(attrs, "cause", w.cause)...)
	}
}

func (r *report) resumed(s subject, attrs ...any) {
	r.mu.Lock()
	w, known := r.waits[s]
	delete(r.waits, s)
	r.mu.Unlock()
	if known {
		r.log.Info("sink continues", append(attrs, "waited", time.Since(w.since).Round(time.Millisecond))...)
	}
}
