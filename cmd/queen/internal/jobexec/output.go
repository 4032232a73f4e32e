package jobexec

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"queenmq/cmd/queen/internal/terminal"
)

const (
	// lineBytesMax is the length at which an unfinished line is passed on.
	lineBytesMax = 64 << 10
	// tailBytes is how much of stderr becomes a job's error text.
	tailBytes = 2 << 10
	// pieceBytesMax limits one write, so that a slow reader's progress shows. A full pipe takes more
	// data only when a page of this size has been read.
	pieceBytesMax = 4 << 10
)

// output is the worker's stdout or stderr, which concurrent programs share.
type output struct {
	name     string
	w        io.Writer
	terminal bool
	file     bool          // w is a regular file, so no reader can hold it up
	timeout  time.Duration // of one write to w
	stop     func(error)   // is called when nobody reads w any more
	slot     chan struct{} // holds a value while one text is written to w

	// blocked ends, for good, when a write has exceeded the timeout.
	blocked    context.Context
	setBlocked context.CancelCauseFunc

	mu     sync.Mutex                    // guards stalls
	stalls map[*time.Timer]time.Duration // the timers that each finished write restarts
}

func newOutput(name string, w io.Writer, timeout time.Duration, stop func(error)) *output {
	o := &output{name: name, w: w, terminal: terminal.Is(w), timeout: timeout, stop: stop, slot: make(chan struct{}, 1)}
	o.file, o.stalls = isRegularFile(w), map[*time.Timer]time.Duration{}
	o.blocked, o.setBlocked = context.WithCancelCause(context.Background())
	return o
}

func isRegularFile(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular()
}

// afterStall calls f in its own goroutine when the output has taken nothing for d, from now on.
func (o *output) afterStall(d time.Duration, f func()) (stop func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	timer := time.AfterFunc(d, f)
	o.stalls[timer] = d
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		timer.Stop()
		delete(o.stalls, timer)
	}
}

func (o *output) restartStalls() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for timer, d := range o.stalls {
		timer.Reset(d)
	}
}

// write returns an error if it stops waiting, because the output is blocked or ctx has ended. It
// ignores the errors of w, because a job has not failed if its log cannot be written. On a terminal
// it escapes control characters, since programs often print their payloads.
func (o *output) write(ctx context.Context, b []byte) error {
	text := string(b) // a copy, because the write may outlive this call
	if o.terminal {
		columns := strings.Split(text, "\t")
		for i := range columns {
			columns[i] = terminal.EscapeLines(columns[i])
		}
		text = strings.Join(columns, "\t")
	}
	slot, written := o.slot, make(chan struct{})
	for {
		select {
		case slot <- struct{}{}:
			slot = nil
			go func() {
				o.writeOrStop(text)
				<-o.slot
				close(written)
			}()
		case <-written:
			return nil
		case <-o.blocked.Done():
			return context.Cause(o.blocked)
		case <-ctx.Done():
			return fmt.Errorf("the worker's %s did not take the program's output", o.name)
		}
	}
}

// writeOrStop writes to w, which cannot be interrupted. It stops the worker if nobody reads w.
func (o *output) writeOrStop(text string) {
	stopWatchdog := o.afterStall(o.timeout, func() {
		err := fmt.Errorf("a write to the worker's %s has blocked for %s; read it, redirect it to a file, or raise --output-timeout", o.name, o.timeout)
		o.stop(fmt.Errorf("%w: %w", ErrOutputClosed, err))
		o.setBlocked(err)
	})
	defer stopWatchdog()
	for text != "" {
		piece := o.nextPiece(text)
		_, err := io.WriteString(o.w, piece)
		o.restartStalls()
		if errors.Is(err, syscall.EPIPE) {
			o.stop(fmt.Errorf("%w: %w", ErrOutputClosed, err))
		}
		if err != nil {
			return
		}
		text = text[len(piece):]
	}
}

// nextPiece returns the start of text for one write. It avoids cutting a line, because stdout,
// stderr and other processes may share the destination.
func (o *output) nextPiece(text string) string {
	if o.file || len(text) <= pieceBytesMax {
		return text
	}
	piece := text[:pieceBytesMax]
	if end := strings.LastIndexByte(piece, '\n'); end >= 0 {
		return piece[:end+1]
	}
	return piece
}

// timeoutWriter writes to an output, and gives up when the output is blocked.
type timeoutWriter struct{ out *output }

func (w timeoutWriter) Write(b []byte) (int, error) {
	if err := w.out.write(context.Background(), b); err != nil {
		return 0, err
	}
	return len(b), nil
}

// lineWriter passes on whole lines, so that those of concurrent programs do not mix.
type lineWriter struct {
	pass    func(lines []byte)
	partial []byte
}

func (w *lineWriter) Write(b []byte) (int, error) {
	end := bytes.LastIndexByte(b, '\n') + 1
	w.partial = append(w.partial, b[:end]...)
	if end > 0 {
		w.flush()
	}
	w.partial = append(w.partial, b[end:]...)
	if len(w.partial) >= lineBytesMax {
		w.flush()
	}
	return len(b), nil
}

func (w *lineWriter) flush() {
	if len(w.partial) > 0 {
		w.pass(w.partial)
		w.partial = w.partial[:0]
	}
}

// tail keeps the last bytes that were written to it.
type tail struct{ bytes []byte }

func (t *tail) Write(b []byte) (int, error) {
	t.bytes = append(t.bytes, b...)
	t.bytes = append(t.bytes[:0], t.bytes[max(0, len(t.bytes)-tailBytes):]...)
	return len(b), nil
}

// explain appends the text, if there is any, to err.
func (t *tail) explain(err error) error {
	if text := strings.TrimSpace(strings.ToValidUTF8(string(t.bytes), "\ufffd")); text != "" {
		return fmt.Errorf("%w: %s", err, text)
	}
	return err
}

// limitedBuffer keeps up to resultBytesMax bytes, and discards any more.
type limitedBuffer struct {
	bytes    []byte
	exceeded bool
}

func (l *limitedBuffer) Write(b []byte) (int, error) {
	l.exceeded = l.exceeded || len(l.bytes)+len(b) > resultBytesMax
	if !l.exceeded {
		l.bytes = append(l.bytes, b...)
	}
	return len(b), nil
}
