package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/outbox"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// A job may end at any broker, and acks announce nothing. So each broker checks all jobs that its clients wait for with
// one query. A waiting request holds no connection.

const (
	waitsMax = 10_000 // requests at one broker
	// The pause between two checks is waitRest times as long as the last check, so that they take at most a
	// tenth of a connection.
	waitRest                   = 9
	waitPauseMin, waitPauseMax = 20 * time.Millisecond, 5 * time.Second
	// unpublishedPause is the pause between two searches for a job that is due, but not in its queue yet.
	unpublishedPause = 250 * time.Millisecond
	// timerPause is the longest pause between two searches for a timer's job. The timer may be canceled, or a push may store the id first.
	timerPause = time.Second
)

// AwaitJob is Job, but first waits up to wait until the job is finished or dead. It also waits for a job that is still in the
// outbox or a timer. If the time is up or the broker shuts down, it returns what Job would.
func (svc *Control) AwaitJob(ctx context.Context, ref queentype.JobRef, wait time.Duration) (queentype.Job, error) {
	deadline := time.Now().Add(wait)
	for {
		epoch := svc.cfg.DB.Incarnation().Epoch
		s, job, err := svc.findPublished(ctx, ref, deadline)
		if err != nil {
			return job, err
		}
		if unfinished(job.State) && svc.mayWait(deadline) {
			err = svc.awaitEnd(ctx, jobAt{s.in(job.PartitionID), job.Offset}, deadline)
			if err != nil {
				return job, err
			}
			if epoch != svc.cfg.DB.Incarnation().Epoch { // the offset may now be another job's
				continue
			}
			// The offset keeps the request with this job if its id has been pushed again.
			ref = job.Ref()
			s, job, err = svc.reread(ctx, job)
			if err != nil {
				return job, err
			}
		}
		if !unfinished(job.State) || !svc.mayWait(deadline) {
			err = s.addDetails(ctx, &job)
			return job, dbcall.Wrap("read jobs", err)
		}
	}
}

func (svc *Control) mayWait(deadline time.Time) bool {
	return time.Now().Before(deadline) && !svc.cfg.Reader.Stopping()
}

var errTimerGone = errors.New("its timer was canceled or has stored nothing, and only an older job has that id")

// findPublished is findCurrent, but waits until the deadline for a job that is still in the outbox or a timer.
func (svc *Control) findPublished(ctx context.Context, ref queentype.JobRef, deadline time.Time) (*scope, queentype.Job, error) {
	var older *queentype.Job
	for missed := false; ; {
		s, job, err := svc.findCurrent(ctx, ref)
		var pause time.Duration
		switch timer, isTimer := errors.AsType[*timerError](err); {
		case err == nil && older != nil && job.PartitionID == older.PartitionID && job.Offset == older.Offset:
			return nil, queentype.Job{}, noJobError(&ref, errTimerGone)
		case err == nil || !svc.mayWait(deadline):
			return s, job, err
		case isTimer:
			pause, older = min(max(time.Until(timer.due), unpublishedPause), timerPause), cmp.Or(timer.hides, older)
		case errors.Is(err, outbox.ErrPending):
			pause = unpublishedPause
		case (errors.Is(err, errNoJob) || errors.Is(err, queentype.ErrUnknownPartition)) && !missed:
			// a timer may have fired between the searches of the log and of the timers
			missed = true
		default:
			return s, job, err
		}
		if _, err := svc.cfg.Reader.Await(ctx, nil, min(pause, time.Until(deadline))); err != nil {
			return s, job, err
		}
	}
}

// reread returns the current state of a job, even if its message and its id are gone by now.
func (svc *Control) reread(ctx context.Context, job queentype.Job) (*scope, queentype.Job, error) {
	s, err := svc.open(ctx, job.Group, job.Queue)
	if err != nil {
		return nil, job, err
	}
	p, err := svc.cfg.Catalog.PartitionByName(ctx, job.Queue, job.Partition)
	if err != nil {
		return nil, job, err
	}
	if p.ID != job.PartitionID {
		return nil, job, fmt.Errorf("%w: queue %q was deleted with the job %.80q", queentype.ErrUnresolvable, job.Queue, job.ID)
	}
	rows, err := svc.cfg.DB.JobStates(ctx, s.in(p.ID), []int64{job.Offset})
	if err != nil {
		return nil, job, dbcall.Wrap("read jobs", err)
	}
	return s, s.job(place{p.ID, p.Name}, &rows[0], &queentype.StoredMessage{TransactionID: job.ID, Key: job.Key, CreatedAt: job.CreatedAt}), nil
}

