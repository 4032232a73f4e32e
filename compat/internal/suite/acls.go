package suite

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/cmd/queen/login"
)

// The ACL cases expect Kafka's standard authorizer without allow.everyone.if.no.acl.found.
var aclCases = []Case{
	{"acls/create-describe-delete", aclLifecycle},
	{"acls/invalid-entry-is-42", invalidACLs},
	{"acls/prefix-allows-and-deny-wins", denyWins},
	{"acls/denied-topic-is-hidden", deniedTopicIsHidden},
	{"acls/group-and-topic-are-both-checked", groupACLs},
	{"acls/offsets-topic-needs-read", offsetsTopicACLs},
	{"acls/cluster-requests-are-31", clusterACLs},
	{"acls/move-to-a-log-dir-needs-alter", logDirACLs},
}

type acl = kmsg.CreateACLsRequestCreation

// allow returns a literal ACL for any host.
func allow(u *login.Config, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) acl {
	return acl{
		ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:" + u.User, Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
}

// createACL returns the error code of CreateAcls. The ACL is deleted at the end of the case.
func (t *T) createACL(a acl) int16 {
	req := &kmsg.CreateACLsRequest{Creations: []acl{a}}
	code := Ask[*kmsg.CreateACLsResponse](t.Dial(), req, t.Max(kmsg.CreateACLs, Newest)).Results[0].ErrorCode
	if code == kerr.SecurityDisabled.Code {
		t.Skipf("the broker has no authorizer")
	}
	if code == 0 {
		t.undo(deleteACLRequest(a))
	}
	return code
}

func (t *T) grant(a acl) { t.Must(kerr.ErrorForCode(t.createACL(a)), "create ACL") }

func deleteACLRequest(a acl) *kmsg.DeleteACLsRequest {
	return &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: a.ResourceType, ResourceName: &a.ResourceName, ResourcePatternType: a.ResourcePatternType,
		Principal: &a.Principal, Host: &a.Host, Operation: a.Operation, PermissionType: a.PermissionType,
	}}}
}

func describeACLsRequest(principal string, pattern kmsg.ACLResourcePatternType, name *string) *kmsg.DescribeACLsRequest {
	return &kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourceName: name, ResourcePatternType: pattern,
		Principal: &principal, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
}

func aclLifecycle(_ context.Context, t *T) {
	u, prefix := &login.Config{User: t.name("compat")}, t.name("compat")
	literal := allow(u, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, prefix+"-a")
	prefixed := allow(u, kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, prefix)
	prefixed.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	for _, a := range []acl{literal, literal, prefixed} {
		t.grant(a)
	}
	w := t.Dial()
	await := func(want int, pattern kmsg.ACLResourcePatternType, name *string) {
		for {
			got := 0
			for _, r := range Ask[*kmsg.DescribeACLsResponse](w, describeACLsRequest(literal.Principal, pattern, name), t.Max(kmsg.DescribeACLs, Newest)).Resources {
				got += len(r.ACLs)
			}
			if got == want {
				return
			}
			if !t.Pause(100 * time.Millisecond) {
				t.Fatalf("the filter %s matches %d ACLs, want %d", pattern, got, want)
			}
		}
	}
	await(2, kmsg.ACLResourcePatternTypeAny, nil)
	await(2, kmsg.ACLResourcePatternTypeMatch, &literal.ResourceName)
	await(1, kmsg.ACLResourcePatternTypeAny, &literal.ResourceName)
	await(0, kmsg.ACLResourcePatternTypeLiteral, &prefix)
	deleted := Ask[*kmsg.DeleteACLsResponse](w, deleteACLRequest(prefixed), t.Max(kmsg.DeleteACLs, Newest)).Results[0]
	if len(deleted.MatchingACLs) != 1 || deleted.MatchingACLs[0].ResourceName != prefix {
		t.Errorf("deleted %+v, want the prefixed ACL", deleted)
	}
	await(1, kmsg.ACLResourcePatternTypeAny, nil)
}

