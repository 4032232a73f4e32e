//go:build long

package deliverymodel_test

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"pgregory.net/rapid"

	"queenmq/queen"
	"queenmq/queen/queentype"
)

// attemptsMax leaves connections of the pool to the other steps.
const attemptsMax = 3

func TestCompletionsFollowTheModel(t *testing.T) {
	t.Parallel()
	c := openCluster(t, func(*queen.Config) {}, func(*queen.Config) {})
	var sweeps [2]func(context.Context) error
	for i, b := range c.brokers {
		sweeps[i], _ = b.Receipts.Rounds()
	}
	rapid.Check(t, func(t *rapid.T) {
		s := c.newSequence(t, []kind{ordered, unordered})
		defer s.cleanUp()
		s.drawChoices(t)
		s.sweeps, s.withCompletions, s.withControl = sweeps, true, true
		s.withKeys, s.withConversions, s.withIDs = s.chance(50), s.chance(30), s.chance(30)
		if s.withKeys {
			s.run((*sequence).configureKeys)
		}
		s.runDelivery()
	})
}

// completeOperations are mixed with all others.
var completeOperations = []operation[*sequence]{
	{6, (*sequence).completeAny},
	{8, (*sequence).completeAroundAChange},
	{2, (*sequence).endAnyAttempt},
	{4, (*sequence).sinkAny},
	{3, (*sequence).sweepReceipts},
}

// completeAny continues an open transaction, or begins one for a recent lease, which may have ended.
func (s *sequence) completeAny() {
	switch {
	case len(s.attempts) > 0 && s.chance(40):
		s.complete(pick(s, s.attempts...))
	case len(s.leases) > 0:
		s.complete(s.beginAttempt(recent(s, s.leases)))
	}
}

// completeAroundAChange lets something happen to a worker's jobs before its call, before its commit or after it.
// A second worker then tries the jobs, and the first acknowledges them.
func (s *sequence) completeAroundAChange() {
	l := s.leaseNext()
	if l == nil {
		return
	}
	a := s.beginAttempt(l)
	if s.chance(55) {
		s.complete(a)
	}
	expire, rewind := func(s *sequence) { s.expire(l) }, func(s *sequence) { s.seekTo("start") }
	s.run(pick(s, (*sequence).seek, rewind, (*sequence).deleteGroup, (*sequence).cancelAny, (*sequence).ackAny, (*sequence).purge,
		expire, expire, expire, (*sequence).killAndReplay, (*sequence).killAndReplay, (*sequence).sweepReceipts))
	if s.chance(70) {
		before := len(s.leases)
		s.run(func(s *sequence) {
			s.pop(queentype.PopRequest{Queue: l.q.name, Partition: l.p.name, Group: l.g.name, Batch: 3, Partitions: 1, Lease: time.Hour})
		})
		if len(s.leases) > before && s.chance(65) {
			s.complete(s.beginAttempt(s.leases[before]))
		}
	}
	if slices.Contains(s.attempts, a) && a.runs == nil {
		s.complete(a)
	}
	for _, op := range []func(*sequence){(*sequence).endAnyAttempt, (*sequence).sweepReceipts, pick(s, (*sequence).ackAny, (*sequence).ackAny, (*sequence).sinkAny)} {
		if s.chance(60) {
			s.run(op)
		}
	}
}

// leaseNext pops, after a push if necessary. It returns nil if it gets no lease.
func (s *sequence) leaseNext() *lease {
	before := len(s.leases)
	s.run((*sequence).popAny)
	if len(s.leases) == before {
		s.run((*sequence).push)
		s.run((*sequence).popAny)
	}
	if len(s.leases) == before {
		return nil
	}
	return s.leases[before]
}

// killAndReplay dead-letters the jobs of the latest lease, and mostly replays a dead letter.
func (s *sequence) killAndReplay() {
	if l := s.leases[len(s.leases)-1]; len(l.open) > 0 {
		s.send(&ackRequest{lease: l, plain: true, acks: l.acksOf(l.awaited(), func(string) queentype.AckStatus { return queentype.AckDead })})
	}
	for range pick(s, 0, 1, 1, 2) {
		s.run((*sequence).replay)
	}
}

