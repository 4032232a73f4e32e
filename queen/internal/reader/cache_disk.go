package reader

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"queenmq/queen/internal/segment"
	"queenmq/store"
)

// disk is the second cache tier. It keeps segments evicted from memory in files, for
// lagging consumers. A read from the page cache is several times cheaper than a query and
// does not compete with writes for PostgreSQL.
//
// Evicted segments pass through a bounded queue to Run, which appends them to the newest
// file and drops the oldest file when space runs out. Files are unlinked once open, so a
// crash leaves nothing behind and no process reads stale data.
//
// A partition's run may have gaps. Segments are skipped if they are small, the queue is
// full or the write fails.
type disk struct {
	dir      string // empty disables the tier
	bytesMax int64  // limit on the total size of the files
	fileMax  int64  // limit on the size of one file
	bytesMin int64  // smaller segments are skipped
	// freeMin is the free space of the disk below which no files are kept.
	freeMin atomic.Uint64
	log     *slog.Logger
	queue   chan pendingSegment
	dirty   chan dirtyRange
	queued  atomic.Int64 // bytes in queue
	buf     []byte       // write buffer, owned by Run
	// generation counts invalidations. A segment queued in an earlier generation is discarded.
	generation atomic.Int64

	mu    sync.RWMutex
	runs  map[int64][]diskEntry // by partition, ascending
	files []*spillFile          // oldest first; the last one is written to
	bytes int64                 // total size of the files
}

// Size limits of the disk tier.
const (
	spillQueueBytesMax = 4 << 20
	// spillBytesMin is the smallest segment that justifies an 80-byte index entry.
	spillBytesMin = 16 << 10
	spillFileMax  = 64 << 20
)

// pendingSegment is a segment queued for writing.
type pendingSegment struct {
	partition  int64
	dbEpoch    int32
	segment    *segment.Segment
	generation int64
}

// diskEntry locates a segment in a file.
type diskEntry struct {
	base, end    int64
	createdAt    int64 // µs
	at           int64
	file         *spillFile
	header, data int32 // lengths; the data follows the header
	epoch        int32
	dbEpoch      int32
}

// spillFile is one cache file. Readers hold mu so that it is not closed during a read.
type spillFile struct {
	mu         sync.RWMutex
	f          *os.File // nil: dropped
	size       int64
	partitions map[int64]struct{}
}

// NewDiskCache returns a disk tier that keeps up to bytesMax bytes in dir. An empty dir
// disables it.
func NewDiskCache(dir string, bytesMax int64, log *slog.Logger) *disk {
	s := &disk{
		dir: dir, bytesMax: bytesMax, fileMax: min(spillFileMax, max(1, bytesMax/4)), bytesMin: spillBytesMin, log: log,
		queue: make(chan pendingSegment, 1024), dirty: make(chan dirtyRange, writebackBacklog), runs: make(map[int64][]diskEntry),
	}
	s.freeMin.Store(spillFreeMin)
	return s
}

// offer queues an evicted segment, or skips it rather than block. The caller holds the
// partition's shard lock, which orders offers and invalidations.
func (s *disk) offer(partition int64, dbEpoch int32, seg *segment.Segment) {
	n := int64(len(seg.Data))
	if s.dir == "" || seg.OnDisk || n < s.bytesMin || n > s.fileMax || s.queued.Load()+n > spillQueueBytesMax {
		return
	}
	s.queued.Add(n)
	select {
	case s.queue <- pendingSegment{partition: partition, dbEpoch: dbEpoch, segment: seg, generation: s.generation.Load()}:
	default:
		s.queued.Add(-n)
	}
}

// Run writes queued segments until done is closed, then drops all files.
func (s *disk) Run(done <-chan struct{}) {
	defer s.dropAll()
	var writeback sync.WaitGroup
	defer writeback.Wait()
	writeback.Go(func() { s.runWriteback(done) })
	check := time.NewTicker(time.Second)
	defer check.Stop()
	for {
		select {
		case <-done:
			return
		case <-check.C:
			s.yieldSpace()
		case pending := <-s.queue:
			if err := s.write(pending); err != nil {
				// The disk is full or broken. Free the files and try again later.
				s.log.Warn("disk cache paused after a write error; check the directory's free space and permissions", "error", err)
				s.dropAll()
				select {
				case <-done:
					return
				case <-time.After(spillPause):
				}
			}
			s.queued.Add(-int64(len(pending.segment.Data)))
		}
	}
}

// spillPause is how long nothing is written after an error.
const spillPause = 30 * time.Second

// write appends a segment to the newest file. Only Run calls it.
func (s *disk) write(pending pendingSegment) error {
	diskFull := s.yieldSpace()
	if diskFull {
		return nil
	}
	seg := pending.segment
	if s.buf == nil {
		s.buf = make([]byte, 0, 5*spillWriteMin)
	}
	header := seg.Header().AppendTo(s.buf) // small batches are appended to the same buffer
	n := int64(len(header) + len(seg.Data))
	file, err := s.fileFor(n)
	if err != nil {
		return err
	}
	at := file.size
	if err := file.write(at, header, seg.Batches); err != nil {
		return err
	}
	s.queueWriteback(file, at, at+n)
	s.mu.Lock()
	defer s.mu.Unlock()
	file.size += n
	s.bytes += n
	run := s.runs[pending.partition]
	if pending.generation != s.generation.Load() || len(run) > 0 && seg.Base <= run[len(run)-1].end {
		return nil // invalidated or already cached
	}
	file.partitions[pending.partition] = struct{}{}
	s.runs[pending.partition] = append(run, diskEntry{
		base: seg.Base, end: seg.End, createdAt: seg.CreatedAt.UnixMicro(), at: at, file: file,
		header: int32(len(header)), data: int32(len(seg.Data)), epoch: seg.Epoch, dbEpoch: pending.dbEpoch,
	})
	return nil
}

