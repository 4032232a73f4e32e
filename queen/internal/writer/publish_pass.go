package writer

// AcquireSlot waits until an isolated queue may read a batch. Slots are granted in order, so the
// queues alternate. The wait needs no context, because the holders return when theirs ends.
func (p *Publisher) AcquireSlot() { p.slots <- struct{}{} }

// ReleaseSlot ends the batch of an isolated queue.
func (p *Publisher) ReleaseSlot() { <-p.slots }

// PublishPass goes once through the rows of an isolated queue. If a partition fails, the pass continues
// for the other partitions, and holds back all later rows of the failed one to keep their order.
// The zero value is ready to use.
type PublishPass struct {
	Batches int   // that had rows to publish
	Err     error // the last failure

	held map[int64]bool // by partition id
}

// Holds reports whether a partition has failed in this pass.
func (p *PublishPass) Holds(partition int64) bool { return p.held[partition] }

// PublishBatch publishes the next batch of a pass through store, which calls [Publish]. It tries all
// shares together, and then each failed share alone. If that fails too, it holds the partition back
// and calls failed. It stops and returns false as soon as failed does.
func PublishBatch[S embedsShare](p *PublishPass, batch []S, store func(shares []S, wait bool), failed func(S) (goOn bool)) bool {
	var shares []S
	for _, s := range batch {
		if !p.held[s.share().Partition.ID] {
			shares = append(shares, s)
		}
	}
	if len(shares) == 0 {
		return true
	}
	p.Batches++
	store(shares, false)
	for _, s := range shares {
		if s.share().Err != nil {
			store([]S{s}, len(p.held) == 0) // waits must not add up
		}
		if s.share().Err == nil {
			continue
		}
		if p.held == nil {
			p.held = map[int64]bool{}
		}
		p.Err, p.held[s.share().Partition.ID] = s.share().Err, true
		goOn := failed(s)
		if !goOn {
			return false
		}
	}
	return true
}