func (s *sequence) beginAttempt(l *lease) *attempt {
	if len(s.attempts) == attemptsMax {
		s.endAttempt(s.attempts[0])
	}
	level := pick(s, pgx.ReadCommitted, pgx.ReadCommitted, pgx.RepeatableRead, pgx.RepeatableRead, pgx.Serializable)
	tx, err := s.pool.BeginTx(s.ctx, pgx.TxOptions{IsoLevel: level})
	s.must(err)
	a := &attempt{tx: tx, began: s.now, leases: slices.DeleteFunc(slices.Clone(s.leases), func(other *lease) bool { return other.id != l.id })}
	s.attempts = append(s.attempts, a)
	s.logf("transaction %d begins at %s, for the lease of group %q on %s/%s %v", a.began, level, l.g.name, l.q.name, l.p.name, l.delivered)
	if level != pgx.ReadCommitted {
		_, err = tx.Exec(s.ctx, "SELECT 1")
		s.must(err)
		a.snapshot = s.leasedJobs(a)
	}
	return a
}

// leasedJobs returns the jobs of an attempt's lease, as a new snapshot shows them.
func (s *sequence) leasedJobs(a *attempt) (jobs []leasedJob) {
	for _, l := range a.leases {
		for _, o := range l.delivered {
			r := s.runOf(l.q, groupJob{l.g.name, place{l.p, o}})
			jobs = append(jobs, leasedJob{r, l.live && l.record(o).lease == l, r.completed, s.queues[l.q.name] != l.q})
		}
	}
	return jobs
}

// complete calls complete or complete_batch for some jobs of the lease. The transaction may stay open.
func (s *sequence) complete(a *attempt) {
	jobs := slices.Clone(a.snapshot)
	if jobs == nil {
		jobs = s.leasedJobs(a)
	}
	s.rand.Shuffle(len(jobs), func(i, j int) { jobs[i], jobs[j] = jobs[j], jobs[i] })
	jobs = jobs[:min(len(jobs), pick(s, 1, 1, 2, 200))]
	want, waits := a.results(jobs)
	if waits && s.chance(80) { // each such call takes a second
		return
	}
	var partitions, offsets []int64
	for _, j := range jobs {
		partitions, offsets = append(partitions, j.p.id), append(offsets, j.offset)
	}
	sql := "SELECT complete_batch($1, $2, $3)"
	if len(jobs) == 1 {
		sql = "SELECT complete($1, ($2::bigint[])[1], ($3::bigint[])[1])"
	}
	_, err := a.tx.Exec(s.ctx, sql, a.leases[0].id.String(), partitions, offsets)
	got := accepted
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok {
		got = refused.Code
	} else {
		s.must(err)
	}
	s.logf("transaction %d completes the offsets %v of the partitions %v: %s", a.began, offsets, partitions, got)
	if !slices.Contains(want, got) {
		s.t.Fatalf("wrong completion: %s, want %v: %v", got, want, err)
	}
	if got != accepted {
		s.closeAttempt(a, false)
		return
	}
	for _, j := range jobs {
		j.holder, a.runs = a, append(a.runs, j.run)
	}
	if s.chance(55) {
		s.endAttempt(a)
	}
}

func (s *sequence) endAnyAttempt() {
	if len(s.attempts) > 0 {
		s.endAttempt(pick(s, s.attempts...))
	}
}

func (s *sequence) endAttempt(a *attempt) { s.closeAttempt(a, s.chance(80)) }

