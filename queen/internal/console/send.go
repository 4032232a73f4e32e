package console

import (
	"encoding/base64"
	"encoding/json"
	"strings"

	"queenmq/queen/queentype"
)

func (c *Console) sendPage(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	return r.render("send", fields{"Topic": topic})
}

func (c *Console) send(r *request) error {
	topic, err := c.topic(r) // a push would create a missing topic
	if err != nil {
		return err
	}
	m := queentype.Message{Queue: topic.Name, Partition: r.Get("partition"), ID: bytesOrNil(r.Get("id")), Key: bytesOrNil(r.Get("key"))}
	m.Value, err = decodeValue(r.Get("format"), r.Get("value"))
	if err != nil {
		return err
	}
	m.Headers, err = parseHeaders(r.Get("headers"))
	if err != nil {
		return err
	}
	back := link("/topic", "topic", topic.Name)
	switch pushed := c.engine.Push(r.ctx, []queentype.Message{m})[0]; pushed.Status {
	case queentype.Queued:
		return r.done(back, "Stored at offset %d of partition %s.", pushed.Offset, pushed.Partition)
	case queentype.Duplicate:
		return r.done(back, "Duplicate, so nothing was stored. The original is at offset %d of partition %s.", pushed.Offset, pushed.Partition)
	default:
		return pushed.Err
	}
}

func bytesOrNil(s string) []byte {
	if s == "" {
		return nil
	}
	return []byte(s)
}

func decodeValue(format, text string) ([]byte, error) {
	value := []byte(strings.ReplaceAll(text, "\r\n", "\n")) // browsers submit every line break as CRLF
	switch format {
	case "JSON":
		if err := json.Unmarshal(value, new(json.RawMessage)); err != nil {
			return nil, badInput("the value is not JSON (%v); correct it, or choose the text format", err)
		}
		return value, nil
	case "text":
		return value, nil
	case "base64":
		decoded, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
		if err != nil {
			return nil, badInput("the value is not base64: %v", err)
		}
		return decoded, nil
	case "tombstone":
		if text != "" {
			return nil, badInput("a tombstone has no value; clear the field, or choose another format")
		}
		return nil, nil
	}
	return nil, badInput("the format must be JSON, text, base64 or tombstone")
}

// parseHeaders reads one "name: value" per line.
func parseHeaders(text string) (headers []queentype.Header, err error) {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		name, value, ok := strings.Cut(line, ":")
		if !ok || name == "" {
			return nil, badInput("the header %.40q must have the form name: value", line)
		}
		headers = append(headers, queentype.Header{Key: strings.TrimSpace(name), Value: []byte(strings.TrimSpace(value))})
	}
	return headers, nil
}
