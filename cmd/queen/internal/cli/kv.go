package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"queenmq/cmd/queen/internal/command"
)

type kvCommands struct {
	Get    kvGetCommand    `cmd:"" help:"Read a key. Exits 3 if it does not exist."`
	List   kvListCommand   `cmd:"" help:"List keys by prefix."`
	Put    kvPutCommand    `cmd:"" help:"Set a key."`
	Once   kvOnceCommand   `cmd:"" help:"Set a key only if it does not exist. Exits 1 if it does."`
	Incr   kvIncrCommand   `cmd:"" help:"Add to a counter. --ttl and --forever apply only to a new key."`
	Delete kvDeleteCommand `cmd:"" help:"Delete a key."`
}

// kvKey names a key.
type kvKey struct {
	Namespace string `arg:"" help:"Namespace of the key."`
	Key       string `arg:"" help:"The key."`
}

// kvExpiry holds the flags that set a key's time to live.
type kvExpiry struct {
	TTL     time.Duration `name:"ttl" placeholder:"TIME" help:"Time to live, such as 7d. Either --ttl or --forever is required."`
	Forever bool          `help:"Never expire the key."`
}

// Validate requires exactly one of --ttl and --forever.
func (c *kvExpiry) Validate() error {
	switch {
	case (c.TTL != 0) == c.Forever:
		return errors.New("specify exactly one of --ttl TIME and --forever")
	case !c.Forever && (c.TTL < time.Second || c.TTL%time.Second != 0):
		return fmt.Errorf("--ttl is %s, must be whole seconds, at least 1s", c.TTL)
	}
	return nil
}

func (c *kvExpiry) add(o *jsonObject) {
	if c.Forever {
		o.raw("forever", []byte("true"))
	} else {
		o.raw("ttlSeconds", []byte(itoa(int64(c.TTL/time.Second))))
	}
}

// kvResult is the broker's result for one operation.
type kvResult struct {
	kvRow
	Op        string  `json:"op"`
	Found     *bool   `json:"found"`
	Applied   *bool   `json:"applied"`
	Reason    string  `json:"reason"`
	Rows      []kvRow `json:"rows"`
	Truncated bool    `json:"truncated"`
	NextAfter string  `json:"nextAfter"`
}

type kvRow struct {
	Key       string          `json:"key"`
	Value     json.RawMessage `json:"value"`
	Version   *int64          `json:"version"`
	ExpiresAt *string         `json:"expiresAt"`
}

// runKV sends one operation and prints its result. It then fails if the key was not found or
// the operation was not applied.
func (c *clientFlags) runKV(env *command.Env, op *jsonObject) error {
	var body jsonObject
	body.raw("operations", append(append([]byte{'['}, op.end()...), ']'))
	var got struct {
		Results []json.RawMessage `json:"results"`
	}
	if err := c.post(env, "kv", body.end(), 0, &got); err != nil {
		return err
	}
	if len(got.Results) != 1 {
		return fmt.Errorf("the broker returned %d results for one operation", len(got.Results))
	}
	var o kvResult
	if err := decodeResponse(got.Results[0], &o); err != nil {
		return err
	}
	if err := c.show(env, got.Results[0], o.table()); err != nil {
		return err
	}
	switch {
	case o.Found != nil && !*o.Found:
		return command.Exit(command.ExitNotFound, errors.New("there is no such key"))
	case o.Applied != nil && !*o.Applied:
		return o.notApplied()
	}
	return nil
}

// notApplied returns the error that explains why nothing was changed.
func (o *kvResult) notApplied() error {
	switch {
	case o.Reason == "absent" && o.Op == "delete":
		return command.Exit(command.ExitNotFound, errors.New("nothing was changed: there is no such key"))
	case o.Reason == "absent" || o.Reason == "version" && o.Version == nil:
		return errors.New("nothing was changed: there is no such key")
	case o.Reason == "version":
		return fmt.Errorf("nothing was changed: the key has version %d", *o.Version)
	case o.Reason == "exists":
		return errors.New("nothing was changed: the key already exists")
	}
	return fmt.Errorf("nothing was changed: %s", o.Reason)
}