func (s *sequence) closeAttempt(a *attempt, commit bool) {
	s.logf("transaction %d ends, with a commit %t", a.began, commit)
	s.attempts = slices.DeleteFunc(s.attempts, func(other *attempt) bool { return other == a })
	if commit {
		s.must(a.tx.Commit(s.ctx))
	} else {
		s.must(a.tx.Rollback(s.ctx))
	}
	for _, r := range a.runs {
		if commit && r.completed {
			s.t.Fatalf("completed twice: %v of group %q", r.place, r.group)
		}
		r.holder, r.completed = nil, r.completed || commit
		r.orphan = r.orphan || commit && !s.hasState(r.groupJob)
	}
}

// sweepReceipts runs rounds of one broker's sweep. The second round after a commit finishes the job.
func (s *sequence) sweepReceipts() {
	broker := slices.Index(s.brokers[:], s.broker)
	for range pick(s, 1, 2, 2, 3) {
		s.logf("a round of the sweep")
		s.must(s.sweeps[broker](s.ctx))
		for _, q := range sorted(s.queues) {
			for _, r := range slices.SortedFunc(maps.Values(q.runs), func(a, b *run) int { return cmp.Compare(a.offset, b.offset) }) {
				if r.readBy[broker] && !r.swept {
					s.swept(q, r)
				}
				r.readBy[broker] = r.completed
			}
		}
	}
}

// swept applies the sweep to a completed job. It only deletes the dead letters if the group was deleted, and has not returned to the partition.
func (s *sequence) swept(q *queue, r *run) {
	r.swept = true
	q.letters = slices.DeleteFunc(q.letters, func(l *letter) bool { return l.group == r.group && l.p == r.p && l.offset == r.offset })
	g := q.groups[r.group]
	if g == nil || !s.hasState(r.groupJob) {
		return
	}
	pr := q.progressIn(g, r.p)
	holders := slices.DeleteFunc(slices.Clone(s.leases), func(l *lease) bool { return l.progress != pr || !slices.Contains(l.open, r.offset) })
	pr.finishCompleted(r.offset, s.leases)
	for _, l := range holders {
		if r.deleted() { // the broker no longer knows its id, and refuses its ack
			s.expire(l)
			l.canceled = nil
		}
	}
}

// hasState reports whether a job's group has a cursor or record locks in its partition.
func (s *sequence) hasState(j groupJob) bool {
	return s.exists(`(SELECT partition_id, group_name FROM cursors UNION ALL SELECT partition_id, group_name FROM share_progress) x
		WHERE partition_id = $1 AND group_name = $2`, j.p.id, cmp.Or(j.group, queentype.DefaultGroup))
}

// forgetInheritedRuns applies the return of a deleted group to a partition. A job that was completed meanwhile runs again.
// That may also restart the runs of open transactions.
func (s *sequence) forgetInheritedRuns(q *queue) {
	for _, orphan := range slices.Collect(maps.Values(q.runs)) {
		if orphan.orphan && s.hasState(orphan.groupJob) {
			maps.DeleteFunc(q.runs, func(j groupJob, r *run) bool {
				return r == orphan || j.group == orphan.group && j.p == orphan.p && r.generation != s.generationOf(j)
			})
		}
	}
}

func (s *sequence) runOf(q *queue, j groupJob) *run {
	s.forgetInheritedRuns(q)
	if q.runs[j] == nil {
		q.runs[j] = &run{groupJob: j, generation: s.generationOf(j)}
	}
	return q.runs[j]
}

// restartRuns applies a seek or the deletion of a group. An open transaction may complete either the job's old run or its new one,
// so the model asks which.
func (s *sequence) restartRuns(pr *progress, from int64) {
	maps.DeleteFunc(pr.q.runs, func(j groupJob, r *run) bool {
		return j.group == pr.g.name && j.p == pr.p && j.offset >= from && (r.completed || r.generation != s.generationOf(j))
	})
}

func (s *sequence) generationOf(j groupJob) (generation int) {
	s.must(s.pool.QueryRow(s.ctx, "SELECT job_generation($1, $2, $3)", j.p.id, cmp.Or(j.group, queentype.DefaultGroup), j.offset).Scan(&generation))
	return generation
}
