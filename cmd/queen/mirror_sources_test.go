//go:build long

package main

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// recreate deletes a topic of the source, and creates it again with one batch for each word.
func (s mirrorSession) recreate(topic, batches string) {
	s.source.ok("topic delete "+topic+" --yes", "deleted")
	s.create(topic, batches)
}

// create creates a topic on the source with one batch for each word, and one record for each letter.
func (s mirrorSession) create(topic, batches string) {
	s.source.ok("topic create "+topic, "partitions")
	for _, values := range strings.Fields(batches) {
		s.source.write(s.source.client(), topic, values)
	}
}

// Without topic ids, only the records show that a topic was created again.
func (s mirrorSession) recreatedBetweenRuns() {
	s = s.behind(withoutTopicIDs)
	for _, name := range []string{"longer", "equal", "emptied", "kept", "expired", "wider"} {
		s.create("anew-"+name, "ab")
	}
	s.create("anew-empty", "")
	s.create("anew-aborted", "a")
	txn := s.source.client(kgo.TransactionalID("anew"))
	s.source.must(txn.BeginTransaction())
	s.source.write(txn, "anew-aborted", strings.Repeat("x", 40))
	s.source.must(txn.EndTransaction(s.Context(), kgo.TryAbort))
	s.source.ok("topic purge anew-emptied --yes", `"purged":2`)
	s.target.eventually(s.line("run --once -o table", "anew-*"), `anew-aborted +mirrored +1 +\d+ +0 `)

	s.recreate("anew-longer", "cd efg")
	s.recreate("anew-equal", "cd")
	s.recreate("anew-emptied", "cd e")
	s.recreate("anew-empty", "c")
	s.recreate("anew-wider", "cd")
	s.source.ok("topic add-partitions anew-wider -n 1", "partitions")
	s.source.ok("produce anew-wider x -p 1", "queued")
	s.source.commit("anew-group", "anew-longer", 1)
	s.source.ok("topic purge anew-expired --yes", `"purged":2`)
	for _, name := range []string{"kept", "expired", "aborted"} {
		s.source.write(s.source.client(), "anew-"+name, "c")
	}
	const fine, stopped = ` +(mirrored|promoted) .*`, ` +stopped [^\n]*created again[^\n]*at offset 0 of partition 0.*`
	for _, line := range []string{"check", "run --once", "promote --force"} {
		s.mirror(line+" -o table", "anew-*", 1,
			"anew-aborted"+fine+"anew-emptied"+stopped+"anew-empty"+fine+"anew-equal"+stopped+"anew-expired"+fine+"anew-kept"+fine+"anew-longer"+stopped+"anew-wider"+stopped)
	}
	for _, name := range []string{"longer", "equal", "wider"} {
		s.target.ok("consume --values anew-"+name, "^a+\nb+\n$")
	}
	for _, name := range []string{"aborted", "empty", "expired", "kept"} {
		s.wantSame("anew-" + name)
	}
	s.target.expect("group get anew-group", "", 3, "group")
}

// The source goes on where the copy ends, so neither an error nor a shorter log gives it away.
func (s mirrorSession) recreatedDuringARun() {
	var responses gate
	s = s.behind(withoutTopicIDs, responses.pass)
	s.create("live", "ab")
	log, _ := s.target.start(s.line("run", "live"))
	s.target.until("caught up", log.String)
	s.source.write(s.source.client(), "live", "c")
	s.target.eventually("consume live --values", "^a+\nb+\nc+\n$")

	open := responses.close()
	defer open()
	s.recreate("live", "def gh")
	open()
	s.target.until("has stopped|h+\n", func() string {
		_, out, _ := runQueen(s.target.args("consume live --values")...)
		return out + "|" + strings.ReplaceAll(log.String(), "\n", " ")
	})
	s.target.ok("consume live --values", "^a+\nb+\nc+\n$")
}

// The topic gets the same number of other records while promote waits.
func (s mirrorSession) recreatedDuringAPromotion() {
	s = s.behind(withoutTopicIDs)
	s.create("swapped", "ab")
	s.mirror("run --once", "swapped", 0, "mirrored")
	swap := sync.OnceFunc(func() { s.recreate("swapped", "cd") })
	held := s.viaProxy(func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		// The first comparison has read the source when it reads the copy.
		if strings.HasSuffix(r.URL.Path, "/batches") && r.FormValue("offset") == "0" {
			swap()
		}
		forward.ServeHTTP(w, r)
	})
	held.expect(s.line("promote --quiet-period 0s", "swapped"), "", 1, `"state":"stopped"`)
	swap() // waits for it, because promote also stops if it sees that the topic is absent
}

