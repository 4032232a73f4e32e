//go:build long

package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"queenmq/cmd/queen/internal/command"
)

func (s mirrorSession) copy() {
	src := s.source
	src.ok("topic create copy-codecs -p 3 -c retention.ms=30d -c segment.index.bytes=1000", "partitions")
	src.ok("topic create copy-stamped -c message.timestamp.type=LogAppendTime", "partitions")
	topics := []string{"copy-empty", "copy-emptied", "copy-cut", "copy-txn"}
	for _, topic := range topics {
		src.ok("topic create "+topic, "partitions")
	}
	plain := src.client()
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		src.write(src.client(kgo.ProducerBatchCompression(codec)), "copy-codecs", "abcdef")
	}
	src.must(plain.ProduceSync(s.Context(),
		&kgo.Record{Topic: "copy-codecs", Partition: 2, Timestamp: time.Now().Add(-time.Hour)},
		&kgo.Record{Topic: "copy-codecs", Partition: 2, Key: []byte{}, Value: []byte{}, Headers: []kgo.RecordHeader{{Key: "h"}, {Key: "h", Value: []byte{}}}},
	).FirstErr())
	for _, topic := range []string{"copy-stamped", "copy-emptied", "copy-cut"} {
		src.write(plain, topic, "abcde")
	}
	src.ok("topic purge copy-emptied --yes", `"purged":5`)
	var cut kadm.Offsets
	cut.AddOffset("copy-cut", 0, 2, -1) // inside a batch
	_, err := kadm.NewClient(plain).DeleteRecords(s.Context(), cut)
	src.must(err)
	txn := src.client(kgo.TransactionalID("copy"))
	for _, values := range []string{"aborted", "ab", "aborted", "c", "aborted"} {
		src.must(txn.BeginTransaction())
		src.write(txn, "copy-txn", values)
		src.must(txn.EndTransaction(s.Context(), values != "aborted"))
	}
	src.commit("copy-group", "copy-txn", 10)
	src.ok("group alter-config copy-group --set consumer.session.timeout.ms=50000", "50000")

	s.mirror("check -o table", "copy-*", 0, `copy-codecs +new +3 +32 .*copy-cut +new +1 +3 .*Offsets to copy: 69\..*copy-group +consumer +to-copy.*segment.index.bytes +1000 +copy-codecs`)
	s.target.expect("topic describe copy-codecs", "", 3, "unknown queue")
	s.mirror("run --once -o table", "copy-*", 0, `copy-codecs +mirrored +3 +32 +0 .*copy-group +consumer +copied +1 +0`)
	for _, topic := range append(topics, "copy-codecs", "copy-stamped") {
		s.wantSame(topic)
	}
	s.target.ok("topic describe copy-codecs -o table", `retention.ms +topic +2592000000`)
	s.target.ok("topic list --search copy-cut -o table", `QUEUE\n[^\n]*copy-cut\n$`)
	for _, line := range []string{"topic list --search copy-cut", "topic describe copy-cut", "queue get copy-cut"} {
		var out strings.Builder
		command.Run(&command.Env{Ctx: s.Context(), Stdout: &out, Stderr: &out, Terminal: true}, &commandLine{}, s.target.args(line))
		if !strings.Contains(out.String(), " mirrored") {
			s.Errorf("queen %s on a terminal does not say that the topic is mirrored:\n%s", line, &out)
		}
	}
	s.target.ok("group configs copy-group -o table", `consumer.session.timeout.ms +group +50000`)
	if got := s.target.committed(kadm.NewClient(s.target.client()), "copy-group", "copy-txn"); got != "10 note <nil>" {
		s.Errorf("the group is at %s, want 10 with its metadata", got)
	}
	s.mirror("verify -o table", "copy-*", 0, `copy-codecs +equal +32 .*copy-cut +equal +3 .*copy-txn +equal +3 `)
	s.target.ok("mirror status -o table", `copy-txn +mirrored +1 +0 +- +\w+ ago.*copy-group +consumer +copied +0`)

	// The source's last commit can be repeated after the promotion.
	src.must(txn.BeginTransaction())
	src.write(txn, "copy-txn", "d")
	repeat := kmsg.NewPtrEndTxnRequest()
	repeat.TransactionalID, repeat.Commit = "copy", true
	repeat.ProducerID, repeat.ProducerEpoch, err = txn.ProducerID(s.Context())
	src.must(errors.Join(err, txn.EndTransaction(s.Context(), kgo.TryCommit)))
	target := s.target.client()
	s.target.until("^error 0$", func() string { // another test's promote may store an older state of the id
		s.mirror("promote --quiet-period 0s", "copy-txn", 0, `"state":"promoted"`)
		ended, err := repeat.RequestWith(s.Context(), target)
		s.target.must(err)
		return fmt.Sprint("error ", ended.ErrorCode)
	})
	s.wantSame("copy-txn")
}

