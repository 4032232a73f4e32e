//go:build long

package upgrade

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"queenmq/compat/testkit/poll"
)

// args returns the flags with which a release writes every format that it has.
func (r release) args(t *testing.T) []string {
	if r.featureLevel < 2 {
		return nil
	}
	args := []string{"--object-store=file://" + t.TempDir(), "--default-storage=database", "--direct-min-bytes=1", "--merge-after=1s"}
	if r.featureLevel >= 7 {
		args = append(args, "--max-storage=10GB")
	}
	return args
}

// level3State is the unfinished work of features up to level 3.
type level3State struct {
	producer  *movingProducer // has an open transaction
	unordered any             // leased messages, of which the second is acknowledged
	member    kmsg.HeartbeatRequest
	merged    []string
}

func storeLevel3State(t *testing.T, r release, n node, db database) *level3State {
	t.Helper()
	s, ctx, client := &level3State{}, t.Context(), n.kafka(t)
	admin := kadm.NewClient(client)
	n.call(t, "POST /api/v1/users", `{"name":"ann","password":"secret"}`)
	n.call(t, "POST /api/v1/acls", `{"acls":[{"principal":"User:ann","operation":"read","resourceType":"topic","resourceName":"events"}]}`)
	if r.atLeast("0.8.0") { // for an earlier release, the upgrade adds this ACL
		n.call(t, "POST /api/v1/acls", `{"acls":[{"principal":"User:ann","operation":"read","resourceType":"group","resourceName":"__QUEUE_MODE__:events"}]}`)
	}
	_, quotaErr := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ann")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e6}},
	}})
	_, defaultErr := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.retention.ms", Value: new("864000000")}})
	check(t, quotaErr, defaultErr)
	db.exec(t, `BEGIN; SELECT push('keyless', to_json('without a key'::text))`) // before the topic exists, or 0.8.0 refuses the call
	_, err := admin.CreateTopic(ctx, 1, 1, map[string]*string{"cleanup.policy": new("compact")}, "keyless")
	check(t, err)
	db.exec(t, `COMMIT`)

	n.call(t, "POST /api/v1/configure", `{"queue":"tasks","options":{"storage":"direct","leaseTime":3600}}`)
	n.push(t, "tasks", "a", "b", "c", "d")
	s.unordered = n.pop(t, "tasks", "any&ordered=false")
	n.ack(t, at(s.unordered, 1), "completed")
	db.exec(t, `INSERT INTO group_configs (group_name, configs) VALUES ('sharing', '{"share.auto.offset.reset":"earliest"}')`)
	equal(t, "first record of the share group", n.acceptShared(t), `"a"`)

	poll.Until(t, "a merged segment", func() bool {
		n.push(t, "singles", fmt.Sprint(len(s.merged)))
		s.merged = append(s.merged, fmt.Sprintf(`"%d"`, len(s.merged)))
		return len(db.column(t, `SELECT 'row' FROM log_segments s JOIN log_partitions p ON p.id = s.partition_id JOIN queues q ON q.id = p.queue_id
			WHERE q.name = 'singles' AND s.merged_offsets IS NOT NULL`)) > 0
	})
	joined, err := (&kmsg.JoinGroupRequest{
		Group: "stored", InstanceID: new("i"), SessionTimeoutMillis: 900_000, RebalanceTimeoutMillis: 900_000, ProtocolType: "test",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "p"}},
	}).RequestWith(ctx, client)
	check(t, err)
	synced, err := (&kmsg.SyncGroupRequest{Group: "stored", MemberID: joined.MemberID, Generation: joined.Generation}).RequestWith(ctx, client)
	check(t, err)
	check(t, kerr.ErrorForCode(synced.ErrorCode))
	s.member = kmsg.HeartbeatRequest{Group: "stored", MemberID: joined.MemberID, Generation: joined.Generation}
	s.openTransaction(t, n)
	return s
}

// acceptShared accepts what the share group gets in one poll, and returns the first value.
func (n node) acceptShared(t *testing.T) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	member := n.kafka(t, kgo.ShareGroup("sharing"), kgo.ConsumeTopics("tasks"))
	defer member.Close()
	fetches := member.PollFetches(ctx)
	member.MarkAcks(kgo.AckAccept)
	check(t, fetches.Err(), member.FlushAcks(ctx))
	return string(fetches.Records()[0].Value)
}

