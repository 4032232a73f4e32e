package storagelimit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/task"
	"queenmq/store"
	"queenmq/store/delay"
)

const (
	// The pause between measurements is the time in which others could fill the free space at this rate.
	bytesPerSecond     = 128 << 20
	pauseMin, pauseMax = 500 * time.Millisecond, 5 * time.Second
	exhaustedPause     = 50 * time.Millisecond // while writes that are not yet stored take the whole allowance
	reportEvery        = 10 * time.Second      // push_target_check expects a report every 30 s

	sampledBytesMin = 128 << 10 // a smaller table counts as full
	// A few pages of a table can point to much of its TOAST table, so they need a larger sample.
	samplePages, samplePagesLarge = 512, 16384
	// Unless much was written, samples take a two-hundredth of the time, or more while writes are refused or samples fail.
	sampleRest, sampleRestRefusing, sampleRestFailed = 200, 20, 4
	// While the files take less than 1/roomyShare of the limit, samples only serve the report, and rest at least roomyRest.
	roomyShare, roomyRest = 10, 30 * time.Second
)

// rounds is the state that one measurement leaves to the next.
type rounds struct {
	estimator
	limit int64
	usage usage
	last  refusals

	samples      map[string][]store.TableSample // by table
	sampleFailed bool
	sampledParts map[store.PartID]store.TablePart // as they were measured before the samples
	sampledAt    time.Time
	sampleTook   time.Duration
	written      int64 // bytes admitted since then

	reported   store.StorageReport // zero unless it is stored
	reportedAt time.Time
	// reportedActivity is the sum of the sizes and counters at that time.
	reportedActivity int64
}

// CheckServer fails if the server denies a function that the measurement needs. Every write would wait for it in vain.
func CheckServer(ctx context.Context, db *store.DB) error {
	_, err := db.TableParts(ctx)
	if err == nil {
		_, err = db.SampleTable(ctx, "cluster", 1)
	}
	if dbcall.IsDenied(err) {
		return fmt.Errorf("--max-storage cannot measure the tables; grant the missing privilege, or pass --max-storage unlimited: %w", err)
	}
	return nil
}

// Tasks returns the measurement, the vacuum that it asks for, and the search for the cause of a refusal.
func (g *Guard) Tasks() []task.Task {
	return []task.Task{
		{Name: "storage_limit", Every: pauseMax, Pause: g.pause, Wake: g.wake, Round: g.measure},
		{Name: "storage_vacuum", Every: time.Second, Round: g.vacuum},
		{Name: "storage_idle_groups", Every: idleCheckEvery, Round: g.findIdleGroups},
	}
}

func (g *Guard) pause() time.Duration {
	if g.limit == 0 {
		return pauseMax
	}
	return min(max(time.Duration(g.usage.free/bytesPerSecond)*time.Second, pauseMin), pauseMax)
}

// measure runs one round. After a failure, the last decision holds until its allowance is used up.
func (g *Guard) measure(ctx context.Context) (err error) {
	defer func() {
		if d := g.current.Load(); err != nil {
			delay.Sleep(ctx, pauseMin) // each waiting write would ask again at once
		} else if d != nil && d.allowance <= 0 {
			delay.Sleep(ctx, exhaustedPause)
		}
	}()
	limit, err := g.readLimit(ctx)
	if err != nil || g.limit == 0 {
		return err
	}
	before, spent := g.current.Load(), int64(0)
	if before != nil {
		spent = before.spent.Load()
	}
	unstored := g.cfg.Unstored() // first, so that each write is in this count or in the files
	parts, err := g.cfg.DB.TableParts(ctx)
	if err != nil {
		return err
	}
	g.written += spent
	if g.samplesAreDue(parts) {
		if first := g.firstDecision(limit, parts, unstored); first != nil {
			g.decide(first)
			before, spent = first, 0
		}
		err = g.sample(ctx, parts)
	}
	if stored := limit.BaseBytes; stored != nil { // otherwise each start would allow another tenth
		g.base = stored
	}
	g.usage = g.estimate(g.limit, parts, g.samples)
	g.setRefusals(g.last.next(g.limit, g.usage))
	next := &decision{refusals: g.last, smallAllowance: smallAllowance, allowance: allowance(g.usage.room(g.limit), unstored, g.cfg.Brokers())}
	if before != nil { // the writes that were admitted during this round are not measured yet
		next.spent.Store(max(min(before.spent.Load(), before.allowance)-spent, 0))
	}
	select {
	case <-g.wake: // it was for the decision that ends now
	default:
	}
	g.decide(next)
	if !limit.Mine {
		g.reported = store.StorageReport{}
		g.vacuumDue.Store(nil)
		return err
	}
	g.vacuumDue.Store(new(tablesToVacuum(g.limit, g.usage)))
	return errors.Join(err, g.report(ctx, parts))
}

