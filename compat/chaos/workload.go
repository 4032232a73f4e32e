package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Cluster holds the brokers' client addresses. They stay the same across restarts.
type Cluster struct {
	Kafka []string // host:port of each broker's Kafka listener
	HTTP  []string // host:port of each broker's HTTP listener, in the same order

	transport
}

// Workload configures the clients of a run. They write for a while, and then settle: they retry
// until every message has a definite outcome, or give up and leave it Unknown.
type Workload struct {
	Cluster Cluster
	// Queues are deduplicated queues, written over HTTP.
	Queues []string
	// Topic is written by idempotent Kafka producers.
	Topic string
	// Partitions is the partition count of each queue and of the topic. Partitions are named by
	// their numbers.
	Partitions int32
	// Pushers, Racers and Producers are the numbers of concurrent clients of each kind. See
	// pusher.run, pusher.race and producer.
	Pushers, Racers, Producers int
	// Pause is a client's average delay between two steps.
	Pause time.Duration
	Seed  uint64

	known   known
	lighten func(*rand.Rand) // if set, it pauses a client for longer at times
}

// pause waits between two steps of a client. It returns false once the writing has ended.
func (w *Workload) pause(writing context.Context, r *rand.Rand, d time.Duration) bool {
	if w.lighten != nil {
		w.lighten(r)
	}
	return wait(writing, r, d)
}

// Run lets the clients write until writing ends, and settle until ctx ends. It returns when all are
// done. An error means that a client could not start or could not settle.
func (w *Workload) Run(ctx, writing context.Context, h *History) error {
	var wg sync.WaitGroup
	errs := make(chan error, w.Pushers+w.Racers+w.Producers)
	for i := range w.Pushers {
		p := w.pusher(h, fmt.Sprintf("h%d", i), uint64(i))
		wg.Go(func() { errs <- p.run(ctx, writing) })
	}
	for i := range w.Racers {
		p := w.pusher(h, fmt.Sprintf("x%d", i), uint64(1000+i))
		wg.Go(func() { errs <- p.race(ctx, writing) })
	}
	for i := range w.Producers {
		p := &producer{w: w, h: h, name: fmt.Sprintf("k%d", i), rand: rand.New(rand.NewPCG(w.Seed, uint64(2000+i)))}
		wg.Go(func() { errs <- p.run(ctx, writing) })
	}
	// Watchers and readers have nothing to settle, so they stop with the writing.
	for i, addr := range w.Cluster.Kafka {
		wg.Go(func() { w.watchEnds(writing, h, fmt.Sprintf("e%d", i), addr) })
		wg.Go(func() { w.tail(writing, h, fmt.Sprintf("r%d", i), addr) })
	}
	wg.Wait()
	close(errs)
	var all error
	for err := range errs {
		all = errors.Join(all, err)
	}
	return all
}

// wait sleeps for a random time between d/2 and 3d/2. It returns false if ctx ends first.
func wait(ctx context.Context, r *rand.Rand, d time.Duration) bool {
	t := time.NewTimer(d/2 + time.Duration(r.Int64N(int64(d)+1)))
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// pusher pushes batches over HTTP. It retries on random brokers until each message is known to be
// stored.
type pusher struct {
	w    *Workload
	h    *History
	name string
	rand *rand.Rand
	next int
}

func (w *Workload) pusher(h *History, name string, stream uint64) *pusher {
	return &pusher{w: w, h: h, name: name, rand: rand.New(rand.NewPCG(w.Seed, stream))}
}

// item is one message to push.
type item struct {
	queue     string
	partition int32
	id        string
}

func (i item) log() string { return fmt.Sprintf("%s/%d", i.queue, i.partition) }

// known is a random sample of the messages that are known to be stored.
type known struct {
	mu    sync.Mutex
	items []item
}

// knownMax limits the size of the sample.
const knownMax = 4096

func (k *known) add(i item, r *rand.Rand) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.items) < knownMax {
		k.items = append(k.items, i)
		return
	}
	k.items[r.IntN(knownMax)] = i
}