func (s mirrorSession) follow() {
	src, producer, admin := s.source, s.source.client(), kadm.NewClient(s.target.client())
	for _, topic := range []string{"follow-a", "follow-gone", "follow-dropped"} {
		src.ok("topic create "+topic, "partitions")
		src.write(producer, topic, "abc")
	}
	log, stop := s.target.start(s.line("run", "follow-*"))
	s.target.until("caught up", log.String)

	src.ok("topic create follow-new", "partitions")
	src.write(producer, "follow-new", "n")
	src.ok("topic add-partitions follow-a -n 1", "partitions")
	src.ok("produce follow-a x -p 1", "queued")
	src.ok("topic purge follow-a --yes -p 0", `"purged":3`)
	src.ok("topic delete follow-gone --yes", "deleted")
	s.target.ok("topic delete follow-dropped --yes", "deleted")
	src.ok("topic alter-config follow-dropped --set retention.ms=3d", "overridden")
	src.ok("topic alter-config follow-new --set retention.ms=2d", "overridden")
	src.commit("follow-group", "follow-new", 1)
	s.target.eventually("consume follow-a --values", "^x\n$")
	s.target.eventually("consume follow-new --values", "^n+\n$")
	s.target.until("^1 note", func() string { return s.target.committed(admin, "follow-group", "follow-new") })
	s.target.until("follow-gone has stopped: the topic was deleted on the source", log.String)
	s.target.until("follow-dropped has stopped: the topic was deleted on Queen", log.String)
	s.target.eventually("mirror status -o table", `follow-gone +stopped [^\n]*deleted on the source`)
	s.wantSame("follow-a")

	// A consumer that finishes on the source after the promotion.
	s.mirror("promote --quiet-period 0s", "follow-a", 0, `"state":"promoted"`)
	src.commit("follow-late", "follow-a", 3)
	src.write(producer, "follow-a", "z")
	s.target.until("1 offsets of follow-a that were written after its promotion", log.String)
	src.ok("topic alter-config follow-new --set retention.ms=1d", "overridden")
	s.target.until("^3 note", func() string { return s.target.committed(admin, "follow-late", "follow-a") })
	s.target.eventually("topic describe follow-new -o table", `retention.ms +topic +86400000\n`)
	if code := stop(); code != 0 {
		s.Errorf("exit code %d after a signal, want 0: %s", code, log)
	}
	s.target.expect("topic describe follow-dropped", "", 3, "unknown queue")
	s.mirror("run --once", "follow-g*", 1, "deleted on the source")
	s.target.ok("mirror promote --without-source --topics follow-gone", `"state":"promoted"`)
	s.target.ok("consume follow-gone --values", "^a+\nb+\nc+\n$")
}

// fill creates a topic on the source that takes several fetches.
func (s mirrorSession) fill(topic string, partitions int) {
	s.source.ok(fmt.Sprint("topic create ", topic, " -p ", partitions), "partitions")
	records := make([]*kgo.Record, 200)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Partition: int32(i % partitions), Value: make([]byte, 100<<10)}
		_, _ = rand.Read(records[i].Value)
	}
	s.source.must(s.source.client().ProduceSync(s.Context(), records...).FirstErr())
}

