package chaos

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
)

// trap intercepts the next call of a matching statement.
type trap struct {
	match string // part of the statement's text
	reply bool   // forward the call and drop its response, instead of holding the call
	held  *Held
}

// Held is a call caught by a trap.
type Held struct {
	caught chan struct{} // closed once a call is caught and its client disconnected
	conn   *proxied
	call   []byte // from the Bind to the Sync, not yet sent
	err    error
}

// learnBackend forwards the server's messages up to BackendKeyData, and records the backend's
// process id. It returns false if the connection ends first.
func (p *Proxy) learnBackend(c *proxied) bool {
	for c.pid.Load() == 0 {
		msg, err := readMessage(c.server, true)
		if err != nil || !p.pass(c, Back) {
			return false
		}
		if msg[0] == 'K' && len(msg) >= 9 {
			c.pid.Store(binary.BigEndian.Uint32(msg[5:]))
		}
		if _, err := c.client.Write(msg); err != nil {
			return false
		}
	}
	return true
}

// cancelRequestCode follows the length in a CancelRequest, and precedes the backend's process id.
const cancelRequestCode = 80877102

// cancelsCaughtCall reports whether a connection's first message is a CancelRequest for a caught
// call. pgx sends one whenever it loses a connection. If the proxy forwarded it, PostgreSQL would
// sometimes abort the call that the trap is meant to run.
func (p *Proxy) cancelsCaughtCall(first []byte) bool {
	if len(first) < 12 || binary.BigEndian.Uint32(first[4:]) != cancelRequestCode {
		return false
	}
	pid := binary.BigEndian.Uint32(first[8:])
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		if c.caught.Load() && c.pid.Load() == pid {
			return true
		}
	}
	return false
}

// HoldNext intercepts the next call of a statement whose text contains match. The proxy holds the
// call back and closes the client's connection. Held.Release delivers the call late.
func (p *Proxy) HoldNext(match string) *Held { return p.set(match, false) }

// DropReplyOfNext forwards the next matching call, but closes the client's connection first.
// PostgreSQL executes the call and the client never learns the outcome.
func (p *Proxy) DropReplyOfNext(match string) *Held { return p.set(match, true) }

func (p *Proxy) set(match string, reply bool) *Held {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := &Held{caught: make(chan struct{})}
	p.trap = &trap{match: match, reply: reply, held: h}
	return h
}

// Disarm removes a trap that has not caught a call.
func (p *Proxy) Disarm() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.trap = nil
}

// spring removes and returns the trap if it matches the statement text.
func (p *Proxy) spring(text string) *trap {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.trap
	if t == nil || !strings.Contains(text, t.match) {
		return nil
	}
	p.trap = nil
	return t
}

// messageMax limits the size of a protocol message. A broker's call holds at most a few segments.
const messageMax = 256 << 20

// readMessage reads one PostgreSQL message, including its header. typed is false for startup
// messages, which have no type byte.
func readMessage(r io.Reader, typed bool) ([]byte, error) {
	n := 4
	if typed {
		n = 5
	}
	head := make([]byte, n)
	if _, err := io.ReadFull(r, head); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint32(head[n-4:]))
	if size < 4 || size > messageMax {
		return nil, fmt.Errorf("message of %d bytes", size)
	}
	msg := make([]byte, n-4+size)
	copy(msg, head)
	_, err := io.ReadFull(r, msg[n:])
	return msg, err
}

// forward forwards the client's messages. It returns true if the server connection must stay open
// for a caught call.
func (p *Proxy) forward(c *proxied) bool {
	if p.plain {
		p.carry(c, There, c.server, c.client)
		return false
	}
	first, err := readMessage(c.client, false)
	if err != nil || p.cancelsCaughtCall(first) {
		return false
	}
	if !p.pass(c, There) {
		return false
	}
	if _, err := c.server.Write(first); err != nil {
		return false
	}
	for {
		msg, err := readMessage(c.client, true)
		if err != nil {
			return false
		}
		text := ""
		switch msg[0] {
		case 'E':
			// An Execute and its Sync nearly always share a packet. Between them, the session keeps its locks until a
			// broker ends it, which takes longer than a fault here. That has a test of its own.
			next, err := readMessage(c.client, true)
			if err != nil {
				return false
			}
			msg = append(msg, next...)
		case 'P': // Parse: name, text
			name, rest := cString(msg[5:])
			sql, _ := cString(rest)
			c.statements[name] = sql
		case 'B': // Bind: portal, statement name
			_, rest := cString(msg[5:])
			name, _ := cString(rest)
			text = c.statements[name]
		case 'Q': // Query: text
			text, _ = cString(msg[5:])
		}
		if text != "" {
			if t := p.spring(text); t != nil {
				return p.catch(c, t, msg)
			}
		}
		if !p.pass(c, There) {
			return false
		}
		if _, err := c.server.Write(msg); err != nil {
			return false
		}
	}
}

// catch reads the rest of the call, up to its Sync, and closes the client's connection.
func (p *Proxy) catch(c *proxied, t *trap, call []byte) bool {
	h := t.held
	defer close(h.caught)
	for last := call[0]; last != 'S' && last != 'Q'; {
		msg, err := readMessage(c.client, true)
		if err != nil {
			h.err = fmt.Errorf("the call ended half way: %w", err)
			return false
		}
		call, last = append(call, msg...), msg[0]
	}
	h.conn, h.call = c, call
	c.caught.Store(true)
	_ = c.client.Close() // before the call is sent, so that no response can reach the client
	if t.reply {
		h.err = h.send()
	}
	return true
}

// Caught waits until the trap has caught a call.
func (h *Held) Caught(ctx context.Context) error {
	select {
	case <-h.caught:
		return h.err
	case <-ctx.Done():
		return fmt.Errorf("no call came: %w", context.Cause(ctx))
	}
}

// Release sends a held call and waits until the server has executed it.
func (h *Held) Release(ctx context.Context) error {
	if err := h.Caught(ctx); err != nil {
		return err
	}
	if h.call == nil {
		return errors.New("the call was released before")
	}
	if err := h.send(); err != nil {
		return err
	}
	return h.Done(ctx)
}

// Drop discards a held call without sending it to the server.
func (h *Held) Drop(ctx context.Context) error {
	if err := h.Caught(ctx); err != nil {
		return err
	}
	h.call = nil
	h.conn.close()
	return nil
}

// send writes the call to the server, followed by a Terminate message.
func (h *Held) send() error {
	_, err := h.conn.server.Write(append(h.call, 'X', 0, 0, 0, 4))
	h.call = nil
	if err != nil {
		return fmt.Errorf("send the held call: %w", err)
	}
	return nil
}

// Done waits until the server has finished with a call that was sent.
func (h *Held) Done(ctx context.Context) error {
	if err := h.Caught(ctx); err != nil {
		return err
	}
	select {
	case <-h.conn.ended:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the server has not finished with the call: %w", context.Cause(ctx))
	}
}

func cString(b []byte) (string, []byte) {
	s, rest, _ := bytes.Cut(b, []byte{0})
	return string(s), rest
}
