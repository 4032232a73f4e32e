//go:build long

package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// accepted is the outcome of a write whose protocol does not tell a stored message from a duplicate.
const accepted Outcome = "accepted"

// idWrite is one attempt to write an id.
type idWrite struct {
	id        string
	partition int32
	key       []byte
	value     string // unique, so that the log shows which attempt was stored

	path       string
	start, end time.Duration
	outcome    Outcome
	named      *position // by the response, if it has a position
	elsewhere  bool      // the response puts the original in another partition
}

func (w idWrite) acknowledged() bool { return w.outcome != Unknown && w.outcome != Failed }

// describes reports whether a record is where the response said.
func (w idWrite) describes(r *kgo.Record) bool {
	return (w.named == nil || *w.named == placeOf(r)) && (!w.elsewhere || r.Partition != w.partition)
}

func (w idWrite) String() string {
	return fmt.Sprintf("%s with value %s for partition %d (%s, %s to %s: %s, position %v)", w.id, w.value, w.partition, w.path, w.start, w.end, w.outcome, w.named)
}

func placeOf(r *kgo.Record) position { return position{fmt.Sprint(r.Partition), r.Offset} }

func idHeader(id string) []kgo.RecordHeader {
	return []kgo.RecordHeader{{Key: "id", Value: []byte(id)}}
}

// idTopic is a topic with ids in the header "id", and the history of its writes. The methods that write make
// one attempt, and record its outcome.
type idTopic struct {
	*scenario
	name   string
	values atomic.Int64

	mu     sync.Mutex // guards the fields below
	writes []idWrite
	acks   map[string]int // successful requests, by path
}

// A broker does not load a partition with fewer offsets into its dedup cache, so each starts with fillers.
const fillers, fillerPrefix = 256, "filler-"

func (s *scenario) createIDTopic(name string, partitions int32, configs fields) *idTopic {
	all := fields{"queen.dedup.source": "header:id", "queen.dedup.window.seconds": "86400"}
	maps.Copy(all, configs)
	s.createTopic(name, int(partitions), all, nil)
	t := &idTopic{scenario: s, name: name, acks: map[string]int{}}
	var items []fields
	for i := range partitions * fillers {
		id := fmt.Sprint(fillerPrefix, i)
		items = append(items, t.item(idWrite{id: id, partition: i % partitions, key: []byte(id), value: "0"}))
	}
	_, err := s.pushItems(items)
	s.must(err)
	return t
}

func (t *idTopic) newWrite(id string, partition int32) idWrite {
	return idWrite{id: id, partition: partition, value: fmt.Sprint(t.values.Add(1)), start: t.history.Now(), outcome: Unknown}
}

func (t *idTopic) item(w idWrite) fields {
	item := fields{"queue": t.name, "partition": fmt.Sprint(w.partition), "headers": fields{"id": w.id}, "payload": json.RawMessage(w.value)}
	if w.key != nil {
		item["key"] = string(w.key)
	}
	return item
}

func (t *idTopic) record(w idWrite) *kgo.Record {
	return &kgo.Record{Topic: t.name, Partition: w.partition, Key: w.key, Value: []byte(w.value), Headers: idHeader(w.id)}
}

// add records writes that have just ended.
func (t *idTopic) add(path string, writes ...idWrite) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range writes {
		w.path, w.end = path, t.history.Now()
		t.writes = append(t.writes, w)
	}
	if slices.ContainsFunc(writes, idWrite.acknowledged) {
		t.acks[path]++
	}
}

// leastAcks returns the lowest number of successful requests among some paths.
func (t *idTopic) leastAcks(paths ...string) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	least := t.acks[paths[0]]
	for _, path := range paths {
		least = min(least, t.acks[path])
	}
	return least
}

// writePath makes one request at a broker, and records the outcome of its writes.
type writePath func(*Node, ...idWrite)

// pushResult is an element of the response to a push.
type pushResult struct {
	position
	Status string
}

// pushItems repeats a push until every item is stored or a duplicate.
func (s *scenario) pushItems(items []fields) ([]pushResult, error) {
	failed := func(r pushResult) bool { return answer{Status: r.Status}.outcome() == Unknown }
	for r := s.random(); ; wait(s.ctx, r, 100*time.Millisecond) {
		var results []pushResult
		if err := s.call(http.MethodPost, "push", fields{"items": items}, &results); err != nil || !slices.ContainsFunc(results, failed) {
			return results, err
		}
	}
}

