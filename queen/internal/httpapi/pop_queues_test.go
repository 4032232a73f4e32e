package httpapi

import (
	"strings"
	"testing"
)

func TestPopOfSeveralQueues(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.expect("", `POST push {"items":[{"queue":"b","payload":1},{"queue":"b","payload":2},{"queue":"c","payload":3}]}`, 201)
	const pop = `POST pop?batch=1&order=none {"queues":["a",{"queue":"b","batch":null},{"queue":"c","consumerGroup":"g","order":"partition","leaseSeconds":"1m"}]}`
	s.expect("", pop, 200, `"queue":"b"`, `"data":1`, `"unordered":true`, `"missing":["a"]`)
	s.expect("", pop, 200, `"queue":"b"`, `"data":2`)
	if got := s.expect("", pop, 200, `"queue":"c"`, `"consumerGroup":"g"`); strings.Contains(got, "unordered") {
		t.Errorf("the entry's order is ignored: %s", got)
	}
	s.expect("", pop, 200, `{"success":true,"messages":[],"missing":["a"]}`)
	s.expect("", `POST pop?wait=true&timeout=10 {"queues":["b"]}`, 200, `{"success":true,"messages":[]}`)
	s.expect("", `POST pop/queue/a {"acknowledgments":[]}`, 200, `"missing":["a"]`)

	for request, want := range map[string]string{
		`pop {"queues":[]}`:                  "queues: is empty",
		`pop {"queues":"a,b"}`:               "queues: ",
		`pop {"queues":["a",7]}`:             "queues[1]: ",
		`pop {"queues":[""]}`:                "queues[0]: must name a queue",
		`pop {"queues":[{"batch":1}]}`:       "queues[0]: must name a queue",
		`pop {"queues":["a","b\u0000"]}`:     "queues[1]",
		`pop {"queues":["a",{"queue":"a"}]}`: `lists queue \"a\" twice`,

		`pop {"queues":["a"],"queues":["b"]}`:                          "is given twice",
		`pop {"queues":[{"queue":"a","queue":"b"}]}`:                   "is given twice",
		`pop {"queues":[{"queue":"a","partition":"p"}]}`:               "queues[0].partition",
		`pop {"queues":[{"queue":"a","batch":0}]}`:                     "queues[0].batch",
		`pop?autoAck=true {"queues":[{"queue":"a","leaseSeconds":5}]}`: "cannot be combined with autoAck",
		`pop?namespace=n {"queues":["a"]}`:                             "cannot be combined with namespace",
		`pop/queue/b {"queues":["a"]}`:                                 "send it to /api/v1/pop",
		`ack/batch {"queues":["a"],"acknowledgments":[]}`:              "unknown_field",
	} {
		s.expect("", "POST "+request, 400, want)
	}
	s.expect("", `POST pop {"queues":[`+strings.Repeat(`"a",`, 1000)+`"a"]}`, 413, "more than 1000 queues")
}