// movingProducer is a transactional producer that can continue at another broker.
type movingProducer struct {
	*kgo.Client
	address atomic.Value // of the broker that it talks to
}

func newMovingProducer(t *testing.T, n node, id string) *movingProducer {
	t.Helper()
	p := &movingProducer{}
	p.address.Store(n.Kafka)
	p.Client = n.kafka(t, kgo.TransactionalID(id), kgo.TransactionTimeout(7*timeout), kgo.MaxVersions(kversion.V4_0_0()),
		kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, p.address.Load().(string))
		}))
	return p
}

// abortAndBegin aborts a transaction with one record, and leaves the next open with another.
func (p *movingProducer) abortAndBegin(t *testing.T, aborted, open *kgo.Record) {
	t.Helper()
	check(t, p.BeginTransaction(), p.ProduceSync(t.Context(), aborted).FirstErr(), p.EndTransaction(t.Context(), kgo.TryAbort))
	check(t, p.BeginTransaction(), p.ProduceSync(t.Context(), open).FirstErr())
}

// openTransaction aborts one transaction, and leaves the next open with a record and an offset.
func (s *level3State) openTransaction(t *testing.T, n node) {
	t.Helper()
	ctx := t.Context()
	n.call(t, "POST /api/v1/resources/queues/payments", `{"partitions":1}`)
	s.producer = newMovingProducer(t, n, "open")
	s.producer.abortAndBegin(t, record("payments", "k", "aborted"), record("payments", "k", "committed"))
	id, epoch, idErr := s.producer.ProducerID(ctx)
	_, addErr := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: "open", ProducerID: id, ProducerEpoch: epoch, Group: "paying"}).RequestWith(ctx, s.producer)
	_, err := (&kmsg.TxnOffsetCommitRequest{
		TransactionalID: "open", ProducerID: id, ProducerEpoch: epoch, Group: "paying", Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "tasks", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 2, LeaderEpoch: -1}}}},
	}).RequestWith(ctx, s.producer)
	check(t, idErr, addErr, err)
}

func (s *level3State) resume(t *testing.T, n node, db database) {
	t.Helper()
	ctx, client := t.Context(), n.kafka(t)
	s.producer.address.Store(n.Kafka)
	check(t, s.producer.EndTransaction(ctx, kgo.TryCommit))
	equal(t, "committed records", n.consume(t, "payments", "%s"), "[committed]")
	offsets, err := kadm.NewClient(client).FetchOffsets(ctx, "paying")
	check(t, err)
	equal(t, "the transaction's offset", offsets["tasks"][0].At, "2")
	heartbeat, err := s.member.RequestWith(ctx, client)
	check(t, err)
	equal(t, "error of the stored member's heartbeat", heartbeat.ErrorCode, "0")

	equal(t, "merged records", n.consume(t, "singles", "%s"), fmt.Sprint(s.merged))
	n.ack(t, at(s.unordered, 0), "completed")
	n.ack(t, at(s.unordered, 2), "retry")
	again := n.pop(t, "tasks", "any")
	equal(t, "unordered messages and their counts", []any{pluck(again, "data"), pluck(again, "deliveryCount")}, "[[c d] [2 1]]")
	n.push(t, "tasks", "e")
	equal(t, "next record of the share group", n.acceptShared(t), `"e"`)
	equal(t, "records in objects", n.consume(t, "tasks", "%s"), `["a" "b" "c" "d" "e"]`)
	equal(t, "segments in objects", db.column(t, `SELECT count(*)::text FROM object_references`), "[2]")
	equal(t, "rejected outbox rows", db.column(t, `SELECT queue FROM outbox_failed`), "[keyless]")
	quotas, err := kadm.NewClient(client).DescribeClientQuotas(ctx, false, nil)
	check(t, err)
	equal(t, "quota", quotas[0].Values[0].Value, "1e+06")
	equal(t, "default retention", at(n.call(t, "POST /api/v1/resources/queues/later", `{"partitions":1}`), "options", "retentionSeconds"), "864000")
	equal(t, "users", pluck(at(n.call(t, "GET /api/v1/users", ""), "users"), "name"), "[ANONYMOUS ann]")
	equal(t, "ACLs", pluck(at(n.call(t, "GET /api/v1/acls", ""), "acls"), "resourceName"), "[events __QUEUE_MODE__:events]")
}