// jobAt is where a group's job is stored.
type jobAt struct {
	store.ShareKey
	offset int64
}

// watchedJob is a job that requests wait for.
type watchedJob struct {
	ended    chan struct{} // closed when it is worth reading the job again
	requests int           // guarded by waits.mu
}

// waits holds the jobs that requests wait for.
type waits struct {
	added chan struct{} // wakes RunWaits

	mu       sync.Mutex // guards the fields below
	jobs     map[jobAt]*watchedJob
	requests int
}

// awaitEnd returns when the job has ended, at the deadline, or at shutdown.
func (svc *Control) awaitEnd(ctx context.Context, at jobAt, deadline time.Time) error {
	job, err := svc.waits.add(at)
	if err != nil {
		return err
	}
	defer svc.waits.remove(at, job)
	_, err = svc.cfg.Reader.Await(ctx, job.ended, time.Until(deadline))
	return err
}

func (w *waits) add(at jobAt) (*watchedJob, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.requests == waitsMax {
		return nil, fmt.Errorf("%w: %d requests already wait for jobs at this broker; retry, or use another broker", queentype.ErrOverloaded, waitsMax)
	}
	job := w.jobs[at]
	if job == nil {
		job = &watchedJob{ended: make(chan struct{})}
		w.jobs[at] = job
	}
	job.requests++
	w.requests++
	select {
	case w.added <- struct{}{}:
	default:
	}
	return job, nil
}

func (w *waits) remove(at jobAt, job *watchedJob) {
	w.mu.Lock()
	defer w.mu.Unlock()
	job.requests--
	w.requests--
	if job.requests == 0 && w.jobs[at] == job {
		delete(w.jobs, at)
	}
}

func (w *waits) watched() []jobAt {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.jobs))
}

// wake wakes the requests that wait for jobs.
func (w *waits) wake(jobs ...jobAt) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, at := range jobs {
		if job := w.jobs[at]; job != nil {
			close(job.ended)
			delete(w.jobs, at)
		}
	}
}

// RunWaits serves AwaitJob until ctx ends. It makes no query while no request waits.
func (svc *Control) RunWaits(ctx context.Context) {
	epoch := svc.cfg.DB.Incarnation().Epoch
	for pause := waitPauseMin; delay.Sleep(ctx, pause) == nil; {
		jobs := svc.waits.watched()
		if len(jobs) == 0 {
			select {
			case <-svc.waits.added:
			case <-ctx.Done():
			}
			pause = waitPauseMin
			continue
		}
		began := time.Now()
		ended, err := svc.endedAmong(ctx, jobs)
		if err != nil { // the store logs an outage, and each request gets the error when its time is up
			pause = min(2*pause, time.Second)
			continue
		}
		pause = min(max(waitRest*time.Since(began), waitPauseMin), waitPauseMax)
		if now := svc.cfg.DB.Incarnation().Epoch; now != epoch {
			epoch, ended = now, jobs
		}
		svc.waits.wake(ended...)
	}
}

// endedAmong returns the jobs that are finished or dead.
func (svc *Control) endedAmong(ctx context.Context, jobs []jobAt) (ended []jobAt, _ error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.Retrier.CallTimeout)
	defer cancel()
	keys := make([]store.JobKey, len(jobs))
	for i, j := range jobs {
		keys[i] = store.JobKey{Partition: j.Partition, Group: j.Group, Offset: j.offset}
	}
	positions, err := svc.cfg.DB.EndedJobs(ctx, keys)
	for _, i := range positions {
		ended = append(ended, jobs[i])
	}
	return ended, err
}
