package console

import (
	"slices"
	"time"

	"queenmq/store"
)

// mirrorSilence is how long after its last report a mirror counts as not running.
const mirrorSilence = 30 * time.Second

// mirrorRow is a row of the list of mirrored topics.
type mirrorRow struct{ store.Mirror }

// State returns the topic's state in words, and its style.
func (m mirrorRow) State() struct{ Text, Class string } {
	text, class := "Caught up", "good"
	switch {
	case m.PromotedAt != nil:
		text, class = "Promoted", ""
	case m.Error != "":
		text, class = "Stopped", "bad"
	case m.Stalled != "": // a stalled report does not renew ReportedAt
		text, class = "Stalled", "warn"
	case m.ReportedAt == nil && m.Now.Sub(m.StartedAt) <= mirrorSilence:
		text, class = "Starting", "accent"
	case m.ReportedAt == nil || m.ReportAge() > mirrorSilence:
		text, class = "Not running", "warn"
	case m.Lag > 0:
		text, class = "Copying", "accent"
	}
	return struct{ Text, Class string }{text, class}
}

// ReportAge returns the time since the last report, which must exist.
func (m mirrorRow) ReportAge() time.Duration { return m.Now.Sub(*m.ReportedAt) }

// TimeLeft returns the mirror's estimate, or 0 if it has none that still holds.
func (m mirrorRow) TimeLeft() time.Duration {
	if m.SecondsLeft == nil || m.State().Text != "Copying" {
		return 0
	}
	return time.Duration(min(*m.SecondsLeft, 1<<32)) * time.Second
}

func (c *Console) listMirrors(r *request) error {
	topics, groups, err := r.caller.Mirrors(r.ctx)
	if err != nil {
		return err
	}
	var rows []mirrorRow
	for _, m := range topics {
		if r.searched(m.Topic) {
			rows = append(rows, mirrorRow{m})
		}
	}
	groups = slices.DeleteFunc(groups, func(g store.MirrorGroup) bool { return !r.searched(g.Group) })
	return r.render("mirrors", fields{"Topics": paginate(r, "page", rows), "Groups": paginate(r, "groups", groups)})
}
