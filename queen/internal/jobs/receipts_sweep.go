package jobs

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"queenmq/store"
)

const (
	// sweepEvery is also the least time that a worker has for its ack.
	sweepEvery = time.Second

	pageRows     = 10_000  // receipts per read
	waitingMax   = 200_000 // no page is read while the sweep remembers this many receipts
	settleRows   = 2000    // receipts per commit
	completeRows = 200     // jobs per commit, which holds the lock of their group in the partition
)

// key identifies a receipt.
type key struct {
	store.ShareKey
	offset     int64
	generation int32
}

// sweep finishes the jobs that have a receipt.
type sweep struct {
	*Receipts
	epoch   int32 // of after
	after   store.ReceiptCursor
	full    rescan
	waiting map[key]struct{} // read in an earlier round, and not settled
}

func (s *sweep) round(ctx context.Context) error {
	active := s.cfg.Active()
	if epoch := s.cfg.DB.Incarnation().Epoch; !active || s.waiting == nil || epoch != s.epoch {
		*s = sweep{Receipts: s.Receipts, epoch: epoch, waiting: map[key]struct{}{}}
	}
	if !active {
		return nil
	}
	err := s.settle(ctx)
	err = cmp.Or(err, s.read(ctx))
	if len(s.waiting) > 0 { // before the next round finishes their jobs
		err = cmp.Or(err, s.nameResults(ctx))
	}
	return err
}

// read adds the receipts that have committed since the last round to waiting.
func (s *sweep) read(ctx context.Context) error {
	for len(s.waiting) < waitingMax {
		from, began, full := s.after, time.Now(), s.full.due()
		if full {
			from = store.ReceiptCursor{}
		}
		p, err := call(ctx, s.Receipts, func(ctx context.Context) (store.ReceiptPage, error) {
			return s.cfg.DB.NewReceipts(ctx, from, pageRows)
		})
		if full {
			s.full.ran(began)
		}
		if err != nil {
			return err
		}
		for i, offset := range p.Offsets {
			s.waiting[key{store.ShareKey{Partition: p.Partitions[i], Group: p.Groups[i]}, offset, p.Generations[i]}] = struct{}{}
		}
		s.after = p.ReceiptCursor
		if !p.More || p.From == from.From { // restored rows may have transaction ids that lie ahead
			break
		}
	}
	return nil
}

// settle marks the waiting receipts whose jobs have finished, and finishes the other jobs. Their receipts wait for another round.
func (s *sweep) settle(ctx context.Context) (failed error) {
	keys := slices.SortedFunc(maps.Keys(s.waiting), func(a, b key) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Group, b.Group), cmp.Compare(a.offset, b.offset))
	})
	unfinished := map[store.ShareKey][]int64{}
	for chunk := range slices.Chunk(keys, settleRows) {
		var c store.ReceiptKeys
		for _, k := range chunk {
			c.Partitions, c.Groups = append(c.Partitions, k.Partition), append(c.Groups, k.Group)
			c.Offsets, c.Generations = append(c.Offsets, k.offset), append(c.Generations, k.generation)
		}
		positions, err := call(ctx, s.Receipts, func(ctx context.Context) ([]int, error) {
			return s.cfg.DB.SettleReceipts(ctx, c)
		})
		if err != nil {
			return err
		}
		for _, k := range chunk {
			delete(s.waiting, k)
		}
		for _, n := range positions {
			k := chunk[n-1]
			s.waiting[k] = struct{}{}
			unfinished[k.ShareKey] = append(unfinished[k.ShareKey], k.offset)
		}
	}
	// The groups take turns, so that one whose workers never acknowledge delays no other by more than a round.
	for began := time.Now(); len(unfinished) > 0 && ctx.Err() == nil; {
		for k, offsets := range unfinished {
			n := min(len(offsets), completeRows)
			err := s.complete(ctx, k, offsets[:n])
			failed, unfinished[k] = cmp.Or(failed, err), offsets[n:]
			if err != nil || n == len(offsets) {
				delete(unfinished, k)
			}
		}
		if time.Since(began) > sweepEvery {
			break
		}
	}
	return failed
}

// complete finishes jobs at ascending offsets.
func (s *sweep) complete(ctx context.Context, k store.ShareKey, offsets []int64) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.CallTimeout)
	defer cancel()
	ids, err := s.cfg.Jobs.IDsAt(ctx, k, offsets)
	if err != nil {
		return err
	}
	finished, err := s.cfg.DB.CompleteByReceipts(ctx, k, offsets, ids)
	if err != nil || finished > 0 { // an error may hide a commit
		err = cmp.Or(err, s.cfg.Jobs.NotifyChanged(ctx, k))
	}
	s.completed.Add(float64(finished))
	return err
}
