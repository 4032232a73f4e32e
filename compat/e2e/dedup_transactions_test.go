//go:build release

package e2e

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"queenmq/compat/internal/harness"
)

// These tests write a record as "partition/id", and separate several by spaces. compat/clients has the
// same cases for Java and librdkafka.

func TestResendWithoutKeysIsStoredOnce(t *testing.T) {
	t.Parallel()
	for kind, name := range map[string]string{"idempotent": "", "transactional": "p"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			q := newIDTopic(t)
			var records []string
			for i := range 60 {
				records = append(records, fmt.Sprint("0/id-", i))
			}
			for range 2 {
				p := q.producer(name, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
				p.begin().send(strings.Join(records, " ")).end(kgo.TryCommit).client.Close()
				slices.Reverse(records) // each id goes to another partition
			}
			got := q.read()
			ids := map[string]bool{}
			for _, r := range got {
				ids[string(r.Headers[0].Value)] = true
			}
			if len(got) != 60 || len(ids) != 60 {
				t.Errorf("read %d records with %d ids, want 60", len(got), len(ids))
			}
		})
	}
}

// The repeats leave gaps at the start, in the middle and at the end of a batch.
func TestTransactionDropsRepeatsAndAbortReleasesIDs(t *testing.T) {
	t.Parallel()
	q := newIDTopic(t)
	p := q.producer("p", kgo.ManualFlushing())
	p.begin().send("0/x 0/y 0/x 0/z").flush().send("1/x 1/a 1/y 1/b 1/z").end(kgo.TryAbort)
	q.want("")
	p.begin().send("1/x 1/y 1/x 1/z").flush().send("2/x 2/a 2/y 2/b 2/z").end(kgo.TryCommit)
	q.want("1/x 1/y 1/z 2/a 2/b")
}

func TestTransactionMayStartWithOnlyDuplicates(t *testing.T) {
	t.Parallel()
	q := newIDTopic(t)
	p := q.producer("p", kgo.ManualFlushing())
	p.begin().send("0/x").end(kgo.TryCommit)
	p.begin().send("0/x 1/x").flush().send("0/y 1/z").flush()
	stable, err := kadm.NewClient(p.client).ListCommittedOffsets(q.ctx, q.name)
	if got, ok := stable.Lookup(q.name, 1); err != nil || !ok || got.Offset != 0 {
		t.Errorf("the last stable offset in an open transaction: %+v, %v; want 0", got, err)
	}
	p.end(kgo.TryAbort)
	p.begin().send("0/x 2/x").end(kgo.TryCommit)
	q.want("0/x")
	p.begin().send("2/y 2/z").end(kgo.TryCommit)
	q.want("0/x 2/y 2/z")
}

// The waiting batches keep their order, and the producer's other partitions do not wait.
func TestProducerWaitsForAnOpenTransaction(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		waiter, before string
		end            kgo.TransactionEndTry
		want           string
	}{
		"idempotent, first batch, abort":     {"", "", kgo.TryAbort, "1/x"},
		"idempotent, later batch, commit":    {"", "1/before", kgo.TryCommit, "0/x 1/before"},
		"transactional, first batch, commit": {"waiter", "", kgo.TryCommit, "0/x"},
		"transactional, first batch, abort":  {"waiter", "", kgo.TryAbort, "1/x"},
		"transactional, later batch, commit": {"waiter", "1/before", kgo.TryCommit, "0/x 1/before"},
		"transactional, later batch, abort":  {"waiter", "1/before", kgo.TryAbort, "1/before 1/x"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newIDTopic(t)
			holder := q.producer("holder").begin().send("0/x").flush()
			waiter := q.producer(c.waiter, batchPerRecord).begin().send(c.before).flush()
			waiter.send("1/x 1/a 1/b 1/c 1/d 1/e 1/f")
			// Responses come in order, so the held batch has been refused after two round trips.
			for _, other := range []string{"2/one", "2/two"} {
				q.must(waiter.client.ProduceSync(q.ctx, q.record(other)).FirstErr())
			}
			if len(waiter.results[0]) > 0 {
				t.Fatalf("the held record has the result %v", <-waiter.results[0])
			}
			holder.end(c.end)
			waiter.end(kgo.TryCommit)
			q.want(c.want + " 1/a 1/b 1/c 1/d 1/e 1/f 2/one 2/two")
		})
	}
}

func TestYoungerTransactionAbortsInADeadlockAndBothFinish(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		versions *kversion.Versions
		want     error
	}{
		"Kafka 3.7": {kversion.V3_7_0(), kerr.InvalidRecord},
		"Kafka 3.9": {kversion.V3_9_0(), kerr.TransactionAbortable},
		"newest":    {kversion.Stable(), kerr.TransactionAbortable},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newIDTopic(t)
			older := q.producer("older").begin().send("0/x").flush()
			younger := q.producer("younger", batchPerRecord, kgo.MaxVersions(c.versions)).begin().send("1/y").flush()
			older.send("0/y")
			younger.send("1/x 1/a 1/b 1/c")
			q.must(younger.client.Flush(q.ctx))
			if err := <-younger.results[0]; !errors.Is(err, c.want) {
				t.Fatalf("the younger transaction got %v, want %v", err, c.want)
			}
			younger.results = nil
			younger.end(kgo.TryAbort).begin().send("1/y 1/x 1/a 1/b 1/c")
			older.end(kgo.TryCommit)
			younger.end(kgo.TryCommit)
			q.want("0/x 0/y 1/a 1/b 1/c")
		})
	}
}

