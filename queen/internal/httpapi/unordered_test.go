package httpapi

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestPopSaysWhichDeliveryIsTheLast(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.send("", `POST configure {"queue":"q","options":{"maxDeliveries":2}}`, 200)
	s.send("", `POST push {"items":[{"queue":"q","payload":1,"transactionId":"a"}]}`, 201)
	for _, group := range []string{"true", "false"} {
		for _, want := range []bool{false, true} {
			var got struct {
				PartitionID, LeaseID string
				LastDelivery         bool
			}
			s.must(json.Unmarshal([]byte(s.send("", "POST pop/queue/q?consumerGroup="+group+"&ordered="+group, 200)), &got))
			if got.LastDelivery != want {
				t.Errorf("ordered=%s: lastDelivery is %v, want %v", group, got.LastDelivery, want)
			}
			s.send("", fmt.Sprintf(`POST ack {"transactionId":"a","partitionId":%q,"leaseId":%q,"consumerGroup":%q,"status":"retry"}`, got.PartitionID, got.LeaseID, group), 200)
		}
	}
}

func TestUnorderedGroupOverHTTP(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	for _, id := range []string{"a", "b", "c"} {
		s.send("", `POST push {"items":[{"queue":"q","payload":1,"transactionId":"`+id+`"}]}`, 201)
	}
	worker, stranger := s.bearer("read:topic:q", "read:group:g"), s.bearer("read:topic:q", "read:group:other")
	// expect also checks that the request needs the group's permission.
	expect := func(request string, status int, want string) string {
		t.Helper()
		s.send(stranger, request, 403)
		got := s.send(worker, request, status)
		if !strings.Contains(got, want) {
			t.Fatalf("%s: %s, want %s", request, got, want)
		}
		return got
	}
	const pop = "POST pop/queue/q?consumerGroup=g&batch=1"
	expect(pop+"&ordered=false", 200, `"transactionId":"a"`)
	var second struct{ PartitionID, LeaseID string }
	s.must(json.Unmarshal([]byte(expect(pop, 200, `"transactionId":"b"`)), &second))
	expect(pop+"&ordered=true", 409, "group_kind_conflict")
	s.send(worker, pop+"&ordered=sometimes", 400)

	expect("POST lease/"+second.LeaseID+"/extend", 200, `"renewed":1`)
	const ack = `POST ack {"transactionId":"b","partitionId":%q,"leaseId":%q,"consumerGroup":"g","status":"completed"}`
	s.send(worker, fmt.Sprintf(ack, second.PartitionID, ""), 400)
	expect(fmt.Sprintf(ack, second.PartitionID, second.LeaseID), 200, `"success":true`)
	expect("GET consumer-groups/g", 200, `"kind":"unordered","totalLag":2`)

	s.send("", `POST configure {"queue":"q","options":{"ackMode":"cumulative"}}`, 200)
	s.expect(worker, pop, 200, `"transactionId":"c"`, `"unordered":true`, `"cumulativeAck":true`)
}