// The last copied record is gone on one side, and the source has no topic ids.
func (s mirrorSession) compactedTail() {
	s = s.behind(withoutTopicIDs)
	filler := strings.Repeat("- ", 20)
	cases := []struct{ topic, copied, source, want string }{
		{"both", "a=1 " + filler + "b=1", "a=1 " + filler + "- b=2", "mirrored"},
		{"deleted", "a=1 b=1", "a=1 - - c=1", "stopped [^\n]*tombstones may be missing"},
		{"gone", "a=1 b=1", "- - b=2 a=2", "mirrored"},
		{"here", "- a=2 - -", "a=1 a=2 b=1 b", "mirrored"},
		{"older", "a=1 b=1", "- b=1 - c=1", "mirrored"},
		{"other", "a=1 " + filler + "b=1", "c=1 " + filler + "- b=2", "stopped [^\n]*at offset 0 of partition 0, the key differs"},
		{"replaced", "a=1 b=1", "- - c=1 b=2", "stopped [^\n]*neither offset 0 of partition 0"},
	}
	for _, c := range cases {
		s.source.placeable("tail-"+c.topic, "cleanup.policy=compact")
	}
	s.mirror("run --once", "tail-*", 0, "mirrored")
	want := ""
	for _, c := range cases {
		s.source.place("tail-"+c.topic, 0, -1, c.source)
		s.target.place("tail-"+c.topic, 0, -1, c.copied)
		want += "tail-" + c.topic + " +" + c.want + ".*"
	}
	s.mirror("run --once -o table", "tail-*", 1, want)
	s.mirror("run --once --accept-missing tail-* -o table", "tail-*", 1, "tail-deleted +mirrored.*tail-other +stopped")
}

// leaderlessOffsets is a source on which a partition of __consumer_offsets has no leader.
var leaderlessOffsets = on(func(r *kmsg.MetadataResponse) {
	for _, t := range r.Topics {
		if *t.Topic == "__consumer_offsets" {
			t.Partitions[0].Leader = -1
		}
	}
})

// hiddenOffsets is a source whose login may not describe __consumer_offsets.
var hiddenOffsets = on(func(r *kmsg.MetadataResponse) {
	if len(r.Topics) == 1 && strings.HasPrefix(*r.Topics[0].Topic, "__consumer_offsets") {
		r.Topics[0].ErrorCode = kerr.TopicAuthorizationFailed.Code
	} else {
		r.Topics = slices.DeleteFunc(r.Topics, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == "__consumer_offsets" })
	}
})

var withoutGroups = on(func(r *kmsg.ListGroupsResponse) { r.Groups = nil })

func (s mirrorSession) leaderlessGroups() {
	s.create("lost", "ab")
	s.source.commit("lost-group", "lost", 1)
	visible := s.behind(withoutGroups, leaderlessOffsets)
	hidden := s.behind(withoutGroups, hiddenOffsets, on(func(r *kmsg.FindCoordinatorResponse) {
		if len(r.Coordinators) > 1 {
			r.Coordinators[1].ErrorCode = kerr.CoordinatorNotAvailable.Code
		}
	}))
	var all sync.WaitGroup // each waits for a coordinator
	for _, source := range []mirrorSession{visible, hidden} {
		all.Go(func() { source.mirror("check", "lost", 1, `"groupsError":"[^"]*__consumer_offsets has no leader`) })
		all.Go(func() { source.mirror("run --once", "lost", 1, `"groupsError":"[^"]*__consumer_offsets has no leader`) })
		all.Go(func() {
			source.mirror("promote --quiet-period 0s", "lost", 1, `"state":"refused"[^}]*__consumer_offsets has no leader`)
		})
	}
	all.Wait()
	s.behind(hiddenOffsets).mirror("promote --quiet-period 0s", "lost", 0, `"state":"promoted".*lost-group`)
}

