//go:build release

package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// refresh runs one refresh of the live regions to its end.
func (b *browser) refresh() {
	b.t.Helper()
	b.await(`window.refreshed = false, refresh().then(() => { window.refreshed = true; })`)
	b.await(`window.refreshed`)
}

func TestBrowserKeepsRowsAndInput(t *testing.T) {
	s := newSite(t, storetest.Isolated(t))
	b := newBrowser(t)
	open := func(page string, pairs ...any) { b.open(s.url + link(page, pairs...)); b.await("true") }

	t.Log("a row stays under the pointer, and a typed filter stays in its field")
	s.addJobs("q", "p", "first", "second")
	s.work("q", "", queentype.AckFailed, "timeout", 2)
	open("/topic/jobs", "topic", "q")
	b.click("#retrying tr:nth-child(2) .number")
	must(s.engine.CancelJob(t.Context(), queentype.JobRef{Queue: "q", ID: []byte("first")}))
	b.refresh()
	const topRow = `document.querySelector('#retrying td a').textContent`
	b.await(topRow + ` === 'first' && !byId('held-still').hidden`)
	b.enter("error", "declined")
	b.click("h1")
	must(s.engine.PauseGroup(t.Context(), "", "q", true)) // changes the region of the filter
	b.refresh()
	b.await(topRow + ` === 'second' && byId('filter').elements.error.value === 'declined'`)
	b.press("#cancel-retrying", "Apply the filter first")

	t.Log("ticks outlast paging and a declined question")
	for i := range pageSize + 1 {
		s.push(queentype.Message{Queue: "letters", Value: fmt.Append(nil, i)})
	}
	s.reject("letters", "g", "declined", pageSize+1)
	open("/topic/dead-letters", "topic", "letters")
	b.enter("q", "7")
	b.press("#purge-all", "Apply the filter first")
	b.click("[name=letter]")
	b.press("[rel=next]", "Also selected: 1 dead letter")
	b.click("summary [name=letter]")
	b.press("#purge", "Purge 2 dead letters of letters?")
	b.press("#decline", "Also selected: 1 dead letter")
	b.press("[rel=prev]", "1–50 of 51")
	b.await(`document.querySelectorAll('[name=letter]:checked').length === 2`)

	t.Log("a reload shows the same password")
	open("/users")
	b.enter("name", "ann")
	b.press("#submit", "Password for ann")
	password := must(chromedp.Run(b.ctx, chromedp.Evaluate[string](`byId('password').textContent`)))
	b.await(`byId('password').textContent = 'reloading'`)
	b.do(chromedp.Reload())
	b.see(password)

	t.Log("a timer's page follows the timer")
	schedule := func(payload string) {
		must(s.engine.Timers(t.Context(), []queentype.TimerOp{{Queue: "q", Key: "k", Payload: []byte(payload), Delay: time.Hour}}))
	}
	schedule(`"before"`)
	open("/topic/timer", "topic", "q", "timer", "k")
	schedule(`"after"`)
	b.see(`"after"`)
	b.press("#cancel", "Keep timer")

	t.Log("long group names are shown to their ends")
	group := strings.Repeat("billing-", 20) + "eu"
	s.reject("letters", group, "declined", 1)
	open("/topic/dead-letters", "topic", "letters", "group", group)
	b.await(`(cell => cell.scrollWidth <= cell.clientWidth)(document.querySelector('summary > :nth-child(3)'))`)
	open("/topic/jobs", "topic", "letters", "group", group)
	b.see("Group " + group)
}
