package chaos

import (
	"encoding/json"
	"io"
	"slices"
	"sync"
	"time"
)

// Outcome is the result of a write as its client saw it.
type Outcome string

// The outcomes of a write. Failed means that the message was certainly not stored. Unknown means
// that it may have been.
const (
	Stored    Outcome = "stored"
	Duplicate Outcome = "duplicate"
	Failed    Outcome = "failed"
	Unknown   Outcome = "unknown"
)

// Write is one attempt to store one message. A retry is another Write with the same ID. The Writes
// of one request are recorded in request order and share a Start.
type Write struct {
	Client    string        `json:"client"`
	Partition string        `json:"partition"`
	ID        string        `json:"id"`  // unique within the partition; also the payload
	Seq       int64         `json:"seq"` // position in the client's send order; -1 if no order is guaranteed
	Start     time.Duration `json:"start"`
	End       time.Duration `json:"end"`
	Outcome   Outcome       `json:"outcome"`
	Offset    int64         `json:"offset"`            // set for Stored and Duplicate
	Message   string        `json:"message,omitempty"` // message id from an HTTP response; empty for Kafka
	Detail    string        `json:"detail,omitempty"`
}

// End is one observation of a partition's log end offset.
type End struct {
	Client    string        `json:"client"`
	Partition string        `json:"partition"`
	Start     time.Duration `json:"start"`
	End       time.Duration `json:"end"`
	Offset    int64         `json:"offset"`
}

// Entry is one message as it was read.
type Entry struct {
	Offset int64  `json:"offset"`
	ID     string `json:"id"`
	Client string `json:"client"` // the client that produced it
	Seq    int64  `json:"seq"`
}

// History is everything clients saw in one run.
type History struct {
	mu     sync.Mutex
	began  time.Time
	Writes []Write
	Ends   []End
	// lagging holds the periods in which a broker may still read from a former primary.
	lagging []period
	// Reads holds the messages that each tailing reader received, by reader and partition.
	Reads map[string]map[string][]Entry
}

// NewHistory returns an empty history whose clock starts now.
func NewHistory() *History {
	return &History{began: time.Now(), Reads: make(map[string]map[string][]Entry)}
}

// Now is the time since the run began, by the monotonic clock.
func (h *History) Now() time.Duration { return time.Since(h.began) }

// Write records an attempt.
func (h *History) Write(w Write) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Writes = append(h.Writes, w)
}

// End records an observed log end offset.
func (h *History) End(e End) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.Ends = append(h.Ends, e)
}

type period struct{ from, to time.Duration }

// AllowLag lets the end offsets that were read between two times be older than acknowledged writes.
func (h *History) AllowLag(from, to time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lagging = append(h.lagging, period{from.Sub(h.began), to.Sub(h.began)})
}

// mayLag reports whether a lookup began in such a period.
func (h *History) mayLag(e End) bool {
	return slices.ContainsFunc(h.lagging, func(p period) bool { return p.from <= e.Start && e.Start <= p.to })
}

// Read records a message that a tailing reader received.
func (h *History) Read(reader, partition string, e Entry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.Reads[reader] == nil {
		h.Reads[reader] = make(map[string][]Entry)
	}
	h.Reads[reader][partition] = append(h.Reads[reader][partition], e)
}

// Counts returns the number of writes with each outcome.
func (h *History) Counts() map[Outcome]int {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := make(map[Outcome]int)
	for _, w := range h.Writes {
		n[w.Outcome]++
	}
	return n
}

// WriteTo writes the history as one JSON object per line: the writes, then the end offsets, then
// the reads. Writes and end offsets are in completion order.
func (h *History) WriteTo(w io.Writer) (int64, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := &counted{w: w}
	enc := json.NewEncoder(out)
	for _, x := range h.Writes {
		if err := enc.Encode(struct {
			Kind string `json:"kind"`
			Write
		}{"write", x}); err != nil {
			return out.n, err
		}
	}
	for _, x := range h.Ends {
		if err := enc.Encode(struct {
			Kind string `json:"kind"`
			End
		}{"end", x}); err != nil {
			return out.n, err
		}
	}
	for reader, ps := range h.Reads {
		for p, es := range ps {
			for _, e := range es {
				if err := enc.Encode(struct {
					Kind      string `json:"kind"`
					Reader    string `json:"reader"`
					Partition string `json:"partition"`
					Entry
				}{"read", reader, p, e}); err != nil {
					return out.n, err
				}
			}
		}
	}
	return out.n, nil
}

// counted counts the bytes written to w.
type counted struct {
	w io.Writer
	n int64
}

func (c *counted) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}