func (k *known) any(r *rand.Rand) (item, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.items) == 0 {
		return item{}, false
	}
	return k.items[r.IntN(len(k.items))], true
}

// fresh returns a message with a new id, for a random queue and partition.
func (p *pusher) fresh() item {
	p.next++
	return item{
		p.w.Queues[p.rand.IntN(len(p.w.Queues))], p.rand.Int32N(p.w.Partitions), fmt.Sprintf("%s/%d", p.name, p.next),
	}
}

// run pushes batches that span partitions. Some batches contain a message twice. Some resend a
// message that any client has already stored, as a retrying client would.
func (p *pusher) run(ctx, writing context.Context) error {
	for p.w.pause(writing, p.rand, p.w.Pause) {
		var batch []item
		for range 1 + p.rand.IntN(5) {
			batch = append(batch, p.fresh())
		}
		if p.rand.IntN(4) == 0 {
			batch = append(batch, batch[p.rand.IntN(len(batch))])
		}
		if old, ok := p.w.known.any(p.rand); ok && p.rand.IntN(3) == 0 {
			batch = append(batch, old)
		}
		p.rand.Shuffle(len(batch), func(i, j int) { batch[i], batch[j] = batch[j], batch[i] })
		if err := p.settle(ctx, "", batch); err != nil {
			return err
		}
	}
	return nil
}

// race pushes the same messages to all brokers concurrently, in a different order for each. One
// broker gets two requests, which it may combine in one flush. An id may be pushed to several
// partitions, and is a separate message in each.
func (p *pusher) race(ctx, writing context.Context) error {
	for p.w.pause(writing, p.rand, 3*p.w.Pause) {
		var batch []item
		for range 1 + p.rand.IntN(3) {
			i := p.fresh()
			for range 1 + p.rand.IntN(3) {
				batch = append(batch, i)
				i.partition = (i.partition + 1) % p.w.Partitions
			}
		}
		runners := append(p.w.Cluster.HTTP[:len(p.w.Cluster.HTTP):len(p.w.Cluster.HTTP)], p.w.Cluster.HTTP[p.rand.IntN(len(p.w.Cluster.HTTP))])
		errs := make(chan error, len(runners))
		for i, addr := range runners {
			r := p.w.pusher(p.h, fmt.Sprintf("%s.%d", p.name, i), p.rand.Uint64())
			mine := append(batch[:0:0], batch...)
			r.rand.Shuffle(len(mine), func(i, j int) { mine[i], mine[j] = mine[j], mine[i] })
			go func() { errs <- r.settle(ctx, addr, mine) }()
		}
		var all error
		for range runners {
			all = errors.Join(all, <-errs)
		}
		if all != nil {
			return all
		}
	}
	return nil
}

// settle retries a batch until every message has a definite outcome or ctx ends. The first attempt
// goes to the address first, if set. All others go to a random broker.
func (p *pusher) settle(ctx context.Context, first string, batch []item) error {
	for try := 0; len(batch) > 0; try++ {
		if try > 0 && !wait(ctx, p.rand, 100*time.Millisecond) {
			return fmt.Errorf("pusher %s: %d messages have an unknown outcome", p.name, len(batch))
		}
		addr := first
		if try > 0 || first == "" {
			addr = p.w.Cluster.HTTP[p.rand.IntN(len(p.w.Cluster.HTTP))]
		}
		start := p.h.Now()
		answers, err := p.w.Cluster.pushBatch(ctx, addr, batch)
		end := p.h.Now()
		var left []item
		for i, m := range batch {
			w := Write{Client: p.name, Partition: m.log(), ID: m.id, Seq: -1, Start: start, End: end, Outcome: Unknown}
			if err != nil {
				w.Detail = err.Error()
			} else {
				a := answers[i]
				w.Outcome, w.Offset, w.Message, w.Detail = a.outcome(), a.Offset, a.Message, a.Error
			}
			p.h.Write(w)
			switch w.Outcome {
			case Stored, Duplicate:
				p.w.known.add(m, p.rand)
			default:
				left = append(left, m)
			}
		}
		batch = left
	}
	return nil
}

