//go:build long

package deliverymodel_test

import (
	"slices"

	"queenmq/queen/internal/enginetest"
	"queenmq/store"
)

// Leases and delays last an hour, and end when a step says so.

func (s *sequence) expireAny() {
	if live := slices.DeleteFunc(slices.Clone(s.leases), func(l *lease) bool { return !l.live || len(l.open) == 0 }); len(live) > 0 {
		s.expire(recent(s, live))
	}
}

// expire ends a lease in all its partitions. It also ends the late acks of an ordered lease.
func (s *sequence) expire(expired *lease) {
	if len(expired.open) == 0 {
		return
	}
	s.logf("expire the lease of group %q on %s/%s %v", expired.g.name, expired.q.name, expired.p.name, expired.delivered)
	s.exec(enginetest.ExpireSQL, expired.id.String())
	s.exec(`UPDATE cursors SET late_offsets = '{}' WHERE late_lease = $1`, expired.id)
	s.exec(`UPDATE cursor_replays SET late = false WHERE lease_id = $1`, expired.id)
	for _, l := range s.leases {
		if l.id != expired.id {
			continue
		}
		for _, o := range l.open {
			if l.live {
				l.record(o).everExpired = true
				l.release(o)
			}
		}
		l.live, l.open, l.canceled = false, nil, nil
		s.sweep(l.progress)
	}
}

// sweep does now what the brokers would do within a second: end locks, and store dead letters.
func (s *sequence) sweep(pr *progress) {
	if pr.g.kind != ordered {
		_, _, err := s.broker.DB.SweepShare(s.ctx, store.ShareKey{Partition: pr.p.id, Group: pr.g.storedName()})
		s.must(err)
	}
}

func (s *sequence) endDelays() {
	s.logf("end all retry delays")
	s.exec(`UPDATE cursors SET not_before = now() WHERE not_before > now() AND not_before < 'infinity';
		UPDATE cursors SET replay_at = now() WHERE replay_at > now() AND replay_at < 'infinity';
		UPDATE cursor_replays SET due_at = now() WHERE due_at > now() AND due_at < 'infinity';` + enginetest.LockSharesSQL + `
		UPDATE share_retries SET due_at = now() WHERE due_at > now();
		UPDATE share_progress SET retry_at = now() WHERE retry_at > now()`)
	for _, q := range s.queues {
		for _, g := range q.groups {
			for _, pr := range g.progress {
				pr.paused = false
				for _, r := range pr.records {
					r.delayed = false
				}
			}
		}
	}
}

func (s *sequence) exec(sql string, args ...any) {
	_, err := s.pool.Exec(s.ctx, sql, args...)
	s.must(err)
}
