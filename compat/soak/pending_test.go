//go:build soak

package soak

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"time"
)

// message is the payload of every message.
type message struct {
	N int64 `json:"n"` // unique in the run
	// Void marks a message that no consumer may get: it is aborted, rolled back or cancelled.
	Void bool   `json:"void,omitempty"`
	Pad  string `json:"pad"`
}

func (m message) bytes() []byte {
	b, _ := json.Marshal(m) // these field types cannot fail
	return b
}

func (m message) id() string { return fmt.Sprint("id-", m.N) }

// padding returns random text, which S2 cannot compress.
func padding(size int) string {
	var b strings.Builder
	for b.Len() < size {
		b.WriteString(rand.Text())
	}
	return b.String()[:size]
}

// pending holds the messages that one group has yet to consume. A consumed message is forgotten, so
// memory depends on the lag and not on the length of the run.
type pending struct {
	group string

	mu     sync.Mutex
	sentAt map[int64]time.Time // guarded by mu
}

// expect must be called before the message is sent, because its consumer may be faster than the
// response.
func (p *pending) expect(m message) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sentAt[m.N] = time.Now()
}

// consumed records a delivery. Delivery is at least once, so the message may be gone already.
func (p *pending) consumed(m message) error {
	if m.Void {
		return fmt.Errorf("%s got message %d, which was aborted, rolled back or cancelled", p.group, m.N)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.sentAt, m.N)
	return nil
}

func (p *pending) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.sentAt)
}

// dropOverdue forgets the messages that were sent more than age ago, and reports them as lost.
func (p *pending) dropOverdue(age time.Duration) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var lost []int64
	for n, at := range p.sentAt {
		if time.Since(at) >= age {
			lost = append(lost, n)
			delete(p.sentAt, n)
		}
	}
	if len(lost) > 0 {
		return fmt.Errorf("%s never got %d messages, such as message %d", p.group, len(lost), lost[0])
	}
	return nil
}
