package share

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/groupcommit"
	"queenmq/store"
)

const (
	// pollEvery is how often a waiting fetch checks for expired locks and other brokers' releases.
	pollEvery = 200 * time.Millisecond
	// stateAgeAlone is how long a broker trusts its cached state while no other broker is running.
	stateAgeAlone = time.Second
	// idleAfter is how long an unused partition stays in memory.
	idleAfter = 5 * time.Second
	// partitionsPerCall limits the partitions of one SQL call.
	partitionsPerCall = 1000
)

type partitionKey struct {
	store.ShareKey
	kind store.GroupKind
}

// partition is this broker's view of a group in a log partition.
type partition struct {
	partitionKey
	group *group

	users  int       // guarded by RecordLocks.mu
	usedAt time.Time // guarded by RecordLocks.mu

	commits   *groupcommit.Queue[*operation] // runs one commit at a time
	readAhead readAhead                      // used only by the commit in flight
	newFirst  bool                           // the latest proposal preferred new records to due retries; guarded like readAhead
	turns     turns

	mu      sync.Mutex
	log     *catalog.Partition
	state   snapshot
	staleAt time.Time // a state requested before this time is out of date
	skips   int       // how many consecutive writes the fast path has skipped
	bypass  int       // how many more commits go straight to share_apply

	trimmedAt time.Time // when a commit last used readAhead; zero once dropIdleReadAhead has emptied it; guarded by mu
}

// snapshot is a group's state in a partition as read from PostgreSQL, with the local times at which the query was sent
// and its response arrived.
type snapshot struct {
	store.ShareState
	requested, received time.Time
}

// until returns the time left until t on the database's clock. It errs on the long side.
func (s *snapshot) until(t time.Time) time.Duration { return t.Sub(s.Now) - time.Since(s.received) }

// isDue reports whether a lock or a retry delay has ended since the state was read.
func (s *snapshot) isDue() bool { return !s.Due.IsZero() && s.until(s.Due) <= 0 }

// hasRedeliveries reports whether a record below Next can be acquired. An available record already counts as
// unfinished, whereas a due retry must fit under the lock limit.
func (s *snapshot) hasRedeliveries(locksMax int) bool {
	return len(s.Available) > 0 || len(s.Retries) > 0 && s.Unfinished < int64(locksMax)
}

// enter returns a group's partition, which stays in memory until leave.
func (svc *RecordLocks) enter(log *catalog.Partition, group string, kind store.GroupKind) *partition {
	key := partitionKey{store.ShareKey{Partition: log.ID, Group: group}, kind}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	p := svc.partitions[key]
	if p == nil {
		p = &partition{partitionKey: key, group: svc.joinGroup(groupKey{log.Queue.ID, group, kind})}
		p.commits = groupcommit.NewSerial(func(ctx context.Context, ops []*operation) { svc.commit(ctx, p, ops) })
		svc.partitions[key] = p
	}
	p.users++
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.log != log { // the catalog reloaded the queue
		p.log, p.staleAt = log, time.Now()
	}
	return p
}

// enterCached is enter for an unordered group. It returns nil unless the partition is in memory.
func (svc *RecordLocks) enterCached(key store.ShareKey) *partition {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	p := svc.partitions[partitionKey{key, store.GroupUnordered}]
	if p != nil {
		p.users++
	}
	return p
}

func (svc *RecordLocks) leave(parts ...*partition) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for _, p := range parts {
		p.users--
		p.usedAt = time.Now()
	}
}

func (svc *RecordLocks) dropUnused(age time.Duration) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for key, p := range svc.partitions {
		if p.users == 0 && time.Since(p.usedAt) >= age {
			svc.readAheadBytes.Add(-p.readAhead.charged)
			delete(svc.partitions, key)
			svc.leaveGroup(p.group)
		}
	}
}

// dropIdleReadAhead empties the caches of the partitions that have had no commit for age. A waiting fetch keeps such a
// partition in memory, and only a commit would make it give up memory that others need.
func (svc *RecordLocks) dropIdleReadAhead(age time.Duration) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for _, p := range svc.partitions {
		p.mu.Lock()
		idle := !p.trimmedAt.IsZero() && time.Since(p.trimmedAt) >= age
		locked := idle && p.commits.TryLock()
		if locked {
			svc.readAheadBytes.Add(-p.readAhead.charged)
			p.readAhead, p.trimmedAt = readAhead{}, time.Time{}
			p.commits.Unlock()
		}
		p.mu.Unlock()
	}
}

