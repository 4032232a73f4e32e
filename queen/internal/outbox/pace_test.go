package outbox

import (
	"testing"
	"time"
)

// simulation polls an outbox as a pace says.
type simulation struct {
	pace
	now time.Time
}

// push lets a poll find one row, after a gap.
func (s *simulation) push(gap time.Duration, notifications int) {
	s.now = s.now.Add(gap)
	s.observe(s.now, 1, notifications)
}

// idle returns the number of polls in a period without pushes.
func (s *simulation) idle(period time.Duration) (polls int) {
	for end := s.now.Add(period); s.now.Before(end); polls++ {
		s.now = s.now.Add(s.pause(s.now, 0))
		s.observe(s.now, 0, 0)
	}
	return polls
}

func TestPollsAreRareOnlyWhileNotificationsArrive(t *testing.T) {
	s := simulation{now: time.Unix(1e9, 0)}
	if polls := s.idle(time.Minute); polls != 120 {
		t.Errorf("%d polls a minute before the first push, want 120", polls)
	}
	s.push(0, 1)
	if pause := s.pause(s.now, 1); pause != pollMin {
		t.Errorf("a commit beside the notifying one waits %v, want %v", pause, pollMin)
	}
	s.idle(10 * time.Second)
	if polls := s.idle(time.Minute); polls != 60 {
		t.Errorf("%d polls a minute after a push that has notified, want 60", polls)
	}
	s.push(0, 0)
	s.idle(10 * time.Second)
	if polls := s.idle(time.Minute); polls != 600 {
		t.Errorf("%d polls a minute after a silent push, want 600", polls)
	}
	s.push(0, 1)
	s.idle(10 * time.Second)
	if polls := s.idle(time.Minute); polls != 600 {
		t.Errorf("%d polls a minute while only some sessions notify, want 600", polls)
	}
	s.push(time.Hour, 1)
	s.push(pollMin, 0) // it has overlapped that commit
	s.push(time.Second, 1)
	s.idle(10 * time.Second)
	if polls := s.idle(time.Minute); polls != 60 {
		t.Errorf("%d polls a minute once all sessions notify again, want 60", polls)
	}
}

func TestOutboxIsBusyOnlyAtAHighRate(t *testing.T) {
	s := simulation{now: time.Unix(1e9, 0)}
	for _, step := range []struct {
		rate int
		busy bool
	}{{200, false}, {1000, true}, {200, true}, {100, false}, {200, false}} {
		for range step.rate {
			s.push(time.Second/time.Duration(step.rate), 1)
		}
		if s.busy != step.busy || s.notified == step.busy {
			t.Errorf("at %d pushes a second: busy %t, relies on notifications %t", step.rate, s.busy, s.notified)
		}
	}
	for range 100 { // any role can notify
		s.now = s.now.Add(2 * time.Millisecond)
		s.observe(s.now, 0, 1)
	}
	if !s.busy {
		t.Error("notifications without rows may start any number of polls")
	}
	s.idle(time.Second)
	if s.busy {
		t.Error("an idle outbox is still busy")
	}
}