// firstDecision admits writes while a broker takes its first samples, which can last seconds. Other brokers already forward
// their writes to it. It returns nil in later rounds, and if the samples may refuse a queue: the files leave little space,
// or had outgrown the limit.
func (g *Guard) firstDecision(limit store.StorageLimit, parts []store.TablePart, unstored int64) *decision {
	if g.parts != nil || limit.BaseBytes != nil {
		return nil
	}
	u := new(estimator).estimate(g.limit, parts, nil)
	if u.short(g.limit) {
		return nil
	}
	return &decision{smallAllowance: smallAllowance, allowance: allowance(u.room(g.limit), unstored, g.cfg.Brokers())}
}

// readLimit declares this broker's limit or the default, and adopts the one that applies.
func (g *Guard) readLimit(ctx context.Context) (store.StorageLimit, error) {
	byDefault, err := g.cfg.DB.DefaultStorageLimit(ctx, g.cfg.Instance, g.cfg.MaxBytes != 0, DefaultBytesMin)
	if err != nil {
		return store.StorageLimit{}, err
	}
	limit, err := g.cfg.DB.DeclareStorageLimit(ctx, g.cfg.Instance, max(g.cfg.MaxBytes, byDefault))
	if err != nil {
		return store.StorageLimit{}, err
	}
	g.setLimit(limit.MaxBytes, byDefault)
	return limit, nil
}

func (g *Guard) setLimit(limit, byDefault int64) {
	switch {
	case limit == g.limit:
	case limit == 0:
		g.cfg.Log.Info("storage is no longer limited")
		g.rounds = rounds{}
		g.vacuumDue.Store(nil)
	case limit == byDefault:
		g.cfg.Log.Info("storage is limited by default; choose another limit with --max-storage", "max_bytes", limit)
	case limit != g.cfg.MaxBytes:
		g.cfg.Log.Warn("the storage limit of another broker applies; give all brokers the same --max-storage", "max_bytes", limit, "own_max_bytes", g.cfg.MaxBytes)
	default:
		g.cfg.Log.Info("storage is limited", "max_bytes", limit)
	}
	g.limit = limit
	if limit == 0 {
		g.decide(nil)
	}
}

func (g *Guard) setRefusals(r refusals) {
	log := g.cfg.Log.With("used_bytes", g.usage.used, "free_bytes", g.usage.free, "max_bytes", g.limit)
	switch {
	case r.all && g.last.all, !r.all && !g.last.all && slices.Equal(r.brokers, g.last.brokers):
	case r.all:
		log.Error("Queen's tables have reached --max-storage, so all new data is refused; delete data or raise the limit")
	case r.any():
		log.Error("Queen's tables are near --max-storage, so the largest queues are refused; delete data or raise the limit",
			"queues", r.brokers[:min(len(r.brokers), largestListed)])
	default:
		log.Info("there is space below --max-storage again, so all writes are accepted")
	}
	g.last = r
}

