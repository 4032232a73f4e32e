package suite

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/cmd/queen/login"
)

// cleanupMax limits the time that a case may spend on cleanup.
const cleanupMax = 20 * time.Second

// stopped is the panic value with which Fatalf and Skipf end a case.
type stopped struct{}

// T records the result of a case. It also creates the case's clients, connections and topics, and
// cleans them up when the case ends.
//
// T must have no exported fields, because they would become part of compat.T.
type T struct {
	ctx     context.Context
	brokers []string
	login   *login.Config

	mu       sync.Mutex
	failures []string
	skipped  string
	notes    []string
	cleanups []func()
	admin    *kadm.Client
	offered  map[int16]VersionRange // cached ApiVersions response, by API key
}

type VersionRange struct{ Min, Max int16 }

// Context returns the case's context.
func (t *T) Context() context.Context { return t.ctx }

// Seeds returns the bootstrap addresses.
func (t *T) Seeds() []string { return t.brokers }

// Errorf records a failure and lets the case continue.
func (t *T) Errorf(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.failures) < 20 { // enough to see the pattern
		t.failures = append(t.failures, fmt.Sprintf(format, args...))
	}
}

// Fatalf records a failure and ends the case. Only the case's own goroutine may call it.
func (t *T) Fatalf(format string, args ...any) {
	t.Errorf(format, args...)
	panic(stopped{})
}

// Skipf ends the case as skipped, because the broker lacks a feature that the case needs.
func (t *T) Skipf(format string, args ...any) {
	t.mu.Lock()
	t.skipped = fmt.Sprintf(format, args...)
	t.mu.Unlock()
	panic(stopped{})
}

// Notef adds a measurement to the detail of a passing case.
func (t *T) Notef(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

// Must fails and ends the case if err is not nil.
func (t *T) Must(err error, doing string) {
	if err != nil {
		t.Fatalf("%s: %v", doing, err)
	}
}

// WantCode records a failure unless the Kafka error code got is one of want.
func (t *T) WantCode(what string, got int16, want ...int16) {
	for _, w := range want {
		if got == w {
			return
		}
	}
	names := make([]string, len(want))
	for i, w := range want {
		names[i] = CodeName(w)
	}
	t.Errorf("%s: returned %s, want %s", what, CodeName(got), strings.Join(names, " or "))
}

func CodeName(code int16) string {
	if code == 0 {
		return "0"
	}
	if e := kerr.TypedErrorForCode(code); e != nil {
		return fmt.Sprintf("%d %s", code, e.Message)
	}
	return strconv.Itoa(int(code))
}

// Cleanup registers f to run when the case ends. Cleanups run in reverse order.
func (t *T) Cleanup(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cleanups = append(t.cleanups, f)
}

func (t *T) finish() {
	for {
		t.mu.Lock()
		n := len(t.cleanups)
		if n == 0 {
			t.mu.Unlock()
			return
		}
		f := t.cleanups[n-1]
		t.cleanups = t.cleanups[:n-1]
		t.mu.Unlock()
		f()
	}
}

// name returns a unique name with the given prefix.
func (t *T) name(prefix string) string {
	var b [6]byte
	_, _ = rand.Read(b[:]) // never fails
	return prefix + "-" + hex.EncodeToString(b[:])
}

// newClient returns a franz-go client that the caller must close.
func (t *T) newClient(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(t.login.KafkaOptions(kgo.SeedBrokers(t.brokers...)), opts...)...)
}

// Client returns a franz-go client that is closed when the case ends.
func (t *T) Client(opts ...kgo.Opt) *kgo.Client {
	cl, err := t.newClient(opts...)
	t.Must(err, "new client")
	t.Cleanup(cl.CloseAllowingRebalance)
	return cl
}

// Admin returns the case's admin client. It is closed last, because other cleanups use it.
func (t *T) Admin() *kadm.Client {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.admin == nil {
		cl, err := t.newClient(kgo.MetadataMinAge(10 * time.Millisecond))
		if err != nil {
			panic(err) // the options are constant
		}
		t.admin = kadm.NewClient(cl)
		t.cleanups = append([]func(){cl.Close}, t.cleanups...) // called last
	}
	return t.admin
}

// Topic identifies a topic created for a case.
type Topic struct {
	Name string
	ID   [16]byte
}

// Topic creates a topic, waits until it is usable, and deletes it when the case ends. Retention is
// unlimited, because Apache Kafka expires records by timestamp and cases invent old timestamps.
func (t *T) Topic(partitions int32) Topic {
	return t.TopicWith(partitions, map[string]*string{"retention.ms": kmsg.StringPtr("-1")})
}

func (t *T) TopicWith(partitions int32, configs map[string]*string) Topic {
	return t.createTopic(t.name("compat"), partitions, configs)
}

func (t *T) createTopic(name string, partitions int32, configs map[string]*string) Topic {
	_, err := t.Admin().CreateTopic(t.ctx, partitions, -1, configs, name)
	t.Must(err, "create topic")
	t.Cleanup(func() { t.DeleteTopic(name) })
	return t.Await(name, int(partitions))
}

