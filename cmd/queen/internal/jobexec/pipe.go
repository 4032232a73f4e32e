package jobexec

import (
	"io"
	"os"
	"syscall"
	"time"
)

// pipeBytesMax is the largest buffer that Linux gives a pipe by default.
const pipeBytesMax = 1 << 20

// pipe copies a program's stdout or stderr to a writer. Package exec could do that, but its
// WaitDelay discards what is still in the pipe, even if only the writer was slow.
type pipe struct {
	read, write *os.File
	complete    chan bool // receives whether the copy reached the end of the output
}

// newPipe starts the copy. The caller must call finish.
func newPipe(to io.Writer) (*pipe, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	p := &pipe{read: read, write: write, complete: make(chan bool)}
	go func() {
		_, err := io.Copy(to, read)
		p.complete <- err == nil || p.drain(to)
	}()
	return p, nil
}

// drain copies what is in the pipe without waiting for more, and reports whether the output has ended.
func (p *pipe) drain(to io.Writer) (ended bool) {
	raw, err := p.read.SyscallConn()
	if err != nil {
		return false
	}
	rest, size := make([]byte, pipeBytesMax+1), 0
	_ = raw.Control(func(fd uintptr) { // fails only for a closed file
		for size < len(rest) {
			n, err := syscall.Read(int(fd), rest[size:]) // os.Pipe has made it non-blocking
			ended = n == 0
			if ended || err != nil {
				return
			}
			size += n
		}
	})
	_, _ = to.Write(rest[:size])
	return ended
}

// finish waits for the copy once the program has ended. It reports false if another process still
// holds the pipe open at the deadline.
func (p *pipe) finish(deadline time.Time) bool {
	defer p.read.Close()
	_ = p.write.Close()
	_ = p.read.SetReadDeadline(deadline)
	return <-p.complete
}
