package broker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

func (u user) popByKey(queue string) {
	u.Helper()
	_, err := u.http.Do(u.Context(), "POST", "/api/v1/pop/queue/"+queue+"?order=key", nil)
	check(u.T, err)
}

//tier:gate
func TestWritersThatDisagreeAreNamedUntilTheyAgree(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	log := captureLog(&cfg)
	db, _ := openStore(t, cfg)
	a, b := start(t, cfg), start(t, cfg)
	id, software := kgo.ClientID("<b>shop\x00\xff\x1b"), kgo.SoftwareNameAndVersion("librdkafka", "2")
	wrong, right := userOf(t, a, id, software, crc32Partitioner), userOf(t, b, id, software)
	var keys []string
	for i := range 30 {
		keys = append(keys, fmt.Sprint("order-", i))
	}
	const dedup = `"dedupSource":"key","dedupWindowSeconds":600`
	const order = `"order":"key","keyHash":"any"`
	topics := map[string]string{"order": order, "group": "", "dedup": dedup + `,"dedupScope":"partition"`, "alone": order, "plain": "", "wide": dedup}
	for topic, options := range topics {
		wrong.createTopic(topic, 6)
		wrong.configure(topic, "merge", "", options)
	}
	wrong.popByKey("group")
	writeUntil := func(u user, warnings int) {
		t.Helper()
		poll.Until(t, fmt.Sprint(warnings, " warnings"), func() bool {
			for topic := range topics {
				u.produce(topic, keys...)
				if topic != "alone" {
					check(t, right.push(topic, "", "another key").Err)
				}
			}
			check(t, a.Engine().KeyCheck.Round(t.Context(), time.Hour), b.Engine().KeyCheck.Round(t.Context(), time.Hour))
			return len(a.Engine().KeyCheck.KeyWarnings(t.Context(), 0)) == warnings
		})
	}
	writeUntil(wrong, 3)
	writeUntil(wrong, 3)
	poll.Until(t, "each warning is logged once", func() bool { return strings.Count(log.String(), "set partitioner=murmur2_random") == 3 })
	for _, page := range []string{"/", "/topic?topic=order", "/topic/partitions?topic=group", "/topic/settings?topic=dedup"} {
		wantBody(t, a.HTTPURL()+"/console"+page, "&lt;b&gt;shop\uFFFD\uFFFD\\x1b&#34; (&#34;librdkafka&#34;) with CRC32")
	}
	writeUntil(right, 0)
	var sampled int
	check(t, storetest.Pool(t, db).QueryRow(t.Context(), `SELECT count(*) FROM key_samples`).Scan(&sampled))
	if sampled != 4 {
		t.Errorf("%d topics have a sample, want only the 4 that depend on the key", sampled)
	}
}

//tier:gate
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

//tier:gate
func TestAKeyInTwoNamedPartitionsIsReported(t *testing.T) {
	t.Parallel()
	u := userOf(t, start(t, testConfig(t)), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	u.configure("bookings", "create", "jobs", `"order":"key"`)
	check(t, u.push("bookings", "first", "another key").Err)
	keys := u.broker.Engine().KeyCheck
	poll.Until(t, "a warning", func() bool {
		u.produce("bookings", "k")
		check(t, u.push("bookings", "", "k").Err, keys.Round(t.Context(), time.Hour))
		return len(keys.KeyWarnings(t.Context(), 0)) == 1
	})
}
