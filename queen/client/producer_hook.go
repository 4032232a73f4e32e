package client

import (
	"bytes"
	"context"
	"log/slog"
	"runtime/debug"
	"slices"
)

// submit buffers a message, through the hook if there is one.
func (p *Producer) submit(ctx context.Context, m Message, awaited bool) (*Receipt, error) {
	if p.cfg.Hook == nil {
		return p.enqueue(ctx, m, awaited, nil)
	}
	own := m.clone()
	if own.ID == "" {
		own.ID = fallbackID(own.Queue)
	}
	report := p.cfg.Hook(ctx, own)
	r, err := p.enqueue(ctx, *own, awaited, report)
	if err != nil {
		reportResult(report, Pushed{ID: own.ID}, err)
	}
	return r, err
}

// clone returns a message that shares no memory with m. A nil slice stays nil.
func (m Message) clone() *Message {
	m.Payload, m.Key, m.Headers = bytes.Clone(m.Payload), bytes.Clone(m.Key), slices.Clone(m.Headers)
	for i := range m.Headers {
		m.Headers[i].Value = bytes.Clone(m.Headers[i].Value)
	}
	return &m
}

// reportResult calls the function that a hook has returned, which may be nil. A panic is only
// logged, because the result is final and the other messages still need theirs.
func reportResult(report func(Pushed, error), pushed Pushed, err error) {
	if report == nil {
		return
	}
	defer func() {
		if p := recover(); p != nil {
			slog.Error("the function that ProducerConfig.Hook returned has panicked", "id", pushed.ID, "panic", p, "stack", string(debug.Stack()))
		}
	}()
	report(pushed, err)
}
