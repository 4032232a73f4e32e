package dedup

import (
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// Config configures a Cache. A zero field selects the default, given after the semicolon.
type Config struct {
	BytesMax int64 // memory budget for entries, loads and merges; 512 MiB
	Disabled bool  // cache nothing and always return a Verified of -1
	Source   Source
	Log      *slog.Logger     // destination of log messages; slog.Default()
	Now      func() time.Time // clock, which must have a monotonic reading; time.Now

	Slack        time.Duration // IDs are kept this much longer than the window; 5 s
	Cooldown     time.Duration // wait before reloading an evicted or rejected partition; 30 s
	GuardFor     time.Duration // an entry used this recently is not evicted for another; 5 s
	WarnEvery    time.Duration // minimum interval between "cache is full" warnings; 1 min
	SweepEvery   time.Duration // interval of the background expiry pass; 5 s
	ReadTimeout  time.Duration // timeout of one load or catch-up; 10 min
	RetryPause   time.Duration // backoff after a failed load or catch-up; 1 s
	CatchUpPause time.Duration // minimum pause between catch-ups of one partition; 20 ms

	FitPercent    int   // percentage of BytesMax up to which partitions are loaded; 90
	KeepMin       int64 // windows with fewer offsets are left to SQL to search; 256
	ReadsMax      int   // concurrent loads and catch-ups; 2
	ReadsQueued   int   // queued loads and catch-ups (if full, a later Ask retries); 1024
	LateIDsMax    int   // committed IDs buffered per entry during a load or catch-up; 65,536
	NotesMax      int   // uncached partitions to keep a note about; 100,000
	AsksToEvict   int64 // lookups in its cooldown before a partition may evict idle ones; 4
	VainIDsMax    int64 // limit on thinning: false-positive IDs SQL reads per ID looked up; 1024
	FilterIDsMax  int   // largest target size of a filter, in IDs; 2 Mi
	SuspectsShare int64 // search in full if wide suspects exceed 1/SuspectsShare of the window; 2
}

func (c Config) withDefaults() Config {
	def := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	def(&c.Slack, 5*time.Second)
	def(&c.Cooldown, 30*time.Second)
	def(&c.GuardFor, 5*time.Second)
	def(&c.WarnEvery, time.Minute)
	def(&c.SweepEvery, 5*time.Second)
	def(&c.ReadTimeout, 10*time.Minute)
	def(&c.RetryPause, time.Second)
	def(&c.CatchUpPause, 20*time.Millisecond)
	num := func(p *int, v int) {
		if *p == 0 {
			*p = v
		}
	}
	num(&c.FitPercent, 90)
	num(&c.ReadsMax, 2)
	num(&c.ReadsQueued, 1024)
	num(&c.LateIDsMax, 1<<16)
	num(&c.NotesMax, 100_000)
	num(&c.FilterIDsMax, 2<<20)
	num64 := func(p *int64, v int64) {
		if *p == 0 {
			*p = v
		}
	}
	num64(&c.BytesMax, 512<<20)
	num64(&c.KeepMin, 256)
	num64(&c.AsksToEvict, 4)
	num64(&c.VainIDsMax, 1024)
	num64(&c.SuspectsShare, 2)
	if c.Log == nil {
		c.Log = slog.Default()
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	return c
}

func (c Config) validate() error {
	if c.Source == nil && !c.Disabled {
		return errors.New("dedup cache: a source is required")
	}
	if c.FitPercent < 1 || c.FitPercent > 100 {
		return fmt.Errorf("dedup cache: FitPercent is %d, must be 1 to 100", c.FitPercent)
	}
	for name, v := range map[string]int64{
		"BytesMax": c.BytesMax, "KeepMin": c.KeepMin, "ReadsMax": int64(c.ReadsMax), "ReadsQueued": int64(c.ReadsQueued),
		"LateIDsMax": int64(c.LateIDsMax), "NotesMax": int64(c.NotesMax), "AsksToEvict": c.AsksToEvict,
		"VainIDsMax": c.VainIDsMax, "SuspectsShare": c.SuspectsShare,
		"Slack": int64(c.Slack), "Cooldown": int64(c.Cooldown), "GuardFor": int64(c.GuardFor), "WarnEvery": int64(c.WarnEvery),
		"SweepEvery": int64(c.SweepEvery), "ReadTimeout": int64(c.ReadTimeout), "RetryPause": int64(c.RetryPause),
		"CatchUpPause": int64(c.CatchUpPause),
	} {
		if v < 0 {
			return fmt.Errorf("dedup cache: %s is %d, must not be negative", name, v)
		}
	}
	if c.FilterIDsMax < filterIDsMin {
		return fmt.Errorf("dedup cache: FilterIDsMax is %d, must be at least %d", c.FilterIDsMax, filterIDsMin)
	}
	return nil
}