func (t *idTopic) overHTTP(n *Node, writes ...idWrite) {
	var items []fields
	for _, w := range writes {
		items = append(items, t.item(w))
	}
	var results []pushResult
	if err := callJSON(t.ctx, http.MethodPost, n, "push", fields{"items": items}, &results); err == nil {
		for i, r := range results {
			writes[i].outcome, writes[i].named = answer{Status: r.Status}.outcome(), &r.position
		}
	}
	t.add("HTTP", writes...)
}

// overKafka needs another partition for each write, because a response has one offset per partition.
func (t *idTopic) overKafka(n *Node, writes ...idWrite) {
	var records []*kgo.Record
	for _, w := range writes {
		records = append(records, t.record(w))
	}
	ctx, cancel := context.WithTimeout(t.ctx, requestTimeout)
	defer cancel()
	if err := n.produceOnce(ctx, records); err == nil {
		for i, r := range records {
			writes[i].outcome, writes[i].elsewhere = accepted, r.Offset < 0
			if r.Offset >= 0 {
				writes[i].named = new(placeOf(r))
			}
		}
	}
	t.add("Kafka", writes...)
}

// overEither returns overHTTP for an even n, and overKafka for an odd one.
func (t *idTopic) overEither(n int) writePath { return []writePath{t.overHTTP, t.overKafka}[n%2] }

// produceOnce sends records to a broker with a new producer, as an application does after a restart. Only
// their ids can then show that they are a resend.
func (n *Node) produceOnce(ctx context.Context, records []*kgo.Record, opts ...kgo.Opt) error {
	cl, err := kgo.NewClient(slices.Concat(n.onlyAt(n.Kafka.Addr()), quickRetries(ctx), opts)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	return produceUntilKilled(ctx, cl, records...)
}

func quickRetries(ctx context.Context) []kgo.Opt {
	return []kgo.Opt{
		kgo.WithContext(ctx), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
	}
}

func idOf(r *kgo.Record) string {
	for _, h := range r.Headers {
		if h.Key == "id" {
			return string(h.Value)
		}
	}
	return ""
}

func isFiller(r *kgo.Record) bool { return strings.HasPrefix(idOf(r), fillerPrefix) }

// copies returns the committed records of each id.
func (t *idTopic) copies() (map[string][]*kgo.Record, error) {
	records, err := t.readTopics(t.name)
	byID := map[string][]*kgo.Record{}
	for _, r := range slices.DeleteFunc(records, isFiller) {
		byID[idOf(r)] = append(byID[idOf(r)], r)
	}
	return byID, err
}

// follow passes each committed record to see, as soon as a consumer gets it.
func (t *idTopic) follow(see func(*kgo.Record) error) {
	consumer := t.kafka(kgo.ConsumeTopics(t.name), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	t.consume(200*time.Millisecond, func(*rand.Rand) (err error) {
		for _, r := range slices.DeleteFunc(consumer.PollFetches(t.ctx).Records(), isFiller) {
			err = errors.Join(err, see(r))
		}
		return err
	})
}

// checkStoredOnce requires one record for each acknowledged id, where the responses said, and at most one for
// any other id. It returns the number of acknowledged writes that were dropped as duplicates.
func checkStoredOnce(writes []idWrite, copies map[string][]*kgo.Record) (dropped int, found []string) {
	for id, records := range copies {
		if len(records) > 1 {
			found = append(found, fmt.Sprintf("%s is stored at %v and at %v", id, placeOf(records[0]), placeOf(records[1])))
		}
	}
	for _, w := range writes {
		records := copies[w.id]
		own := slices.ContainsFunc(records, func(r *kgo.Record) bool { return string(r.Value) == w.value })
		switch {
		case w.outcome == Failed && own:
			found = append(found, fmt.Sprintf("%v is readable although it was aborted", w))
		case !w.acknowledged():
		case len(records) == 0, w.outcome == Stored && !own:
			found = append(found, fmt.Sprintf("%v is lost", w))
		case !slices.ContainsFunc(records, w.describes):
			found = append(found, fmt.Sprintf("%v is really at %v", w, placeOf(records[0])))
		case !own:
			dropped++
		}
	}
	return dropped, found
}

// showsLittle fails a run in which one of some counts is zero.
func showsLittle(summary string, counts ...int) error {
	if slices.Contains(counts, 0) {
		return errors.New("the run shows little: " + summary)
	}
	return nil
}
