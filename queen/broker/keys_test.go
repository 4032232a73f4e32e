//go:build long

package broker

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

var saramaPartitioner = kgo.RecordPartitioner(kgo.StickyKeyPartitioner(kgo.SaramaCompatHasher(func(key []byte) uint32 {
	h := fnv.New32a()
	h.Write(key)
	return h.Sum32()
})))

func randomKeys(n int) (keys []string) {
	for range n {
		keys = append(keys, fmt.Sprintf("order-%x", rand.Uint64()>>rand.N(24)))
	}
	return keys
}

// kcat produces a record for each key with librdkafka.
func (u user) kcat(topic string, keys []string, args ...string) {
	u.Helper()
	kcat := exec.CommandContext(u.Context(), "kcat", append([]string{"-P", "-b", u.broker.KafkaAddr(), "-t", topic, "-K:"}, args...)...)
	kcat.Stdin = strings.NewReader(strings.Join(keys, ":1\n") + ":1\n")
	if out, err := kcat.CombinedOutput(); err != nil {
		u.Fatalf("kcat: %v: %s", err, out)
	}
}

// records returns the first n records of a topic, and waits until it has so many.
func (u user) records(topic string, n int) (records []*kgo.Record) {
	u.Helper()
	consumer := userOf(u.T, u.broker, kgo.ConsumeTopics(topic)).kafka
	defer consumer.Close()
	poll.Until(u.T, fmt.Sprint(n, " records"), func() bool {
		records = append(records, consumer.PollRecords(nil, n).Records()...) //nolint:staticcheck // a nil context does not wait
		return len(records) >= n
	})
	return records
}

// splitKeys counts the keys that are in several partitions, among a topic's n records.
func (u user) splitKeys(topic string, n int) int {
	u.Helper()
	partitions, split := map[string]int32{}, map[string]bool{}
	for _, r := range u.records(topic, n) {
		if p, seen := partitions[string(r.Key)]; seen && r.Key != nil && p != r.Partition {
			split[string(r.Key)] = true
		}
		partitions[string(r.Key)] = r.Partition
	}
	return len(split)
}

func (u user) pushKeys(topic string, keys []string) {
	u.Helper()
	var items [][]byte
	for _, key := range keys {
		items = append(items, fmt.Appendf(nil, `{"queue":%q,"key":%q,"payload":1}`, topic, key))
	}
	_, err := u.http.Push(u.Context(), items...)
	check(u.T, err)
}

// disagreements returns the topics that the overview names.
func (u user) disagreements() string {
	u.Helper()
	overview, err := u.http.Do(u.Context(), "GET", "/api/v1/resources/overview", nil)
	check(u.T, err)
	_, topics, _ := strings.Cut(string(overview), `"keyDisagreements":[`)
	topics, _, _ = strings.Cut(topics, "]")
	return strings.ReplaceAll(topics, `"`, "")
}

func (u user) popByKey(queue string) {
	u.Helper()
	_, err := u.http.Do(u.Context(), "POST", "/api/v1/pop/queue/"+queue+"?order=key", nil)
	check(u.T, err)
}

// The clients' own partitioners are the judge.
func TestQueensWritersFollowTheHashOfTheKafkaProducers(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	db, _ := openStore(t, cfg)
	pool := storetest.Pool(t, db)
	a, b := userOf(t, start(t, cfg)), userOf(t, start(t, cfg))
	for name, produce := range map[string]func(topic string, keys []string){
		"librdkafka":       func(topic string, keys []string) { a.kcat(topic, keys, "-z", "lz4") },
		"librdkafka-fnv1a": func(topic string, keys []string) { a.kcat(topic, keys, "-X", "partitioner=fnv1a_random") },
		"franz-go":         func(topic string, keys []string) { a.produce(topic, keys...) },
		"sarama":           func(topic string, keys []string) { userOf(t, a.broker, saramaPartitioner).produce(topic, keys...) },
	} {
		for _, recorded := range []bool{true, false} {
			topic, partitions, keys := fmt.Sprint(name, "-", recorded), 2+rand.N(11), randomKeys(60)
			b.createTopic(topic, partitions)
			check(t, b.push(topic, "0", "").Err) // b has cached the topic, and an empty key shows no hash
			produce(topic, keys)
			if !recorded { // as after a mirror or an older release has stored the records
				_, err := pool.Exec(t.Context(), `UPDATE queues SET key_placement = '{}' WHERE name = $1`, topic)
				check(t, err, a.broker.Engine().ReloadNamed(t.Context(), topic), b.broker.Engine().ReloadNamed(t.Context(), topic))
			}
			b.pushKeys(topic, keys)
			_, err := pool.Exec(t.Context(), `SELECT push($1, '1', key => k), schedule($1, k, '1', now(), key => k) FROM unnest($2::text[]) k`, topic, keys)
			check(t, err)
			if split := a.splitKeys(topic, 1+4*len(keys)); split > 0 {
				t.Errorf("%s with %d partitions: %d of %d keys are in several partitions", topic, partitions, split, len(keys))
			}
		}
	}
	if got := a.disagreements(); got != "" {
		t.Errorf("writers disagree in %s", got)
	}
}