// viaProxy returns a session whose requests to the target pass through handle.
func (s mirrorSession) viaProxy(handle func(w http.ResponseWriter, r *http.Request, forward http.Handler)) cliSession {
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.target.http})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handle(w, r, forward) }))
	s.Cleanup(proxy.Close)
	return cliSession{s.T, s.target.kafka, proxy.URL}
}

// resume loses the response of an import, refuses the next ones, and then ends the run.
func (s mirrorSession) resume() {
	s.fill("resume", 1)
	var imports atomic.Int64
	failing := s.viaProxy(func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		if !strings.HasSuffix(r.URL.Path, "/import") {
			forward.ServeHTTP(w, r)
			return
		}
		switch imports.Add(1) {
		case 1:
			forward.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusBadGateway)
		case 2, 3:
			forward.ServeHTTP(w, r)
		default:
			w.WriteHeader(http.StatusBadGateway)
		}
	})
	log, stop := failing.start(s.line("run --once", "resume"))
	s.target.until("is retried: 502 Bad Gateway", log.String)
	if code := stop(); code != command.ExitFailed {
		s.Errorf("exit code %d of an interrupted copy, want 1: %s", code, log)
	}
	s.mirror("verify", "resume", 0, `"records":[1-9]\d*,"compacted":0,"uncopied":[1-9]`)
	failing.ok(s.line("run --once --fallback-url "+s.target.http, "resume"), `"lag":0`)
	s.wantSame("resume")
}

func (s mirrorSession) twoMirrors() {
	s.fill("twice", 4)
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() { s.mirror("run --once", "twice", 0, `"lag":0`) })
	}
	both.Wait()
	s.wantSame("twice")
}

// A mirror is held up while another copies records, which the source then deletes.
func (s mirrorSession) slowMirror() {
	s.source.ok("topic create slow", "partitions")
	s.source.ok("produce slow a", "queued")
	var hold atomic.Bool
	held, released := make(chan struct{}), make(chan struct{})
	arrive, release := sync.OnceFunc(func() { close(held) }), sync.OnceFunc(func() { close(released) })
	defer release()
	slow := s.viaProxy(func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		if hold.Load() && strings.HasSuffix(r.URL.Path, "/mirror") { // the source's offsets are listed after this
			arrive()
			<-released
		}
		forward.ServeHTTP(w, r)
	})
	log, _ := slow.start(s.line("run", "slow"))
	s.target.until("caught up", log.String)
	hold.Store(true)
	select {
	case <-held:
	case <-time.After(mirrorWait):
		s.Fatalf("the mirror does not list Queen's topics: %s", log)
	}
	s.source.ok("produce slow b", "queued")
	s.mirror("run --once", "slow", 0, `"lag":0`)
	s.source.ok("topic purge slow --yes", `"purged":2`)
	s.source.ok("produce slow c", "queued")
	release()
	s.target.until("^c\n|has stopped", func() string {
		_, out, _ := runQueen(s.target.args("consume slow --values")...)
		return out + log.String()
	})
	if strings.Contains(log.String(), "has stopped") {
		s.Errorf("the slow mirror reports a conflict: %s", log)
	}
}

