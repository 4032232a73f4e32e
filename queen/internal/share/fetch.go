package share

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// fetchPartitionsMax limits the partitions with records in one response, since each may need its own commit.
const fetchPartitionsMax = 32

// fetch is the state of one call of Fetch.
type fetch struct {
	queentype.ShareFetchRequest
	svc      *RecordLocks
	group    string // the group's name as stored in PostgreSQL
	settings queentype.GroupSettings
	result   queentype.ShareFetchResult
	loading  bool              // the last round skipped a partition whose records are still loading from object storage
	pause    time.Duration     // after the last round; a limit that ends sooner shortens it
	waited   []queentype.Limit // the limits for which the fetch has waited

	parts   []*partition              // in the order to try
	results []*queentype.ShareFetched // per entry of parts
	grants  map[int]*granted          // by index in parts
	// acks holds the request's valid acknowledgements. An ack that makes no record available usually waits to share the
	// commit of the first acquisition; see acknowledge.
	acks    []*carriedAck
	ackErrs []*error // where to store the error of each entry of acks
}

// ShareFetch applies acknowledgements and acquires records, on any broker. It waits until it
// has a record or a partition fails, for at most MaxWait. Without Partitions it only
// acknowledges. Malformed acknowledgements get ErrInvalidRequest, and those without a live lock
// ErrRecordState. If the call itself returns an error, nothing was done.
func (svc *RecordLocks) ShareFetch(ctx context.Context, r queentype.ShareFetchRequest) (_ queentype.ShareFetchResult, err error) {
	f := &fetch{ShareFetchRequest: r, svc: svc, grants: map[int]*granted{}}
	f.group, err = queentype.StoredGroupName(r.Group)
	if err != nil {
		return f.result, err
	}
	if err := queentype.ValidateKey("member id", r.Member); err != nil {
		return f.result, fmt.Errorf("%w: %s", queentype.ErrInvalidRequest, err.Error())
	}
	f.settings, err = svc.cfg.GroupConfigs.Current(ctx, r.Group)
	if err != nil {
		return f.result, err
	}
	if f.Room == nil {
		f.Room = &queentype.AnswerRoom{}
		defer f.Room.Release()
	}
	f.result = queentype.ShareFetchResult{Partitions: make([]queentype.ShareFetched, len(r.Partitions)), LockDuration: f.settings.ShareLockDuration}
	f.enter(ctx)
	defer svc.leave(f.parts...)
	defer f.leaveLines()
	f.acknowledge(ctx)
	defer f.endAcks(ctx)
	if len(f.parts) == 0 {
		return f.result, nil
	}
	svc.Undos.Await(ctx, f.group)
	if err := f.acquireOrWait(ctx); err != nil {
		for _, out := range f.results {
			out.Err = err
		}
	}
	f.sendAcks(ctx) // this takes time, so it comes before confirm, which renews locks that have aged
	f.confirm(ctx)
	return f.result, nil
}

// enter resolves the partitions in random order, so that a busy one cannot starve the others.
func (f *fetch) enter(ctx context.Context) {
	logs, errs := f.svc.resolve(ctx, f.Partitions)
	for _, i := range rand.Perm(len(logs)) {
		out := &f.result.Partitions[i]
		out.Err = errs[i]
		if out.Err != nil {
			f.MaxWait = 0
		} else if f.MaxRecords > 0 {
			f.parts, f.results = append(f.parts, f.svc.enter(logs[i], f.group, store.GroupShare)), append(f.results, out)
		}
	}
}

// acquireOrWait is the long-poll loop. It returns an error only if it has acquired nothing.
func (f *fetch) acquireOrWait(ctx context.Context) error {
	arrived := time.Now()
	signals := make([]int64, 0, 2*len(f.parts))
	for _, p := range f.parts {
		signals = append(signals, p.Partition, releaseSignal(p.Partition))
	}
	var wake <-chan struct{} // stays nil while other reads hold all waiter slots; the loop polls anyway
	if waiter, err := f.svc.cfg.Waiters.Register(signals); err == nil {
		defer waiter.Close()
		wake = waiter.C
	}
	for since := (time.Time{}); ; {
		if err := f.subscribe(ctx, since); err != nil {
			return err
		}
		if done, err := f.acquire(queentype.WithLoadWait(ctx), since); done || err != nil {
			return err
		}
		if f.MaxWait > 0 { // even if reading the states took the whole wait, or each later fetch would read them too
			for _, p := range f.parts {
				log, _ := p.view()
				f.svc.cfg.Reader.Watches.Add(log, time.Now())
			}
		}
		left := f.MaxWait - time.Since(arrived)
		if left <= 0 && since.IsZero() {
			since = arrived // there will be no further poll, so do not trust the cache
			continue
		}
		if f.MaxWait <= 0 && f.loading {
			left = pollEvery
		}
		if left <= 0 {
			return nil
		}
		select {
		case <-wake:
		case <-time.After(min(left, f.pause)):
		case <-f.svc.cfg.Stopping:
			return nil
		case <-ctx.Done():
			return nil
		}
		settings, err := f.svc.cfg.GroupConfigs.Current(ctx, f.Group) // they may have changed during the wait
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		f.settings, f.result.LockDuration = settings, settings.ShareLockDuration
	}
}

