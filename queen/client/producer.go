package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

var (
	// ErrOutcomeUnknown is wrapped by the error of a message that may have been stored. Push it
	// again with the same ID.
	ErrOutcomeUnknown = errors.New("the message may have been stored")
	// ErrClosed is wrapped by the error of a message that a closed [Producer] did not store.
	ErrClosed = errors.New("the producer is closed")
)

// receiptBytes approximates the memory of a buffered message beyond its encoding.
const receiptBytes = 256

// ProducerConfig configures a [Producer]. Only URLs is required.
type ProducerConfig struct {
	// URLs lists brokers of one cluster. The producer uses the first, and the next after a failure.
	URLs []string
	// Client holds the login, TLS and timeout for all brokers. Its URL, if set, precedes URLs.
	Client Config
	// RetryFor is how long a message is retried, counted from when it is buffered; default 2
	// minutes. An attempt in flight is awaited. Keep it well below the deduplication window.
	RetryFor time.Duration
	// BufferBytes limits the memory of the messages that have no result yet; default 32 MiB. A
	// larger message is accepted when the buffer is empty.
	BufferBytes int

	// Hook, if set, is called once for each Push and Send, in the caller's goroutine and with its
	// context. It may change m, which is a deep copy and already has its ID, until it returns.
	//
	// The function that it returns, unless nil, is called once with the message's final result,
	// after all retries and even if the caller has stopped waiting. That happens before
	// [Receipt.Wait], Flush or Close report the result. The producer sends nothing meanwhile, so
	// the function must be quick and must not call the producer. Its panic is logged to
	// [slog.Default] and changes no result.
	Hook func(ctx context.Context, m *Message) (done func(Pushed, error))
}

// Producer pushes messages in batches, and retries them until their outcome is known. It is safe
// for concurrent use. One request is in flight at a time, and the messages that arrive meanwhile
// form the next batch, so batching adds no delay.
//
// Every attempt of a message has the same id, so a queue stores it once, and the messages of a
// partition are stored in the order in which they were buffered. A message that fails for good does
// not stop the later ones.
//
// If the queue's deduplication is off (see [Pushed.DedupOff]), or its window ends between two
// attempts, no message is lost and first copies keep their order. A retry can then store a second
// copy, which may follow later messages.
type Producer struct {
	cfg     ProducerConfig
	brokers *Brokers
	stop    context.CancelCauseFunc
	stopped chan struct{} // closed when the sending goroutine has ended
	wake    chan struct{} // signals a new message to that goroutine

	mu       sync.Mutex    // guards the fields below
	buffer   []*Receipt    // the messages without a result, oldest first
	bytes    int           // of buffer
	sequence uint64        // of the newest message
	shrunk   chan struct{} // closed and replaced when buffer shrinks or the producer closes
	closed   bool
	failed   int   // messages of Send that failed since the last Flush
	failure  error // of the first of them
}

// Pushed is the result of a message. After an error, only ID is set.
type Pushed struct {
	ID        string // Message.ID, the id from the queue's dedupSource, or the one that was chosen for it
	Partition string
	Offset    int64
	// Duplicate means that the id was already stored, at Offset. That may have been an earlier
	// attempt of the same call.
	Duplicate bool
	// DedupOff means that the queue has no deduplication window, so a retry may have stored the
	// message twice.
	DedupOff bool
}

// Receipt is the future result of [Producer.Send].
type Receipt struct {
	done   chan struct{}
	id     string // as it is sent
	pushed Pushed // complete once done is closed
	err    error

	item     []byte
	report   func(Pushed, error) // from the hook, or nil
	sequence uint64
	deadline time.Time
	awaited  bool  // Push reports its error, so Flush does not
	unknown  bool  // an attempt may have stored it
	lastErr  error // of the latest attempt
}

// Wait returns the message's result. A rejected message has an [*Error]. If ctx ends first, the
// error wraps [ErrOutcomeUnknown] and the producer keeps trying.
func (r *Receipt) Wait(ctx context.Context) (Pushed, error) {
	select {
	case <-r.done:
	case <-ctx.Done():
	}
	if !r.finished() {
		return Pushed{ID: r.id}, fmt.Errorf("%w: %w", ErrOutcomeUnknown, context.Cause(ctx))
	}
	return r.pushed, r.err
}