func (s mirrorSession) promote() {
	src, producer := s.source, s.source.client()
	for _, topic := range []string{"promote-calm", "promote-open", "promote-busy"} {
		src.ok("topic create "+topic, "partitions")
		src.write(producer, topic, "ab")
	}
	s.mirror("run --once", "promote-*", 0, "mirrored")
	s.target.expect("produce promote-calm x", "", 1, "promote")
	src.write(producer, "promote-calm", "c")
	src.commit("promote-group", "promote-calm", 3)
	txn := src.client(kgo.TransactionalID("promote"), kgo.TransactionTimeout(10*time.Minute))
	src.must(txn.BeginTransaction())
	src.write(txn, "promote-open", "o")

	// The source grows whenever the mirror looks for changes, however slow the machine is.
	busy := s.viaProxy(func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/mirror") {
			if err := producer.ProduceSync(s.Context(), &kgo.Record{Topic: "promote-busy"}).FirstErr(); err != nil && s.Context().Err() == nil {
				s.Error(err)
			}
		}
		forward.ServeHTTP(w, r)
	})
	busy.expect(s.line("promote --quiet-period 1s -o table", "promote-*"), "", 1,
		`promote-busy +refused [^\n]*still grows.*promote-calm +promoted .*promote-open +refused [^\n]*open transaction in partition 0 from offset 2`)
	s.wantSame("promote-calm")
	s.target.ok("group get promote-group", `"offset":3`)
	s.target.ok("produce promote-calm d", `"offset":3`)
	s.target.expect("produce promote-open x", "", 1, "promote")

	src.write(producer, "promote-calm", "z")
	s.mirror("promote --force", "promote-*", 0, "1 offsets of promote-calm that were written after its promotion")
	s.target.ok("produce promote-open x", `"offset":2`)
	s.target.ok("produce promote-busy x", "queued")
	s.mirror("verify -o table", "promote-calm", 0, `promote-calm +equal +3 +0 +0 +1 `)
}

// A transaction holds a group's next offset in a topic to which it has not written.
func (s mirrorSession) pendingOffsets() {
	const name = "pending"
	s.source.ok("topic create "+name, "partitions")
	s.source.write(s.source.client(), name, "ab")
	s.source.commit(name, name, 1)
	c := s.source.client(kgo.TransactionalID(name), kgo.TransactionTimeout(10*time.Minute), kgo.MaxVersions(kversion.V3_0_0()))
	id, epoch, err := c.ProducerID(s.Context())
	s.source.must(err)
	for _, req := range []kmsg.Request{
		&kmsg.AddOffsetsToTxnRequest{TransactionalID: name, ProducerID: id, ProducerEpoch: epoch, Group: name},
		&kmsg.TxnOffsetCommitRequest{TransactionalID: name, ProducerID: id, ProducerEpoch: epoch, Group: name, Generation: -1, Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: name, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 2, LeaderEpoch: -1}}},
		}},
	} {
		_, err := c.Request(s.Context(), req)
		s.source.must(err)
	}
	s.mirror("run --once", name, 0, `"warnings":\["group pending has offsets in an open transaction`)
	s.target.ok("group get "+name, `"offset":1`)
	s.mirror("promote --quiet-period 0s", name, 1, `"state":"refused".*group pending has offsets in an open transaction`)

	_, err = c.Request(s.Context(), &kmsg.EndTxnRequest{TransactionalID: name, ProducerID: id, ProducerEpoch: epoch, Commit: true})
	s.source.must(err)
	s.target.eventually(s.line("promote --quiet-period 0s", name), `"state":"promoted"`)
	s.target.ok("group get "+name, `"offset":2`)
}

// A topic appears after the quiet period, while promote copies the groups.
func (s mirrorSession) lateTopic() {
	s.source.ok("topic create late-a", "partitions")
	s.source.commit("late-group", "late-a", 0)
	found := make(chan struct{})
	create, find := sync.OnceFunc(func() { runQueen(s.source.args("topic create late-b")...) }), sync.OnceFunc(func() { close(found) })
	held := s.viaProxy(func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/groups") {
			create()
			select {
			case <-found:
			case <-time.After(mirrorWait):
			}
		}
		forward.ServeHTTP(w, r)
		if strings.HasSuffix(r.URL.Path, "/late-b") {
			find()
		}
	})
	held.expect(s.line("promote --quiet-period 0s -o table", "late-*"), "", 1, `late-a +promoted .*late-b +refused [^\n]*appeared`)
}