// Await waits until every partition of a topic serves requests. The controller may confirm a new
// topic before the brokers know about it.
func (t *T) Await(name string, partitions int) Topic {
	var last error
	for wait := 5 * time.Millisecond; ; wait = min(2*wait, 200*time.Millisecond) {
		ends, err := t.Admin().ListEndOffsets(t.ctx, name)
		if err == nil {
			err = ends.Error()
		}
		if err == nil && len(ends[name]) == partitions {
			break
		}
		last = err
		if !t.Pause(wait) {
			t.Fatalf("topic %s was not usable: %v", name, last)
		}
	}
	md, err := t.Admin().Metadata(t.ctx, name)
	t.Must(err, "metadata")
	return Topic{Name: name, ID: [16]byte(md.Topics[name].ID)}
}

// DeleteTopic deletes a topic during cleanup. An error does not fail the case.
func (t *T) DeleteTopic(name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), cleanupMax/2)
	defer cancel()
	_, _ = t.Admin().DeleteTopic(ctx, name)
}

// endOffset returns a partition's log end offset.
func (t *T) endOffset(topic string, partition int32) int64 {
	ends, err := t.Admin().ListEndOffsets(t.ctx, topic)
	t.Must(err, "list end offsets")
	o, ok := ends.Lookup(topic, partition)
	if !ok {
		t.Fatalf("no end offset for %s/%d", topic, partition)
	}
	t.Must(o.Err, "end offset")
	return o.Offset
}

// Pause sleeps for d, and returns false if the case times out first. Use it only when elapsed time
// is under test, or between polls for a condition that has no event to wait on.
func (t *T) Pause(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-t.ctx.Done():
		return false
	}
}

const (
	// stallMax is the longest delay that a case attributes to a busy machine.
	stallMax = 30 * time.Second
	// longWait is the maximum wait of a fetch that must return for another reason. It exceeds
	// stallMax, so a stall cannot be mistaken for the end of the wait.
	longWait = 2 * stallMax
)

// promptly checks that an operation finishes within limit, and returns its duration. attempt runs
// the operation and measures it. A busy machine delays an attempt now and then, so a late attempt is
// excused if five prompt ones follow in a row. An attempt longer than stallMax ends the case.
func (t *T) promptly(what string, limit time.Duration, attempt func() time.Duration) time.Duration {
	const lateMax, promptAfterLate = 3, 5
	var late []time.Duration
	for needed := 1; ; {
		took := attempt()
		if took > limit {
			late = append(late, took)
			if took > stallMax || len(late) > lateMax {
				t.Fatalf("%s took %v, want at most %s", what, late, limit)
			}
			needed = promptAfterLate
			continue
		}
		needed--
		if needed == 0 {
			return took
		}
	}
}

// Versions returns the versions that the broker advertises, by API key. The caller must not change
// the map.
func (t *T) Versions() map[int16]VersionRange {
	t.mu.Lock()
	known := t.offered
	t.mu.Unlock()
	if known == nil {
		w := t.Dial()
		defer w.Close()
		known = make(map[int16]VersionRange)
		for _, k := range Ask[*kmsg.ApiVersionsResponse](w, kmsg.NewPtrApiVersionsRequest(), 0).ApiKeys {
			known[k.ApiKey] = VersionRange{k.MinVersion, k.MaxVersion}
		}
		t.mu.Lock()
		t.offered = known
		t.mu.Unlock()
	}
	return known
}

// offers returns the versions of an API that the broker advertises.
func (t *T) offers(key kmsg.Key) (VersionRange, bool) {
	r, ok := t.Versions()[key.Int16()]
	return r, ok
}

// Max returns the highest version of an API, up to limit, that both the broker and franz-go
// support. It skips the case if there is none.
func (t *T) Max(key kmsg.Key, limit int16) int16 {
	r, ok := t.offers(key)
	if !ok {
		t.Skipf("%s is not advertised", key.Name())
	}
	v := min(r.Max, key.Request().MaxVersion(), limit)
	if v < r.Min {
		t.Skipf("%s below version %d is not advertised", key.Name(), r.Min)
	}
	return v
}

// Newest is the limit to pass to T.max for the highest common version.
const Newest = 1<<15 - 1

// leader returns the address of a partition's leader.
func (t *T) leader(topic string, partition int32) string {
	md, err := t.Admin().Metadata(t.ctx, topic)
	t.Must(err, "metadata")
	p, ok := md.Topics[topic].Partitions[partition]
	if !ok {
		t.Fatalf("no partition %d in metadata of %s", partition, topic)
	}
	for _, b := range md.Brokers {
		if b.NodeID == p.Leader {
			return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		}
	}
	t.Fatalf("leader %d of %s/%d is not among the brokers", p.Leader, topic, partition)
	return ""
}

// Coordinator returns the address of a group's coordinator. It retries, because a new cluster may
// first have to create the offsets topic.
func (t *T) Coordinator(group string) string {
	for wait := 20 * time.Millisecond; ; wait = min(2*wait, 500*time.Millisecond) {
		r := t.Admin().FindGroupCoordinators(t.ctx, group)
		c, ok := r[group]
		if ok && c.Err == nil {
			return net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port)))
		}
		if !t.Pause(wait) {
			t.Fatalf("no coordinator for %s: %v", group, c.Err)
		}
	}
}
