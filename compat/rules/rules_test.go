//go:build long

package rules

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/queen/api"
)

const (
	all      = "kafka http console cli"
	notKafka = "http console cli"
)

// cases holds each rule, and the entry points that it is sent through.
var cases = []struct {
	name, entryPoints string
	run               func(*fixture)
}{
	{"topics", all, func(f *fixture) {
		topic := f.a + ".new"
		f.want(denied, createTopic(topic, 2))
		f.acl("allow create cluster")
		f.want(invalid, createTopic(topic+"!", 2))
		f.want(invalid, createTopic(topic, 1_000_000))
		f.want(done, createTopic(topic, 2))
		f.want(conflict, createTopic(topic, 2))
		f.want(invalid, createTopic(f.a+"_new", 2))

		f.want(denied, growTopic(topic, 3))
		f.acl("allow alter topic", topic)
		f.want(invalid, growTopic(topic, 1))
		f.want(invalid, growTopic(topic, 1_000_000))
		f.want(done, growTopic(topic, 3))

		f.want(denied, setConfig(topic, "retention.bytes", "1000"))
		f.acl("allow alter-configs topic", topic)
		f.want(invalid, setConfig(topic, "cleanup.policy", "shred"))
		f.want(done, setConfig(topic, "retention.bytes", "1000"))
		var configs api.TopicConfigs
		f.setUp("GET resources/queues/"+topic+"/configs", &configs)
		if fmt.Sprint(configs.Overridden, configs.Configs["retention.bytes"]) != "[retention.bytes]1000" {
			f.t.Errorf("configs: %+v", configs)
		}

		f.want(denied, deleteTopic(topic))
		f.acl("allow delete topic", topic)
		f.want(done, deleteTopic(topic))
		f.want(notFound, deleteTopic(topic))
	}},
	{"change a config that another broker has just set", "kafka", func(f *fixture) {
		f.acl("allow alter-configs topic", f.a)
		admin := kadm.NewClient(f.kafka(f.user))
		for range 8 { // the client picks either broker
			f.setUp(setConfig(f.a, "cleanup.policy", "compact").http)
			for _, c := range []struct{ add, want string }{{"compact", "compact"}, {"delete", "compact,delete"}} {
				results, err := admin.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{{Op: kadm.AppendConfig, Name: "cleanup.policy", Value: &c.add}}, f.a)
				f.must(err)
				f.must(results[0].Err)
				var configs api.TopicConfigs
				f.setUp(setConfig(f.a, "retention.bytes", "-1").http, &configs)
				if got := configs.Configs["cleanup.policy"]; got != c.want {
					f.t.Fatalf("the policy is %s after appending %s, want %s", got, c.add, c.want)
				}
			}
		}
	}},
	{"purge", all, func(f *fixture) {
		f.acl("allow read topic", f.a)
		f.acl("allow write topic", f.a)
		f.want(denied, purge(f.a))
		f.acl("allow delete topic", f.a)
		f.acl("allow delete topic", f.b)
		f.setUp(setConfig(f.b, "cleanup.policy", "compact").http)
		if f.entry == "http" {
			f.want(conflict, purge(f.b)) // the API reports a topic's policy with 409
		} else {
			f.want(invalid, purge(f.b))
		}
		f.want(done, purge(f.a))
		for topic, want := range map[string]int{f.a: 0, f.b: records} {
			var left struct{ Messages []struct{} }
			f.setUp(browse(topic).http, &left)
			if len(left.Messages) != want {
				f.t.Errorf("%s has %d messages, want %d", topic, len(left.Messages), want)
			}
		}
	}},
	{"seek and delete an idle group", all, func(f *fixture) {
		f.acl("allow read topic", f.a)
		f.want(denied, seek(f.group, f.a, 3))
		f.acl("allow read group", f.group)
		f.acl("allow describe topic", f.b)
		f.want(denied, seek(f.group, f.b, 3))
		f.want(done, seek(f.group, f.a, 3))
		f.setUp(seek(f.group, f.b, 4).http)
		f.want(denied, deleteGroup(f.group))
		f.acl("allow delete group", f.group)
		f.want(denied, deleteOffsets(f.group, f.b))
		f.wantOffsets(f.group, 3, 4)
		f.want(done, deleteGroup(f.group))
		f.wantOffsets(f.group, -1, -1)
		f.want(notFound, deleteGroup(f.group))
	}},
	{"timers", notKafka, func(f *fixture) {
		topic := f.a + "-later"
		f.setUp(scheduleTimer(topic, "expiry").http)
		if seen := f.want(done, listTimerQueues(topic)); strings.Contains(seen, topic) {
			f.t.Errorf("a user without permissions sees %s", seen)
		}
		f.acl("allow describe topic", topic)
		f.want(done, listTimerQueues(topic), topic)
		f.want(denied, listTimers(topic))
		f.want(denied, showTimer(topic, "expiry"))
		f.acl("allow read topic", topic)
		f.want(done, listTimers(topic), "expiry")
		f.want(done, showTimer(topic, "expiry"), "record-key")
		f.want(denied, cancelTimer(topic, "expiry"))
		f.acl("allow write topic", topic)
		f.want(done, cancelTimer(topic, "expiry"))
		if seen := f.want(done, listTimers(topic)); strings.Contains(seen, "expiry") {
			f.t.Errorf("the cancelled timer is listed: %s", seen)
		}
	}},
	{"schedule a timer", "http cli", func(f *fixture) {
		topic := f.a + "-later"
		f.want(denied, scheduleTimer(f.a, "k"))
		f.acl("allow write topic", f.a)
		f.want(done, scheduleTimer(f.a, "k"))
		f.acl("allow write topic", topic)
		f.want(denied, scheduleTimer(topic, "k"))
		f.acl("allow create topic", topic)
		f.want(done, scheduleTimer(topic, "k"))
	}},
	{"delete a topic with timers", all, func(f *fixture) {
		f.acl("allow delete topic", f.a)
		for _, topic := range []string{f.a, f.b} {
			f.setUp(scheduleTimer(topic, "later").http)
			f.setUp(repeatTimer(topic, "often").http)
		}
		unconfirmed := operation{console: []string{"POST /topic/delete", "topic", f.a}, cli: []string{"topic", "delete", f.a}}
		if entry := entryPoints[f.entry]; entry.offers(unconfirmed) {
			if _, question := entry.send(f, unconfirmed); !strings.Contains(question, "timers (2)") {
				f.t.Errorf("the confirmation does not count the timers: %s", question)
			}
		}
		f.want(done, deleteTopic(f.a))
		for topic, want := range map[string]int{f.a: 0, f.b: 2} {
			var left api.Inbound
			f.setUp("GET resources/queues/"+topic+"/inbound", &left)
			if left.Timers != want {
				f.t.Errorf("%s has %d timers, want %d", topic, left.Timers, want)
			}
		}
		f.setUp(cancelTimer(f.b, "often").http)
	}},
	{"a timer outlives its author", "http cli", func(f *fixture) {
		f.acl("allow write topic", f.a)
		f.want(done, repeatTimer(f.a, "k"))
		f.want(done, operation{http: fmt.Sprintf(`POST transaction {"timers":[{"op":"schedule","queue":%q,"timerKey":"tx","data":1,"every":"1s"}]}`, f.a)})
		f.setUp(removeUser(f.user).http)
		for _, key := range []string{"k", "tx"} {
			f.until("the timer waits", func() bool {
				timer, err := f.request(superuser, showTimer(f.a, key).http)
				f.must(err)
				return strings.Contains(timer, "author User:"+f.user+" was removed")
			})
			f.setUp(cancelTimer(f.a, key).http)
		}
	}},
	{"delete the default group", notKafka, func(f *fixture) {
		f.setUp(seek(defaultGroup, f.a, 3).http)
		f.setUp(seek(defaultGroup, f.b, 4).http)
		f.acl("allow read topic", f.a)
		f.want(denied, deleteGroup(defaultGroup))
		f.acl("allow delete group", defaultGroup)
		f.want(done, deleteGroup(defaultGroup))
		f.want(notFound, deleteGroup(defaultGroup))
		f.wantOffsets(defaultGroup, -1, 4)
	}},
	{"take the default group's jobs", "console cli", func(f *fixture) {
		f.reject(defaultGroup)
		f.acl("allow alter cluster")
		f.acl("allow read group", f.group)
		f.want(done, grant(f.user, "read", f.a))
		f.want(done, pop(f.a, f.group, false))
		f.want(denied, pop(f.a, "", false), defaultGroup+":"+f.a)
		f.want(denied, showJob(defaultGroup, f.a, "id-1"))
		if shown := f.want(done, listDeadLetters(f.a)); strings.Contains(shown, "by "+defaultGroup) {
			f.t.Errorf("the default group's dead letter is shown: %s", shown)
		}
		f.want(done, grant(f.user, "consume", f.b))
		f.want(denied, pop(f.a, "", false))
		f.want(done, pop(f.b, "", false))
		f.wantOffsets(defaultGroup, 1, 1)
	}},
	{"deny on the default group", notKafka, func(f *fixture) {
		f.acl("allow read topic", f.a)
		f.want(denied, pop(f.a, "", false))
		f.acl("allow read group", defaultGroup+":"+f.a)
		f.want(done, pop(f.a, "", false))
		f.want(denied, seek(defaultGroup, f.a, 9))
		f.acl("allow read group *")
		f.want(done, seek(defaultGroup, f.a, 2))
		f.acl("deny read group", defaultGroup)
		f.want(denied, seek(defaultGroup, f.a, 9), "an ACL denies")
		f.acl("allow delete group *")
		f.want(denied, deleteGroup(defaultGroup))
		f.want(denied, deleteOffsets(defaultGroup, f.a))
		f.want(denied, pop(f.a, "", false))
		f.want(denied, operation{http: "POST pop?namespace=any"})
		f.want(done, browse(f.a), "id-9")
		f.wantOffsets(defaultGroup, 2, -1)
	}},
	{"read-only grant", "console cli", func(f *fixture) {
		f.acl("allow alter cluster")
		f.acl("allow read topic", f.b)
		f.acl("allow all group", defaultGroup)
		f.want(done, grant(f.user, "read-only", f.a))
		var batch api.Batch
		f.setUp("POST pop/queue/"+f.a+"?batch=1", &batch)
		m := batch.Messages[0]
		f.want(done, browse(f.a), "id-9")
		f.want(done, operation{http: fmt.Sprintf(`POST fetch {"entries":[{"queue":%q,"partition":"0","offset":0}]}`, f.a)}, "id-9")
		for _, op := range []operation{
			pop(f.a, "", false), seek(defaultGroup, f.a, 9), deleteOffsets(defaultGroup, f.a),
			{http: "POST lease/" + *batch.LeaseID + "/extend"},
			{http: fmt.Sprintf(`POST ack {"partitionId":"%d","leaseId":%q,"transactionId":"id-0","status":"completed"}`, m.PartitionID, *batch.LeaseID)},
			{http: fmt.Sprintf(`POST transaction {"operations":[{"type":"ack","partitionId":"%d","leaseId":%q,"transactionId":"id-0","status":"completed"}]}`, m.PartitionID, *batch.LeaseID)},
		} {
			f.want(denied, op)
		}
		f.want(done, pop(f.b, "", false))
		f.wantOffsets(defaultGroup, 0, 1)
	}},
	{"dead letters of a shared topic", notKafka, func(f *fixture) {
		other := f.group + "-other"
		f.acl("allow all topic", f.a)
		f.acl("allow read group", f.group)
		for _, remove := range []operation{replayDeadLetters(f.a), purgeDeadLetters(f.a)} {
			f.reject(other)
			f.reject(f.group) // the same message
			if shown := f.want(done, listDeadLetters(f.a), "by "+f.group); strings.Contains(shown, other) {
				f.t.Errorf("another group's dead letter is shown: %s", shown)
			}
			f.want(done, remove)
		}
		var left api.DeadLetterList
		f.setUp("GET dlq?queue="+f.a, &left)
		if left.Total != 2 || left.Messages[0].Group != other || left.Messages[1].Group != other {
			f.t.Errorf("the remaining dead letters: %+v", left)
		}
	}},
	{"jobs of a named group", notKafka, func(f *fixture) {
		f.reject(f.group)
		f.ackNext(f.group, "failed")
		f.setUp(seek(f.group, f.b, 0).http)
		f.acl("allow read topic", f.a)
		f.acl("allow describe group", f.group)
		for _, op := range append(jobChanges(f.group, f.a), listRetryingJobs(f.group, f.a), showJob(f.group, f.a, "id-1")) {
			f.want(denied, op)
		}
		f.acl("allow read group", f.group)
		f.acl("allow describe topic", f.b)
		f.want(denied, showJob(f.group, f.b, "id-1"))
		f.want(denied, changeGroup("pause", f.group, f.b))
		f.want(done, listRetryingJobs(f.group, f.a), "id-1", "by "+f.group)
		f.want(done, showJob(f.group, f.a, "id-1"), "retrying", "by "+f.group)
		f.want(done, changeGroup("pause", f.group, f.a))
		f.want(done, changeJob("retry", f.group, f.a, "id-1"))
		f.wantJob(f.group, "id-1", "retrying", true)
		f.want(done, changeJob("cancel", f.group, f.a, "id-1"))
		f.want(done, changeGroup("resume", f.group, f.a))
		f.wantJob(f.group, "id-1", "finished", false)

		f.want(denied, changeJob("retry", f.group, f.a, "id-0")) // a replay
		f.wantJob(f.group, "id-0", "dead", false)
		f.acl("allow write topic", f.a)
		f.want(done, changeJob("retry", f.group, f.a, "id-0"))
		f.wantJob(f.group, "id-0", "retrying", false)
	}},
	{"all jobs that match", notKafka, func(f *fixture) {
		f.ackNext(f.group, "completed")
		f.ackNext(f.group, "failed")
		f.acl("allow read topic", f.a)
		f.acl("allow describe group", f.group)
		f.want(denied, changeAllJobs("retry", f.group, f.a, "by"))
		f.want(denied, changeAllJobs("cancel", f.group, f.a, "by"))
		f.acl("allow read group", f.group)
		f.want(done, changeAllJobs("retry", f.group, f.a, "by"))
		f.want(done, changeAllJobs("cancel", f.group, f.a, "another"))
		f.wantJob(f.group, "id-1", "retrying", false)
		f.want(done, changeAllJobs("cancel", f.group, f.a, "by"))
		f.wantJob(f.group, "id-1", "finished", false)
	}},
	{"jobs of the default group", notKafka, func(f *fixture) {
		f.ackNext(defaultGroup, "completed")
		f.ackNext(defaultGroup, "failed")
		f.acl("allow read topic", f.a)
		f.acl("allow read group", defaultGroup+":"+f.a)
		f.want(done, showJob(defaultGroup, f.a, "id-1"), "retrying")
		f.want(denied, changeGroup("pause", defaultGroup, f.a))
		f.want(denied, changeGroup("resume", defaultGroup, f.a))
		f.want(done, changeJob("retry", defaultGroup, f.a, "id-1"))
		f.want(done, changeJob("cancel", defaultGroup, f.a, "id-1"))
		f.wantJob(defaultGroup, "id-1", "finished", false)
		f.acl("allow read group", defaultGroup)
		f.want(done, changeGroup("pause", defaultGroup, f.a))
		f.acl("deny read group", defaultGroup)
		f.want(denied, listRetryingJobs(defaultGroup, f.a))
		f.want(denied, changeGroup("resume", defaultGroup, f.a))
		f.wantJob(defaultGroup, "id-1", "finished", true)
	}},
	{"users and ACLs", all, func(f *fixture) {
		name, principal := f.a+"*", "User:"+f.user+"-new"
		f.want(denied, createUser(f.user+"-new"))
		f.want(denied, denyRead(principal, name))
		f.acl("allow alter cluster")
		f.want(done, createUser(f.user+"-new"))
		f.want(invalid, denyRead(principal, ""))

		stored := f.want(done, denyRead(principal, name))
		if warns := strings.Contains(stored, "matches only a *"); !warns && (f.entry == "http" || f.entry == "cli") {
			f.t.Errorf("no warning in %s", stored) // the console warns before it stores, and Kafka in the log
		}
		f.want(done, listACLs(name), "matches only a *")
		f.want(done, removeDeny(principal, name))

		for _, principal := range []string{"Role:*", "Group:ops"} {
			if f.entry != "kafka" {
				f.want(invalid, denyRead(principal, name), "must be User:NAME")
			}
			if result, response := f.overKafka(denyRead(principal, name)); result != done {
				f.t.Fatalf("Kafka stores any principal: %s", response)
			}
			f.want(done, listACLs(name), principal, "must be User:NAME")
			f.want(done, removeDeny(principal, name))
		}
		var left api.ACLList
		f.setUp(listACLs(name).http, &left)
		if len(left.ACLs) != 0 {
			f.t.Errorf("not removed: %+v", left)
		}
	}},
	{"remove a user", notKafka, func(f *fixture) {
		f.acl("allow alter cluster")
		f.acl("allow read topic", f.a)
		f.want(done, browse(f.a))
		f.want(done, removeUser(f.user))
		f.setUp(createUser(f.user).http)
		f.want(denied, browse(f.a))
	}},
	{"delete a classic group with members", all, func(f *fixture) { deleteLiveGroup(f) }},
	{"delete a KIP-848 group with members", all, func(f *fixture) { deleteLiveGroup(f, kgo.ServerSideBalancer()) }},
	{"delete a share group with members", all, func(f *fixture) {
		f.acl("allow delete group", f.group)
		f.joinShareGroup()
		f.want(conflict, deleteGroup(f.group)) // its topic is hidden from the user
		f.acl("allow read topic", f.a)
		f.want(conflict, deleteGroup(f.group))
		f.want(conflict, operation{http: deleteOffsets(f.group, f.a).http})
		f.wantOffsets(f.group, records, -1)
		f.want(done, forceDeleteGroup(f.group))
	}},
	{"seek a classic group with members", all, func(f *fixture) { seekLiveGroup(f) }},
	{"seek a static member's group", "http", func(f *fixture) { seekLiveGroup(f, kgo.InstanceID("one")) }},
	{"seek a KIP-848 group with members", all, func(f *fixture) { seekLiveGroup(f, kgo.ServerSideBalancer()) }},
	{"take the name of a group with members", "http cli", func(f *fixture) {
		f.acl("allow read topic", f.a)
		f.acl("allow read group", f.group)
		member := f.join()
		f.want(conflict, pop(f.a, f.group, true))
		f.must(member.CommitUncommittedOffsets(f.ctx))
		f.wantOffsets(f.group, records, -1)
	}},
}