func (s mirrorSession) unlistedGroups() {
	s.create("unlisted", "ab")
	s.source.commit("unlisted-copied", "unlisted", 1)
	s.mirror("run --once", "unlisted", 0, "unlisted-copied")
	s.source.commit("unlisted-copied", "unlisted", 2)
	s.source.commit("named", "unlisted", 2)
	s.behind(withoutGroups).mirror("promote --quiet-period 0s --groups named,nameless", "unlisted", 0, `"warnings":\["the source has no group \\"nameless\\""\]`)
	s.target.ok("group get unlisted-copied", `"offset":2`)
	s.target.ok("group get named", `"offset":2`)
}

// A group moves with its first topic, and goes on reading the second one on the source.
func (s mirrorSession) topicsInTurn() {
	from := " --groups turn-* --from " + s.source.kafka + " --topics "
	for _, topic := range []string{"turn-a", "turn-b", "turn-c"} {
		s.create(topic, "abc")
		s.source.commit("turn-group", topic, 1)
	}
	s.target.ok("mirror promote --quiet-period 0s"+from+"turn-a", `"state":"promoted"`)
	member := s.target.client(kgo.ConsumerGroup("turn-group"), kgo.ConsumeTopics("turn-a"), kgo.DisableAutoCommit())
	s.target.must(member.PollFetches(s.Context()).Err())
	s.target.must(member.CommitUncommittedOffsets(s.Context()))
	s.source.commit("turn-group", "turn-b", 2)

	s.target.ok("mirror check -o table"+from+"turn-b", `turn-group +consumer +to-copy`)
	s.target.ok("mirror promote --quiet-period 0s"+from+"turn-a,turn-b", `"active":true,"usedTopics":\["turn-a"\]`)
	admin := kadm.NewClient(s.target.client())
	if a, b := s.target.committed(admin, "turn-group", "turn-a"), s.target.committed(admin, "turn-group", "turn-b"); !strings.HasPrefix(a, "3 ") || b != "2 note <nil>" {
		s.Errorf("the group is at %s and %s, want its own offset 3 and the source's offset 2", a, b)
	}

	s.source.commit("turn-shared", "turn-c", 1)
	_, err := admin.AlterShareGroupOffsets(s.Context(), "turn-shared", kadm.Offsets{"turn-a": {0: {Topic: "turn-a"}}})
	s.target.must(err)
	s.target.expect("mirror promote --quiet-period 0s"+from+"turn-c", "", 1, `"state":"refused"[^}]*turn-shared is not copied, because Queen has another kind`)
	s.target.ok("mirror promote --force"+from+"turn-c", `"state":"promoted"`)
}

func (s mirrorSession) usedGroup() {
	s.create("tried", "ab")
	s.mirror("run --once", "tried", 0, "mirrored")
	s.target.commit("tried-used", "tried", 2)
	s.source.commit("tried-used", "tried", 1)
	s.source.commit("tried-new", "tried", 1)
	s.mirror("check -o table", "tried", 0, `tried-new +consumer +to-copy .*tried-used +consumer +used-here `)
	s.target.expect("group get tried-new", "", 3, "group")
}

// withConfigs is a source whose topics have these configs, as NAME=VALUE.
func withConfigs(configs string) func(kmsg.Response) {
	return on(func(r *kmsg.DescribeConfigsResponse) {
		for i := range r.Resources {
			r.Resources[i].Configs = nil
			for _, config := range strings.Fields(configs) {
				name, value, _ := strings.Cut(config, "=")
				r.Resources[i].Configs = append(r.Resources[i].Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: &value, Source: kmsg.ConfigSourceDefaultConfig})
			}
		}
	})
}

