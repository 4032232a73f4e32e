//go:build long

package upgrade

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
)

func TestPausedReleasedBrokerServesNoAbortedRecord(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	old := start(t, firstRelease.binary, broker.Config{DataDir: dir})
	db := openDatabase(t, dir)
	old.push(t, "q", "before")
	current := start(t, currentBinary, broker.Config{DatabaseURL: db.url})
	request := kmsg.NewPtrInitProducerIDRequest()
	request.TransactionalID, request.TransactionTimeoutMillis = new("t"), 60_000
	refused, err := request.RequestWith(t.Context(), current.raw(t))
	check(t, err)
	equal(t, "InitProducerId beside the released broker", kerr.ErrorForCode(refused.ErrorCode), kerr.TransactionalIDAuthorizationFailed.Error())

	check(t, old.Signal(syscall.SIGSTOP))
	defer func() { _ = old.Signal(syscall.SIGCONT) }()
	// By the time the level rises, the new broker no longer directs clients to the paused one.
	poll.Until(t, "the level to rise", func() bool { return db.column(t, `SELECT feature_level_raise(1, 8000)::text`)[0] == "1" })
	producer := current.kafka(t, kgo.TransactionalID("t"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		check(t, producer.BeginTransaction())
		check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "q", Value: fmt.Appendf(nil, `"committed=%v"`, end)}).FirstErr())
		check(t, producer.EndTransaction(t.Context(), end))
	}
	check(t, old.Signal(syscall.SIGCONT))

	const fetch = `{"entries":[{"queue":"q","offset":1}]}`
	equal(t, "fetch from the new broker", pluck(at(current.call(t, "POST /api/v1/fetch", fetch), "entries", 0, "records"), "payload"), "[committed=true]")
	status, doc, err := old.request(t.Context(), "POST /api/v1/fetch", fetch)
	check(t, err)
	if strings.Contains(fmt.Sprint(doc), "committed=") || status == http.StatusOK && at(doc, "entries", 0, "error") == nil {
		t.Errorf("fetch from the released broker: status %d, %v, want an error", status, doc)
	}
}
