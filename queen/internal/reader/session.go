package reader

import (
	"context"
	"time"

	"queenmq/queen/queentype"
)

// A session lasts for Config.WatchFor divided by this, by default a second. Its owner then reads all partitions
// again, which keeps them polled and checks permissions. An abandoned session frees its waiter slots.
const sessionsPerWatch = 10

// session is the state of a queentype.ReadSession: a waiter that stays registered between reads.
type session struct {
	waiter *Waiter
	expiry *time.Timer
	epoch  int32
	refs   map[int64]queentype.PartitionRef // by partition id
}

// Changed returns the partitions that have changed since the last call, unless the session has ended.
func (s *session) Changed() (refs []queentype.PartitionRef, ended bool) {
	ids, closed := s.waiter.Changed()
	for _, id := range ids {
		refs = append(refs, s.refs[id])
	}
	return refs, closed
}

// Close ends the session.
func (s *session) Close() {
	s.expiry.Stop()
	s.waiter.Close()
}

// joinSession adds the items to the request's session before they are read. A first read that finds no
// waiter slots goes on without a session.
func (rd *Reader) joinSession(ctx context.Context, r *request, items []readState) error {
	if err := rd.catalog.SyncDeletions(ctx); err != nil { // also for the partitions that are no items
		return err
	}
	epoch := rd.db.Incarnation().Epoch
	s, continued := r.Session.State.(*session)
	if !continued {
		s = &session{waiter: rd.waiters.New(), epoch: epoch, refs: make(map[int64]queentype.PartitionRef, len(items))}
		s.expiry = time.AfterFunc(rd.cfg.WatchFor/sessionsPerWatch, s.waiter.Expire)
		r.Session.State = s
	}
	var added []int64
	for i := range items {
		if it := &items[i]; it.p != nil && s.refs[it.p.ID] != it.item.Partition {
			s.refs[it.p.ID], added = it.item.Partition, append(added, it.p.ID)
		}
	}
	if s.epoch == epoch && s.waiter.Add(added) == nil {
		r.waiter, r.partial = s.waiter, len(items) < len(s.refs)
		return nil
	}
	s.Close()
	if continued {
		return queentype.ErrReadAgain
	}
	return nil
}
