//go:build long

package httpapi

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"queenmq/queen/api"
	"queenmq/store/storetest"
)

// stored runs a statement that returns one text.
func (s *secured) stored(sql string) (text string) {
	s.t.Helper()
	s.must(storetest.Pool(s.t, s.db).QueryRow(s.t.Context(), sql).Scan(&text))
	return text
}

// deadLetters pushes n messages, and dead-letters them for a group, which may be followed by parameters of the pop.
func (s *secured) deadLetters(queue, group string, n int) {
	s.t.Helper()
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf(`{"queue":%q,"transactionId":"m%d","payload":1}`, queue, i)
	}
	s.send("", `POST push {"items":[`+strings.Join(items, ",")+`]}`, 201)
	s.rejectAll(queue, group)
}

// rejectAll dead-letters the messages that a group has yet to process.
func (s *secured) rejectAll(queue, group string) {
	s.t.Helper()
	var popped struct {
		Messages []struct{ TransactionID, PartitionID, LeaseID, ConsumerGroup string }
	}
	s.must(json.Unmarshal([]byte(s.send("", "POST pop/queue/"+queue+"?batch=10000&wait=true&consumerGroup="+group, 200)), &popped))
	var acks []string
	for _, m := range popped.Messages {
		acks = append(acks, fmt.Sprintf(`{"transactionId":%q,"partitionId":%q,"leaseId":%q,"consumerGroup":%q,"status":"dlq"}`,
			m.TransactionID, m.PartitionID, m.LeaseID, m.ConsumerGroup))
	}
	s.send("", `POST ack/batch {"acknowledgments":[`+strings.Join(acks, ",")+`]}`, 200)
}

// wantReplay compares the replayed, failed and remaining dead letters, and whether a next page exists. It returns that cursor.
func (s *secured) wantReplay(authorization, request, want string) string {
	s.t.Helper()
	var got struct {
		Replayed, Remaining int
		Next                string
		Results             []api.ReplayResult
	}
	s.must(json.Unmarshal([]byte(s.send(authorization, request, 200)), &got))
	if text := fmt.Sprint(got.Replayed, len(got.Results)-got.Replayed, got.Remaining, got.Next != ""); text != want {
		s.t.Errorf("%s: got %s, want %s", request, text, want)
	}
	return got.Next
}

func TestReplaySaysHowManyRemain(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.deadLetters("q", "g&ordered=false", 250)
	s.rejectAll("q", "hidden&ordered=false")
	s.wantReplay("", `POST dlq/replay {"queue":"q","consumerGroup":"g"}`, "100 0 150 true")
	s.wantReplay("", `POST dlq/replay {"queue":"q","limit":1}`, "1 0 399 true")
	s.wantReplay("", `POST dlq/replay {"queue":"q","limit":2,"ids":["1","201","202","203"]}`, "2 0 1 true")
	ann := s.bearer("read:topic:q", "write:topic:q", "read:group:g")
	s.wantReplay(ann, `POST dlq/replay {"queue":"q","limit":7}`, "7 0 140 true")
	s.wantReplay(ann, `POST dlq/replay {"queue":"q","limit":140}`, "140 0 0 false")
}

func TestReplayCursorVisitsEachLetterOnce(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.deadLetters("q", "deleted", 3)
	s.send("", "DELETE consumer-groups/deleted", 200) // so these cannot be replayed
	s.rejectAll("q", "g&ordered=false")
	const request = `POST dlq/replay {"queue":"q","limit":2,"cursor":%q}`
	next := s.wantReplay("", `POST dlq/replay {"queue":"q","limit":2}`, "2 2 4 true")
	s.rejectAll("q", "g")
	s.wantReplay("", fmt.Sprintf(request, next), "1 0 5 false")
	s.send("", fmt.Sprintf(request, "1-"), 400)
}
