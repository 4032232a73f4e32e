package coordinator

import (
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"time"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/grouprecord"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// writesMax limits the slots that are written at once, to leave connections for producers.
const writesMax = 4

// The first and the longest pause after a failed write.
const (
	retryMin = 20 * time.Millisecond
	retryMax = time.Second
)

// checksums identifies the stored records of a group, by key, without keeping a second copy.
type checksums map[int64][sha256.Size]byte

func checksumsOf(records grouprecord.Set) checksums {
	sums := make(checksums, len(records))
	for key, value := range records {
		sums[key] = sha256.Sum256(value)
	}
	return sums
}

// AwaitStored waits until all earlier changes to a group are stored, and returns an error
// code. A response that reveals a change may be sent only if the code is zero. Otherwise the
// next coordinator could issue the same generation or partition again.
func (c *Coordinator) AwaitStored(ctx context.Context, name string, fence store.Fence) int16 {
	// Responses are delivered under the group's lock, before their change is marked.
	if e := c.lock(name, fence, false); e != nil {
		e.mu.Unlock()
	}
	code := c.awaitWriter(ctx, name, fence)
	if code == errcode.None {
		return code
	}
	if e := c.lockConsumer(name, fence); e != nil {
		defer e.mu.Unlock()
		e.consumer.ResponsesLost()
	}
	return code
}

func (c *Coordinator) awaitWriter(ctx context.Context, name string, fence store.Fence) int16 {
	c.mu.Lock()
	s := c.loaded(fence)
	if s == nil {
		c.mu.Unlock()
		return errcode.NotCoordinator
	}
	change, stored, progress := s.unstored[name], s.lastStored, s.progress
	c.mu.Unlock()
	for deadline := time.Now().Add(storeTimeout); stored < change; {
		select {
		case <-progress:
		case <-time.After(time.Until(deadline)):
			return errcode.CoordinatorNotAvailable
		case <-s.ctx.Done():
			return errcode.NotCoordinator
		case <-ctx.Done():
			return errcode.NotCoordinator
		}
		c.mu.Lock()
		stored, progress = s.lastStored, s.progress
		c.mu.Unlock()
	}
	return errcode.None
}

// markChanged schedules the write of a group. s is nil without a Store. The caller holds c.mu.
func (c *Coordinator) markChanged(s *slot, name string) {
	if s != nil {
		s.lastChange++
		s.unstored[name] = s.lastChange
		c.startWriter(s)
	}
}

// rewriteOtherEpochs stores all groups again after the database may have lost commits.
func (c *Coordinator) rewriteOtherEpochs(databaseEpoch int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.slots {
		if s.databaseEpoch != databaseEpoch {
			s.databaseEpoch = databaseEpoch
			s.rewrite = s.rewrite || s.writing || s.version != 0 // a slot at version 0 had nothing to lose
			c.startWriter(s)
		}
	}
}

// startWriter ensures that a slot with unstored changes has a writer. The caller holds c.mu.
func (c *Coordinator) startWriter(s *slot) {
	if !s.writing && s.needsWrite() && c.ctx.Err() == nil {
		s.writing = true
		c.background.Go(func() { c.runWriter(s) })
	}
}

func (s *slot) needsWrite() bool { return (s.rewrite || len(s.unstored) > 0) && s.ctx.Err() == nil }

// runWriter stores a slot's changes until none is left. Changes that arrive during one write
// share the next.
func (c *Coordinator) runWriter(s *slot) {
	for pause, more := retryMin, true; more; {
		err := c.write(s)
		switch {
		case err == nil:
			pause = retryMin
		case errors.Is(err, queentype.ErrNotCoordinator):
			s.close()
		default:
			c.cfg.Log.Debug("storing consumer groups failed; will retry", "slot", s.fence.Slot, "error", err)
			delay.Sleep(s.ctx, pause)
			pause = min(2*pause, retryMax)
		}
		c.mu.Lock()
		s.rewrite = s.rewrite || err != nil // the failed write may or may not have been applied
		more = s.needsWrite()
		s.writing = more
		c.mu.Unlock()
	}
}

// write stores the records that differ from the stored ones, and wakes the waiting requests.
func (c *Coordinator) write(s *slot) error {
	select {
	case c.writes <- struct{}{}:
		defer func() { <-c.writes }()
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
	c.mu.Lock()
	groups, through, rewrite := maps.Clone(s.unstored), s.lastChange, s.rewrite
	s.rewrite = false
	c.mu.Unlock()

	changes := store.SlotRecords{Fence: s.fence, Version: s.version}
	if rewrite {
		changes.Version = store.ReplaceRecords
		for name := range s.stored {
			groups[name] = through
		}
		clear(s.stored)
	}
	for name := range groups {
		changes.Records = s.appendChanges(changes.Records, name, c.records(name, s.fence))
	}
	if err := s.ctx.Err(); err != nil { // groups that were unloaded look deleted
		return err
	}
	if rewrite || len(changes.Records) > 0 {
		version, err := c.cfg.Store.WriteGroupRecords(s.ctx, changes)
		if err != nil {
			return err
		}
		s.version = version
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(s.unstored, func(_ string, change uint64) bool { return change <= through })
	s.lastStored = through
	close(s.progress)
	s.progress = make(chan struct{})
	return nil
}

// appendChanges appends the writes that turn a group's stored records into records, and
// updates s.stored.
func (s *slot) appendChanges(changes []store.GroupRecord, name string, records grouprecord.Set) []store.GroupRecord {
	before, after := s.stored[name], checksumsOf(records)
	for key, value := range records {
		if before[key] != after[key] {
			changes = append(changes, store.GroupRecord{Group: name, Key: key, Value: value})
		}
	}
	for key := range before {
		if records[key] == nil {
			changes = append(changes, store.GroupRecord{Group: name, Key: key})
		}
	}
	s.stored[name] = after
	if len(after) == 0 {
		delete(s.stored, name)
	}
	return changes
}

// records encodes a group. It returns nil if the group is not in memory.
func (c *Coordinator) records(name string, fence store.Fence) grouprecord.Set {
	e := c.lock(name, fence, false)
	if e == nil {
		return nil
	}
	defer e.mu.Unlock()
	if e.consumer != nil {
		return e.consumer.Records()
	}
	return e.classic.Records()
}
