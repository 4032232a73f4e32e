package access

import (
	"testing"
	"time"
)

func TestCharge(t *testing.T) {
	m, now := newRateMeter[int](), time.Unix(1, 0)
	for i, step := range []struct {
		after      time.Duration
		key, bytes int
		want       time.Duration
	}{
		{0, 1, 1000, 0},
		{0, 1, 2000, 2 * time.Second},
		{0, 2, 1000, 0},
		{time.Second, 1, 500, 1500 * time.Millisecond},
		{time.Hour, 1, 2000, time.Second}, // idle time earns one second at most
		{0, 1, 1 << 30, throttleDelayMax},
	} {
		now = now.Add(step.after)
		if got := m.Charge(now, step.key, step.bytes, 1000); got != step.want {
			t.Errorf("step %d: pause %v, want %v", i, got, step.want)
		}
	}
	for key := range bucketsMax + 10 {
		m.Charge(now, key, 1, 1000)
	}
	if len(m.buckets) > bucketsMax {
		t.Errorf("%d buckets, the limit is %d", len(m.buckets), bucketsMax)
	}
}

func TestRefusedClientsGetATurnBesidePausedOnes(t *testing.T) {
	m, now := newRateMeter[int](), time.Unix(1, 0)
	for i, step := range []struct {
		after time.Duration
		bytes int // charged by a paused client first
		want  time.Duration
	}{
		{0, 1000, 0},
		{0, 2000, 2 * time.Second},
		{time.Second, 3000, time.Second},
		{time.Second, 0, 0},
		{0, 0, 3 * time.Second}, // one request per turn
	} {
		now = now.Add(step.after)
		m.Charge(now, 1, step.bytes, 1000)
		if got := m.Admit(now, 1, 1000); got != step.want {
			t.Errorf("step %d: wait %v, want %v", i, got, step.want)
		}
	}
}
