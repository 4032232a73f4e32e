package mirror

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"queenmq/queen/api"
)

const (
	reportInterval = 2 * time.Second
	reportsMax     = 10_000 // in one request
	// surveyAgeMax is the age of the source's offsets above which a topic is reported as stalled. Its
	// lag is unknown then.
	surveyAgeMax = 15 * time.Second
	// speedWindow is the time over which rates are averaged.
	speedWindow = 20 * time.Second
)

// Totals is the progress of a run.
type Totals struct {
	Topics, Stopped, Promoted int
	Copied, Lag               int64 // offsets
	Bytes, BytesPerSecond     int64
	SecondsLeft               *int64 // nil while the lag does not shrink
}

// speed estimates rates from the totals of the last speedWindow.
type speed struct{ samples []sample }

type sample struct {
	at         time.Time
	lag, bytes int64
}

// add records the totals, and fills in their rates. The time left follows the net decrease of the
// lag, so it allows for what producers add meanwhile.
func (s *speed) add(now time.Time, t *Totals) {
	for len(s.samples) > 1 && now.Sub(s.samples[0].at) > speedWindow {
		s.samples = s.samples[1:]
	}
	s.samples = append(s.samples, sample{now, t.Lag, t.Bytes})
	if seconds := now.Sub(s.samples[0].at).Seconds(); seconds > 0 {
		t.BytesPerSecond = int64(float64(t.Bytes-s.samples[0].bytes) / seconds)
	}
	// The lag jumps when a topic is found, so measure from its peak.
	peak := s.samples[0]
	for _, later := range s.samples {
		if later.lag > peak.lag {
			peak = later
		}
	}
	switch {
	case t.Lag == 0:
		t.SecondsLeft = new(int64(0))
	case t.Lag < peak.lag:
		t.SecondsLeft = new(int64(min(math.Ceil(now.Sub(peak.at).Seconds()*float64(t.Lag)/float64(peak.lag-t.Lag)), math.MaxInt32)))
	}
}

// reportProgress reports until ctx ends.
func (m *Mirror) reportProgress(ctx context.Context) error {
	unsurveyed := func(t *topic) bool { return t.copying() && !t.surveyed(time.Now()) }
	first, cancel := context.WithTimeout(ctx, reportInterval)
	_ = m.await(first, func() bool { return !slices.ContainsFunc(m.ordered, unsurveyed) }) // a partition may have no leader
	cancel()
	return every(ctx, reportInterval, func() error { return m.retry(ctx, func() error { return m.report(ctx) }) })
}

func (t *topic) surveyed(now time.Time) bool {
	return len(t.partitions) > 0 && t.trusted() && !slices.ContainsFunc(t.partitions, func(p *partition) bool { return now.Sub(p.surveyedAt) > surveyAgeMax })
}

// stalled says for how long the topic's lag has been unknown, or returns "" if that is still normal.
func (t *topic) stalled(now time.Time) string {
	for _, p := range t.partitions {
		if age := now.Sub(later(p.adoptedAt, p.surveyedAt)); age > surveyAgeMax {
			return fmt.Sprintf("the source's offsets in partition %d of %s could not be read for %s, so the lag is unknown", p.at.Number, t.name, age.Round(time.Second))
		}
	}
	return ""
}

// report sends the state of each topic to Queen, and the totals to the user.
func (m *Mirror) report(ctx context.Context) error {
	now := time.Now()
	var totals Totals
	var reports []api.MirrorReport
	known, stall := true, ""
	m.view(func() {
		totals.Topics, totals.Bytes = len(m.ordered), m.copiedBytes
		for _, t := range m.ordered {
			r := api.MirrorReport{Topic: t.name, Lag: t.lag()}
			totals.Copied += t.copied
			switch {
			case t.err != nil:
				totals.Stopped++
				r.Error = t.err.Error()
			case t.promoted:
				totals.Promoted++
				continue
			case !t.surveyed(now):
				known, r.Stalled = false, t.stalled(now)
				if r.Stalled == "" {
					continue
				}
				stall = cmp.Or(stall, r.Stalled)
			default:
				totals.Lag += r.Lag
				if at := t.caughtUpAt(); !at.IsZero() {
					r.CaughtUpMsAgo = new(now.Sub(at).Milliseconds())
				}
			}
			reports = append(reports, r)
		}
	})
	m.notices.stall(now, stall)
	m.speed.add(now, &totals)
	if known || totals.Lag > 0 {
		m.cfg.Progress(totals)
	}
	// Topics take turns, so none of those that lag is done much before the rest.
	for i := range reports {
		switch r := &reports[i]; {
		case r.Error != "" || r.Stalled != "":
		case r.Lag == 0:
			r.SecondsLeft = new(int64(0))
		default:
			r.SecondsLeft = totals.SecondsLeft
		}
	}
	for chunk := range slices.Chunk(reports, reportsMax) {
		if err := m.queen().ReportMirror(ctx, chunk); err != nil {
			return err
		}
	}
	return nil
}