// answer is the result for one message in the response to an HTTP push.
type answer struct {
	Status  string `json:"status"`
	Offset  int64  `json:"offset"`
	Message string `json:"message_id"`
	Error   string `json:"error"`
}

func (a answer) outcome() Outcome {
	switch a.Status {
	case "queued":
		return Stored
	case "duplicate":
		return Duplicate
	default:
		return Unknown // after an error, the message may still have been stored
	}
}

// pushTimeout is how long a pusher waits for a response.
const pushTimeout = 5 * time.Second

func (t transport) pushBatch(ctx context.Context, addr string, batch []item) ([]answer, error) {
	ctx, cancel := context.WithTimeout(ctx, pushTimeout)
	defer cancel()
	items := make([]map[string]string, len(batch))
	for i, m := range batch {
		items[i] = map[string]string{
			"queue": m.queue, "partition": strconv.Itoa(int(m.partition)), "payload": m.id, "transactionId": m.id,
		}
	}
	status, text, err := t.send(ctx, addr, http.MethodPost, "push", map[string]any{"items": items})
	if err != nil {
		return nil, err
	}
	var partial struct{ Items json.RawMessage }
	if status == http.StatusUnprocessableEntity && json.Unmarshal(text, &partial) == nil {
		text = partial.Items
	} else if status != http.StatusCreated {
		return nil, fmt.Errorf("answered %d: %s", status, text)
	}
	var answers []answer
	if err := json.Unmarshal(text, &answers); err != nil {
		return nil, err
	}
	if len(answers) != len(batch) {
		return nil, fmt.Errorf("%d results for %d messages", len(answers), len(batch))
	}
	return answers, nil
}

// producer is an idempotent franz-go producer with the defaults of five requests in flight and
// unlimited retries.
type producer struct {
	w    *Workload
	h    *History
	name string
	rand *rand.Rand
}

func (p *producer) run(ctx, writing context.Context) error {
	cl, err := kgo.NewClient(p.w.Cluster.kafkaOptions(kgo.SeedBrokers(p.w.Cluster.Kafka...), kgo.DefaultProduceTopic(p.w.Topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(1<<10),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(2*time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }))...)
	if err != nil {
		return fmt.Errorf("producer %s: %w", p.name, err)
	}
	defer cl.Close()
	for seq := int64(0); p.w.pause(writing, p.rand, p.w.Pause); {
		for range 1 + p.rand.IntN(10) {
			to := p.rand.Int32N(p.w.Partitions)
			id := fmt.Sprintf("%s/%d", p.name, seq)
			w := Write{Client: p.name, Partition: partition(p.w.Topic, to), ID: id, Seq: seq, Start: p.h.Now()}
			seq++
			cl.Produce(ctx, &kgo.Record{Partition: to, Value: []byte(id)}, func(r *kgo.Record, err error) {
				w.End, w.Outcome, w.Offset = p.h.Now(), Stored, r.Offset
				if err != nil {
					w.Outcome, w.Detail = Unknown, err.Error()
				}
				p.h.Write(w)
			})
		}
	}
	if err := cl.Flush(ctx); err != nil {
		return fmt.Errorf("producer %s: records are unacknowledged: %w", p.name, err)
	}
	return nil
}

