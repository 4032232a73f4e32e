//go:build release

package console

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// browser drives one Chromium tab.
type browser struct {
	t   *testing.T
	ctx context.Context
}

// newBrowser fails the test on any script error or CSP violation. chromedp finds Chromium
// on PATH unless CHROMIUM is set, and disables its sandbox only for root.
func newBrowser(t *testing.T) *browser {
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.DisableGPU, chromedp.StartTimeout(2*time.Minute),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	if path := os.Getenv("CHROMIUM"); path != "" {
		options = append(options, chromedp.ExecPath(path))
	}
	var watching sync.WaitGroup
	t.Cleanup(watching.Wait)
	ctx, stop := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(stop)
	ctx, closeTab := chromedp.NewContext(ctx)
	t.Cleanup(closeTab)
	check(chromedp.Do(ctx, chromedp.EmulateViewport(1280, 800)))
	messages := chromedp.Console(ctx)
	watching.Go(func() {
		for m, err := range messages {
			if err == nil && m.Type != "debug" && m.Type != "verbose" && !strings.HasPrefix(m.Text, "Failed to load resource") {
				t.Errorf("browser console: %+v", m)
			}
		}
	})
	return &browser{t, ctx}
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, time.Minute)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		b.t.Fatal(err)
	}
}

func (b *browser) open(url string) { b.t.Helper(); b.do(chromedp.Navigate(url)) }

func (b *browser) click(selector string) { b.t.Helper(); b.do(chromedp.Click(chromedp.CSS(selector))) }

func (b *browser) enter(field, text string) {
	b.t.Helper()
	b.do(chromedp.SendKeys(chromedp.CSS(fmt.Sprintf("[name=%q]", field)), text))
}

func (b *browser) replace(field, text string) {
	b.t.Helper()
	b.do(chromedp.SetValue(chromedp.CSS(fmt.Sprintf("[name=%q]", field)), text))
}

// await waits until a JavaScript expression is true on a loaded page.
func (b *browser) await(expression string) {
	b.t.Helper()
	poll.Until(b.t, expression, func() bool {
		holds, _ := chromedp.Run(b.ctx, chromedp.Evaluate[bool]("document.readyState === 'complete' && !!("+expression+")")) // fails during navigation
		return holds
	})
}

func (b *browser) see(text string) {
	b.t.Helper()
	b.await(fmt.Sprintf(`document.body.innerText.replace(/\s+/g, ' ').includes(%q)`, text))
}

// press clicks an element and waits for a text that the current page does not have.
func (b *browser) press(selector, text string) {
	b.t.Helper()
	b.click(selector)
	poll.Until(b.t, "the pointer has left, so that every list refreshes", func() bool {
		ctx, cancel := context.WithTimeout(b.ctx, 5*time.Second)
		defer cancel()
		return chromedp.Do(ctx, chromedp.MouseEvent("mouseMoved", 0, 0)) == nil // can fail during navigation
	})
	b.see(text)
}

