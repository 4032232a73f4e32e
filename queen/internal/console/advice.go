package console

import (
	"context"
	"fmt"
	"strings"
	"time"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// advice is a warning, with the shell command that fixes it.
type advice struct {
	Text, Command string
	Link          string // of the page that has more
}

// adviceOf splits a warning before its command. Names precede the command only in double quotes.
func adviceOf(warning string) advice {
	const marker = "run: queen "
	quoted := false
	for i := 0; i < len(warning); i++ {
		switch {
		case quoted && warning[i] == '\\':
			i++
		case warning[i] == '"':
			quoted = !quoted
		case !quoted && strings.HasPrefix(warning[i:], marker):
			return advice{Text: warning[:i] + "run:", Command: warning[i+len("run: "):]}
		}
	}
	return advice{Text: warning}
}

// adviceList skips empty warnings.
func adviceList(warnings ...string) (list []advice) {
	for _, warning := range warnings {
		if warning != "" {
			list = append(list, adviceOf(warning))
		}
	}
	return list
}

const (
	idleGroupsShown = 3
	// idleGroupsWait limits how long a page waits for the first search. The search continues for the next page.
	idleGroupsWait = 5 * time.Second
)

// idleGroups holds the warnings about idle groups on a page.
type idleGroups struct {
	Shown []advice
	More  int
}

// idleGroups returns the idle groups that the user may see and the page selects. A nil selects takes
// all. The page does without them if the search fails.
func (c *Console) idleGroups(r *request, selects func(*store.IdleGroup) bool) (list idleGroups) {
	ctx, cancel := context.WithTimeout(r.ctx, idleGroupsWait)
	defer cancel()
	found, _ := r.caller.IdleGroups(ctx)
	for _, g := range found {
		switch {
		case selects != nil && !selects(&g.IdleGroup):
		case len(list.Shown) == idleGroupsShown:
			list.More++
		default:
			a := advice{Text: "Deletion is held back: " + g.Advice.Problem + ". To fix that, " + g.Advice.Fix, Command: g.Advice.Command}
			if g.Reads && r.Path != "/group" {
				a.Link = link("/group", "group", groupName(g.Group), "topic", g.Queue)
			}
			list.Shown = append(list.Shown, a)
		}
	}
	return list
}

const keyWarningsShown = 3

// KeyWarnings returns the first warnings about writers that disagree on a key's partition. A queue id of 0 selects all queues.
func (r *request) KeyWarnings(queue int64) (list []advice) {
	for _, d := range r.console.engine.KeyDisagreements(r.ctx, queue) {
		if len(list) < keyWarningsShown && r.seesTopic(d.Queue) && r.SeesSettings(d.Queue) {
			problem, fix := queentype.ExplainKeyDisagreement(&d)
			list = append(list, advice{Text: "The " + problem + ". To fix that, " + fix})
		}
	}
	return list
}

const sinkWarningsShown = 3

// SinkWarnings returns the warnings about the sinks that have waited longest. An empty name selects all topics.
func (r *request) SinkWarnings(topic string) (list []advice) {
	sinks := r.caller.WaitingSinks(r.ctx, topic)
	for _, s := range sinks[:min(len(sinks), sinkWarningsShown)] {
		problem, fix := queentype.ExplainWaitingSink(&s)
		// adviceOf would present a part of the client's text as a command.
		list = append(list, advice{Text: "The " + strings.TrimSuffix(escapeInvisible(problem), ".") + ". To fix that, " + fix + "."})
	}
	if more := len(sinks) - sinkWarningsShown; more > 0 {
		list = append(list, advice{Text: fmt.Sprintf("Further sinks that wait: %d. To list more, run:", more), Command: "queen doctor"})
	}
	return list
}

const workerWarningsShown = 3

// WorkerWarnings returns the first warnings about the workers of job queues. A queue id of 0 selects all queues.
func (r *request) WorkerWarnings(queue int64) (list []advice) {
	warnings := r.console.engine.WorkerWarnings(r.ctx, queue, r.SeesSettings,
		func(queue, group string) bool { return r.caller.Can(admin.DescribeLag, queue, group) })
	for _, w := range warnings[:min(len(warnings), workerWarningsShown)] {
		list = append(list, adviceOf(strings.ToUpper(w[:1])+w[1:]))
	}
	return list
}