func (o *kvResult) table() *table {
	t := &table{header: []string{"KEY", "VERSION", "EXPIRES", "VALUE"}}
	rows := o.Rows
	if o.Version != nil {
		rows = append(rows, o.kvRow)
	}
	for _, r := range rows {
		version := "-"
		if r.Version != nil {
			version = itoa(*r.Version)
		}
		t.add(r.Key, version, orDash(r.ExpiresAt), string(r.Value))
	}
	if o.Truncated {
		t.footer = "more: --after " + string(quote(o.NextAfter))
	}
	return t
}

func kvOp(op, ns, key string) *jsonObject {
	var o jsonObject
	o.raw("op", quote(op))
	o.raw("ns", quote(ns))
	if key != "" {
		o.raw("key", quote(key))
	}
	return &o
}

type kvGetCommand struct {
	clientFlags
	kvKey
}

// Run reads a key. It exits with ExitNotFound if the key does not exist.
func (c *kvGetCommand) Run(env *command.Env) error {
	return c.runKV(env, kvOp("get", c.Namespace, c.Key))
}

type kvListCommand struct {
	clientFlags
	Namespace string `arg:"" help:"Namespace of the keys."`
	Prefix    string `arg:"" help:"Key prefix."`
	After     string `placeholder:"KEY" help:"List only keys that sort after this key."`
	Limit     int    `short:"n" default:"100" placeholder:"N" help:"Maximum number of keys (default: ${default})."`
}

// Run lists keys.
func (c *kvListCommand) Run(env *command.Env) error {
	o := kvOp("getPrefix", c.Namespace, "")
	o.raw("prefix", quote(c.Prefix))
	o.text("after", c.After)
	o.raw("limit", []byte(itoa(c.Limit)))
	return c.runKV(env, o)
}

// expectFlag is the version a key must have.
type expectFlag struct {
	Expect *int64 `placeholder:"VERSION" help:"Apply only if the key has this version; 0 means that the key must not exist."`
}

func (c *expectFlag) add(o *jsonObject) {
	if c.Expect != nil {
		o.raw("expect", []byte(itoa(*c.Expect)))
	}
}

type kvPutCommand struct {
	clientFlags
	kvKey
	Value string `arg:"" empty:"" help:"The value, as JSON."`
	kvExpiry
	expectFlag
	Text bool `help:"Treat the value as text and store it as a JSON string."`
}

// Validate checks the value, the expiry and the client flags.
func (c *kvPutCommand) Validate() error {
	if !c.Text && !json.Valid([]byte(c.Value)) {
		return fmt.Errorf("%s is not JSON: check the shell quoting, or put it with --text", excerpt(c.Value))
	}
	return errors.Join(c.kvExpiry.Validate(), c.clientFlags.Validate())
}

// Run sets a key.
func (c *kvPutCommand) Run(env *command.Env) error {
	o := kvOp("put", c.Namespace, c.Key)
	if c.Text {
		o.raw("value", quote(c.Value))
	} else {
		o.raw("value", []byte(c.Value))
	}
	c.kvExpiry.add(o)
	c.expectFlag.add(o)
	return c.runKV(env, o)
}

type kvOnceCommand struct {
	clientFlags
	kvKey
	kvExpiry
}

// Validate checks the expiry and the client flags.
func (c *kvOnceCommand) Validate() error {
	return errors.Join(c.kvExpiry.Validate(), c.clientFlags.Validate())
}

// Run sets a key if it does not exist.
func (c *kvOnceCommand) Run(env *command.Env) error {
	o := kvOp("putIfAbsent", c.Namespace, c.Key)
	o.raw("value", []byte("true"))
	c.add(o)
	return c.runKV(env, o)
}

type kvIncrCommand struct {
	clientFlags
	kvKey
	By int64 `default:"1" placeholder:"N" help:"Amount to add (default: ${default})."`
	kvExpiry
}

// Validate checks the expiry and the client flags.
func (c *kvIncrCommand) Validate() error {
	return errors.Join(c.kvExpiry.Validate(), c.clientFlags.Validate())
}

// Run adds to a counter.
func (c *kvIncrCommand) Run(env *command.Env) error {
	o := kvOp("incr", c.Namespace, c.Key)
	o.raw("delta", []byte(itoa(c.By)))
	c.add(o)
	return c.runKV(env, o)
}

type kvDeleteCommand struct {
	clientFlags
	kvKey
	expectFlag
}

// Run deletes a key.
func (c *kvDeleteCommand) Run(env *command.Env) error {
	o := kvOp("delete", c.Namespace, c.Key)
	c.add(o)
	return c.runKV(env, o)
}
