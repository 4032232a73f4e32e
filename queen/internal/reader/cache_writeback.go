package reader

import "time"

// The kernel may write all of the disk tier's dirty pages at once, and a PostgreSQL on the same disk then
// cannot commit for a second. So the tier writes them steadily. That takes at most half of the disk's time,
// and a slower disk leaves the rest to the kernel.
const (
	writebackBytes   = 4 << 20
	writebackBacklog = 16
)

// dirtyRange is writebackBytes of a file.
type dirtyRange struct {
	file *spillFile
	at   int64
}

// queueWriteback queues the ranges that a write has completed.
func (s *disk) queueWriteback(file *spillFile, from, to int64) {
	for at := from - from%writebackBytes; at+writebackBytes <= to; at += writebackBytes {
		select {
		case s.dirty <- dirtyRange{file, at}:
		default:
		}
	}
}

func (s *disk) runWriteback(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		case r := <-s.dirty:
			began := time.Now()
			r.write()
			time.Sleep(min(time.Since(began), time.Second))
		}
	}
}
