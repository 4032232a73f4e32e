//go:build long

package chaos

import (
	"fmt"
	"slices"
	"time"
)

// controlledGroup is the history of one group of the workload jobControl.
type controlledGroup struct {
	name, query   string
	runs          []jobRun
	cancellations []*cancellation
	pauses        []interval      // from the confirmation until the resumption began
	settled       map[string]bool // by id: a request that may have succeeded has completed or canceled it
	resumedAgain  bool            // an attempt to resume was abandoned
}

func newControlledGroup(name, query string) *controlledGroup {
	return &controlledGroup{name: name, query: query, settled: map[string]bool{}}
}

type interval struct{ from, to time.Time }

// jobRun is one delivery.
type jobRun struct {
	id    string
	pop   interval
	acked time.Time // when its ack began
}

// leasedUntil returns a time before which the lease cannot have expired.
func (r *jobRun) leasedUntil() time.Time { return r.pop.from.Add(controlledLease) }

type cancellation struct {
	id string
	interval
	was string // empty until it is confirmed
}

func (g *controlledGroup) unfinished(pushed []string) []string {
	return slices.DeleteFunc(slices.Clone(pushed), func(id string) bool { return g.settled[id] })
}

func (g *controlledGroup) violations() (found []string) {
	report := func(r *jobRun, what string, args ...any) {
		found = append(found, fmt.Sprintf("%s got %s at %s ", g.name, r.id, r.pop.to.Format(time.StampMilli))+fmt.Sprintf(what, args...))
	}
	var held []interval // in which a message was certainly leased
	for i := range g.runs {
		r := &g.runs[i]
		ends := []time.Time{r.acked, r.leasedUntil()}
		for _, c := range g.cancellations {
			if c.id != r.id {
				continue
			}
			ends = append(ends, c.from)
			// A response may have been on its way only if the job was running, or its lease had expired.
			idle := (c.was == "waiting" || c.was == "retrying") && r.pop.to.After(c.to) && r.leasedUntil().After(c.to)
			if idle || c.was != "" && r.pop.from.After(c.to) {
				report(r, "after it was canceled while %s", c.was)
			}
		}
		if slices.ContainsFunc(g.pauses, func(p interval) bool { return r.pop.from.After(p.from) && r.pop.to.Before(p.to) }) {
			report(r, "during a pause")
		}
		held = append(held, interval{r.pop.to, slices.MinFunc(ends, time.Time.Compare)})
	}
	for i := range g.runs {
		leased, at := 0, g.runs[i].pop.to
		for _, p := range held {
			if !at.Before(p.from) && at.Before(p.to) {
				leased++
			}
		}
		if leased > controlledLimit {
			report(&g.runs[i], "with %d messages leased, above maxLeased", leased)
		}
	}
	return found
}
