//go:build release

package console

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// layoutFaults lists the links and buttons that only sideways scrolling reveals, cards that scroll, short
// names that wrap, and the hex dumps that wrap or, in a wide window, scroll.
const layoutFaults = `[
	...[...document.querySelectorAll('nav a, header .button, header button, .toolbar button, footer button, .message h4 a, .jobs button')].filter((e) => {
		const box = e.getBoundingClientRect(), frame = (e.closest('nav, .card') ?? document.body).getBoundingClientRect();
		return e.checkVisibility() ? box.left < frame.left - 1 || box.right > frame.right + 1 : e.closest('nav');
	}).map((e) => 'hidden: ' + e.textContent),
	...[...document.querySelectorAll('.card')].filter((card) => card.scrollWidth > card.clientWidth + 1).map((card) => 'cut off: ' + card.innerText.slice(0, 80)),
	...[...document.querySelectorAll('td.name')].filter((cell) => {
		const range = document.createRange();
		range.selectNodeContents(cell);
		return cell.textContent.length <= 12 && range.getBoundingClientRect().height > 30;
	}).map((cell) => 'wrapped: ' + cell.textContent),
	...[...document.querySelectorAll('[open] [data-format=binary] code')].filter((code) => {
		const lines = new Set([...code.getClientRects()].map((box) => box.top)).size, pre = code.parentElement;
		return lines > code.textContent.trim().split('\n').length || innerWidth >= 1024 && pre.scrollWidth > pre.clientWidth;
	}).map(() => 'the hex dump does not fit'),
]`

// capture checks that the page fits the window.
// If SCREENSHOTS names a directory, it saves the page there in both themes.
func (b *browser) capture(name string) {
	b.await(`document.documentElement.scrollWidth <= innerWidth && !document.title.startsWith('Internal')`)
	for _, fault := range must(chromedp.Run(b.ctx, chromedp.Evaluate[[]string](layoutFaults))) {
		b.t.Errorf("%s: %s", name, fault)
	}
	dir := os.Getenv("SCREENSHOTS")
	if dir == "" {
		return
	}
	check(os.MkdirAll(dir, 0o755))
	for _, theme := range []string{"light", "dark"} {
		b.await(fmt.Sprintf("document.documentElement.dataset.theme = %q", theme))
		file := regexp.MustCompile(`\W+`).ReplaceAllString(theme+" "+name, "-") + ".png"
		check(os.WriteFile(filepath.Join(dir, file), must(chromedp.Run(b.ctx, chromedp.CaptureScreenshot())), 0o644))
	}
}

