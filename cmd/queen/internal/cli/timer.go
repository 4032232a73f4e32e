package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/msgfile"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/parse"
)

type timerCommands struct {
	List     timerListCommand     `cmd:"" help:"List the queues that have pending timers, or the timers of one queue."`
	Show     timerShowCommand     `cmd:"" help:"Show a pending timer and its message. Exits 3 if there is none."`
	Schedule timerScheduleCommand `cmd:"" help:"Push a message later, once or repeatedly. Replaces a pending timer with the same timer key."`
	Cancel   timerCancelCommand   `cmd:"" help:"Cancel a timer. Exits 3 if it is not pending."`
}

// timerName names a timer.
type timerName struct {
	Queue    string `arg:"" help:"Queue that gets the timer's message."`
	TimerKey string `arg:"" help:"Name of the timer within its queue."`
}

func (n *timerName) notPending() error {
	return command.Exit(command.ExitNotFound,
		fmt.Errorf("queue %s has no pending timer %s: it has fired, was cancelled or never existed", excerpt(n.Queue), excerpt(n.TimerKey)))
}

type timerListCommand struct {
	clientFlags
	Queue   string `arg:"" optional:"" help:"Queue whose timers to list, by timer key (default: count the timers of each queue)."`
	Failing bool   `help:"List only the timers that failed to fire. Requires a queue."`
	After   string `placeholder:"KEY" help:"List only timers that sort after this timer key. Requires a queue."`
	Limit   int    `short:"n" default:"100" placeholder:"N" help:"Maximum number of rows (default: ${default})."`
	Skip    int    `default:"0" placeholder:"N" help:"Number of queues to skip (default: ${default})."`
}

// Validate rejects the flags that belong to the other kind of list.
func (c *timerListCommand) Validate() error {
	switch {
	case c.Queue == "" && (c.Failing || c.After != ""):
		return errors.New("--failing and --after require a queue; queen timer list shows the queues with timers")
	case c.Queue != "" && c.Skip != 0:
		return errors.New("--skip applies to the list of queues; for timers, use --after")
	}
	return c.clientFlags.Validate()
}

// Run lists timers, or their queues.
func (c *timerListCommand) Run(env *command.Env) error {
	if c.Queue == "" {
		return c.listQueues(env)
	}
	q := url.Values{"limit": {itoa(c.Limit)}, "after": {c.After}}
	if c.Failing {
		q.Set("failing", "true")
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.ListTimers(env.Ctx, c.Queue, q)
		t := &table{header: []string{"TIMER KEY", "DUE", "PARTITION", "ATTEMPTS", "ERROR"}}
		repeats := slices.ContainsFunc(got.Rows, func(r api.PendingTimer) bool { return r.Repeat != nil })
		if repeats {
			t.header = slices.Insert(t.header, 2, "REPEATS")
		}
		for _, r := range got.Rows {
			row := []string{r.TimerKey, r.DeliverAt.String(), orDash(r.Partition), itoa(r.Attempts), orDash(r.LastError)}
			if repeats {
				row = slices.Insert(row, 2, repeatCell(r.Repeat))
			}
			t.add(row...)
		}
		if got.Truncated {
			t.footer = "more: --after " + string(quote(got.NextAfter))
		}
		return t, err
	})
}

func (c *timerListCommand) listQueues(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.TimerQueues(env.Ctx, url.Values{"limit": {itoa(c.Limit)}, "offset": {itoa(c.Skip)}})
		count := func(n int) string {
			if n >= got.CountMax {
				return itoa(n) + "+"
			}
			return itoa(n)
		}
		t := &table{header: []string{"PENDING", "FAILING", "QUEUE"}, names: []string{"QUEUE"}, footer: skipFooter(c.Skip+len(got.Queues), got.Total)}
		for _, q := range got.Queues {
			t.add(count(q.Pending), count(q.Failing), q.Queue)
		}
		return t, err
	})
}

// timerOnlyFooter names the queues that a list of queues lacks because they have only timers.
func timerOnlyFooter(queues []string) string {
	const shown = 5
	if len(queues) == 0 {
		return ""
	}
	if len(queues) > shown {
		queues = append(queues[:shown:shown], "…")
	}
	return "only timers so far: " + strings.Join(queues, ", ") + " (see queen timer list)"
}

func repeatCell(r *api.TimerRepeat) string {
	switch {
	case r == nil:
		return "-"
	case r.Cron == "":
		return "every " + r.Every
	}
	return r.Cron + " (" + r.TimeZone + ")"
}

// laterTimes returns the times that follow a timer's due time.
func laterTimes(r *api.TimerRepeat) []api.Time {
	if r == nil || len(r.Next) == 0 {
		return nil
	}
	return r.Next[1:]
}

type timerShowCommand struct {
	clientFlags
	timerName
}

// Run shows a timer.
func (c *timerShowCommand) Run(env *command.Env) error {
	var got api.Timer
	response, err := c.call(env, func(broker *client.Client) (err error) {
		got, err = broker.Timer(env.Ctx, c.Queue, c.TimerKey)
		return err
	})
	if err != nil {
		return err
	}
	if !got.Found {
		return c.notPending()
	}
	t := &table{header: []string{"PROPERTY", "VALUE"}}
	t.add("queue", got.Queue)
	t.add("timerKey", got.TimerKey)
	t.add("deliverAt", got.DeliverAt.String())
	for _, at := range laterTimes(got.Repeat) {
		t.add("then", at.String())
	}
	if got.Repeat != nil {
		t.add("repeats", repeatCell(got.Repeat))
	}
	t.add("attempts", itoa(got.Attempts))
	t.add("lastError", orDash(got.LastError))
	if got.Warning != "" {
		t.add("warning", got.Warning)
	}
	t.add("partition", orDash(got.Partition))
	t.add("transactionId", idCell(got.TransactionID, got.TransactionIDBase64))
	t.add("key", keyCell(got.Key, got.KeyBase64))
	for _, h := range got.Headers {
		t.add("header", keyCell(&h.Key, h.KeyBase64)+"="+keyCell(h.Value, h.ValueBase64))
	}
	t.add("data", valueCell(&api.Message{DataBase64: got.Payload, Tombstone: got.Tombstone}))
	return c.show(env, response, t)
}