func (s mirrorSession) otherConfigs() {
	const unlimited, after, before = "=9223372036854775807", "message.timestamp.after.max.ms", "message.timestamp.before.max.ms"
	const difference = "message.timestamp.difference.max.ms"
	for name, c := range map[string]struct{ source, want string }{
		"redpanda": {
			`cleanup.policy=delete compression.type=producer delete.retention.ms=-1 flush.bytes=262144 flush.ms=100 max.compaction.lag.ms=9223372036854
			max.message.bytes=1048576 message.timestamp.after.max.ms=3600000 message.timestamp.before.max.ms=9223372036854 message.timestamp.type=CreateTime
			min.cleanable.dirty.ratio=0.2 min.compaction.lag.ms=0 redpanda.remote.delete=true retention.bytes=-1 retention.ms=604800000
			segment.bytes=134217728 segment.ms=1209600000 write.caching=true`,
			"delete.retention.ms" + unlimited + " " + after + "=3600000 segment.ms=1209600000",
		},
		"off": {
			"cleanup.policy=none compression.type=none min.cleanable.dirty.ratio=-1 retention.ms=-2 segment.bytes=4294967296 segment.ms=-1",
			"cleanup.policy= compression.type=producer retention.ms=-1 segment.bytes=2147483647 segment.ms" + unlimited + " " + after + unlimited,
		},
		"2.7":         {difference + unlimited, after + unlimited + " " + before + unlimited},
		"2.7-limited": {difference + "=5000", after + "=5000 " + before + "=5000"},
		"3.9-limited": {after + "=7 " + before + unlimited + " " + difference + "=5000", after + "=7 " + before + "=5000"},
	} {
		topic := "configs-" + name
		s.create(topic, "a")
		s.behind(withConfigs(c.source)).mirror("promote --quiet-period 0s", topic, 0, `"state":"promoted"`)
		described, err := kadm.NewClient(s.target.client()).DescribeTopicConfigs(s.Context(), topic)
		s.target.must(err)
		got := " "
		for _, config := range described[0].Configs {
			got += fmt.Sprint(config.Key, "=", config.MaybeValue(), " ")
		}
		for _, want := range strings.Fields(c.want) {
			if !strings.Contains(got, " "+want+" ") {
				s.Errorf("%s lacks %s:%s", topic, want, got)
			}
		}
	}
	s.target.must(s.target.client().ProduceSync(s.Context(), &kgo.Record{Topic: "configs-2.7", Timestamp: time.Now().Add(2 * time.Hour)}).FirstErr())
}

func (s mirrorSession) replicationFactor() {
	_, err := kadm.NewClient(s.source.client()).CreateTopic(s.Context(), 2, 3, nil, "replicated")
	s.source.must(err)
	s.mirror("promote --quiet-period 0s", "replicated", 0, `"state":"promoted"`)
	topics, err := kadm.NewClient(s.target.client()).ListTopics(s.Context(), "replicated")
	s.target.must(err)
	if n := topics["replicated"].Partitions.NumReplicas(); n != 3 {
		s.Errorf("the copy has %d replicas, want the source's 3", n)
	}
}

func (s mirrorSession) missingRequests() {
	s.create("lacking", "a")
	const warning = `"warnings":\["the source's quotas are not copied, because it does not support the request DescribeClientQuotas`
	s.behind(withoutRequest(kmsg.DescribeClientQuotas)).mirror("check", "lacking", 0, warning)
	s.behind(withoutRequest(kmsg.DescribeClientQuotas)).mirror("run --once --acls", "lacking", 0, warning)
	s.behind(withoutRequest(kmsg.DescribeACLs)).mirror("run --once --acls", "lacking", 1, "does not support the request DescribeACLs; create them with queen acl")
	s.behind(withoutRequest(kmsg.DescribeConfigs)).mirror("run --once", "lacking", 1, "does not support the request DescribeConfigs")

	older := s.viaProxy(func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
		r.URL.Path = strings.Replace(r.URL.Path, "/batches", "/unknown", 1)
		forward.ServeHTTP(w, r)
	})
	older.expect(s.line("promote --force", "lacking"), "", 1, `"state":"stopped"[^}]*upgrade the brokers`)
}

// One fetch has more rows than Queen stores in one import, because each batch is an hour newer.
func (s mirrorSession) partialImports() {
	const partitions, batches = 50, 110
	s = s.behind(withoutTopicIDs)
	s.source.ok(fmt.Sprint("topic create hourly -p ", partitions), "partitions")
	producer, first := s.source.client(kgo.ProducerLinger(time.Millisecond)), time.Now().Add(-5*24*time.Hour)
	for i := range batches {
		records := make([]*kgo.Record, partitions)
		for p := range records {
			records[p] = &kgo.Record{Topic: "hourly", Partition: int32(p), Value: fmt.Append(nil, i), Timestamp: first.Add(time.Duration(i) * 61 * time.Minute)}
		}
		s.source.must(producer.ProduceSync(s.Context(), records...).FirstErr())
	}
	var starts kadm.Offsets
	for p := range int32(partitions) {
		starts.AddOffset("hourly", p, 3, -1)
	}
	_, err := kadm.NewClient(producer).DeleteRecords(s.Context(), starts)
	s.source.must(err)
	s.mirror("run --once -o table", "hourly", 0, `hourly +mirrored +50 +5350 +0 `)
	s.mirror("verify", "hourly", 0, "equal")
}
