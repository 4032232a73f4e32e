package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/csvfile"
	"queenmq/cmd/queen/internal/msgfile"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// A batch is sent when it reaches either limit.
const (
	batchMessagesMax = 1000
	batchBytesMax    = 8 << 20
)

// upload pushes the messages of a file or of stdin, in order. It stops after the first batch
// that fails, because continuing would store messages out of order.
type upload struct {
	flags  *clientFlags
	env    *command.Env
	file   string // the value of --file; if it is set, a summary replaces the results
	format msgfile.Format
	csv    *csvfile.Options                     // if not nil, replaces format
	encode func(message []byte) ([]byte, error) // returns a push item, or nil to skip the message
	linger time.Duration                        // how long a partial batch waits; 0 is until the input ends
	rerun  string                               // says what running the command again would do

	afterRequest func() // may be nil

	progress *progressBar // nil unless a person is watching
	summary  uploadSummary
}

type uploadSummary struct {
	Stored     int `json:"stored"`
	Duplicates int `json:"duplicates"`
	Failed     int `json:"failed"`
}

// inputItem is an encoded message, or the error that ends the input.
type inputItem struct {
	json []byte
	line int // 0 for an argument
	err  error
}

// sendArguments pushes messages in one request.
func (u *upload) sendArguments(messages []string) (err error) {
	batch := make([]inputItem, len(messages))
	for i, m := range messages {
		batch[i].json, err = u.encode([]byte(m))
		if err != nil {
			return err
		}
	}
	return u.send(batch)
}

// sendInput pushes the file, or stdin.
func (u *upload) sendInput() error {
	if u.file == "" {
		return u.stream(u.env.Stdin)
	}
	in, total := u.env.Stdin, 0
	if u.file != "-" {
		f, err := os.Open(u.file)
		if err != nil {
			return fmt.Errorf("--file: %w", err)
		}
		defer f.Close()
		total, err = u.check(f)
		if err != nil {
			return fmt.Errorf("%w; nothing was pushed", err)
		}
		in = f
	}
	if terminal.Is(u.env.Stderr) {
		u.progress = &progressBar{w: u.env.Stderr, total: total, unit: "messages"}
	}
	err := u.stream(in)
	u.progress.clear()
	s := u.summary
	text, _ := json.Marshal(s) // integers always encode
	t := &table{header: []string{"STORED", "DUPLICATES", "FAILED"}, rows: [][]string{{itoa(s.Stored), itoa(s.Duplicates), itoa(s.Failed)}}}
	return cmp.Or(err, u.flags.show(u.env, text, t))
}

// check validates and counts the messages of a regular file, then rewinds it. It returns 0 for
// a pipe, which can be read only once.
func (u *upload) check(f *os.File) (messages int, err error) {
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return 0, err
	}
	for r := u.newReader(f); u.env.Ctx.Err() == nil; messages++ {
		if item := u.next(r); errors.Is(item.err, io.EOF) {
			_, err = f.Seek(0, io.SeekStart)
			return messages, err
		} else if item.err != nil {
			return 0, item.err
		}
	}
	return 0, errInterrupted
}

var errInterrupted = errors.New("interrupted")

// messageReader is a msgfile.Reader or a csvfile.Reader.
type messageReader interface {
	Next() ([]byte, error)
	Line() int
}

func (u *upload) newReader(in io.Reader) messageReader {
	if u.csv != nil {
		return csvfile.NewReader(in, *u.csv)
	}
	return msgfile.NewReader(in, u.format)
}

func (u *upload) next(r messageReader) (item inputItem) {
	for item.json == nil && item.err == nil {
		var message []byte
		message, item.err = r.Next()
		if item.err == nil {
			item.json, item.err = u.encode(message)
		}
	}
	item.line = r.Line()
	if item.err != nil {
		item.err = fmt.Errorf("%s: %w", u.position(item.line), item.err)
	}
	return item
}

func (u *upload) position(line int) string {
	if u.file == "" || u.file == "-" {
		return fmt.Sprintf("line %d of stdin", line)
	}
	return fmt.Sprintf("line %d of %s", line, u.file)
}

