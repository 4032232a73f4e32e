package diskguard

const (
	walFileBytes = 16 << 20
	walBytesMin  = 2 * walFileBytes // enough to write one file while the other is recycled
	slackBytes   = 2 << 20          // for a checkpoint's small files, and for acks
	creditMin    = 2 << 20          // fits the largest batch of a topic with default limits
	ampleBytes   = 2 << 30          // more than can be written between two polls
)

// sample is one measurement of the disk and the WAL.
type sample struct {
	Disk
	ballast  int64 // size of the ballast file
	walBytes int64 // size of the WAL files
	walAhead int64 // their unwritten part
	position int64 // of the next WAL record
	redo     int64 // position of the last checkpoint
}

// usable is the space that counts toward the reserve.
func (s sample) usable() int64 { return s.Free + s.ballast + min(s.walBytes, walBytesMin) }

// headroom is the space above the reserve.
func (s sample) headroom() int64 { return s.usable() - s.Reserve() }

// walHeadroom is how much WAL can be written without a checkpoint.
func (s sample) walHeadroom() int64 {
	return s.walAhead + max(s.Free-slackBytes, 0)/walFileBytes*walFileBytes
}

// needed is the free space without which the server may crash soon.
func (s sample) needed() int64 {
	if s.walAhead < walFileBytes/2 {
		return slackBytes + walFileBytes
	}
	return 4 * slackBytes // concurrent writes can overshoot the limit
}

// checkpointDue reports whether a checkpoint would recycle WAL files that are needed soon.
func (s sample) checkpointDue() bool {
	return s.redo/walFileBytes < s.position/walFileBytes && s.position-s.redo > (max(s.headroom(), 0)+s.walAhead)/4
}

// vacancy is the free space inside the tables at a WAL position.
type vacancy struct{ bytes, position int64 }

// policy decides whether writes are admitted.
//
// Deleted rows rarely shrink a file, so without headroom it admits writes against the vacancy.
// That may be in other tables than the writes need. If the files grow regardless, the remaining
// vacancy is written off, and only further deletions admit writes again.
type policy struct {
	full       bool
	floor      int64 // the usable space at which the vacancy is written off; 0 if not yet chosen
	writtenOff int64
	revokeAt   int64 // the usable space that shows the growth to have been temporary, like a WAL file

	measured vacancy
	used     int64 // WAL written since that measurement while writes were admitted
	position int64 // of the last sample
}

// admit updates p.full, and returns how many bytes of WAL may be written. While p.full is set,
// that applies only to cleanup.
func (p *policy) admit(s sample, v vacancy) int64 {
	if v != p.measured {
		p.measured, p.position, p.used = v, v.position, 0
	}
	if !p.full {
		p.used += s.position - p.position
	}
	p.position = s.position
	available := s.headroom()
	if available > creditMin {
		p.floor, p.writtenOff = 0, 0
	} else if p.full || available <= 0 {
		available = p.reusable(s, v)
	}
	p.full = available <= 0
	if p.full {
		return s.walHeadroom() / 4
	}
	return min(max(available/2, creditMin), s.walHeadroom()/2)
}

// reusable returns how much of the vacancy may be used before the next measurement.
func (p *policy) reusable(s sample, v vacancy) int64 {
	p.writtenOff = min(p.writtenOff, v.bytes)
	if s.usable() >= p.revokeAt {
		p.writtenOff = 0
	}
	left := v.bytes - p.writtenOff - p.used
	spare := s.usable() - walBytesMin - 2*slackBytes
	if left < creditMin || spare <= 0 {
		return 0
	}
	if p.floor == 0 {
		p.floor = s.usable() - spare/4
	}
	if s.usable() <= p.floor {
		p.floor, p.writtenOff, p.revokeAt = 0, v.bytes, s.usable()+creditMin
		return 0
	}
	return min(left, s.usable()-p.floor)
}