// jobChanges returns the operations that change a group's jobs or their delivery.
func jobChanges(group, topic string) []operation {
	return []operation{
		changeJob("retry", group, topic, "id-1"), changeJob("cancel", group, topic, "id-1"),
		changeGroup("pause", group, topic), changeGroup("resume", group, topic),
	}
}

func deleteLiveGroup(f *fixture, protocol ...kgo.Opt) {
	f.acl("allow delete group", f.group)
	f.acl("allow read topic", f.b)
	f.setUp(seek(f.group, f.b, 4).http)
	member := f.join(protocol...)
	f.must(member.CommitUncommittedOffsets(f.ctx))
	f.want(conflict, deleteGroup(f.group))
	f.wantOffsets(f.group, records, 4)
	f.acl("allow read topic", f.a)
	f.want(conflict, operation{http: deleteOffsets(f.group, f.a).http})
	f.until("the offsets of a topic that no member reads are deleted", func() bool {
		_, err := f.request(f.user, deleteOffsets(f.group, f.b).http) // refused until the group is stable
		return err == nil
	})
	f.want(done, forceDeleteGroup(f.group))
	member.wantFrom(0)
	f.wantOffsets(f.group, -1, -1)
}

func seekLiveGroup(f *fixture, protocol ...kgo.Opt) {
	f.acl("allow read topic", f.a)
	f.acl("allow read group", f.group)
	member := f.join(protocol...)
	if f.entry == "kafka" { // Kafka's own request keeps Kafka's rule
		f.want(conflict, seek(f.group, f.a, 3))
		f.must(member.CommitUncommittedOffsets(f.ctx))
		return
	}
	f.want(done, seek(f.group, f.a, 3))
	_ = member.CommitUncommittedOffsets(f.ctx) // refused, or empty if the member has noticed
	f.wantOffsets(f.group, 3, -1)
	member.wantFrom(3)
	f.must(member.CommitUncommittedOffsets(f.ctx))
	f.wantOffsets(f.group, records, -1)
}

func TestEveryEntryPointFollowsTheSameRules(t *testing.T) {
	cluster := startCluster(t)
	for _, c := range cases {
		for entry := range strings.FieldsSeq(c.entryPoints) {
			t.Run(c.name+"/"+entry, func(t *testing.T) {
				t.Parallel()
				c.run(newFixture(t, cluster, entry))
			})
		}
	}
}
