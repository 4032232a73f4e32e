package suite

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const offsetsTopic = "__consumer_offsets"

// offsetsTopicRecords follows a group in the offsets topic, as a lag monitor does.
func offsetsTopicRecords(ctx context.Context, t *T) {
	tp := t.Topic(1)
	w, group := t.Place()
	ends, err := t.Admin().ListEndOffsets(ctx, offsetsTopic)
	t.Must(err, "list the ends of "+offsetsTopic)
	t.Must(ends.Error(), "list the ends of "+offsetsTopic)
	monitor := t.Client(kgo.ConsumePartitions(ends.KOffsets()))
	var offset, members string
	await := func(wantOffset, wantMembers string) {
		for offset != wantOffset || members != wantMembers {
			if ctx.Err() != nil {
				t.Fatalf("%s shows the offset %q and the members %q, want %q and %q", offsetsTopic, offset, members, wantOffset, wantMembers)
			}
			for r := range monitor.PollFetches(ctx).RecordsAll() {
				var ofOffset kmsg.OffsetCommitKey
				var ofGroup kmsg.GroupMetadataKey
				if ofOffset.ReadFrom(r.Key) == nil && ofOffset == (kmsg.OffsetCommitKey{Version: 1, Group: group, Topic: tp.Name}) {
					offset = t.describeCommit(r.Value)
				} else if ofGroup.ReadFrom(r.Key) == nil && ofGroup == (kmsg.GroupMetadataKey{Version: 2, Group: group}) {
					members = t.describeMembers(r.Value)
				}
			}
		}
	}

	j := t.Stable(w, group)
	commit := Commit{Offset: 30, LeaderEpoch: -1, Metadata: new("note"), Generation: j.Generation, Member: j.MemberID}
	t.WantCode("commit", w.Commit(group, tp, t.Max(kmsg.OffsetCommit, 8), commit), 0)
	await("30 note", fmt.Sprintf("consumer %d, leader %s, member %[2]s", j.Generation, j.MemberID))

	leave := kmsg.NewPtrLeaveGroupRequest()
	leave.Group, leave.Members = group, []kmsg.LeaveGroupRequestMember{{MemberID: j.MemberID}}
	t.WantCode("leave", Ask[*kmsg.LeaveGroupResponse](w, leave, t.Max(kmsg.LeaveGroup, Newest)).ErrorCode, 0)
	await("30 note", fmt.Sprintf("consumer %d", j.Generation+1))

	t.WantCode("delete", t.deleteGroup(w, group), 0)
	await("deleted", "deleted")

	internal, leader := t.Await(offsetsTopic, len(ends[offsetsTopic])), t.DialTo(t.leader(offsetsTopic, 0))
	for _, version := range []int16{9, Newest} { // by name and by id
		got := leader.Produce(internal, t.Max(kmsg.Produce, version), -1, Part{0, Values("x").Encode()})
		t.WantCode("produce", got[0].ErrorCode, kerr.InvalidTopicException.Code)
	}
}

// offsetsTopicGrows checks that the end of the offsets topic follows a commit, although no client fetches.
func offsetsTopicGrows(ctx context.Context, t *T) {
	tp := t.Topic(1)
	w, group := t.Place()
	total := func() (sum int64) {
		ends, err := t.Admin().ListEndOffsets(ctx, offsetsTopic)
		t.Must(cmp.Or(err, ends.Error()), "list the ends of "+offsetsTopic)
		ends.Each(func(end kadm.ListedOffset) { sum += end.Offset })
		return sum
	}
	before := total()
	t.WantCode("commit", w.Commit(group, tp, t.Max(kmsg.OffsetCommit, 8), Commit{Offset: 1, LeaderEpoch: -1, Generation: -1}), 0)
	t.Until(offsetsTopic+" has grown", func() bool { return total() > before })
}

// offsetsTopicACLs checks that reading the offsets topic needs Read on it, and that no right on a group replaces that.
func offsetsTopicACLs(_ context.Context, t *T) {
	u := t.newUser()
	_, group := t.Place()
	t.grant(allow(u, kmsg.ACLOperationAll, kmsg.ACLResourceTypeGroup, group))
	w, tp := t.dialAs(u, t.leader(offsetsTopic, 0)), Topic{Name: offsetsTopic}
	spec := FetchSpec{MaxBytes: 1, Offset: t.endOffset(offsetsTopic, 0)}
	fetch := func() int16 { return w.Fetch(tp, t.Max(kmsg.Fetch, 12), spec, 0).ErrorCode }
	t.WantCode("Fetch without an ACL", fetch(), kerr.TopicAuthorizationFailed.Code)
	t.grant(allow(u, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, offsetsTopic))
	t.awaitCode("Fetch with Read", 0, fetch)
}

func (t *T) describeCommit(value []byte) string {
	if value == nil {
		return "deleted"
	}
	var v kmsg.OffsetCommitValue
	t.Must(v.ReadFrom(value), "decode a commit")
	return fmt.Sprint(v.Offset, " ", v.Metadata)
}

func (t *T) describeMembers(value []byte) string {
	if value == nil {
		return "deleted"
	}
	var v kmsg.GroupMetadataValue
	t.Must(v.ReadFrom(value), "decode a group")
	text := fmt.Sprint(v.ProtocolType, " ", v.Generation)
	if v.Leader != nil {
		text += ", leader " + *v.Leader
	}
	for _, m := range v.Members {
		text += ", member " + m.MemberID
	}
	return text
}