// samplesAreDue reports whether the tables have changed enough to pay for new samples.
func (g *Guard) samplesAreDue(parts []store.TablePart) bool {
	grown, files, changed := int64(0), int64(0), false
	for _, p := range parts {
		before := g.sampledParts[p.PartID]
		grown += max(p.Bytes-before.Bytes, 0)
		files += p.Bytes
		changed = changed || p != before && (g.samples[p.Table] != nil || p.Bytes >= sampledBytesMin)
	}
	rest := g.sampleTook * sampleRest
	if g.last.any() {
		rest = g.sampleTook * sampleRestRefusing
	} else if files < g.limit/roomyShare {
		rest = max(rest, roomyRest)
	}
	urgent := max(grown, g.written) > max(g.usage.room(g.limit)/8, allowanceMin) && !g.last.all
	if g.sampleFailed { // repeat them at once, unless they were slow: writes may have to wait for them
		rests := time.Duration(sampleRestFailed)
		if urgent {
			rests = 1
		}
		return time.Since(g.sampledAt) > (g.sampleTook-time.Second)*rests
	}
	return urgent || changed && time.Since(g.sampledAt) > rest
}

// sample replaces the samples. A table that is locked, or whose query fails, keeps its last one.
func (g *Guard) sample(ctx context.Context, parts []store.TablePart) (failed error) {
	began, bytes, files := time.Now(), map[string]int64{}, int64(0)
	large := map[string]bool{}
	if g.samples == nil {
		g.samples, g.sampledParts = map[string][]store.TableSample{}, map[store.PartID]store.TablePart{}
	}
	for _, p := range parts {
		g.sampledParts[p.PartID] = p
		bytes[p.Table] += p.Bytes
		files += p.Bytes
		large[p.Table] = large[p.Table] || p.Kind == toast && p.Bytes > g.limit/20
	}
	for table, size := range bytes {
		if size < sampledBytesMin {
			delete(g.samples, table)
			continue
		}
		pages := samplePages
		if large[table] && files > g.limit/2 {
			pages = samplePagesLarge
		}
		rows, err := g.cfg.DB.SampleTable(ctx, table, pages)
		if err != nil {
			failed = err
			continue
		}
		g.samples[table] = rows
	}
	g.sampledAt, g.sampleTook, g.sampleFailed, g.written = time.Now(), time.Since(began), failed != nil, 0
	return failed
}

// report stores the last measurement if a refusal or a thousandth of the limit has changed, or the stored one is old.
// It stores nothing while the tables are idle, because each update leaves a dead row that can cancel queries on a standby.
func (g *Guard) report(ctx context.Context, parts []store.TablePart) error {
	var activity int64
	for _, p := range parts {
		if p.Table != "broker_beats" {
			activity += p.Bytes + p.Inserted + p.Deleted
		}
	}
	was := &g.reported
	now := store.StorageReport{
		Instance: g.cfg.Instance, Report: report(g.limit, g.usage, g.last), RefusesAll: g.last.all, RefusedQueues: g.last.sql,
		PendingBytesMax: g.usage.pending + g.usage.free/2, BaseBytes: g.base, Advice: g.idleGroupAdvice(),
	}
	sameQueue := func(a, b store.QueueStorage) bool {
		return a.Refused == b.Refused && (!a.Refused || a.Queue == b.Queue)
	}
	same := was.RefusesAll == now.RefusesAll && slices.Equal(was.RefusedQueues, now.RefusedQueues) && maps.Equal(was.Advice, now.Advice) &&
		slices.EqualFunc(was.Report.Largest, now.Report.Largest, sameQueue) && was.Report.MaxBytes == g.limit && maps.Equal(was.BaseBytes, g.base) &&
		max(was.Report.FreeBytes-g.usage.free, g.usage.free-was.Report.FreeBytes) < g.limit/1000
	if same && (activity == g.reportedActivity || time.Since(g.reportedAt) < reportEvery) {
		return nil
	}
	*was = store.StorageReport{}
	err := g.cfg.DB.ReportStorage(ctx, &now)
	if err == nil {
		g.reported, g.reportedAt, g.reportedActivity = now, time.Now(), activity
	}
	return err
}
