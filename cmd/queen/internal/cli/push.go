package cli

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"unicode/utf8"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/msgfile"
	"queenmq/queen/api"
)

type pushCommand struct {
	clientFlags

	Queue string   `arg:"" help:"Queue to push to. It is created if it does not exist."`
	Data  []string `arg:"" optional:"" sep:"none" help:"Messages as JSON, one per argument (default: read them from stdin)."`

	Partition string   `short:"p" placeholder:"NAME" xor:"partition" help:"Partition to push to (default: Default, or for a Kafka topic, chosen from the key and ID)."`
	ID        string   `name:"id" placeholder:"ID" xor:"id" help:"Transaction ID for deduplication, which makes the command safe to retry. Requires exactly one message argument."`
	Key       string   `placeholder:"KEY" xor:"key" help:"Message key."`
	Header    []string `short:"H" sep:"none" placeholder:"NAME=VALUE" help:"Message header. Can be repeated."`
	Text      bool     `help:"Treat each message as text and store it as a JSON string."`
	Bytes     bool     `help:"Treat each message as raw bytes and store it unchanged. Only line feeds separate messages."`

	File           string `short:"f" placeholder:"PATH" help:"Read the messages from this file of JSON or CSV, or - for stdin. Checks a file before pushing any of it, shows progress, and prints a summary instead of each result."`
	IDField        string `name:"id-field" placeholder:"FIELD" xor:"id" help:"Take each message's transaction ID from this field or column, such as id or order.id, so that a rerun is deduplicated."`
	PartitionField string `placeholder:"FIELD" xor:"partition" help:"Take each message's partition from this field or column."`
	KeyField       string `placeholder:"FIELD" xor:"key" help:"Take each message's key from this field or column."`
	SplitArray     bool   `help:"Read the input as one JSON array and push its elements."`

	CSV csvFlags `embed:""`
}

// Validate rejects conflicting flags and malformed headers.
func (c *pushCommand) Validate() error {
	switch {
	case c.Text && c.Bytes:
		return errors.New("--text and --bytes cannot be used together")
	case c.ID != "" && len(c.Data) != 1:
		return errors.New("--id requires exactly one message, given as an argument; for several, use --id-field")
	case len(c.Data) > 0 && (c.File != "" || c.SplitArray):
		return errors.New("--file and --split-array cannot be used with message arguments")
	case (c.Text || c.Bytes) && (c.SplitArray || c.IDField+c.PartitionField+c.KeyField != ""):
		return errors.New("--id-field, --partition-field, --key-field and --split-array need JSON, so they cannot be used with --text or --bytes")
	case c.CSV.given() && (c.Text || c.Bytes || c.SplitArray || len(c.Data) > 0):
		return errors.New("the --csv flags cannot be used with --text, --bytes, --split-array or message arguments")
	}
	_, csvErr := c.CSV.options()
	return errors.Join(csvErr, validatePairs("--header", c.Header), c.clientFlags.Validate())
}

// validatePairs checks that each value of a flag is NAME=VALUE.
func validatePairs(flag string, pairs []string) error {
	for _, pair := range pairs {
		if name, _, found := strings.Cut(pair, "="); !found || name == "" {
			return fmt.Errorf("%s is %q, must be NAME=VALUE", flag, pair)
		}
	}
	return nil
}

// Run pushes the arguments, the file or stdin. It fails if any message is not stored.
func (c *pushCommand) Run(env *command.Env) error {
	u := &upload{flags: &c.clientFlags, env: env, file: c.File, encode: c.item, rerun: "without --id-field, a rerun stores the same messages again"}
	switch {
	case c.Bytes:
		u.format = msgfile.Bytes
	case c.Text:
		u.format = msgfile.Lines
	case c.SplitArray:
		u.format = msgfile.JSONArray
	}
	if c.ID != "" || c.IDField != "" {
		u.rerun = "a rerun within the queue's deduplication window skips the stored messages"
		// The first push can turn deduplication on, so ask afterwards. The push reports any error.
		u.afterRequest = sync.OnceFunc(func() {
			if q, err := c.describe(env, c.Queue); err == nil && q.DedupWindowSeconds == 0 {
				u.rerun = "a rerun stores the same messages again"
				notice(env, "deduplication is off for %q, so %s; turn it on with queen queue set QUEUE dedupWindowSeconds=1h", c.Queue, u.rerun)
			}
		})
	}
	if len(c.Data) > 0 {
		return u.sendArguments(c.Data)
	}
	u.csv = c.csvOptions(u)
	return u.sendInput()
}

// item encodes a message as a push item.
func (c *pushCommand) item(data []byte) ([]byte, error) {
	o := newItem(c.Queue, c.Partition, c.Key, c.Header)
	switch {
	case c.Bytes:
		o.raw("dataBase64", quoteBase64(data))
	case !utf8.Valid(data): // JSON encoding would replace the invalid bytes
		return nil, msgfile.NotUTF8(data)
	case c.Text && bytes.IndexByte(data, 0) >= 0:
		return nil, errors.New("the line has a NUL byte; if the file is UTF-16 or UTF-32, save it as UTF-8, or else push it unchanged with --bytes")
	case c.Text:
		payload, err := new(msgfile.Quoter).Append(nil, string(data))
		if err != nil {
			return nil, err
		}
		o.raw("payload", payload)
	case len(c.Data) > 0 && !json.Valid(data): // msgfile validates other input
		return nil, fmt.Errorf("%s is not JSON: check the shell quoting, or push it with --text or --bytes; to read a file, use --file", excerpt(string(data)))
	default:
		o.raw("payload", data)
	}
	o.text("transactionId", c.ID)
	for _, f := range []struct{ name, path string }{{"transactionId", c.IDField}, {"partition", c.PartitionField}, {"key", c.KeyField}} {
		if f.path == "" {
			continue
		}
		value, err := msgfile.Field(data, f.path)
		if err != nil {
			return nil, err
		}
		o.raw(f.name, value)
	}
	return o.end(), nil
}

// newItem starts a push item with the fields that flags set for all messages.
func newItem(queue, partition, key string, headers []string) *jsonObject {
	var o, pairs jsonObject
	o.text("queue", queue)
	o.text("partition", partition)
	o.text("key", key)
	for _, h := range headers {
		name, value, _ := strings.Cut(h, "=")
		pairs.raw(name, quote(value)) // the broker keeps the order and repeated names
	}
	if len(headers) > 0 {
		o.raw("headers", pairs.end())
	}
	return &o
}

func quoteBase64(b []byte) []byte {
	return append(base64.StdEncoding.AppendEncode([]byte{'"'}, b), '"')
}

func pushedTable(out []api.PushResult) *table {
	t := &table{header: []string{"STATUS", "PARTITION", "OFFSET", "MESSAGE ID", "TRANSACTION ID"}}
	for _, o := range out {
		last := idCell(o.TransactionID, o.TransactionIDBase64)
		offset := "-"
		if o.Offset != nil {
			offset = itoa(*o.Offset)
		}
		if o.Status == "error" {
			last = o.Error
		}
		t.add(o.Status, o.Partition, offset, orDash(o.MessageID), last)
	}
	return t
}