// read encodes the input in the background, because a read from stdin cannot be canceled. It
// reads only one message ahead, since each may be large.
func (u *upload) read(ctx context.Context, in io.Reader) <-chan inputItem {
	items := make(chan inputItem)
	go func() {
		r := u.newReader(in)
		for more := true; more; {
			item := u.next(r)
			select {
			case items <- item:
				more = item.err == nil
			case <-ctx.Done():
				return
			}
		}
	}()
	return items
}

// stream sends the input in batches. Its error says how much was pushed.
func (u *upload) stream(in io.Reader) error {
	ctx, cancel := context.WithCancel(u.env.Ctx)
	defer cancel()
	items := u.read(ctx, in)
	for pushed := 0; ; {
		batch, err := u.collect(items)
		if len(batch) > 0 {
			if sendErr := u.send(batch); sendErr != nil {
				return fmt.Errorf("%w; stopped at the batch that starts on %s; %s", sendErr, u.position(batch[0].line), u.rerun)
			}
			pushed += len(batch)
		}
		switch {
		case err == nil:
			u.progress.update(pushed)
		case errors.Is(err, io.EOF):
			return nil
		case pushed == 0:
			return fmt.Errorf("%w; nothing was pushed", err)
		default:
			return fmt.Errorf("%w; only the first %d messages were pushed; %s", err, pushed, u.rerun)
		}
	}
}

// collect returns the next batch, and the error that ended the input, if any. An invalid
// message discards its batch, so that short inputs are pushed whole or not at all.
func (u *upload) collect(items <-chan inputItem) (batch []inputItem, err error) {
	var due <-chan time.Time
	for size := 0; len(batch) < batchMessagesMax && size < batchBytesMax; {
		select {
		case <-u.env.Ctx.Done():
			return nil, errInterrupted
		case <-due:
			return batch, nil
		case item := <-items:
			if errors.Is(item.err, io.EOF) || errors.Is(item.err, msgfile.ErrTooLong) {
				return batch, item.err
			} else if item.err != nil {
				return nil, item.err
			}
			batch, size = append(batch, item), size+len(item.json)
			if due == nil && u.linger > 0 {
				due = time.After(u.linger)
			}
		}
	}
	return batch, nil
}

// send pushes one batch. It fails if any message is not stored.
func (u *upload) send(batch []inputItem) error {
	items := make([][]byte, len(batch))
	for i := range batch {
		items[i] = batch[i].json
	}
	var results []api.PushResult
	response, err := u.flags.call(u.env, func(broker *client.Client) (err error) {
		results, err = withinQuota(u.env.Ctx, func() ([]api.PushResult, error) { return broker.Push(u.env.Ctx, items...) })
		return err
	})
	if u.afterRequest != nil {
		u.afterRequest()
	}
	err = afterChanges(err)
	if rejected, ok := errors.AsType[*client.Error](err); ok && rejected.Items != nil && len(batch) > 1 {
		response = rejected.Items // per-message results
		if err := decodeResponse(response, &results); err != nil {
			return err
		}
	} else if err != nil {
		u.summary.Failed += len(batch)
		return err
	}
	if u.file == "" {
		if err := u.flags.show(u.env, response, pushedTable(results)); err != nil {
			return err
		}
	}
	failure := u.count(batch, results)
	if exit, ok := errors.AsType[*command.ExitError](err); ok && failure != nil {
		return command.Exit(exit.Code, failure)
	}
	return failure
}

// count adds results to the summary, and returns an error if any is a failure.
func (u *upload) count(batch []inputItem, results []api.PushResult) error {
	first := ""
	for i, r := range results {
		switch r.Status {
		case "error":
			u.summary.Failed++
			if first == "" && i < len(batch) && batch[i].line > 0 {
				first = fmt.Sprintf(" (%s: %s)", u.position(batch[i].line), r.Error)
			}
		case "duplicate":
			u.summary.Duplicates++
		default:
			u.summary.Stored++
		}
	}
	if u.summary.Failed > 0 {
		return fmt.Errorf("%d of %d messages were not stored%s", u.summary.Failed, len(results), first)
	}
	return nil
}