// TestBrowserLayout opens every page, empty and full, and checks that it fits the window.
func TestBrowserLayout(t *testing.T) {
	s := newSite(t, storetest.Isolated(t))
	b := newBrowser(t)
	show := func(state string, pages ...string) {
		for _, page := range pages {
			b.open(s.url + root + page)
			b.await(`document.querySelector('.records details:nth-child(2) summary')?.click() ?? true`)
			b.capture(state + page)
		}
	}
	lists := []string{"/", "/topics", "/groups", "/dead-letters", "/timers", "/transactions", "/users", "/acls", "/topics/mirrors"}
	tabs := []string{"/topic?topic=orders", "/topic/partitions?topic=orders", "/topic/groups?topic=orders", "/topic/dead-letters?topic=orders", "/topic/timers?topic=orders", "/topic/jobs?topic=orders"}

	show("empty", append(lists, "/find", "/login", "/topics/new", "/absent")...)
	s.addTopic("orders", 4)
	show("empty", append(tabs, "/topic/send?topic=orders", "/find?topic=orders&id=order-1")...)
	s.fill()
	s.mirror("Retention on the source has deleted offsets 120 to 4,500 of partition 2 before they were copied.")
	show("full", lists...)
	show("full", append(tabs, "/group?group=fulfilment", "/group?group=billing", "/find?topic=orders&id=order-1", "/topic/settings?topic=orders")...)
	b.press("#delete", "Delete orders?")
	b.capture("full confirm")
	b.open(s.url + link("/users"))
	b.enter("name", "ann")
	b.press("#submit", "Password for ann")
	b.capture("full password")
	timers := []string{"/timers", "/topic/timers?topic=orders", "/topic/timers?topic=reminders", "/topic/timer?topic=orders&timer=expire/order-2"}
	b.do(chromedp.EmulateViewport(1280, 800))
	show("full", timers...)
	others := []string{"/topic/dead-letters?topic=orders&group=billing&q=declined", "/topic/purge-messages?topic=orders", "/topic/partitions?topic=copying", "/topic?topic=thumbnails"}
	show("full", others...)
	b.await(`document.querySelector('[open] [data-format=binary]')`)
	const showsIDs = `document.querySelector('.heading .id').checkVisibility()`
	b.await("!" + showsIDs) // the thumbnails have only generated ids
	b.open(s.url + root + tabs[0])
	b.await(showsIDs)
	b.do(chromedp.EmulateViewport(1024, 800))
	show("tablet", "/topic?topic=thumbnails")
	b.do(chromedp.EmulateViewport(390, 1600))
	show("phone", slices.Concat(lists, tabs, timers[2:], others, []string{"/group?group=fulfilment", "/topic/settings?topic=orders", "/topics/new", "/find?topic=orders&id=order-1"})...)

	s.finish("mail", "")
	s.abandon("reports", "")
	must(s.engine.Configure(t.Context(), "reports", queentype.OptionsPatch{Merge: true, RetryDelayMs: new(int64(0)), RetryLimit: new(100), MaxDeliveries: new(25), RetentionGroups: &[]string{"wrokers"}}))
	const idle = "/group?group=__QUEUE_MODE__&topic=reports"
	for state, width := range map[string]int64{"advice": 1280, "phone advice": 390} {
		b.do(chromedp.EmulateViewport(width, 800))
		show(state, "/", "/groups", "/topic/groups?topic=reports", idle)
		b.press("#delete", "Topic mail")
		b.capture(state + " delete")
		b.open(s.url + root + idle)
		b.press("#delete-in-topic", "in reports?")
		b.capture(state + " delete in topic")
		show(state, "/topic/settings?topic=reports")
		b.enter("retryJitter", "5")
		b.press("#submit", "has no effect with retryDelay=0")
		b.capture(state + " confirm")
	}

	s.fillJobs()
	const job = "/topic/job?topic=invoices&"
	for state, width := range map[string]int64{"jobs": 1280, "phone jobs": 390} {
		b.do(chromedp.EmulateViewport(width, 1000+1280-width))
		show(state, "/", "/groups", "/find?topic=invoices&id=twin", "/topic/groups?topic=invoices", "/topic/dead-letters?topic=invoices", "/topic?topic=invoices", "/group?group=__QUEUE_MODE__&topic=invoices", job+"id=invoice-1", job+"id=twin", job+"partition=eu&offset=2", "/topic/jobs?topic=invoices")
		b.press("#retrying tr:last-child .cancel", "Keep job")
		b.capture(state + " cancel")
	}
}

// fillJobs adds a queue with jobs in every state, awkward text, and a paused group with a long name.
func (s *site) fillJobs() {
	s.addJobs("invoices", "eu", "invoice-1", "invoice-2", strings.Repeat("<b>long", 30), "invoice-4", "invoice-5", "invoice-6", "twin")
	s.work("invoices", "", queentype.AckFailed, "tax service: 503 Service Unavailable", 1)
	const traceback = "Traceback (most recent call last):\n  File \"bill.py\", line 7\nKeyError: 'customer'\n"
	s.work("invoices", "", queentype.AckFailed, traceback, 1)
	s.work("invoices", "", queentype.AckFailed, "panic: "+strings.Repeat("x", 300)+strings.Repeat("\n\tat <main>.go:12 \x1b[0m", 80), 1)
	s.work("invoices", "", queentype.AckDead, traceback, 1)
	must(s.engine.Pop(s.t.Context(), queentype.PopRequest{Queue: "invoices", Batch: 2, Lease: time.Hour}))
	s.addJobs("invoices", strings.Repeat("region", 20), "twin")
	archive := strings.Repeat("archive", 20)
	s.work("invoices", archive, queentype.AckCompleted, "", 1)
	must(s.engine.PauseGroup(s.t.Context(), archive, "invoices", true))
	s.awaitTotals()
}

