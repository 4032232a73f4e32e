package kafkawire

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
)

// sampleResources are the resources that sampleRequest names, with the code of a denial.
var sampleResources = map[access.Kind]struct {
	access.Resource
	code int16
}{
	access.KindTopic:           {access.Topic("t"), 29},
	access.KindGroup:           {access.Group("g"), 30},
	access.KindCluster:         {access.Cluster(), 31},
	access.KindTransactionalID: {access.TransactionalID("x"), 53},
}

// sampleRequest returns a request with one element in every list. Add a case for a request
// that needs more to reach its authorization.
func sampleRequest(d *testServer, key, version int16) kmsg.Request {
	req, id := at(kmsg.RequestForKey(key), version), d.fake.queues["t"].TopicID
	populate(reflect.ValueOf(req).Elem(), "", id)
	switch req := req.(type) {
	case *kmsg.ProduceRequest, *kmsg.FetchRequest, *kmsg.ConsumerGroupHeartbeatRequest:
		fill(d, req)
	case *kmsg.ShareGroupHeartbeatRequest:
		return shareJoin("g", "m", "t")
	case *kmsg.ShareFetchRequest:
		return at(shareFetchRequest("g", id, 0), version)
	case *kmsg.ShareAcknowledgeRequest:
		req.GroupID, req.MemberID, req.ShareSessionEpoch = new("g"), new("m"), 1
	case *kmsg.MetadataRequest:
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: new("t")}}
	}
	return req
}

func populate(v reflect.Value, field string, topicID [16]byte) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				populate(v.Field(i), f.Name, topicID)
			}
		}
	case reflect.Slice:
		if !strings.Contains(field, "Filter") || field == "Filters" {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			populate(v.Index(0), strings.TrimSuffix(field, "s"), topicID)
		}
	case reflect.String:
		v.SetString(map[string]string{
			"Topic": "t", "TopicName": "t", "ResourceName": "t", "Group": "g", "GroupID": "g", "CoordinatorKey": "g", "TransactionalID": "x",
		}[field])
	default:
		if field == "TopicID" {
			v.Set(reflect.ValueOf(topicID))
		} else if v.Type() == reflect.TypeFor[kmsg.ConfigResourceType]() {
			v.Set(reflect.ValueOf(kmsg.ConfigResourceTypeTopic))
		}
	}
}

// isDenied reports whether a response has the code. For the few that have no code for a
// denial, it reports whether their list is empty.
func isDenied(resp kmsg.Response, code int16) bool {
	switch resp := resp.(type) {
	case *kmsg.ListGroupsResponse:
		return len(resp.Groups) == 0
	case *kmsg.ListTransactionsResponse:
		return len(resp.TransactionStates) == 0
	case *kmsg.DescribeLogDirsResponse:
		return len(resp.Dirs) == 0 && (resp.Version < 3 || resp.ErrorCode == code)
	}
	return regexp.MustCompile(fmt.Sprintf(`\bErrorCode:%d\b`, code)).MatchString(fmt.Sprintf("%+v", resp))
}

// Every request is allowed with exactly the permissions in its row, and denied to a user who
// has everything except one of them.
func TestRequestsNeedTheirDeclaredPermissions(t *testing.T) {
	t.Parallel()
	realm, table := newRealm(t), apiTable(Config{}.withDefaults())
	var acls []access.ACL
	for _, a := range table {
		if public := slices.Contains([]int16{17, 18, 36, 38, 39, 40, 41, 60}, a.key); a.requires == nil || public != (len(a.requires) == 0) {
			t.Errorf("%s does not declare the permissions it requires", a.name)
		}
		for i, p := range a.requires {
			user, resource := fmt.Sprint(a.name, i), sampleResources[p.kind].Resource
			deny := accesstest.Allow(user, p.op, resource)
			deny.Permission = access.Deny
			acls = append(acls, accesstest.Allow(a.name, p.op, resource), deny)
			for _, other := range a.requires {
				acls = append(acls, accesstest.Allow(user, access.All, sampleResources[other.kind].Resource))
			}
		}
	}
	realm.must(realm.CreateACLs(t.Context(), nil, acls))
	var running sync.WaitGroup // all at once, so that denials share their refreshes
	for _, a := range table {
		for _, version := range []int16{a.min, a.max} {
			running.Go(func() {
				t.Run(fmt.Sprint(a.name, "/", version), func(t *testing.T) { checkPermissions(t, realm.open(t), a, version) })
			})
		}
	}
	running.Wait()
}

