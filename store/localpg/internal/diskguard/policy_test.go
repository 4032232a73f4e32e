package diskguard

import "testing"

func TestPolicy(t *testing.T) {
	t.Parallel()
	var p policy
	for _, step := range []struct {
		name                      string
		headroom, vacant, written int64 // MiB
		full                      bool
	}{
		{"space", 50, 0, 0, false},
		{"the last of it", 1, 0, 0, false},
		{"none", 0, 0, 0, true},
		{"too little to resume", 1, 0, 0, true},
		{"a topic was deleted", -1, 500, 0, false},
		{"its space is used up", -1, 500, 499, true},
		{"retention ran", -1, 300, 0, false},
		{"other tables grow instead", -60, 300, 0, true},
		{"the same vacancy", -60, 300, 0, true},
		{"the growth was temporary", -44, 300, 0, false},
		{"or not", -90, 300, 0, true},
		{"another deletion, with its own WAL", -90, 350, 99, false},
		{"another program takes the reserve", -222, 900, 0, true},
		{"and frees it", 10, 0, 0, false},
	} {
		s := sample{Disk: Disk{Size: 100 << 30, Free: reserveMax - walBytesMin + step.headroom<<20}, walBytes: 1 << 30, walAhead: walFileBytes, position: step.written << 20}
		if credit := p.admit(s, vacancy{bytes: step.vacant << 20}); p.full != step.full || credit <= 0 || credit > s.walHeadroom()/2 {
			t.Errorf("%s: full is %t, with a credit of %d", step.name, p.full, credit)
		}
	}
}