// Invalidate marks a group's cached state in a partition as stale, and wakes the waiting fetches. Call it after a
// change that bypassed the cache. It returns the log partition if the group has recently used it on this broker, and
// otherwise nil.
func (svc *RecordLocks) Invalidate(key store.ShareKey) (log *catalog.Partition) {
	svc.mu.Lock()
	defer svc.mu.Unlock()
	for _, kind := range [...]store.GroupKind{store.GroupShare, store.GroupUnordered} {
		if p := svc.partitions[partitionKey{key, kind}]; p != nil {
			p.mu.Lock()
			log, p.staleAt = p.log, time.Now()
			p.mu.Unlock()
			svc.cfg.Waiters.Wake(releaseSignal(key.Partition))
		}
	}
	return log
}

// InvalidateGroup is Invalidate for all partitions.
func (svc *RecordLocks) InvalidateGroup(group string) {
	svc.mu.Lock()
	keys := slices.Collect(maps.Keys(svc.partitions))
	svc.mu.Unlock()
	for _, key := range keys {
		if key.Group == group {
			svc.Invalidate(key.ShareKey)
		}
	}
}

// releaseSignal is the key in Waiters that wakes only the share fetches of a partition.
func releaseSignal(partition int64) int64 { return -partition }

func (p *partition) view() (*catalog.Partition, snapshot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log, p.state
}

// observe caches a state, unless a newer one has arrived meanwhile.
func (svc *RecordLocks) observe(p *partition, s store.ShareState, requested time.Time) {
	log, _ := p.view()
	if s.Gone {
		svc.cfg.Catalog.Invalidate(log.Queue)
	} else {
		svc.cfg.Reader.Observe(log, s.Mark())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	newer := !requested.Before(p.state.requested)
	if s.Epoch == p.state.Epoch && s.Reset == p.state.Reset && s.Version != p.state.Version {
		newer = s.Version > p.state.Version
	}
	if newer {
		p.state = snapshot{s, requested, time.Now()}
	}
}

// refresh rereads the cached states that are stale or were requested before since. All partitions must belong to groups
// of the same name.
func (svc *RecordLocks) refresh(ctx context.Context, since time.Time, parts ...*partition) error {
	maxAge, epoch := pollEvery, svc.db.Incarnation().Epoch
	if svc.cfg.Brokers.Alone() {
		maxAge = stateAgeAlone
	}
	stale := slices.DeleteFunc(slices.Clone(parts), func(p *partition) bool { return p.isFresh(since, maxAge, epoch) })
	for chunk := range slices.Chunk(stale, partitionsPerCall) {
		ids := make([]int64, len(chunk))
		for i, p := range chunk {
			ids[i] = p.Partition
		}
		requested := time.Now()
		states, err := svc.db.ShareStates(ctx, chunk[0].Group, ids)
		if err != nil {
			return dbcall.Wrap("read share state", err)
		}
		for i, p := range chunk {
			svc.observe(p, states[i], requested)
			if !states[i].Gone {
				p.group.rate.observe(&snapshot{states[i], requested, time.Now()})
			}
		}
	}
	return nil
}

// isFresh reports whether the cached state can be used without reading it again.
func (p *partition) isFresh(since time.Time, maxAge time.Duration, epoch int32) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := &p.state
	switch {
	case s.Kind != p.kind:
		// The state was never read, or the group had no subscription of this kind. It may have one now.
		return false
	case s.Epoch != epoch:
		// PostgreSQL has restarted, failed over or been restored, and may have lost commits.
		return false
	case time.Since(s.requested) >= maxAge, !s.requested.After(since):
		// The state is too old, in general or for this caller.
		return false
	case !s.requested.After(p.staleAt):
		// The state was invalidated after its query began.
		return false
	default:
		return !s.isDue()
	}
}

// hasRecords reports whether an acquisition could succeed, judging from memory.
func (p *partition) hasRecords(locksMax int, committed bool) bool {
	_, wait := p.limitWait()
	return wait == 0 && p.hasBacklog(locksMax, committed)
}

// hasBacklog is hasRecords without regard to the queue's limits.
func (p *partition) hasBacklog(locksMax int, committed bool) bool {
	log, s := p.view()
	if s.Kind != p.kind || s.Paused {
		return false
	}
	return s.hasRedeliveries(locksMax) || s.Unfinished < int64(locksMax) && s.Next < readableEnd(log, committed)
}

// readableEnd returns the first offset that a consumer cannot read yet.
func readableEnd(log *catalog.Partition, committed bool) int64 {
	m := log.Watermarks()
	if committed {
		return m.LastStable()
	}
	return m.Next
}
