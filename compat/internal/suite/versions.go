package suite

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var versionCases = []Case{
	{"versions/newer-than-the-broker-gets-v0-and-35", newerThanBroker},
	{"versions/bad-client-software-name-is-42", badSoftwareName},
	{"versions/everything-advertised-works", everythingAdvertised},
	{"versions/produce-and-join-are-advertised-from-0", advertisedMinima},
	{"versions/unknown-request-closes-only-its-connection", unknownRequest},
}

// newerThanBroker checks the response to an ApiVersions version that the broker does not know. The
// broker must list its supported range in the v0 format, which every client can read, and keep the
// connection open.
func newerThanBroker(_ context.Context, t *T) {
	hello := func() *kmsg.ApiVersionsRequest {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "probe", "1.0"
		return req
	}
	top, _ := t.offers(kmsg.ApiVersions)
	w := t.Dial()
	if top.Max >= 4 {
		r := Ask[*kmsg.ApiVersionsResponse](w, hello(), 4)
		t.WantCode("ApiVersions v4", r.ErrorCode, 0)
	}

	w = t.Dial()
	req := hello()
	corr := w.Send(req, 99)
	v0 := kmsg.NewPtrApiVersionsResponse()
	body := w.Next(corr)
	t.Must(v0.ReadFrom(body), "decode the response to v99 as v0")
	if n := len(v0.AppendTo(nil)); n != len(body) {
		t.Fatalf("response to v99 has %d bytes, its v0 reading %d", len(body), n)
	}
	t.WantCode("ApiVersions v99", v0.ErrorCode, kerr.UnsupportedVersion.Code)
	own := slices.IndexFunc(v0.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.ApiVersions.Int16()
	})
	switch {
	case own < 0:
		t.Errorf("the response to v99 does not list ApiVersions itself")
	case v0.ApiKeys[own].MinVersion != top.Min || v0.ApiKeys[own].MaxVersion != top.Max:
		t.Errorf("the response to v99 lists ApiVersions as %d–%d, a proper one as %d–%d",
			v0.ApiKeys[own].MinVersion, v0.ApiKeys[own].MaxVersion, top.Min, top.Max)
	}
	for _, v := range []int16{3, 0} {
		r := Ask[*kmsg.ApiVersionsResponse](w, hello(), v)
		t.WantCode(fmt.Sprintf("ApiVersions v%d on the same socket", v), r.ErrorCode, 0)
	}
}

func badSoftwareName(_ context.Context, t *T) {
	v := t.Max(kmsg.ApiVersions, Newest)
	for _, name := range []string{"", "-probe", "probe-", "pro be", "próbe", strings.Repeat("x", 20) + "\x00"} {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = name, "1.0"
		r := Ask[*kmsg.ApiVersionsResponse](t.Dial(), req, v)
		t.WantCode(fmt.Sprintf("software name %q", name), r.ErrorCode, kerr.InvalidRequest.Code)
	}
}

// advertisedMinima checks that Produce and JoinGroup are advertised from version 0. Older
// librdkafka disables compression without Produce v0, although it never sends v0-v2. Other clients
// fail without JoinGroup v0.
func advertisedMinima(_ context.Context, t *T) {
	for _, key := range []kmsg.Key{kmsg.Produce, kmsg.JoinGroup} {
		if r, ok := t.offers(key); !ok || r.Min != 0 {
			t.Errorf("%s is advertised from %d (%t), want 0", key.Name(), r.Min, ok)
		}
	}
}

// everythingAdvertised sends a minimal request for every advertised API and version. Each response
// must decode without trailing bytes, and no error code in it may be UNSUPPORTED_VERSION or
// UNKNOWN_SERVER_ERROR.
func everythingAdvertised(ctx context.Context, t *T) {
	tp := t.Topic(1)
	t.offers(kmsg.ApiVersions)
	calls := 0
	for _, key := range slices.Sorted(maps.Keys(t.offered)) {
		offered := t.offered[key]
		sample := kmsg.RequestForKey(key)
		if sample == nil {
			t.Notef("key %d is unknown to kmsg", key)
			continue
		}
		from := offered.Min
		if key == kmsg.Produce.Int16() {
			from = max(from, 3) // v0-v2 are advertised for old librdkafka, but rejected
		}
		for v := from; v <= min(offered.Max, sample.MaxVersion()); v++ {
			if ctx.Err() != nil {
				return
			}
			t.tryVersion(key, v, tp)
			calls++
		}
	}
	t.Notef("%d requests over %d keys", calls, len(t.offered))
}

// tryVersion uses a new connection, so that a failure does not affect later requests.
func (t *T) tryVersion(key, version int16, tp Topic) {
	what := fmt.Sprintf("%s v%d", kmsg.NameForKey(key), version)
	conn, err := t.connect(t.brokers...)
	t.Must(err, "dial")
	defer conn.Close()
	t.Must(conn.SetDeadline(time.Now().Add(20*time.Second)), "deadline")
	w := t.speak(conn)
	req := t.minimal(key, version, tp)
	corr := w.Send(req, version)
	r, err := w.Read()
	if err != nil || r.Corr != corr {
		t.Errorf("%s: no response: corr %d, %v", what, r.Corr, err)
		return
	}
	resp, err := Decode(r.Body, req)
	if err != nil {
		t.Errorf("%s: %v", what, err)
		return
	}
	for _, code := range errorCodes(reflect.ValueOf(resp)) {
		if key == topologyUpdate && code == kerr.UnsupportedVersion.Code {
			continue // Apache Kafka returns this if it has no topology plugin
		}
		if code == kerr.UnsupportedVersion.Code || code == kerr.UnknownServerError.Code {
			t.Errorf("%s: returned %s", what, CodeName(code))
		}
	}
}