func invalidACLs(_ context.Context, t *T) {
	u := &login.Config{User: t.name("compat")}
	t.WantCode("empty name", t.createACL(allow(u, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "")), kerr.InvalidRequest.Code)
	t.WantCode("wrong cluster name", t.createACL(allow(u, kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, "other")), kerr.InvalidRequest.Code)
}

func denyWins(_ context.Context, t *T) {
	u, tp := t.newUser(), t.Topic(1)
	w, denied := t.dialAs(u, t.leader(tp.Name, 0)), kerr.TopicAuthorizationFailed.Code
	produce := func() int16 {
		return w.Produce(tp, t.Max(kmsg.Produce, Newest), 1, Part{0, Values("x").Encode()})[0].ErrorCode
	}
	t.WantCode("Produce without an ACL", produce(), denied)
	prefixed := allow(u, kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, tp.Name[:len(tp.Name)-1])
	prefixed.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	t.grant(prefixed)
	t.awaitCode("Produce with a prefixed ACL", 0, produce)
	t.WantCode("ListOffsets with Write", w.OffsetAt(tp.Name, t.Max(kmsg.ListOffsets, Newest), 0, -1).ErrorCode, 0)
	t.WantCode("InitProducerId with Write", Ask[*kmsg.InitProducerIDResponse](w, kmsg.NewPtrInitProducerIDRequest(), 1).ErrorCode, 0, kerr.CoordinatorLoadInProgress.Code)
	t.WantCode("Fetch with Write", w.Fetch(tp, t.Max(kmsg.Fetch, Newest), FetchSpec{MaxBytes: 1 << 20}, 0).ErrorCode, denied)
	t.WantCode("DeleteRecords with Write", w.DeleteRecords(tp.Name, t.Max(kmsg.DeleteRecords, Newest), 0, 0).ErrorCode, denied)

	deny := allow(u, kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, tp.Name)
	deny.PermissionType = kmsg.ACLPermissionTypeDeny
	t.grant(deny)
	t.awaitCode("Produce with a deny ACL", denied, produce)
}

func deniedTopicIsHidden(_ context.Context, t *T) {
	u, tp := t.newUser(), t.Topic(1)
	w, denied := t.dialAs(u, t.brokers...), kerr.TopicAuthorizationFailed.Code
	metadata := func(topics ...kmsg.MetadataRequestTopic) []kmsg.MetadataResponseTopic {
		req := &kmsg.MetadataRequest{Topics: topics, IncludeTopicAuthorizedOperations: true}
		return Ask[*kmsg.MetadataResponse](w, req, t.Max(kmsg.Metadata, Newest)).Topics
	}
	listed := func() bool {
		return slices.ContainsFunc(metadata(), func(m kmsg.MetadataResponseTopic) bool { return m.TopicID == tp.ID })
	}
	for _, name := range []string{tp.Name, t.name("missing")} {
		if got := metadata(kmsg.MetadataRequestTopic{Topic: &name})[0]; got.ErrorCode != denied || got.TopicID != [16]byte{} {
			t.Errorf("Metadata of %s: %+v, want 29 and no id", name, got)
		}
		t.WantCode("DeleteTopics", Ask[*kmsg.DeleteTopicsResponse](w, DeleteTopicsRequest(name), t.Max(kmsg.DeleteTopics, 5)).Topics[0].ErrorCode, denied)
		create := CreateTopicsRequest(false, NewTopic(name, 1))
		t.WantCode("CreateTopics", Ask[*kmsg.CreateTopicsResponse](w, create, t.Max(kmsg.CreateTopics, Newest)).Topics[0].ErrorCode, denied)
	}
	if got := metadata(kmsg.MetadataRequestTopic{TopicID: tp.ID})[0]; got.ErrorCode != denied || got.Topic != nil {
		t.Errorf("Metadata by id: %+v, want 29 and no name", got)
	}
	if listed() {
		t.Errorf("the topic is listed without an ACL")
	}
	t.grant(allow(u, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, tp.Name))
	byName := kmsg.MetadataRequestTopic{Topic: &tp.Name}
	t.awaitCode("Metadata with Read", 0, func() int16 { return metadata(byName)[0].ErrorCode })
	if got := metadata(byName)[0].AuthorizedOperations; got != 1<<kmsg.ACLOperationRead|1<<kmsg.ACLOperationDescribe || !listed() {
		t.Errorf("with Read: operations %b, listed %t; want Read and Describe, listed", got, listed())
	}
}