// The group commits again while Queen is unavailable. The mirror must not send the older offset,
// because another mirror may have stored the newer one.
func (s mirrorSession) oldOffsets() {
	s.source.ok("topic create old", "partitions")
	s.source.write(s.source.client(), "old", "ab")
	s.source.commit("old-group", "old", 1)
	var failed atomic.Bool
	failing := s.viaProxy(func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		if !strings.HasSuffix(r.URL.Path, "/groups") || failed.Swap(true) {
			forward.ServeHTTP(w, r)
			return
		}
		runQueen(s.source.args("group seek old-group old --to-end")...)
		w.WriteHeader(http.StatusBadGateway)
	})
	failing.ok(s.line("run --once", "old"), "old-group")
	s.target.ok("group get old-group", `"offset":2`)
}

// The source keeps old records that the copy's retention would delete.
func (s mirrorSession) unread() {
	for _, topic := range []string{"unread-a", "unread-b"} {
		s.source.ok("topic create "+topic, "partitions")
		old := time.Now().Add(-48 * time.Hour)
		s.source.must(s.source.client().ProduceSync(s.Context(), &kgo.Record{Topic: topic, Timestamp: old}, &kgo.Record{Topic: topic, Timestamp: old}).FirstErr())
		s.source.commit(topic+"-group", topic, 0)
		s.mirror("run --once", topic, 0, `"state":"mirrored"`)
		s.target.ok("topic alter-config "+topic+" --set retention.ms=1d", "overridden")
	}
	s.source.ok("topic create left-out", "partitions")
	s.target.expect("mirror promote --force --from "+s.source.kafka, "", 1, "not mirrored .* nothing was promoted")
	const refusal = `"state":"refused".*unread-.-group.* has yet to read offset 0`
	s.mirror("promote --quiet-period 0s", "unread-a", 1, refusal)
	s.mirror("promote --force", "unread-a", 0, `"state":"promoted"`)
	s.target.expect("mirror promote --without-source --topics unread-b", "", 1, refusal)
	s.target.ok("mirror promote --without-source --force --topics unread-b", `"state":"promoted"`)
}

func (s mirrorSession) conflicts() {
	src, producer := s.source, s.source.client()
	for _, topic := range []string{"fine", "taken", "recreated", "overtaken", "truncated", "regrown", "store-repartition"} {
		src.ok("topic create clash-"+topic+" -c retention.ms=-1", "partitions")
		src.write(producer, "clash-"+topic, "ab")
	}
	s.target.ok("produce clash-taken mine", "queued")
	s.mirror("run --once", "clash-*", 1, "errors in topic clash-taken\n")

	src.ok("topic delete clash-recreated --yes", "deleted")
	src.ok("topic create clash-recreated", "partitions")
	src.ok("produce clash-recreated x y z", "queued")
	src.commit("clash-group", "clash-recreated", 1)
	s.target.place("clash-truncated", 2, -1, "k=lost")
	s.target.place("clash-regrown", 2, 1000, "k=lost") // under a leader that the source has never had
	for _, topic := range []string{"clash-fine", "clash-overtaken", "clash-regrown", "clash-store-repartition"} {
		src.write(producer, topic, "cd")
	}
	src.ok("topic purge clash-overtaken --yes", `"purged":4`)
	src.ok("topic purge clash-store-repartition --yes", `"purged":4`)
	src.write(producer, "clash-overtaken", "e")
	s.target.placeable("clash-other")
	src.ok("topic create clash-other", "partitions")

	const stopped = `clash-other +stopped [^\n]*cluster id changed.*clash-overtaken +stopped [^\n]*deleted offsets 2 to 3 of partition 0.*` +
		`clash-recreated +stopped [^\n]*its id changed.*clash-regrown +stopped [^\n]*truncated and written again.*` +
		`clash-store-repartition +(mirrored|promoted) .*clash-truncated +stopped [^\n]*ends at offset 2 there, and the copy at 3`
	for _, line := range []string{"check", "run --once", "promote --force"} {
		s.mirror(line+" -o table", "clash-*", 1, stopped)
	}
	s.target.ok("mirror status -o table", stopped)
	for topic, want := range map[string]string{
		"taken": "mine", "recreated": "a+\nb+", "overtaken": "a+\nb+", "truncated": "a+\nb+\nlost", "regrown": "a+\nb+\nlost", "fine": "a+\nb+\nc+\nd+",
	} {
		s.target.ok("consume --values clash-"+topic, "^"+want+"\n$")
	}
	s.target.expect("group get clash-group", "", 3, "group")
	s.target.expect("produce clash-truncated x", "", 1, "promote")

	s.mirror("run --once --accept-missing clash-overtaken", "clash-overtaken", 0, "mirrored")
	s.wantSame("clash-overtaken")
	s.target.ok("topic delete clash-recreated --yes", "deleted")
	s.mirror("run --once", "clash-recreated", 0, "mirrored")
	s.wantSame("clash-recreated")
}

