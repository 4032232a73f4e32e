package console

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

func (c *Console) sendPage(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	return r.render("send", fields{"Topic": topic, "Spaces": r.straySpaces() != nil})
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
	if err := r.straySpaces(); err != nil && !r.Has("spaces") {
		return err
	}
	pushed := c.engine.Push(r.ctx, []queentype.Message{m})[0]
	duplicate := pushed.Status == queentype.Duplicate
	switch {
	case pushed.Status != queentype.Queued && !duplicate:
		return pushed.Err
	case !r.caller.Can(admin.ReadQueue, topic.Name, ""):
		return r.done(link("/topic", "topic", topic.Name), "%s", sentText(pushed.Partition, pushed.Offset, duplicate))
	}
	sent := fmt.Sprintf("%t %d %q", duplicate, pushed.Offset, pushed.Partition)
	return r.done(link("/topic", "topic", topic.Name, "sent", sent), "") // that page writes the notice, with a link
}

// straySpaces returns an error if a name in the form begins or ends with white space, which would make it another name.
func (r *request) straySpaces() error {
	for _, field := range [][2]string{{"partition", "partition"}, {"key", "key"}, {"id", "transaction id"}} {
		if name := r.Get(field[0]); strings.TrimSpace(name) != name {
			return badInput("the %s %.80q begins or ends with a space; remove it, or choose to keep the spaces", field[1], name)
		}
	}
	return nil
}

func sentText(partition string, offset int64, duplicate bool) string {
	if duplicate {
		return fmt.Sprintf("Duplicate, so nothing was stored. The original is at offset %d of partition %s.", offset, showName(partition))
	}
	return fmt.Sprintf("Stored at offset %d of partition %s.", offset, showName(partition))
}

// sentNotice says where a message was stored, and links to it.
type sentNotice struct{ Text, Link string }

// takeSent returns the notice of the page to which send redirects, or nil. The page's links do not repeat it.
func (r *request) takeSent() *sentNotice {
	var duplicate bool
	var offset int64
	var partition string
	if _, err := fmt.Sscanf(r.Get("sent"), "%t %d %q", &duplicate, &offset, &partition); err != nil {
		return nil
	}
	r.Del("sent")
	r.http.URL.RawQuery = r.Encode()
	return &sentNotice{sentText(partition, offset, duplicate), link("/topic", "topic", r.Get("topic"), "partition", partition, "start", "offset", "at", offset)}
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