// spillWriteMin is the smallest batch written directly. Smaller batches are buffered.
const spillWriteMin = 32 << 10

func (file *spillFile) write(at int64, header []byte, batches []segment.Batch) error {
	buf := header
	flush := func(b []byte) error {
		n, err := file.f.WriteAt(b, at)
		at += int64(n)
		return err
	}
	for i := range batches {
		b := batches[i].Data
		if len(b) < spillWriteMin && len(buf) < 4*spillWriteMin {
			buf = append(buf, b...)
			continue
		}
		if err := flush(buf); err != nil {
			return err
		}
		buf = buf[:0]
		if len(b) < spillWriteMin {
			buf = append(buf, b...)
		} else if err := flush(b); err != nil {
			return err
		}
	}
	return flush(buf)
}

// fileFor returns a file with space for n bytes, dropping the oldest files if necessary.
func (s *disk) fileFor(n int64) (*spillFile, error) {
	if k := len(s.files); k > 0 && s.files[k-1].size+n <= s.fileMax {
		return s.files[k-1], nil
	}
	for len(s.files) > 0 && s.bytes+s.fileMax > s.bytesMax {
		s.dropOldest()
	}
	f, err := os.CreateTemp(s.dir, "tail-*")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	file := &spillFile{f: f, partitions: make(map[int64]struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files = append(s.files, file)
	return file, nil
}

func (s *disk) dropOldest() {
	s.mu.Lock()
	file := s.files[0]
	s.files = slices.Delete(s.files, 0, 1)
	s.bytes -= file.size
	for p := range file.partitions {
		run := slices.DeleteFunc(s.runs[p], func(e diskEntry) bool { return e.file == file })
		if len(run) == 0 {
			delete(s.runs, p)
		} else {
			s.runs[p] = run
		}
	}
	s.mu.Unlock()
	file.mu.Lock() // wait for reads in flight
	defer file.mu.Unlock()
	_ = file.f.Close()
	file.f = nil
}

func (s *disk) dropAll() {
	for len(s.files) > 0 {
		s.dropOldest()
	}
}

// invalidate drops a partition's segments. Hold its shard lock to exclude concurrent
// offers.
func (s *disk) invalidate(partition int64) {
	s.generation.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.runs, partition)
}

// invalidateBelow drops the partition's segments that begin below start, and all queued
// segments.
func (s *disk) invalidateBelow(partition, start int64) {
	s.generation.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	run := s.runs[partition]
	n := sort.Search(len(run), func(i int) bool { return run[i].base >= start })
	if n == len(run) {
		delete(s.runs, partition)
		return
	}
	clear(run[:n])
	s.runs[partition] = run[n:]
}

// invalidateAll clears the index. The files are dropped later by normal rotation.
func (s *disk) invalidateAll() {
	s.generation.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.runs)
}

// Segments reads consecutive segments, starting with the segment that holds offset, up to
// maxBytes. It returns at least one on a hit and none on a miss. rows are their buffers,
// which the caller may pass to store.Recycle.
func (s *disk) Segments(partition int64, dbEpoch int32, offset int64, maxBytes int) (segs []*segment.Segment, rows [][]byte, err error) {
	for _, e := range s.find(partition, dbEpoch, offset, maxBytes) {
		seg, row, err := e.read()
		if err != nil {
			s.invalidate(partition)
			return segs, rows, fmt.Errorf("read disk cache: %w", err)
		}
		if seg == nil { // dropped meanwhile
			break
		}
		segs, rows = append(segs, seg), append(rows, row)
	}
	return segs, rows, nil
}

// find returns the index entries for Segments.
func (s *disk) find(partition int64, dbEpoch int32, offset int64, maxBytes int) []diskEntry {
	s.mu.RLock()
	defer s.mu.RUnlock()
	run := s.runs[partition]
	i := sort.Search(len(run), func(i int) bool { return run[i].end >= offset })
	if i == len(run) || run[i].base > offset {
		return nil
	}
	n, j := int64(0), i
	for ; j < len(run) && run[j].dbEpoch == dbEpoch && (j == i || run[j].base == run[j-1].end+1); j++ {
		n += int64(run[j].data)
		if n > int64(maxBytes) && j > i {
			break
		}
	}
	return slices.Clone(run[i:j])
}

// read loads the segment. It returns nil if the file has been dropped.
func (e *diskEntry) read() (*segment.Segment, []byte, error) {
	e.file.mu.RLock()
	defer e.file.mu.RUnlock()
	if e.file.f == nil {
		return nil, nil, nil
	}
	row := store.Borrow(int(e.header + e.data))[:e.header+e.data]
	if _, err := e.file.f.ReadAt(row, e.at); err != nil {
		return nil, nil, err
	}
	seg, err := segment.Load(e.base, e.end, e.epoch, time.UnixMicro(e.createdAt), row[:e.header:e.header], row[e.header:])
	return seg, row, err
}

// spillFreeMin is the free space below which the disk tier gives its files up. PostgreSQL may be
// on the same disk, and the embedded server refuses writes at up to half of this.
const spillFreeMin = 512 << 20

// yieldSpace drops all files if the disk is nearly full, and reports whether it is. Only Run calls it.
func (s *disk) yieldSpace() bool {
	var fs syscall.Statfs_t
	low := syscall.Statfs(s.dir, &fs) == nil && fs.Blocks > 0 && fs.Bavail*uint64(fs.Bsize) < s.freeMin.Load()
	if low {
		s.dropAll()
	}
	return low
}