func TestPushesFollowAClientWhoseFirstKeyFitsSeveralHashes(t *testing.T) {
	t.Parallel()
	u, keys := userOf(t, start(t, testConfig(t))), randomKeys(30)
	u.createTopic("t", 6)
	u.kcat("t", []string{"order-2"}) // murmur2 gives it the same partition
	u.pushKeys("t", keys)
	u.kcat("t", keys)
	if split := u.splitKeys("t", 1+2*len(keys)); split > 0 {
		t.Errorf("%d of %d keys are in several partitions", split, len(keys))
	}
}

// Each writer starts with one key at a time, while several hashes still fit and the brokers' caches differ.
func TestWritersThatRaceForANewTopicWithOrderByKeySplitNoKey(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	pusher, linger := userOf(t, start(t, cfg)), kgo.ProducerLinger(0)
	second, third := start(t, cfg), start(t, cfg)
	producers := []user{userOf(t, second, linger, crc32Partitioner), userOf(t, third, linger, saramaPartitioner)}
	for round := range 10 {
		topic, keys := fmt.Sprint("t", round), randomKeys(8)
		pusher.createTopic(topic, 2+round%3)
		pusher.configure(topic, "merge", "", `"order":"key"`)
		for _, u := range producers {
			u.lookUp(topic)
			check(t, u.broker.Engine().Sync(t.Context()), u.kafka.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr())
		}
		var wg sync.WaitGroup
		stored := make([]int, 4)
		for i, write := range []func(key string) error{
			func(key string) error { return pusher.push(topic, "", key).Err },
			func(key string) error { return producers[0].push(topic, "", key).Err },
			func(key string) error { return producers[0].tryProduce(topic, key) },
			func(key string) error { return producers[1].tryProduce(topic, key) },
		} {
			wg.Go(func() {
				for _, k := range rand.Perm(len(keys)) {
					err := write(keys[k])
					if err == nil {
						stored[i]++
					} else if i < 2 || !strings.Contains(err.Error(), "INVALID_RECORD") {
						t.Errorf("writer %d: %v", i, err)
					}
				}
			})
		}
		wg.Wait()
		if split := pusher.splitKeys(topic, len(producers)+stored[0]+stored[1]+stored[2]+stored[3]); split > 0 {
			t.Errorf("%s: %d keys are in several partitions", topic, split)
		}
	}
}

func (u user) tryProduce(topic, key string) error {
	return u.kafka.ProduceSync(u.Context(), &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte("1")}).FirstErr()
}

func TestWritersThatDisagreeAreAcceptedAndRecorded(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	log := captureLog(&cfg)
	a, b := start(t, cfg), start(t, cfg)
	java, manual := userOf(t, b), userOf(t, a, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	crc32 := userOf(t, a, kgo.ClientID("<b>shop\x00\xff"), kgo.SoftwareNameAndVersion("librdkafka", "2"), crc32Partitioner)
	keys := randomKeys(100)
	for _, topic := range []string{"pushed", "mixed", "changelog", "chance"} {
		java.createTopic(topic, 6)
	}

	java.pushKeys("pushed", keys)
	crc32.produce("pushed", keys...)
	crc32.pushKeys("pushed", keys)
	for _, r := range java.records("pushed", 300) {
		if want := java.push("pushed", "", string(r.Key)).Partition; r.ProducerID < 0 && fmt.Sprint(r.Partition) != want {
			t.Fatalf("pushes of %s went to the partitions %d and %s", r.Key, r.Partition, want)
		}
	}
	java.produce("mixed", keys...)
	crc32.produce("mixed", keys...)
	manual.produce("changelog", keys...)
	// On a slow database, a write leaves the record to the writer's next keys.
	awaitDisagreements := func(want string, writer user, topics ...string) {
		t.Helper()
		poll.NoError(t, "the disagreements are recorded", func() error {
			got := java.disagreements()
			if got == want {
				return nil
			}
			for _, topic := range topics {
				writer.produce(topic, keys...)
			}
			return fmt.Errorf("writers disagree in %q, want %q", got, want)
		})
	}
	awaitDisagreements("pushed,mixed", crc32, "pushed", "mixed")
	for _, page := range []string{"/", "/topic?topic=pushed", "/topic/partitions?topic=mixed"} {
		wantBody(t, b.HTTPURL()+"/console"+page, `&lt;b&gt;shop\x00\xff&#34; (&#34;librdkafka&#34;) placed keys by crc32, and other writers by murmur2`)
	}
	if want := "queen queue set pushed keyHash=murmur2"; !strings.Contains(log.String(), want) {
		t.Errorf("the log lacks %q: %s", want, log)
	}
	java.configure("pushed", "merge", "", `"keyHash":"murmur2"`)
	manual.popByKey("changelog")
	awaitDisagreements("mixed,changelog", manual, "changelog")

	// A record with a chosen partition fits some hash by chance, which must not decide for the topic.
	manual.produce("chance", "first")
	crc32.produce("chance", keys...)
	java.pushKeys("chance", keys)
	if split := java.splitKeys("chance", 201); split > 0 {
		t.Errorf("after a record with a chosen partition, %d keys are in several partitions", split)
	}
}

func TestOrderByKeyOverABacklogHoldsOrIsRefused(t *testing.T) {
	t.Parallel()
	u, keys := userOf(t, start(t, testConfig(t))), randomKeys(40)
	wantRefusal := func(topic, options, want string) {
		t.Helper()
		if _, err := u.tryConfigure(topic, "merge", "", options); !client.HasCode(err, "invalid_config") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s on %s: %v, want a refusal with %q", options, topic, err, want)
		}
	}
	u.createTopic("backlog", 6)
	u.kcat("backlog", keys)
	wantRefusal("backlog", `"order":"key","keyHash":"murmur2"`, "earlier writers placed keys by crc32")
	u.configure("backlog", "merge", "", `"order":"key"`)
	u.pushKeys("backlog", keys)
	u.kcat("backlog", keys)
	if split, leased := u.splitKeys("backlog", 120), u.popAll("backlog", ""); split > 0 || leased != len(keys) {
		t.Errorf("%d keys are in several partitions, and %d messages of %d keys run at once", split, leased, len(keys))
	}

	u.createTopic("split", 6)
	u.pushKeys("split", keys)
	u.kcat("split", keys)
	wantRefusal("split", `"order":"key"`, "let the groups finish")
	finish := func(batch int) {
		_, err := u.broker.Engine().Pop(t.Context(), queentype.PopRequest{Queue: "split", Batch: batch, Partitions: 6, AutoAck: true})
		check(t, err)
	}
	finish(1)
	wantRefusal("split", `"order":"key","keyHash":"crc32"`, "let the groups finish")
	finish(1000)
	wantRefusal("split", `"order":"key"`, "state it together with the order")
	u.configure("split", "convert", "", `"order":"key","keyHash":"crc32"`)

	_, err := u.broker.Engine().CreateQueue(t.Context(), queentype.NewQueue{Name: "declared", Partitions: 6, Options: queentype.TopicOptions(), AutoCreated: true})
	check(t, err)
	u.produce("declared", keys...)
	u.kcat("declared", keys)
	if _, err := u.tryConfigure("declared", "declare", "jobs", `"order":"key"`); err == nil || !strings.Contains(err.Error(), "let the groups finish") {
		t.Errorf("a declaration over split keys: %v", err)
	}
}

