//go:build long

package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// idWriters returns Queen's own writers by name. Each returns once a broker has stored or dropped its message, whose key is
// "k". id may be empty, and headers is a JSON object.
func idWriters(u user, cfg Config) map[string]func(queue, id, headers string) {
	db, _ := openStore(u.T, cfg)
	pool := storetest.Pool(u.T, db)
	inSQL := func(call string) func(queue, id, headers string) {
		return func(queue, id, headers string) {
			_, err := pool.Exec(u.Context(), "SELECT "+call+", transaction_id => NULLIF($2::text, ''), key => 'k', headers => $3::text::jsonb)", queue, id, headers)
			check(u.T, err)
			poll.Until(u.T, "the message is published", func() (done bool) {
				check(u.T, pool.QueryRow(u.Context(), `SELECT NOT EXISTS (SELECT FROM outbox_pending UNION ALL SELECT FROM timers)`).Scan(&done))
				return done
			})
		}
	}
	return map[string]func(queue, id, headers string){
		"http": func(queue, id, headers string) {
			if id != "" {
				id = fmt.Sprintf(`"transactionId":%q,`, id)
			}
			_, err := u.http.Push(u.Context(), fmt.Appendf(nil, `{"queue":%q,%s"key":"k","payload":1,"headers":%s}`, queue, id, headers))
			check(u.T, err)
		},
		"sql":   inSQL("push($1, '1'"),
		"timer": inSQL("schedule($1, 'x', '1', now()"),
	}
}

// storedIDs pops a queue's messages, and returns their ids.
func (u user) storedIDs(queue string) (ids []string) {
	u.Helper()
	got, err := u.broker.Engine().Pop(u.Context(), queentype.PopRequest{Queue: queue, Batch: 100, AutoAck: true})
	check(u.T, err)
	for _, p := range got {
		for _, m := range p.Messages {
			ids = append(ids, string(m.TransactionID))
		}
	}
	return ids
}

func TestTheDedupSourceComesBeforeAnIDThatAProducerHasChosen(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	u := userOf(t, start(t, cfg))
	producer, err := client.NewProducer(client.ProducerConfig{URLs: []string{u.broker.HTTPURL()}})
	check(t, err)
	defer func() { check(t, producer.Close(t.Context())) }()
	push := func(m client.Message) client.Pushed {
		m.Payload = []byte("1")
		got, err := producer.Push(t.Context(), m)
		check(t, err)
		return got
	}
	foreign := push(client.Message{Queue: "other"}).ID
	for name, write := range idWriters(u, cfg) {
		u.configure(name, "", "", `"dedupSource":"key"`)
		chosen := push(client.Message{Queue: name}).ID
		if retry := push(client.Message{Queue: name, ID: chosen}); !retry.Duplicate {
			t.Errorf("the retry of a message without a key: %+v", retry)
		}
		write(name, chosen, "{}") // as the Python and Node packages do
		if again := push(client.Message{Queue: name, Key: []byte("k")}); again.ID != "k" || !again.Duplicate {
			t.Errorf("%s: a second message with the key: %+v", name, again)
		}
		write(name, foreign, "{}") // as a handler passes on its job's id
		if got, want := u.storedIDs(name), []string{chosen, "k", foreign}; !slices.Equal(got, want) {
			t.Errorf("%s has stored %q, want %q", name, got, want)
		}
	}
}

func TestTheLastHeaderOfANameIsTheID(t *testing.T) {
	t.Parallel()
	u := userOf(t, start(t, testConfig(t)))
	u.createTopic("t", 1)
	u.configure("t", "merge", "", `"dedupSource":"header:id","dedupWindowSeconds":600`)
	for _, id := range []string{"a", "b", "c", "a"} {
		headers := []kgo.RecordHeader{{Key: "id", Value: []byte("input")}, {Key: "id", Value: []byte(id)}}
		check(t, u.kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Headers: headers}).FirstErr())
	}
	for _, id := range []string{"d", "b"} {
		headers := fmt.Sprintf(`[{"key":"id","value":"input"},{"key":"id","value":%q}]`, id)
		_, err := u.http.Push(t.Context(), fmt.Appendf(nil, `{"queue":"t","payload":1,"headers":%s}`, headers))
		check(t, err)
		_, err = u.http.Do(t.Context(), "POST", "/api/v1/timers", fmt.Appendf(nil, `{"operations":[{"op":"schedule","queue":"t","timerKey":%q,"delayMs":0,"data":1,"headers":%s}]}`,
			id, strings.Replace(headers, `"d"`, `"e"`, 1)))
		check(t, err)
	}
	var ids []string
	poll.Until(t, "five messages", func() bool {
		ids = append(ids, u.storedIDs("t")...)
		return len(ids) >= 5
	})
	if got := strings.Join(ids, ""); got != "abcde" {
		t.Errorf("the stored ids are %q", ids)
	}
}

func TestTheHeaderShortensTheWindowOfEveryID(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	u := userOf(t, start(t, cfg))
	for name, write := range idWriters(u, cfg) {
		write(name, "kept", "{}")
		write(name, "brief", `{"queen-dedup-ttl-ms":"1"}`)
		poll.Until(t, name+": the id is free again", func() bool { return u.pushID(name, "k", "brief").Status == queentype.Queued })
		if got := u.pushID(name, "k", "kept").Status; got != queentype.Duplicate {
			t.Errorf("%s: an id without the header is %s", name, got)
		}
	}
}
