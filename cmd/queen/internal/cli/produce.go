package cli

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/msgfile"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type produceCommand struct {
	clientFlags

	Topic string   `arg:"" help:"Topic to write to. It is created if it does not exist."`
	Value []string `arg:"" optional:"" sep:"none" help:"Values, one per argument (default: one per non-empty line of stdin)."`

	Partition    string   `short:"p" placeholder:"NAME" help:"Partition to write to (default: chosen from the key, by the topic's hash)."`
	Key          string   `short:"k" placeholder:"KEY" xor:"key" help:"Key of all messages."`
	KeySeparator string   `short:"K" placeholder:"TEXT" xor:"key" help:"Split each line into key and value at the first occurrence of this text. \\t is a tab."`
	Header       []string `short:"H" sep:"none" placeholder:"NAME=VALUE" help:"Message header. Can be repeated."`
	Tombstone    bool     `short:"Z" help:"Store an empty value as a tombstone."`
	File         string   `short:"f" placeholder:"PATH" help:"Read the lines from this file, or - for stdin, and print a summary instead of each result."`
}

// produceLinger is how long a line waits for more input before it is sent.
const produceLinger = 50 * time.Millisecond

// Validate rejects conflicting input and malformed headers.
func (c *produceCommand) Validate() error {
	if c.File != "" && len(c.Value) > 0 {
		return errors.New("--file cannot be used with value arguments")
	}
	return errors.Join(validatePairs("--header", c.Header), c.clientFlags.Validate())
}

// Run writes the arguments, or lines as they arrive.
func (c *produceCommand) Run(env *command.Env) error {
	if err := c.ensureTopic(env); err != nil {
		return err
	}
	if c.KeySeparator == `\t` {
		c.KeySeparator = "\t"
	}
	u := &upload{
		flags: &c.clientFlags, env: env, file: c.File, format: msgfile.Lines, encode: c.item,
		linger: produceLinger, rerun: "a rerun stores the same messages again",
	}
	if len(c.Value) > 0 {
		return u.sendArguments(c.Value)
	}
	return u.sendInput()
}

// ensureTopic creates a missing topic, for which a push would create an HTTP queue.
func (c *produceCommand) ensureTopic(env *command.Env) error {
	_, err := c.describe(env, c.Topic)
	if !client.HasCode(err, "unknown_queue") {
		return err
	}
	_, err = c.call(env, func(broker *client.Client) error {
		_, err := broker.CreateTopic(env.Ctx, c.Topic, api.TopicRequest{})
		return err
	})
	if client.HasCode(err, "queue_exists") {
		return nil
	} else if err == nil {
		notice(env, "created topic %q", c.Topic)
	}
	return err
}

func (c *produceCommand) item(value []byte) ([]byte, error) {
	if len(value) == 0 && len(c.Value) == 0 && (!c.Tombstone || c.Key == "") {
		return nil, nil
	}
	o := newItem(c.Topic, c.Partition, c.Key, c.Header)
	if c.KeySeparator != "" {
		key, rest, found := bytes.Cut(value, []byte(c.KeySeparator))
		if !found {
			return nil, fmt.Errorf("%s has no key separator %q", excerpt(string(value)), c.KeySeparator)
		}
		o.raw("keyBase64", quoteBase64(key))
		value = rest
	}
	if len(value) == 0 && c.Tombstone {
		o.raw("tombstone", []byte("true"))
	} else {
		o.raw("dataBase64", quoteBase64(value))
	}
	return o.end(), nil
}
