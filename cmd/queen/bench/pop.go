package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"queenmq/queen/api"
	"queenmq/store/delay"
)

// Pop is the side that takes leased batches over HTTP and acknowledges each. The
// queue is filled first and read over and over, each time by a new group; an
// response is a pop and its ack.
type Pop struct {
	*Push
	Messages int64 // in the queue before the first round
	Take     int   // messages of one pop at most
	// Unordered lets the clients share a partition.
	Unordered bool
	Work      time.Duration // pause per message in a round
	// CarryAcks sends a batch's acks with the next pop, instead of in a request of their own.
	CarryAcks bool

	group atomic.Int64 // the one that reads now
}

// Name is how the report calls it.
func (p *Pop) Name() string { return "http pop and ack at " + p.Addr + p.Label }

// Prepare fills the queue.
func (p *Pop) Prepare(ctx context.Context) error {
	if err := p.Push.Prepare(ctx); err != nil {
		return err
	}
	return p.store(ctx, p.Messages)
}

// Round pops and acknowledges until the time is over.
func (p *Pop) Round(ctx context.Context, t Times, m *Meter) error {
	to := m.Begin(time.Now(), t)
	return each(ctx, p.Connections, func(ctx context.Context, i int) error {
		c := popper{side: p, work: p.Work, carry: p.CarryAcks}
		for shard, empty := m.Shard(i), 0; ; {
			asked := time.Now()
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if !asked.Before(to) {
				return c.sendAcks(ctx)
			}
			group := p.group.Load()
			n, err := c.take(ctx, groupName(group), nil)
			if err != nil {
				return err
			}
			if n == 0 {
				// This group has it all, or the others hold the rest.
				empty++
				if empty > emptyMax {
					return errors.New("pop: several new groups received no messages from a non-empty queue")
				}
				p.group.CompareAndSwap(group, group+1)
				continue
			}
			empty = 0
			shard.Answered(asked, time.Now(), n, n*p.Payload.Size())
		}
	})
}

// emptyMax is how many groups in a row may have nothing for one client.
const emptyMax = 1000

func groupName(n int64) string { return "g" + strconv.FormatInt(n, 10) }

// popper is one client: its buffers.
type popper struct {
	side     *Pop
	work     time.Duration
	carry    bool
	response bytes.Buffer
	ack      []byte
	unacked  int    // messages in ack
	group    string // of the latest pop
}

// take pops one batch, passes it to inspect, and acknowledges it. It returns how
// many messages there were.
func (c *popper) take(ctx context.Context, group string, inspect func(response []byte) error) (int, error) {
	p := c.side
	path := "/api/v1/pop/queue/" + p.Queue + "?batch=" + strconv.Itoa(p.Take) + "&consumerGroup=" + group
	if p.Unordered {
		path += "&ordered=false"
	}
	if group != c.group {
		if err := c.sendAcks(ctx); err != nil {
			return 0, err
		}
		c.group = group
	}
	method, body := http.MethodGet, []byte(nil)
	if c.unacked > 0 {
		method, body = http.MethodPost, c.ack
	}
	got, err := p.send(ctx, method, path, body, &c.response)
	if err == nil && body != nil {
		_, results, _ := bytes.Cut(got, []byte(`"acknowledgments":`))
		err = c.checkAcked(results)
	}
	if err != nil {
		return 0, fmt.Errorf("pop: %w", err)
	}
	got, _, _ = bytes.Cut(got, []byte(`"acknowledgments":`))
	if got == nil || bytes.Contains(got, []byte(`"messages":[]`)) {
		return 0, nil
	}
	if inspect != nil {
		if err := inspect(got); err != nil {
			return 0, err
		}
	}
	n := c.acknowledge(got, group)
	if n == 0 {
		return 0, fmt.Errorf("pop: response has no messages: %.300s", got)
	}
	delay.Sleep(ctx, time.Duration(n)*c.work)
	c.unacked = n
	if c.carry {
		return n, nil
	}
	return n, c.sendAcks(ctx)
}

// sendAcks sends the pending acks, if there are any, in a request of their own.
func (c *popper) sendAcks(ctx context.Context) error {
	if c.unacked == 0 {
		return nil
	}
	got, err := c.side.send(ctx, http.MethodPost, "/api/v1/ack/batch", c.ack, &c.response)
	if err != nil {
		return fmt.Errorf("ack: %w", err)
	}
	return c.checkAcked(got)
}

// checkAcked checks that all pending acks succeeded.
func (c *popper) checkAcked(results []byte) error {
	if done := bytes.Count(results, []byte(`"success":true`)); done != c.unacked {
		return fmt.Errorf("ack: %d of %d acknowledged: %.300s", done, c.unacked, results)
	}
	c.unacked = 0
	return nil
}

// acknowledge makes the body that completes every message of a pop's response. The
// ids need no escapes, and no generated value has these names in it.
func (c *popper) acknowledge(response []byte, group string) (n int) {
	b := append(c.ack[:0], `{"consumerGroup":"`...)
	b = append(append(b, group...), `","acknowledgments":[`...)
	lease, _ := textAfter(response, `"leaseId":"`)
	partition, _ := textAfter(response, `"partitionId":"`)
	for {
		var id []byte
		id, response = textAfter(response, `"transactionId":"`)
		if response == nil {
			break
		}
		n++
		if n > 1 {
			b = append(b, ',')
		}
		b = append(append(b, `{"transactionId":"`...), id...)
		b = append(append(b, `","partitionId":"`...), partition...)
		b = append(append(b, `","leaseId":"`...), lease...)
		b = append(b, `","status":"completed"}`...)
	}
	c.ack = append(b, "]}"...)
	return n
}

// textAfter is the text that follows a name up to its quote, and what follows
// that; nil where there is none.
func textAfter(b []byte, name string) (text, rest []byte) {
	i := bytes.Index(b, []byte(name))
	if i < 0 {
		return nil, nil
	}
	b = b[i+len(name):]
	end := bytes.IndexByte(b, '"')
	if end < 0 {
		return nil, nil
	}
	return b[:end], b[end:]
}

// Verify pops everything once more, by a group of its own, and checks that each
// message comes once and as it was pushed.
func (p *Pop) Verify(ctx context.Context) (Verified, error) {
	var v Verified
	back := newSeen(p.next)
	c := popper{side: p}
	for {
		n, err := c.take(ctx, "verify", func(response []byte) error {
			var got api.Batch
			if err := json.Unmarshal(response, &got); err != nil {
				return fmt.Errorf("pop: %w", err)
			}
			for _, m := range got.Messages {
				id, err := p.Payload.Check(m.Data)
				if err == nil && (m.TransactionID == nil || *m.TransactionID != string(p.IDs.appendID(nil, id))) {
					err = errForeign
				}
				back.count(&v, id, err)
			}
			return nil
		})
		if err != nil {
			return v, err
		}
		if n == 0 {
			break
		}
	}
	back.finish(&v)
	return v, nil
}