type timerScheduleCommand struct {
	clientFlags
	timerName
	Data string `arg:"" help:"The message, as JSON."`

	In       string `placeholder:"TIME" help:"Delay, such as 30m or 7d. One of --in, --at, --cron and --every is required."`
	At       string `placeholder:"TIME" help:"Due time, such as 2030-01-02T03:04:05Z or 2030-01-02. A past time fires at once."`
	Cron     string `placeholder:"EXPRESSION" help:"Repeat at these times: minute, hour, day of month, month and day of week, such as '30 9 * * MON-FRI'."`
	TimeZone string `placeholder:"ZONE" help:"Time zone of --cron, such as Europe/Berlin (default: UTC)."`
	Every    string `placeholder:"TIME" help:"Repeat at this interval, such as 30s or 6h, starting one interval from now."`

	Partition string   `short:"p" placeholder:"NAME" help:"Partition of the message (default: chosen as for a push)."`
	ID        string   `name:"id" placeholder:"ID" help:"Transaction ID of the message, for deduplication when the timer fires. Without it, each occurrence of a repeating timer has its own."`
	Key       string   `placeholder:"KEY" help:"Message key."`
	Header    []string `short:"H" sep:"none" placeholder:"NAME=VALUE" help:"Message header. Can be repeated."`
	Text      bool     `help:"Treat the message as text and store it as a JSON string."`
}

// Validate checks the due time, the message and its headers.
func (c *timerScheduleCommand) Validate() error {
	switch {
	case len(slices.DeleteFunc([]string{c.In, c.At, c.Cron, c.Every}, func(v string) bool { return v == "" })) != 1:
		return errors.New("specify exactly one of --in TIME, --at TIME, --cron EXPRESSION and --every TIME")
	case c.TimeZone != "" && c.Cron == "":
		return errors.New("--time-zone applies only to --cron")
	case !utf8.ValidString(c.Data):
		return msgfile.NotUTF8([]byte(c.Data))
	case !c.Text && !json.Valid([]byte(c.Data)):
		return fmt.Errorf("%s is not JSON: check the shell quoting, or schedule it with --text", excerpt(c.Data))
	}
	if _, err := parse.Duration(c.In); c.In != "" && err != nil {
		return fmt.Errorf("--in %w", err)
	}
	if _, err := parse.Duration(c.Every); c.Every != "" && err != nil {
		return fmt.Errorf("--every %w", err)
	}
	if _, err := parse.Time(c.At, time.Now()); c.At != "" && err != nil {
		return fmt.Errorf("--at %w", err)
	}
	return errors.Join(validatePairs("--header", c.Header), c.clientFlags.Validate())
}

// Run schedules a timer.
func (c *timerScheduleCommand) Run(env *command.Env) error {
	o := newItem(c.Queue, c.Partition, c.Key, c.Header)
	o.text("op", "schedule")
	o.text("timerKey", c.TimerKey)
	o.text("txn", c.ID)
	o.text("delayMs", c.In)
	o.text("deliverAt", c.At)
	o.text("cron", c.Cron)
	o.text("timeZone", c.TimeZone)
	o.text("every", c.Every)
	if c.Text {
		o.raw("data", quote(c.Data))
	} else {
		o.raw("data", []byte(c.Data))
	}
	var got struct{ Results [1]json.RawMessage }
	if err := c.post(env, "timers", fmt.Appendf(nil, "[%s]", o.end()), 0, &got); err != nil {
		return err
	}
	var r api.TimerResult
	if err := decodeResponse(got.Results[0], &r); err != nil {
		return err
	}
	if r.Warning == "duplicate" && r.Repeat != nil {
		notice(env, "occurrences within the deduplication window of the id %s will store nothing; omit --id, or set dedupUntil=completed on the queue", excerpt(c.ID))
	} else if r.Warning == "duplicate" {
		notice(env, "the id %s will still be in the deduplication window when the timer is due, so it will store nothing", excerpt(orZero(r.TransactionID)))
	}
	return c.show(env, got.Results[0], timerResultTable(&r))
}

func timerResultTable(r *api.TimerResult) *table {
	t := &table{header: []string{"STATUS", "DUE", "TIMER KEY"}, names: []string{"TIMER KEY"}}
	t.add(r.Status, timeCell(r.DeliverAt), r.TimerKey)
	for _, at := range laterTimes(r.Repeat) {
		t.add("then", at.String(), r.TimerKey)
	}
	return t
}

type timerCancelCommand struct {
	clientFlags
	timerName
}

// Run cancels a timer.
func (c *timerCancelCommand) Run(env *command.Env) error {
	var got api.TimerResult
	err := c.report(env, func(broker *client.Client) (_ *table, err error) {
		got, err = broker.CancelTimer(env.Ctx, c.Queue, c.TimerKey)
		return timerResultTable(&got), err
	})
	if err == nil && got.Status == "absent" {
		return c.notPending()
	}
	return err
}