// topologyUpdate is StreamsGroupTopologyDescriptionUpdate.
const topologyUpdate = 93

// errorCodes finds every field named ErrorCode in a response.
func errorCodes(v reflect.Value) []int16 {
	var codes []int16
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			codes = errorCodes(v.Elem())
		}
	case reflect.Slice:
		for i := range v.Len() {
			codes = append(codes, errorCodes(v.Index(i))...)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Name == "ErrorCode" && v.Field(i).Kind() == reflect.Int16 {
				codes = append(codes, int16(v.Field(i).Int()))
			} else if v.Type().Field(i).IsExported() {
				codes = append(codes, errorCodes(v.Field(i))...)
			}
		}
	}
	return codes
}

// minimal returns a small valid request. APIs not listed here use kmsg's defaults, whose empty
// lists are always valid.
func (t *T) minimal(key, version int16, tp Topic) kmsg.Request {
	group := t.name("compat-versions")
	switch req := kmsg.RequestForKey(key).(type) {
	case *kmsg.ProduceRequest:
		return ProduceRequest(tp, -1, Part{0, Values("v").Encode()})
	case *kmsg.FetchRequest:
		return FetchRequest(tp, FetchSpec{MaxBytes: 1 << 20}, 0)
	case *kmsg.ListOffsetsRequest:
		return ListOffsetsRequest(tp.Name, -1, 0)
	case *kmsg.MetadataRequest:
		rt := kmsg.NewMetadataRequestTopic()
		rt.Topic = kmsg.StringPtr(tp.Name)
		req.Topics = append(req.Topics, rt)
		return req
	case *kmsg.OffsetCommitRequest:
		return OffsetCommitRequest(group, tp, Commit{})
	case *kmsg.OffsetFetchRequest:
		return OffsetFetchRequest(group, version, tp)
	case *kmsg.FindCoordinatorRequest:
		req.CoordinatorKey = group
		req.CoordinatorKeys = []string{group}
		return req
	case *kmsg.JoinGroupRequest:
		return JoinRequest(group, "", 6*time.Second)
	case *kmsg.SyncGroupRequest:
		req.Group, req.MemberID = group, "nobody"
		return req
	case *kmsg.HeartbeatRequest:
		req.Group, req.MemberID = group, "nobody"
		return req
	case *kmsg.LeaveGroupRequest:
		req.Group, req.MemberID = group, "nobody"
		m := kmsg.NewLeaveGroupRequestMember()
		m.MemberID = "nobody"
		req.Members = append(req.Members, m)
		return req
	case *kmsg.ApiVersionsRequest:
		req.ClientSoftwareName, req.ClientSoftwareVersion = "probe", "1.0"
		return req
	case *kmsg.CreateTopicsRequest:
		return CreateTopicsRequest(true, NewTopic(t.name("compat-never"), 1))
	case *kmsg.DeleteTopicsRequest:
		return DeleteTopicsRequest(t.name("compat-missing"))
	case *kmsg.OffsetForLeaderEpochRequest:
		return LeaderEpochRequest(tp.Name, 0, 0)
	case *kmsg.InitProducerIDRequest:
		req.ProducerID, req.ProducerEpoch = -1, -1
		return req
	case *kmsg.SASLHandshakeRequest:
		req.Mechanism = "PLAIN"
		return req
	case *kmsg.DescribeConfigsRequest:
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, tp.Name
		req.Resources = append(req.Resources, r)
		return req
	case *kmsg.DescribeACLsRequest:
		req.ResourceType = kmsg.ACLResourceTypeAny
		req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		req.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
		return req
	case *kmsg.DescribeGroupsRequest:
		req.Groups = []string{group}
		return req
	case *kmsg.DescribeTopicPartitionsRequest:
		rt := kmsg.NewDescribeTopicPartitionsRequestTopic()
		rt.Topic = tp.Name
		req.Topics = append(req.Topics, rt)
		return req
	case *kmsg.AddPartitionsToTxnRequest:
		// From version 4 the request is a list of transactions. An empty list gets no response.
		req.TransactionalID = group
		tx := kmsg.NewAddPartitionsToTxnRequestTransaction()
		tx.TransactionalID = group
		req.Transactions = append(req.Transactions, tx)
		return req
	case *kmsg.AddOffsetsToTxnRequest:
		req.TransactionalID, req.Group = group, group
		return req
	case *kmsg.EndTxnRequest:
		req.TransactionalID = group
		return req
	case *kmsg.TxnOffsetCommitRequest:
		req.TransactionalID, req.Group = group, group
		return req
	default:
		return req
	}
}

// unknownRequest checks that an unknown API key or version closes the connection, because no
// response can be encoded for it. Other connections must keep working.
func unknownRequest(_ context.Context, t *T) {
	other := t.Dial()
	for _, head := range [][]byte{
		{0x7f, 0xff, 0, 0}, // key 32767
		{0xff, 0xff, 0, 0}, // key -1
		{0, 3, 0x7f, 0xff}, // Metadata v32767
		{0, 4, 0, 0},       // LeaderAndIsr, an inter-broker API
	} {
		w := t.Dial()
		frame := append([]byte{0, 0, 0, 14}, head...)
		frame = append(frame, 0, 0, 0, 1, 0xff, 0xff, 0, 0, 0, 0)
		w.write(frame)
		if !w.ended(20 * time.Second) {
			t.Errorf("after key/version % x the connection is still open", head)
		}
	}
	Ask[*kmsg.MetadataResponse](other, kmsg.NewPtrMetadataRequest(), t.Max(kmsg.Metadata, Newest))
}