func checkPermissions(t *testing.T, d *securedServer, a api, version int16) {
	admin, req := d.dial(), sampleRequest(d.testServer, a.key, version)
	admin.want("Produce", admin.produceCode(), errcode.None)
	ask[kmsg.Response](admin, offsetCommit(9, "g", "t", 0, 5))
	if !slices.Contains([]int16{17, 18, 36}, a.key) {
		d.stranger().refuses(req)
	}
	for i, p := range a.requires {
		if resp := askInSession(d.as(fmt.Sprint(a.name, i)), req); !isDenied(resp, sampleResources[p.kind].code) {
			t.Errorf("allowed without %s on the %s: %+v", p.op, p.kind, resp)
		}
	}
	if _, p := fetchedOffset(t, ask[*kmsg.OffsetFetchResponse](admin, offsetFetch(7, "g", "t"))); p.Offset != 5 || d.end("t", 0) != 1 {
		t.Errorf("a denied request changed the topic or the group")
	}
	resp := askInSession(d.as(a.name), req)
	for _, resource := range sampleResources {
		if isDenied(resp, resource.code) {
			t.Errorf("denied with the declared permissions: %+v", resp)
		}
	}
}

func TestDeniedTopicsAreHidden(t *testing.T) {
	t.Parallel()
	realm := newRealm(t)
	d := realm.open(t)
	secret := d.fake.topic("secret", 1).TopicID
	realm.grant("u", access.Read, access.Topic("t"), access.Topic("new"), access.Group("g"))
	c, admin := d.as("u"), d.dial()
	metadata := func(topics ...kmsg.MetadataRequestTopic) []kmsg.MetadataResponseTopic {
		req := &kmsg.MetadataRequest{Version: 12, Topics: topics, AllowAutoTopicCreation: true, IncludeTopicAuthorizedOperations: true}
		return ask[*kmsg.MetadataResponse](c, req).Topics
	}
	if all := metadata(); len(all) != 1 || all[0].AuthorizedOperations != 1<<access.Read|1<<access.Describe {
		t.Errorf("all topics: %+v", all)
	}
	for _, asked := range []kmsg.MetadataRequestTopic{{Topic: new("secret")}, {Topic: new("missing")}, {Topic: new("new")}, {TopicID: secret}} {
		if got := metadata(asked)[0]; got.ErrorCode != errcode.TopicAuth || text(got.Topic) != text(asked.Topic) || got.TopicID != asked.TopicID {
			t.Errorf("topic %q: %+v", text(asked.Topic), got)
		}
	}
	if got := ask[*kmsg.DescribeTopicPartitionsResponse](c, kmsg.NewPtrDescribeTopicPartitionsRequest()); len(got.Topics) != 1 {
		t.Errorf("DescribeTopicPartitions: %+v", got)
	}
	byID := at(oneRecord(), 13)
	byID.Topics[0].TopicID = secret
	ask[kmsg.Response](admin, offsetCommit(9, "g", "secret", 0, 5))
	for _, req := range []kmsg.Request{
		byID, &kmsg.OffsetFetchRequest{Version: 7, Group: "g"},
		&kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: secret}}},
	} {
		if bytes.Contains(ask[kmsg.Response](c, req).AppendTo(nil), []byte("secret")) {
			t.Errorf("the response to %T names the hidden topic", req)
		}
	}
	if got := ask[*kmsg.DescribeClusterResponse](c, &kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true}); got.ClusterAuthorizedOperations != 0 {
		t.Errorf("cluster operations %b, want none", got.ClusterAuthorizedOperations)
	}
	broker := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker}}}
	c.want("broker configs", ask[*kmsg.DescribeConfigsResponse](c, broker).Resources[0].ErrorCode, errcode.ClusterAuth)

	// A regex subscription follows the ACLs.
	join := sampleRequest(d.testServer, 68, 1).(*kmsg.ConsumerGroupHeartbeatRequest)
	join.SubscribedTopicNames, join.SubscribedTopicRegex = nil, new(".*")
	for want := 1; want <= 2; want++ {
		got := ask[*kmsg.ConsumerGroupHeartbeatResponse](c, join)
		if got.Assignment == nil || len(got.Assignment.Topics) != want {
			t.Fatalf("assigned %+v, want %d topics", got.Assignment, want)
		}
		join.MemberEpoch = got.MemberEpoch
		realm.grant("u", access.Describe, access.Topic("secret"))
	}
	realm.grant("viewer", access.Describe, access.Group("g"), access.Topic("t"))
	described := ask[*kmsg.ConsumerGroupDescribeResponse](d.as("viewer"), &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}}).Groups[0]
	if described.ErrorCode != errcode.TopicAuth || len(described.Members) > 0 {
		t.Errorf("a group with a hidden topic: %+v", described)
	}
	realm.grant("u", access.Create, access.Cluster())
	c.want("creation with Create on the cluster", metadata(kmsg.MetadataRequestTopic{Topic: new("new")})[0].ErrorCode, errcode.None)
}
