//go:build long

package main

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// emptiedSegments is a source with one batch in each segment, whose cleaner has left only the headers
// of the batches between two offsets. Kafka does so for the last batch of each producer.
func emptiedSegments(first, last int64) func(kmsg.Response) {
	return on(func(r *kmsg.FetchResponse) {
		for _, t := range r.Topics {
			for i, p := range t.Partitions {
				var b kmsg.RecordBatch
				if b.ReadFrom(p.RecordBatches) != nil {
					continue
				}
				if first <= b.FirstOffset && b.FirstOffset <= last {
					b.NumRecords, b.Records, b.Attributes = 0, nil, 0
				}
				raw := b.AppendTo(nil)
				binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
				binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
				t.Partitions[i].RecordBatches = raw
			}
		}
	})
}

func (s mirrorSession) emptyBatches() {
	s.source.placeable("hollow", "cleanup.policy=compact")
	s.source.place("hollow", 0, -1, "k=1")
	s.behind(withoutTopicIDs).mirror("run --once", "hollow", 0, "mirrored")
	s.source.place("hollow", 1, -1, "k=2 k=3 k=4 x=1")
	log, _ := s.target.start(s.behind(withoutTopicIDs, emptiedSegments(0, 2)).line("run", "hollow"))
	s.target.until("caught up", log.String)
	s.target.ok("consume hollow --values", "4\n1\n$")
}

// The topics are no longer compacted, but the cleaner has left gaps. Aborted records are no gaps.
func (s mirrorSession) formerlyCompacted() {
	s = s.behind(withoutTopicIDs)
	s.source.placeable("former-deleted")
	s.source.placeable("former-replaced")
	s.create("former-aborted", "jk")
	s.mirror("run --once", "former-*", 0, "mirrored")
	for topic, records := range map[string]string{"former-deleted": "j=1 - - x=1", "former-replaced": "j=1 - k=2 x=1"} {
		s.source.place(topic, 0, -1, records)
		s.target.place(topic, 0, -1, "j=1 k=1")
	}
	s.recreate("former-aborted", "")
	txn := s.source.client(kgo.TransactionalID("former"))
	for _, values := range []string{"x", "jk"} {
		s.source.must(txn.BeginTransaction())
		s.source.write(txn, "former-aborted", values)
		s.source.must(txn.EndTransaction(s.Context(), values != "x"))
	}
	const aborted = "former-aborted +stopped [^\n]*created again.*"
	s.mirror("run --once -o table", "former-*", 1, aborted+"former-deleted +stopped [^\n]*tombstones may be missing.*former-replaced +mirrored +1 +2 +0 ")
	s.mirror("run --once --accept-missing former-* -o table", "former-*", 1, aborted+"former-deleted +mirrored")
}

// Without topic ids, only an unchanged end shows that the source's offsets refer to the promoted records.
func (s mirrorSession) recreatedAfterAPromotion() {
	s = s.behind(withoutTopicIDs)
	for _, name := range []string{"kept", "longer", "shorter"} {
		s.create("after-"+name, "abcd")
		s.source.commit("after-"+name, "after-"+name, 1)
	}
	s.mirror("promote --quiet-period 0s", "after-*", 0, "promoted")
	s.recreate("after-longer", "efghi")
	s.recreate("after-shorter", "efg")
	for _, name := range []string{"kept", "longer", "shorter"} {
		s.source.commit("after-"+name, "after-"+name, 3)
	}
	for _, line := range []string{"run --once", "promote --quiet-period 0s"} {
		for _, topic := range []string{"after-longer", "after-shorter"} {
			s.mirror(line, topic, 0, "offsets in "+topic+" are not copied")
			s.target.ok("group get "+topic, `"offset":1`)
		}
	}
	s.mirror("run --once", "after-*", 0, "promoted")
	s.target.ok("group get after-kept", `"offset":3`)
}

// The source denies every group. That matters only for a group that was copied from it.
func (s mirrorSession) foreignGroups() {
	s.target.placeable("foreign-other")
	s.target.copyGroup("foreign-group", "foreign-other", false)
	s.create("foreign", "a")
	denying := s.behind(withoutGroups, on(func(r *kmsg.OffsetFetchResponse) {
		for i := range r.Groups {
			r.Groups[i].ErrorCode = kerr.GroupAuthorizationFailed.Code
		}
	}))
	denying.mirror("run --once", "foreign", 0, `"groups":\[\]`)
	s.target.copyGroup("foreign-own", "foreign", false)
	denying.mirror("promote --quiet-period 0s", "foreign", 1, `"state":"refused"[^}]*errors in group foreign-own\)`)
}

func (s mirrorSession) withoutShareGroups() {
	s.create("unshared", "a")
	s.mirror("run --once", "unshared", 0, "mirrored")
	s.target.copyGroup("unshared-group", "unshared", true)
	s = s.behind(withoutRequest(kmsg.DescribeShareGroupOffsets))
	s.mirror("check", "unshared", 0, `"groups":\[\]`)
	if !s.Failed() { // it would retry for ever
		s.mirror("promote --quiet-period 0s", "unshared", 0, `"state":"promoted"`)
	}
}

// The last call for a group concerns only a topic in which it was not used.
func (s mirrorSession) usedInAnotherTopic() {
	for _, topic := range []string{"half-a", "half-b"} {
		s.create(topic, "ab")
		s.source.commit("half-b-group", topic, 1)
	}
	s.mirror("run --once", "half-*", 0, "mirrored")
	s.target.commit("half-b-group", "half-a", 2)
	s.mirror("promote --quiet-period 0s", "half-b", 0, "promoted")
	s.mirror("check -o table", "half-*", 0, `half-b-group +consumer +used-here`)
	s.target.ok("mirror status -o table", `half-b-group +consumer +used-here`)
}

// Each way out that the refusal names works. The first, a leader, is part of leaderlessGroups.
func (s mirrorSession) leaderlessAdvice() {
	s = s.behind(withoutGroups, leaderlessOffsets)
	s.create("advice-named", "a")
	s.create("advice-forced", "a")
	s.source.commit("advice-group", "advice-named", 1)
	s.mirror("promote --quiet-period 0s", "advice-named", 1, `restore the leader[^}]*--groups[^}]*without wildcards[^}]*--force`)
	s.target.ok("mirror promote --quiet-period 0s --topics advice-named --groups advice-group --from "+s.proxy, `"state":"promoted".*advice-group`)
	s.mirror("promote --force", "advice-forced", 1, `"state":"promoted".*"groupsError"`)
}
