//go:build long

package upgrade

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"queenmq/compat/testkit/poll"
)

// schema69State is the stored state of the features of 0.6.0, which added no feature level.
type schema69State struct {
	orderID any // the id of orderSchema
}

// Request bodies for the schema registry. The second schema refers to the first.
const (
	moneySchema = `{"schema": "{\"type\":\"fixed\",\"name\":\"Money\",\"size\":8}"}`
	orderSchema = `{"schema": "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"total\",\"type\":\"Money\"}]}",
		"references": [{"name":"Money","subject":"money","version":1}]}`
)

func storeSchema69State(t *testing.T, n node, db database) *schema69State {
	t.Helper()
	n.call(t, "POST /api/v1/configure", `{"queue":"invoices","preset":"jobs","options":{"retentionSeconds":1,"dedupWindowSeconds":86400}}`)
	n.call(t, "GET /api/v1/pop/queue/invoices?consumerGroup=g", "")
	n.push(t, "invoices", "late")

	client := n.kafka(t)
	_, err := kadm.NewClient(client).CreateTopic(t.Context(), 2, 1, map[string]*string{"cleanup.policy": new("compact")}, "visits")
	check(t, err, client.ProduceSync(t.Context(), record("visits", "ann", "1")).FirstErr()) // the keys of a compacted topic are sampled
	poll.Until(t, "a commit that leaves its cursors alone", func() bool {
		commitVisits(t, n, 0)
		return len(db.column(t, `SELECT 'row' FROM repeated_commits`)) > 0
	})

	n.call(t, "POST /registry/subjects/money/versions", moneySchema)
	return &schema69State{orderID: at(n.call(t, "POST /registry/subjects/order/versions", orderSchema), "id")}
}

// commitVisits commits an offset in the first partition of the topic visits, and 0 in the second.
func commitVisits(t *testing.T, n node, offset int64) {
	t.Helper()
	offsets := kadm.OffsetsList{{Topic: "visits", At: offset, LeaderEpoch: -1}, {Topic: "visits", Partition: 1, LeaderEpoch: -1}}
	check(t, kadm.NewClient(n.kafka(t)).CommitAllOffsets(t.Context(), "idle", offsets.Offsets()))
}

func (s *schema69State) resume(t *testing.T, n node) {
	t.Helper()
	equal(t, "outcome of the deleted job", at(n.call(t, "GET /api/v1/jobs/invoices/late?consumerGroup=g", ""), "outcome"), "expired")

	commitVisits(t, n, 1)
	offsets, err := kadm.NewClient(n.kafka(t)).FetchOffsets(t.Context(), "idle")
	check(t, err, offsets.Error())
	equal(t, "offsets after repeated commits", []int64{offsets["visits"][0].At, offsets["visits"][1].At}, "[1 0]")

	equal(t, "id of a schema that is registered again", at(n.call(t, "POST /registry/subjects/order/versions", orderSchema), "id"), fmt.Sprint(s.orderID))
	equal(t, "schemas that refer to another", n.call(t, "GET /registry/subjects/money/versions/1/referencedby", ""), fmt.Sprint([]any{s.orderID}))
	if id := at(n.call(t, "POST /registry/subjects/count/versions", `{"schema": "\"int\""}`), "id"); id == s.orderID || id.(float64) < 1e8 {
		t.Errorf("a new schema has the id %v, want a new one of nine or ten digits, other than %v", id, s.orderID)
	}
}