func TestBrowserFlows(t *testing.T) {
	s := newSite(t, storetest.Isolated(t))
	check(s.cfg.Access.CreateUser(t.Context(), nil, "admin", testPassword, true))
	b := newBrowser(t)
	open := func(page string, pairs ...any) { b.open(s.loginURL + link(page, pairs...)) }
	logIn := func() {
		b.open(s.loginURL)
		b.enter("user", "admin")
		b.enter("password", testPassword)
		b.press("#submit", "Throughput")
	}

	t.Log("log in and create a topic")
	logIn()
	b.press(`nav [href$="/topics"]`, "No topics")
	b.press("#create", "Cleanup policy")
	b.enter("topic", "orders")
	b.enter("dedupWindowSeconds", "1h")
	b.press("#submit", "Created orders")

	t.Log("send, inspect, follow and filter")
	const markup = "<img src=x><b>"
	b.press("#send", "Send a message")
	b.enter("id", "order-1")
	b.replace("value", `{"note":"`+markup+`"}`)
	b.press("#submit", "Stored at offset 0")
	b.press("#messages summary", `"note": "`+markup+`"`)
	b.await(`document.querySelector('.json-string')`)
	b.click("#follow")
	for _, value := range []string{"second " + markup, "third"} {
		s.push(queentype.Message{Queue: "orders", Value: []byte(value)})
		b.see(value)
	}
	b.await(`document.querySelectorAll('#messages details').length === 3 && !document.querySelector('main img')`)
	b.replace("start", "offset")
	b.enter("at", "1")
	b.enter("q", "img")
	b.press("#submit", "Searched 100% of 1 partition")
	b.await(`document.querySelectorAll('#messages details').length === 1`)

	t.Log("find an id, change a setting")
	open("/find", "topic", "orders")
	b.enter("id", "order-1")
	b.press("#submit", "Found in 1 partition")
	open("/topic/settings", "topic", "orders")
	b.replace("retention.ms", "36h")
	b.press("#submit", "7d → 36h")
	b.press("#confirm", "Saved 1 setting")

	t.Log("replay and purge dead letters, reset offsets")
	s.reject("orders", "billing", "declined", 3)
	open("/topic/dead-letters", "topic", "orders")
	b.click("[name=letter]")
	b.press("#replay", "Replay 1 dead letter of orders?")
	b.press("#confirm", "Replayed 1")
	b.enter("q", "THIRD")
	b.press("#submit", "Purge 1 matching")
	b.press("#purge-all", "Purge 1 dead letter of orders?")
	b.press("#confirm", "Nothing matches the filter")
	b.press("#clear", "Purge all")
	b.press("#purge-all", "cannot be undone")
	b.press("#confirm", "Purged 1")
	open("/group", "group", "billing", "topic", "orders")
	b.press("#submit", "Reset the offsets of billing?")
	b.press("#confirm", "Total lag 3")

	t.Log("live charts and search")
	open("/")
	s.history.record(t.Context(), s.engine, time.Now())
	s.history.record(t.Context(), s.engine, time.Now().Add(sampleInterval))
	b.see("all groups 3 messages")
	b.click("#theme")
	open("/topics")
	b.await(`document.documentElement.dataset.theme`)
	b.enter("q", "zz")
	b.see("Nothing matches")

	t.Log("run and cancel a job, pause its group")
	s.addJobs("invoices", "eu", "a\x00\r\n\xff")
	s.work("invoices", "", queentype.AckFailed, "tax service is down", 1)
	open("/topic", "topic", "invoices")
	b.await(fmt.Sprintf(`byId('job-summary').replaceChildren(), byId('job-summary').dataset.retry = %q, completeSummary(), true`, // as after a slow count
		link("/topic/job-summary", "topic", "invoices")))
	b.see("tax service is down")
	b.press(".retry", "is due now")
	b.press(`.tabs [href*="/jobs"]`, "Pause group")
	b.press(".pause", "Resume group")
	b.press(".cancel", "Keep job")
	b.press("#confirm", "Canceled the job 0x61000d0aff")
	s.work("invoices", "mailers", queentype.AckFailed, "no address", 1)
	open("/topic/jobs", "topic", "invoices")
	b.replace("group", "mailers")
	b.see("no address")

	t.Log("abort a transaction")
	check(s.cfg.Access.CreateACLs(t.Context(), nil, []access.ACL{ // the Kafka listener has no login
		accesstest.Allow("ANONYMOUS", access.Write, access.TransactionalID("stuck")), accesstest.Allow("ANONYMOUS", access.Write, access.Topic("orders")),
	}))
	s.begin("stuck", "orders")
	check(s.cfg.Access.DeleteUser(t.Context(), nil, "ANONYMOUS"))
	open("/transactions")
	b.press(".actions button", "Abort the transaction of stuck?")
	b.press("#confirm", "No open transactions")

	t.Log("users and ACLs")
	open("/users")
	b.enter("name", "ann")
	b.press("#submit", "Password for ann")
	open("/acls")
	b.enter("principal", "ann")
	b.enter("name", "orders")
	b.press("#submit", "User:ann allow read topic orders")
	b.press(".actions button", "Delete this ACL?")
	b.press("#confirm", "No ACLs")

	t.Log("purge and delete the topic, log out, lose the broker")
	open("/topic", "topic", "orders")
	b.press("#purge-messages", "Delete up to")
	b.replace("before", "offset")
	b.enter("at", "2")
	b.enter("partition", "0")
	b.press("#submit", "Messages of partition 0 before offset 2")
	b.enter("confirm", "orders")
	b.press("#confirm", "Purged 2 messages")
	b.press("#delete", "Delete orders?")
	b.enter("confirm", "orders")
	b.press("#confirm", "Deleted orders")
	b.press("#logout", "You have logged out")
	logIn()
	check(s.api.Shutdown(t.Context()))
	b.see("could not be refreshed")
}
