package objects

import (
	"context"
	"errors"
	"os"
	"time"
)

// blockBytes aligns each append, so that a torn write cannot damage an earlier append.
const blockBytes = 4096

// Pieces below directBytesMin are gathered in a buffer, to save system calls.
const (
	directBytesMin = 8 << 10
	gatherBytesMax = 256 << 10
)

// closeTimeout keeps a hung mount from blocking shutdown. The appended bytes are durable already.
const closeTimeout = 5 * time.Second

// appendFile implements File.
type appendFile struct {
	f        *os.File
	end      int64 // of the last successful append
	gathered []byte
	// err is permanent. After a failed sync the kernel may drop the dirty pages, and the
	// next sync would succeed.
	err error
}

func (a *appendFile) Append(data ...[]byte) (int64, error) {
	start := (a.end + blockBytes - 1) / blockBytes * blockBytes
	at := start
	write := func(b []byte) {
		if a.err == nil {
			_, a.err = a.f.WriteAt(b, at)
			at += int64(len(b))
		}
	}
	for i, piece := range data {
		large := len(piece) >= directBytesMin
		if !large {
			a.gathered = append(a.gathered, piece...)
		}
		if large || len(a.gathered) >= gatherBytesMax || i == len(data)-1 {
			write(a.gathered)
			a.gathered = a.gathered[:0]
		}
		if large {
			write(piece)
		}
	}
	if a.err == nil {
		a.err = syncData(a.f)
	}
	if a.err != nil {
		return 0, a.err
	}
	a.end = at
	return start, nil
}

// Close truncates at a block boundary, so that no acknowledged block is written again.
func (a *appendFile) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout) //nolint:forbidigo // File.Close has no context
	defer cancel()
	return interruptibly(ctx, a.f.Name(), func() error {
		return errors.Join(a.f.Truncate((a.end+blockBytes-1)/blockBytes*blockBytes), a.f.Close())
	})
}
