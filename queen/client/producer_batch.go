package client

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"queenmq/queen/api"
	"queenmq/store/delay"
)

// Limits of one push request. A batch is smaller than a segment of the log, so the broker stores
// all its valid messages for a partition or none, and a retry cannot reorder them.
const (
	batchMessagesMax = 1000
	batchBytesMax    = 512 << 10
)

// sendBatches sends the buffer until ctx ends. Only this goroutine removes messages from the buffer
// and writes to their receipts.
func (p *Producer) sendBatches(ctx context.Context) {
	defer close(p.stopped)
	bytesMax, failures := batchBytesMax, 0
	for ctx.Err() == nil {
		batch, size := p.nextBatch(bytesMax)
		if len(batch) == 0 {
			select {
			case <-p.wake:
			case <-ctx.Done():
			}
			continue
		}
		results, err := p.attempt(ctx, batch)
		if results == nil && len(batch) > 1 && hasStatus(err, http.StatusRequestEntityTooLarge) {
			bytesMax = size / 2 // a proxy has a lower limit than the broker
			continue
		}
		retry := p.record(batch, results, err)
		p.removeFinished(len(batch))
		if retry == nil {
			failures = 0
			continue
		}
		failures++
		p.giveUp(func(r *Receipt) bool { return time.Now().After(r.deadline) }, fmt.Errorf("gave up after %s", p.cfg.RetryFor), retry)
		delay.Sleep(ctx, p.brokers.Pause(failures, retry))
	}
	p.giveUp(func(*Receipt) bool { return true }, ErrClosed, nil)
}

// nextBatch returns the oldest messages. Those that are being retried are among them, so no later
// message overtakes them.
func (p *Producer) nextBatch(bytesMax int) (batch []*Receipt, size int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.buffer {
		if len(batch) == batchMessagesMax || len(batch) > 0 && size+len(r.item) > bytesMax {
			break
		}
		batch, size = append(batch, r), size+len(r.item)
	}
	return batch, size
}

// attempt sends a batch once. It returns a result for each message, or none and an error.
func (p *Producer) attempt(ctx context.Context, batch []*Receipt) (results []api.PushResult, err error) {
	items := make([][]byte, len(batch))
	for i, r := range batch {
		items[i] = r.item
	}
	err = p.brokers.Try(ctx, p.brokers.timeout(), func(ctx context.Context, c *Client) error {
		got, refusal := c.Push(ctx, items...)
		results, err = itemResults(got, refusal, len(batch))
		if err != nil || refusal != nil && !HasCode(refusal, "items_failed") {
			return cmp.Or(refusal, err)
		}
		for i := range results { // another broker may be able to store them
			if e := pushError(&results[i]); e != nil && p.brokers.Retriable(e) {
				return e
			}
		}
		return nil
	})
	return results, err
}

// pushError returns the error of an item, or nil if it is stored.
func pushError(result *api.PushResult) error {
	if result.Status != "error" && result.Offset != nil {
		return nil
	}
	// The position in a batch means nothing to the caller.
	message := strings.TrimLeft(strings.TrimPrefix(result.Error, fmt.Sprintf("items[%d]", result.Index)), ".: ")
	return ItemError(result.Code, message)
}

// record finishes the messages whose outcome is known. If others must be retried, it returns the cause.
func (p *Producer) record(batch []*Receipt, results []api.PushResult, requestErr error) (retry error) {
	for i, r := range batch {
		err := requestErr
		if results != nil {
			err = pushError(&results[i])
		}
		switch {
		case err == nil:
			got := &results[i]
			r.pushed.ID = cmp.Or(string(api.TextOrBytes(got.TransactionID, got.TransactionIDBase64)), r.pushed.ID)
			r.pushed.Partition, r.pushed.Offset = got.Partition, *got.Offset
			r.pushed.Duplicate, r.pushed.DedupOff = got.Status == "duplicate", got.Warning == "dedup_off"
			r.finish()
		case p.brokers.Retriable(err):
			r.unknown, r.lastErr = r.unknown || mayHaveApplied(err), err
			retry = cmp.Or(requestErr, err)
		default:
			r.unknown = r.unknown || mayHaveApplied(err)
			r.fail(err)
		}
	}
	return retry
}

func (r *Receipt) fail(err error) {
	r.err = err
	if r.unknown {
		r.err = fmt.Errorf("%w; %w", err, ErrOutcomeUnknown)
	}
	r.finish()
}

// finish publishes the result. It runs the user's code, so the caller must not hold Producer.mu.
func (r *Receipt) finish() {
	reportResult(r.report, r.pushed, r.err)
	r.report = nil
	close(r.done)
}

// giveUp fails the oldest messages for as long as due is true. cause, which may be nil, explains
// the failure of a message that was never attempted.
func (p *Producer) giveUp(due func(*Receipt) bool, reason, cause error) {
	p.mu.Lock()
	buffer := p.buffer // other goroutines only append
	p.mu.Unlock()
	n := 0
	for ; n < len(buffer) && due(buffer[n]); n++ {
		err := reason
		if last := cmp.Or(buffer[n].lastErr, cause); last != nil {
			err = fmt.Errorf("%w: %w", reason, last)
		}
		buffer[n].fail(err)
	}
	p.removeFinished(n)
}

// removeFinished removes the finished messages among the oldest n from the buffer.
func (p *Producer) removeFinished(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	kept := slices.DeleteFunc(slices.Clone(p.buffer[:n]), func(r *Receipt) bool {
		if !r.finished() {
			return false
		}
		p.bytes -= len(r.item) + receiptBytes
		r.item = nil
		if r.err != nil && !r.awaited {
			p.failed++
			p.failure = cmp.Or(p.failure, fmt.Errorf("id %q: %w", r.pushed.ID, r.err))
		}
		return true
	})
	clear(p.buffer[:n])
	p.buffer = p.buffer[n-len(kept):]
	copy(p.buffer, kept)
	p.notify()
}