// A lock on the outbox row keeps the brokers from publishing it.
func TestKafkaRecordsAndTimersFollowAPushFromSQLOfTheirKey(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	db, exec := openStore(t, cfg)
	pool := storetest.Pool(t, db)
	first := userOf(t, start(t, cfg))
	first.createTopic("t", 2)
	first.configure("t", "merge", "", `"order":"key"`)
	check(t, first.broker.Close(t.Context()))
	exec(`SELECT push('t', '"created"', key => 'k')`)
	lock, err := pool.Begin(t.Context())
	check(t, err)
	defer func() { _ = lock.Rollback(t.Context()) }()
	_, err = lock.Exec(t.Context(), `SELECT FROM outbox_pending FOR UPDATE`)
	check(t, err)

	u := userOf(t, start(t, cfg))
	u.produce("t", "another key")
	produced := make(chan error, 1)
	go func() { produced <- u.tryProduce("t", "k") }()
	exec(`SELECT schedule('t', 'x', '"timer"', now(), key => 'k')`)
	poll.Until(t, "the timer has fired or waits", func() bool {
		var untried bool
		check(t, pool.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM timers WHERE last_error IS NULL)`).Scan(&untried))
		return !untried
	})
	check(t, lock.Rollback(t.Context()), <-produced)
	records := slices.DeleteFunc(u.records("t", 4), func(r *kgo.Record) bool { return string(r.Key) != "k" })
	if got := records[0].Value; !bytes.Equal(got, []byte(`"created"`)) {
		t.Errorf("%s has overtaken the push from SQL", got)
	}
}

func TestAddingPartitionsWarnsThatKeysMove(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	log := captureLog(&cfg)
	u := userOf(t, start(t, cfg))
	for topic, c := range map[string]struct{ options, advice string }{
		"order": {`"order":"key"`, "stop the writers"}, "group": {"", "stop the writers"}, "plain": {},
		"dedup": {`"dedupSource":"key","dedupWindowSeconds":600,"dedupScope":"partition"`, "dedupScope=queue"},
	} {
		u.createTopic(topic, 1)
		u.configure(topic, "merge", "", c.options)
		if topic == "group" {
			u.popByKey(topic)
		}
		req := kmsg.NewPtrCreatePartitionsRequest()
		req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: 2}}
		_, err := req.RequestWith(t.Context(), u.kafka)
		check(t, err)
		logged := strings.Count(log.String(), `move the keys of a topic" queue=`+topic) == 1
		got, err := u.http.GrowTopic(t.Context(), topic, 3)
		check(t, err)
		if warns := c.advice != ""; logged != warns || (got.Warning != "") != warns || !strings.Contains(got.Warning, c.advice) {
			t.Errorf("%s: logged %t, warning %q", topic, logged, got.Warning)
		}
	}
}
