package cli

import (
	"context"
	"errors"
	"hash/crc32"
	"strconv"
	"sync/atomic"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/client"
)

const (
	resultLookupTimeout = 5 * time.Second // of each request for a queue's description
	resultLookupEvery   = 5 * time.Second // the queue may be recreated, or gain partitions
)

// resultRouter chooses the partitions of queen work's results. It is safe for concurrent use.
type resultRouter struct {
	sources map[string]*queueWatch // immutable
	results queueWatch
}

// queueWatch keeps a recent description of a queue.
type queueWatch struct {
	brokers []*client.Client
	queue   string
	known   atomic.Pointer[api.Queue]
	knownAt atomic.Pointer[time.Time] // the start of the last lookup
}

func newResultRouter(login client.Config, fallbackURLs, sources []string, results string) (*resultRouter, error) {
	var brokers []*client.Client
	for _, login.URL = range append([]string{login.URL}, fallbackURLs...) {
		broker, err := client.New(login)
		if err != nil {
			return nil, err
		}
		brokers = append(brokers, broker)
	}
	r := &resultRouter{map[string]*queueWatch{}, queueWatch{brokers: brokers, queue: results}}
	for _, source := range sources {
		r.sources[source] = &queueWatch{brokers: brokers, queue: source}
	}
	return r, nil
}

// partition keeps a partition's name, unless the result queue is a Kafka topic that lacks it. A name
// keeps its partition until the topic grows, so that an ordered pipeline stays ordered. A result with a key names no
// partition in a topic, so that it joins the other messages of that key. The same holds for a job from a topic, if the
// result queue depends on the key. Between two queues with named partitions, the name is the user's choice, and stays.
func (r *resultRouter) partition(ctx context.Context, job *client.Job) string {
	q, name := r.results.describe(ctx), job.Partition
	if q != nil && job.Key != nil && (q.FixedPartitions || q.KeyDependent && r.sources[job.Queue].isTopic(ctx)) {
		return ""
	}
	if q == nil || !q.FixedPartitions {
		return name
	}
	if n, err := strconv.Atoi(name); err == nil && n >= 0 && n < q.Partitions && strconv.Itoa(n) == name {
		return name
	}
	return strconv.Itoa(int(crc32.ChecksumIEEE([]byte(name)) % uint32(q.Partitions)))
}

func (r *queueWatch) isTopic(ctx context.Context) bool {
	q := r.describe(ctx)
	return q == nil || q.FixedPartitions
}

// describe returns the latest description. It returns nil if the queue does not exist yet or no
// broker has responded. The result's push then creates the queue, or fails and is retried with its job.
func (r *queueWatch) describe(ctx context.Context) *api.Queue {
	if q := r.known.Load(); q != nil && time.Since(*r.knownAt.Load()) < resultLookupEvery {
		return q
	}
	r.knownAt.Store(new(time.Now()))
	if r.known.Load() == nil { // a guess could split a key
		_ = repeatWhileUnavailable(ctx, func() error { return r.lookUp(ctx) })
	} else {
		_ = r.lookUp(ctx)
	}
	return r.known.Load()
}

// lookUp stores the description from the first broker that responds.
func (r *queueWatch) lookUp(ctx context.Context) (err error) {
	for _, broker := range r.brokers {
		ctx, cancel := context.WithTimeout(ctx, resultLookupTimeout)
		var q api.Queue
		q, err = broker.Queue(ctx, r.queue)
		cancel()
		if refusal, refused := errors.AsType[*client.Error](err); refused && refusal.Status < 500 {
			return err
		}
		if err == nil {
			q.KeyDependent = dependsOnKey(&q, r.known.Load())
			r.known.Store(&q)
			break
		}
	}
	return err
}

// dependsOnKey completes KeyDependent, which a broker omits if its lookup fails. Once keys are routed, they stay so.
func dependsOnKey(q, before *api.Queue) bool {
	options := optionValues(q.Options)
	return q.KeyDependent || before != nil && before.TopicID == q.TopicID && before.KeyDependent ||
		string(options["order"]) == `"key"` || string(options["dedupSource"]) == `"key"` && string(options["dedupScope"]) != `"queue"`
}