// fill adds sample data, and five minutes of traffic on a simulated clock.
func (s *site) fill() {
	ctx, random := s.t.Context(), rand.New(rand.NewPCG(1, 2))
	s.join("fulfilment", "warehouse-1", "orders")
	s.join("fulfilment", "warehouse-2", "orders")
	for i, name := range []string{"audit-log", "clickstream", "inventory.updates", "notifications", "payments", "shipments", "user-profiles"} {
		must(s.engine.CreateQueue(ctx, queentype.NewQueue{Name: name, Partitions: 1 + i*5%12, Options: queentype.TopicOptions()}))
		messages := make([]queentype.Message, 100+random.IntN(2000))
		for i := range messages {
			messages[i] = queentype.Message{Queue: name, Value: []byte("{}")}
		}
		s.push(messages...)
	}
	must(s.engine.Seek(ctx, "billing", "payments", "", queentype.SeekTo{Start: true}))
	image := queentype.Message{Queue: "thumbnails", Key: []byte("A-17"), Value: []byte(strings.Repeat("\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR", 64))}
	s.push(image, image)
	s.begin("shipping-stream-0", "shipments")
	s.addUser("billing", accesstest.Allow("billing", access.Read, access.Topic("orders")), accesstest.Allow("billing", access.Read, access.Group("billing")))
	s.addUser("checkout", accesstest.Allow("checkout", access.Write, access.Topic("orders")))

	must(storetest.Pool(s.t, s.db).Exec(ctx, `SELECT schedule('reminders', gen_random_uuid(), '{}', now() + n * interval '1 hour') FROM generate_series(1, 10000) n;
		SELECT schedule('orders', 'expire/order-' || n, jsonb_build_object('order', n), now() + (n - 2) * (n - 2) * interval '31 hours',
			key => 'customer-7', headers => '{"source": "checkout"}') FROM generate_series(1, 6) n;
		UPDATE timers SET partition = 'eu' WHERE timer_key = 'expire/order-2' -- the topic has no such partition`))
	s.broker.StartTasks("timers") // so that the pages show that timer's failure

	const samples = 62
	start, order := time.Now().Add(-samples*sampleInterval), 0
	for i := range samples {
		var batch []queentype.Message
		for range 500 + 3*i + int(140*math.Sin(float64(i)/6)) + random.IntN(90) {
			if retried := random.IntN(100) < max(2, 16-(i-40)*(i-40)); !retried {
				order++
			}
			batch = append(batch, queentype.Message{
				Queue: "orders", ID: fmt.Append(nil, "order-", order), Key: fmt.Append(nil, "customer-", order*37%900),
				Value:   fmt.Appendf(nil, `{"order":%d,"status":"paid","total":%d.90,"currency":"EUR","gift":false,"items":["A-%d"]}`, order, order*7%200, order%50),
				Headers: []queentype.Header{{Key: "content-type", Value: []byte("application/json")}, {Key: "source", Value: []byte("checkout")}},
			})
		}
		s.push(batch...)
		if i == 0 {
			s.reject("orders", "billing", "payment provider: card declined", 6)
		}
		for group, every := range map[string]int{"billing": 19, "fulfilment": 4} {
			if i%every == 0 {
				must(s.engine.Seek(ctx, group, "orders", "", queentype.SeekTo{End: true}))
			}
		}
		s.history.record(ctx, s.engine, start.Add(time.Duration(i)*sampleInterval))
	}
	s.awaitTotals()
}

func (s *site) awaitTotals() {
	filled := time.Now()
	poll.Until(s.t, "fresh totals", func() bool { return must(s.engine.Usage(s.t.Context())).At.After(filled) })
}