func groupACLs(_ context.Context, t *T) {
	u, tp, group := t.newUser(), t.Topic(1), t.name("compat")
	w, denied := t.dialAs(u, t.Coordinator(group)), kerr.GroupAuthorizationFailed.Code
	commitOffset := func() int16 { return w.Commit(group, tp, t.Max(kmsg.OffsetCommit, Newest), Commit{}) }
	t.WantCode("FindCoordinator", Ask[*kmsg.FindCoordinatorResponse](w, &kmsg.FindCoordinatorRequest{CoordinatorKey: group}, 3).ErrorCode, denied)
	t.WantCode("JoinGroup", Ask[*kmsg.JoinGroupResponse](w, JoinRequest(group, "", 10*time.Second), t.Max(kmsg.JoinGroup, Newest)).ErrorCode, denied)
	t.WantCode("OffsetCommit without ACLs", commitOffset(), denied)
	t.grant(allow(u, kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, group))
	t.awaitCode("OffsetCommit with the group's ACL", kerr.TopicAuthorizationFailed.Code, commitOffset)
	t.grant(allow(u, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, tp.Name))
	t.awaitCode("OffsetCommit with both ACLs", 0, commitOffset)
	t.WantCode("DeleteGroups with Read", Ask[*kmsg.DeleteGroupsResponse](w, &kmsg.DeleteGroupsRequest{Groups: []string{group}}, 1).Groups[0].ErrorCode, denied)
}

func clusterACLs(_ context.Context, t *T) {
	u := t.newUser()
	w, denied := t.dialAs(u, t.brokers...), kerr.ClusterAuthorizationFailed.Code
	describe := func() int16 {
		return Ask[*kmsg.DescribeACLsResponse](w, describeACLsRequest("User:"+u.User, kmsg.ACLResourcePatternTypeAny, nil), 1).ErrorCode
	}
	t.WantCode("DescribeAcls", describe(), denied)
	t.WantCode("InitProducerId", Ask[*kmsg.InitProducerIDResponse](w, kmsg.NewPtrInitProducerIDRequest(), 1).ErrorCode, denied)
	users := &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: u.User}}}
	t.WantCode("DescribeUserScramCredentials", Ask[*kmsg.DescribeUserSCRAMCredentialsResponse](w, users, 0).ErrorCode, denied)
	a := allow(u, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	t.grant(a)
	t.awaitCode("DescribeAcls with Describe", 0, describe)
	t.WantCode("DescribeClientQuotas with Describe", Ask[*kmsg.DescribeClientQuotasResponse](w, &kmsg.DescribeClientQuotasRequest{}, 0).ErrorCode, denied)
	t.WantCode("CreateAcls with Describe", Ask[*kmsg.CreateACLsResponse](w, &kmsg.CreateACLsRequest{Creations: []acl{a}}, 1).Results[0].ErrorCode, denied)
	t.WantCode("DeleteAcls with Describe", Ask[*kmsg.DeleteACLsResponse](w, deleteACLRequest(a), 1).Results[0].ErrorCode, denied)
}

func logDirACLs(_ context.Context, t *T) {
	v, u := t.Max(kmsg.AlterReplicaLogDirs, Newest), t.newUser()
	w, missing := t.dialAs(u, t.brokers...), t.name("compat-missing")
	move := func() int16 { return w.moveReplica(v, missing, 0, "/"+missing) }
	t.WantCode("without an ACL", move(), kerr.ClusterAuthorizationFailed.Code)
	t.grant(allow(u, kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, "kafka-cluster"))
	t.awaitCode("with Alter", kerr.LogDirNotFound.Code, move)
}