func (r *Receipt) finished() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// NewProducer starts a producer. It does not connect until the first message. Call
// [Producer.Close] to end it.
func NewProducer(cfg ProducerConfig) (*Producer, error) {
	if cfg.RetryFor < 0 || cfg.BufferBytes < 0 {
		return nil, errors.New("client: ProducerConfig.RetryFor and BufferBytes must not be negative; use 0 for the default")
	}
	cfg.RetryFor, cfg.BufferBytes = cmp.Or(cfg.RetryFor, 2*time.Minute), cmp.Or(cfg.BufferBytes, 32<<20)
	b, err := NewBrokers(cfg.Client, cfg.URLs)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancelCause(context.Background()) //nolint:forbidigo // a batch belongs to no single caller
	p := &Producer{cfg: cfg, brokers: b, stop: stop, stopped: make(chan struct{}), wake: make(chan struct{}, 1), shrunk: make(chan struct{})}
	go p.sendBatches(ctx)
	return p, nil
}

// Push stores a message and returns its result, like Send followed by [Receipt.Wait]. Concurrent
// calls share requests.
func (p *Producer) Push(ctx context.Context, m Message) (Pushed, error) {
	r, err := p.submit(ctx, m, true)
	if err != nil {
		return Pushed{ID: m.ID}, err
	}
	return r.Wait(ctx)
}

// Send buffers a copy of a message and returns without waiting for a broker. It blocks while the
// buffer is full. If it returns an error, the message is not sent.
func (p *Producer) Send(ctx context.Context, m Message) (*Receipt, error) {
	return p.submit(ctx, m, false)
}

func (p *Producer) enqueue(ctx context.Context, m Message, awaited bool, report func(Pushed, error)) (*Receipt, error) {
	item, id, err := m.encode()
	if err != nil {
		return nil, err
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	size := len(item) + receiptBytes
	if err := p.lockWhen(ctx, func() bool { return p.closed || p.bytes == 0 || p.bytes+size <= p.cfg.BufferBytes }); err != nil {
		return nil, fmt.Errorf("the producer's buffer is full: %w", err)
	}
	defer p.mu.Unlock()
	if p.closed {
		return nil, ErrClosed
	}
	p.sequence++
	r := &Receipt{
		done: make(chan struct{}), id: id, pushed: Pushed{ID: id}, item: item, sequence: p.sequence,
		deadline: time.Now().Add(p.cfg.RetryFor), awaited: awaited, report: report,
	}
	p.buffer, p.bytes = append(p.buffer, r), p.bytes+size
	select {
	case p.wake <- struct{}{}:
	default:
	}
	return r, nil
}

// lockWhen waits until ready, which runs under p.mu, is true. It returns with p.mu held, or with an
// error if ctx ends first.
func (p *Producer) lockWhen(ctx context.Context, ready func() bool) error {
	for {
		p.mu.Lock()
		if ready() {
			return nil
		}
		shrunk := p.shrunk
		p.mu.Unlock()
		select {
		case <-shrunk:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// notify wakes the callers of lockWhen. The caller holds p.mu.
func (p *Producer) notify() {
	close(p.shrunk)
	p.shrunk = make(chan struct{})
}

// Flush waits until every message buffered so far has its result. It returns an error if a message
// of [Producer.Send] has failed since the previous Flush, so a caller may ignore the receipts.
func (p *Producer) Flush(ctx context.Context) error {
	p.mu.Lock()
	last := p.sequence
	p.mu.Unlock()
	if err := p.lockWhen(ctx, func() bool { return len(p.buffer) == 0 || p.buffer[0].sequence > last }); err != nil {
		return fmt.Errorf("some messages have no result yet: %w", err)
	}
	defer p.mu.Unlock()
	failed, first := p.failed, p.failure
	p.failed, p.failure = 0, nil
	if failed > 0 {
		return fmt.Errorf("%d of the messages failed; the first: %w", failed, first)
	}
	return nil
}

// Close refuses new messages, flushes the others and stops the producer. If ctx ends first, the
// messages without a result fail with [ErrClosed].
func (p *Producer) Close(ctx context.Context) error {
	p.mu.Lock()
	p.closed = true
	p.notify()
	p.mu.Unlock()
	err := p.Flush(ctx)
	p.stop(ErrClosed)
	<-p.stopped
	p.brokers.Close()
	return err
}