// A client with an unknown name may be librdkafka, so it learns of the deadlock at its commit.
func TestClientWithAnUnknownNameRecoversFromADeadlock(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		versions *kversion.Versions
		want     error
	}{
		"Kafka 3.7": {kversion.V3_7_0(), kerr.UnknownProducerID},
		"newest":    {kversion.Stable(), kerr.TransactionAbortable},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newIDTopic(t)
			older := q.producer("older").begin().send("0/x").flush()
			younger := q.producer("younger", kgo.SoftwareNameAndVersion("shop", "1"), kgo.MaxVersions(c.versions)).begin().send("1/y").flush()
			older.send("0/y")
			younger.send("1/x 1/a").flush()
			if err := younger.client.EndTransaction(q.ctx, kgo.TryCommit); !errors.Is(err, c.want) {
				t.Fatalf("the younger transaction's commit got %v, want %v", err, c.want)
			}
			younger.end(kgo.TryAbort).begin().send("1/y 1/x 1/a")
			older.end(kgo.TryCommit)
			younger.end(kgo.TryCommit)
			q.want("0/x 0/y 1/a")
		})
	}
}

const idTopicPartitions = 6

// batchPerRecord has room for only one result of idTopic.record.
var batchPerRecord = kgo.ProducerBatchMaxBytes(512)

// idTopic is a topic of the shared broker whose ids are in a header and unique across its partitions.
type idTopic struct {
	t    *testing.T
	ctx  context.Context
	name string
}

func newIDTopic(t *testing.T) idTopic {
	t.Helper()
	admin := kadm.NewClient(harness.Kafka(t, harness.Shared(t)))
	q := idTopic{t, harness.Within(t, 2*time.Minute), "ids-" + rand.Text()}
	_, err := admin.CreateTopic(q.ctx, idTopicPartitions, 1, map[string]*string{
		"queen.dedup.source": new("header:id"), "queen.dedup.window.seconds": new("3600"), "queen.dedup.scope": new("queue"),
	}, q.name)
	q.must(err)
	return q
}

func (q idTopic) must(err error) {
	q.t.Helper()
	if err != nil {
		q.t.Fatal(err)
	}
}

func (q idTopic) record(text string) *kgo.Record {
	return &kgo.Record{
		Topic: q.name, Partition: int32(text[0] - '0'), Value: make([]byte, 300),
		Headers: []kgo.RecordHeader{{Key: "id", Value: []byte(text[2:])}},
	}
}

// read returns the committed records that have an id. A last record in each partition shows that none is missing.
func (q idTopic) read() (got []*kgo.Record) {
	q.t.Helper()
	client := q.producer("", kgo.ConsumeTopics(q.name), kgo.FetchIsolationLevel(kgo.ReadCommitted())).client
	defer client.Close()
	last := rand.Text()
	var records []*kgo.Record
	for i := range int32(idTopicPartitions) {
		records = append(records, &kgo.Record{Topic: q.name, Partition: i, Value: []byte(last)})
	}
	q.must(client.ProduceSync(q.ctx, records...).FirstErr())
	for ended := 0; ended < idTopicPartitions; {
		fetches := client.PollFetches(q.ctx)
		q.must(fetches.Err())
		for _, r := range fetches.Records() {
			switch {
			case len(r.Headers) > 0:
				got = append(got, r)
			case string(r.Value) == last:
				ended++
			}
		}
	}
	slices.SortStableFunc(got, func(a, b *kgo.Record) int { return cmp.Compare(a.Partition, b.Partition) })
	return got
}

func (q idTopic) want(want string) {
	q.t.Helper()
	var records []string
	for _, r := range q.read() {
		records = append(records, fmt.Sprintf("%d/%s", r.Partition, r.Headers[0].Value))
	}
	if got := strings.Join(records, " "); got != want {
		q.t.Errorf("read [%s], want [%s]", got, want)
	}
}

// idProducer is a transactional producer, or without a name an idempotent one, for which end only flushes.
type idProducer struct {
	q             idTopic
	client        *kgo.Client
	transactional bool
	results       []chan error // of the records since the last flush
}

func (q idTopic) producer(name string, more ...kgo.Opt) *idProducer {
	// franz-go retries a refused batch after its next metadata request, by default within 5 seconds.
	opts := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(50 * time.Millisecond)}
	if name != "" {
		opts = append(opts, kgo.TransactionalID(q.name+name), kgo.TransactionTimeout(5*time.Minute))
	}
	return &idProducer{q: q, client: harness.Kafka(q.t, harness.Shared(q.t), append(opts, more...)...), transactional: name != ""}
}

func (p *idProducer) begin() *idProducer {
	p.q.t.Helper()
	if p.transactional {
		p.q.must(p.client.BeginTransaction())
	}
	return p
}

func (p *idProducer) send(records string) *idProducer {
	for text := range strings.FieldsSeq(records) {
		result := make(chan error, 1)
		p.results = append(p.results, result)
		p.client.Produce(p.q.ctx, p.q.record(text), func(_ *kgo.Record, err error) { result <- err })
	}
	return p
}

// flush fails the test unless the client reports success for every record.
func (p *idProducer) flush() *idProducer {
	p.q.t.Helper()
	p.q.must(p.client.Flush(p.q.ctx))
	for _, result := range p.results {
		p.q.must(<-result)
	}
	p.results = nil
	return p
}

func (p *idProducer) end(how kgo.TransactionEndTry) *idProducer {
	p.q.t.Helper()
	p.flush()
	if p.transactional {
		p.q.must(p.client.EndTransaction(p.q.ctx, how))
	}
	return p
}