// watchEnds polls one broker for the log end offsets.
func (w *Workload) watchEnds(ctx context.Context, h *History, name, addr string) {
	cl, err := kgo.NewClient(append(w.Cluster.onlyAt(addr), kgo.MetadataMinAge(100*time.Millisecond))...)
	if err != nil {
		return
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	topics := append([]string{w.Topic}, w.Queues...)
	r := rand.New(rand.NewPCG(w.Seed, uint64(len(name))))
	for wait(ctx, r, 100*time.Millisecond) {
		start := h.Now()
		ends, err := adm.ListEndOffsets(ctx, topics...)
		end := h.Now()
		if err != nil {
			continue // the broker may be down
		}
		ends.Each(func(o kadm.ListedOffset) {
			if o.Err == nil {
				h.End(End{Client: name, Partition: partition(o.Topic, o.Partition), Start: start, End: end, Offset: o.Offset})
			}
		})
	}
}

// partition returns a partition's name in the history.
func partition(topic string, p int32) string { return fmt.Sprintf("%s/%d", topic, p) }

// tail follows all partitions from their start, through one broker.
func (w *Workload) tail(ctx context.Context, h *History, name, addr string) {
	cl, err := kgo.NewClient(append(w.reader(), w.Cluster.onlyAt(addr)...)...)
	if err != nil {
		return
	}
	defer cl.Close()
	for ctx.Err() == nil {
		cl.PollFetches(ctx).EachPartition(func(f kgo.FetchTopicPartition) {
			p := partition(f.Topic, f.Partition)
			if f.Err == nil {
				// The start of the fetch is unknown. With Start left at 0, this observation
				// constrains later ones, but earlier ones do not constrain it.
				h.End(End{Client: name, Partition: p, End: h.Now(), Offset: f.HighWatermark})
			}
			f.EachRecord(func(r *kgo.Record) { h.Read(name, p, entry(r)) })
		})
	}
}

func (w *Workload) reader() []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(w.Cluster.Kafka...), kgo.ConsumeTopics(append([]string{w.Topic}, w.Queues...)...),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.MetadataMaxAge(2 * time.Second), kgo.FetchMaxWait(500 * time.Millisecond),
	}
}

// entry decodes a stored record. The value is the id: raw from a producer, or as a JSON string from
// a pusher.
func entry(r *kgo.Record) Entry {
	e := Entry{Offset: r.Offset, ID: strings.Trim(string(r.Value), `"`), Seq: -1}
	client, n, _ := strings.Cut(e.ID, "/")
	e.Client = client
	if seq, err := strconv.ParseInt(n, 10, 64); err == nil && strings.HasPrefix(client, "k") { // producers are named k0, k1, ...
		e.Seq = seq
	}
	return e
}

// progressTimeout is the time after which work without faults counts as stuck. It exceeds the
// session timeouts of the Kafka groups.
const progressTimeout = 90 * time.Second

// ReadLogs reads all partitions from their start to their current end, through one broker. It
// fails if no message arrives for 90 s.
func (w *Workload) ReadLogs(ctx context.Context, addr string) (map[string][]Entry, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stuck := time.AfterFunc(progressTimeout, func() { cancel(context.DeadlineExceeded) })
	defer stuck.Stop()
	cl, err := kgo.NewClient(append(w.reader(), w.Cluster.onlyAt(addr)...)...)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, append([]string{w.Topic}, w.Queues...)...)
	if err != nil {
		return nil, fmt.Errorf("read the logs: %w", err)
	}
	if err := ends.Error(); err != nil {
		return nil, fmt.Errorf("read the logs: %w", err)
	}
	left := int64(0)
	ends.Each(func(o kadm.ListedOffset) { left += o.Offset })
	logs := make(map[string][]Entry)
	for left > 0 {
		fs := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			return logs, fmt.Errorf("read the logs: %d messages below the high watermarks were not delivered: %w", left, context.Cause(ctx))
		}
		fs.EachRecord(func(r *kgo.Record) {
			p := partition(r.Topic, r.Partition)
			logs[p] = append(logs[p], entry(r))
			left--
			stuck.Reset(progressTimeout)
		})
	}
	return logs, nil
}