func (s mirrorSession) tombstones() {
	for topic, life := range map[string]string{"tomb-short": "1", "tomb-long": "86400000", "tomb-whole": "1"} {
		s.source.placeable(topic, "cleanup.policy=compact", "delete.retention.ms="+life)
		s.source.place(topic, 0, -1, "- a=1 - b=1")
	}
	s.mirror("run --once", "tomb-*", 0, "mirrored")
	s.source.place("tomb-short", 4, -1, "- c=1")
	s.source.place("tomb-long", 4, -1, "- c=1")
	s.source.place("tomb-whole", 4, -1, "b=2 c=1")
	s.mirror("run --once -o table", "tomb-*", 1, `tomb-long +mirrored .*tomb-short +stopped [^\n]*tombstones may be missing.*tomb-whole +mirrored `)
	s.target.ok("consume tomb-short --values", "^1\n1\n$")
	s.mirror("run --once --accept-missing tomb-s*", "tomb-*", 0, "mirrored")
	s.wantSame("tomb-short")
}

func (s mirrorSession) verify() {
	cases := []struct{ topic, policy, source, target, want string }{
		{"altered", "delete", "a=1 b=2 c=3", "a=1 b=X c=3", "0 +1 +the value differs"},
		{"compacted", "compact", "- b=1 a=2 b=2 x - c=2", "a=1 - a=2 b=2 - c=1", ""},
		{"deleted", "compact", "- b=1", "a=1 b=1", "0 +0 +the record is missing on the source, and no later record"},
		{"lost", "delete", "a=1 a=2", "- a=2", "0 +0 +the record is missing on Queen"},
		{"null", "delete", "a", "a=", "0 +0 +the value differs: null on the source, 0 bytes on Queen"},
	}
	for _, c := range cases {
		s.source.placeable("verify-"+c.topic, "cleanup.policy="+c.policy)
	}
	s.mirror("run --once", "verify-*", 0, "mirrored")
	differences := "FIRST DIFFERENCE"
	for _, c := range cases {
		s.source.place("verify-"+c.topic, 0, -1, c.source)
		s.target.place("verify-"+c.topic, 0, -1, c.target)
		if c.want != "" {
			differences += `[^\n]*\nverify-` + c.topic + " +" + c.want
		}
	}
	s.source.ok("topic create verify-new", "partitions")
	s.mirror("verify -o table", "verify-*", 1, `verify-compacted +equal +2 +4 +0 +1 .*verify-new +failed [^\n]*not mirrored.*`+differences)
}

func (s mirrorSession) mistakes() {
	s.target.expect("mirror run", "", command.ExitUsage, "--from HOST:PORT")
	s.target.expect("mirror run --topics= --from "+s.source.kafka, "", command.ExitUsage, "--topics .* empty")
	s.target.expect("mirror run --from "+s.target.kafka, "", 1, "the target cluster itself")
	s.target.expect("mirror run --from "+s.source.http, "", 1, "source: connect to .*Kafka port")
	s.target.expect("mirror verify --from "+s.source.kafka+" --to "+s.source.kafka, "", 1, "another cluster than --url")
	s.mirror("run --once", "absent", 1, "no such topic")
	s.mirror("promote", "absent.*", 1, "not a regular expression.*no topic of the source is selected")
	s.source.expect("topic describe absent", "", 3, "unknown queue")
}