// refresh rereads the stale states. A fetch that waits on many partitions rereads those without work less often,
// because the reader reports their writes. Only a replay or a seek at another broker is then noticed later.
func (f *fetch) refresh(ctx context.Context, since time.Time) error {
	parts, rd := f.parts, f.svc.cfg.Reader
	if maxAge := rd.IdlePause(len(parts)); maxAge > pollEvery && f.MaxWait > 0 {
		epoch := f.svc.db.Incarnation().Epoch
		parts = slices.DeleteFunc(slices.Clone(parts), func(p *partition) bool {
			log, s := p.view()
			finished := s.Unfinished == 0 && s.Due.IsZero() && s.Next == log.Watermarks().Next
			return finished && rd.Tailed(log) && p.isFresh(time.Time{}, maxAge, epoch)
		})
	}
	return f.svc.refresh(ctx, since, parts...)
}

// subscribe stores the group's start offsets in the topics where it has none. That is the case if no coordinator has
// assigned the topic yet, or if the group was deleted there.
func (f *fetch) subscribe(ctx context.Context, since time.Time) error {
	if err := f.refresh(ctx, since); err != nil {
		return err
	}
	var topics []queentype.QueueRef
	for _, p := range f.parts {
		if log, s := p.view(); s.Kind != p.kind && !s.Gone {
			topics = append(topics, queentype.QueueRef{TopicID: log.Queue.Topic})
		}
	}
	if topics == nil {
		return nil
	}
	return f.svc.InitShareGroup(ctx, f.Group, topics)
}

// acquire tries each partition once, and reports whether there is something to respond with.
func (f *fetch) acquire(ctx context.Context, since time.Time) (done bool, err error) {
	if err := f.refresh(ctx, since); err != nil {
		return false, err
	}
	s := &f.settings
	want := store.ShareWant{
		Member: f.Member, Session: f.Session, Records: f.MaxRecords, Exact: f.RecordLimit, First: true, Confirm: true,
		LockMs: s.ShareLockDuration.Milliseconds(), LocksMax: s.ShareLocksMax, DeliveriesMax: s.ShareDeliveryLimit, DeadLetter: s.DeadLetters,
	}
	want.Bytes, err = f.svc.responseLimit(ctx, f.Room, f.MaxBytes)
	if err != nil {
		return false, err
	}
	f.loading, f.pause = false, pollEvery
	r := &round{fetch: f, want: want, limited: map[int64]bool{}, admitted: map[int64]bool{}}
	r.run(ctx)
	f.sendAcks(ctx)
	return r.served > 0, nil
}

// waitFor makes the fetch try again when a limit ends, and counts its first wait for that limit.
func (f *fetch) waitFor(limit queentype.Limit, wait time.Duration) {
	f.pause = min(f.pause, wait)
	if !slices.Contains(f.waited, limit) {
		f.waited = append(f.waited, limit)
		f.svc.CountWait(limit)
	}
}

// responseLimit waits for response memory and returns how much of maxBytes a response may use.
// The caller charges the records once it has them, because reading them needs the budget too.
func (svc *RecordLocks) responseLimit(ctx context.Context, reservation *queentype.AnswerRoom, maxBytes int) (int, error) {
	n, err := svc.cfg.ResponseBudget.Reserve(ctx, reservation, max(maxBytes, 1))
	svc.cfg.ResponseBudget.Adjust(reservation, n, 0)
	return n, err
}

// deductFrom subtracts the granted records from a request's limits, and reports whether the request may take more.
func (g *granted) deductFrom(want *store.ShareWant) bool {
	want.Records -= g.records
	want.Bytes -= g.bytes
	want.First = want.First && g.records == 0
	return want.Records > 0 && want.Bytes > 0 && !g.lastAttempt
}

// databaseFailed reports whether err is a failure of PostgreSQL, which the request's other partitions would hit too.
func databaseFailed(err error) bool {
	return !queentype.IsUnreadable(err) &&
		(errors.Is(err, queentype.ErrUnavailable) || errors.Is(err, queentype.ErrOutcomeUnknown) || errors.Is(err, queentype.ErrStorageFull))
}
