//go:build long

package write_test

import (
	"errors"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestDedupSourceAppliesToEveryWriteWithoutAnID(t *testing.T) {
	t.Parallel()
	a, b := openUnpolled(t)
	setSource := func(queue, source string) {
		a.Must(enginetest.ErrorOf(a.Configure(t.Context(), queue, queentype.OptionsPatch{Merge: true, DedupSource: &source})))
	}
	for _, name := range []string{"push", "transaction", "outbox"} {
		keyed := func(key, id string) queentype.Message {
			m := enginetest.Msg(name, "", id, "1")
			m.Key = []byte(key)
			return m
		}
		writePaths[name](b, []queentype.Message{keyed("before", "")}) // b caches the queue without a source
		setSource(name, "key")
		enginetest.AppendPairs(t, a.Broker, name, enginetest.KeyValue("kafka", "1"))
		for range 2 {
			writePaths[name](b, []queentype.Message{keyed("k", ""), keyed("k", ""), keyed("kafka", ""), keyed("k", "explicit")})
		}
		enginetest.AppendPairs(t, a.Broker, name, enginetest.KeyValue("k", "1"))
		a.wantStored(name, 4)
	}

	a.topic("header")
	setSource("header", "header:id")
	push := func(ttl string) queentype.Pushed {
		headers := []queentype.Header{{Key: "id", Value: []byte("x")}, {Key: "queen-dedup-ttl-ms", Value: []byte(ttl)}}
		return a.Push(t.Context(), []queentype.Message{{Queue: "header", Headers: headers}})[0]
	}
	a.Want(string(push("600000").TransactionID), "x")
	a.Want(push("600000").Status, queentype.Duplicate)
	storetest.NewClock(t, a.DB).Advance(11 * time.Minute)
	a.Want(push("600000").Status, queentype.Queued)
	a.Want(errors.Is(push("soon").Err, queentype.ErrInvalidRecord), true)
}

func TestFirstPushWithAnIDGivesATopicTheDefaultWindow(t *testing.T) {
	t.Parallel()
	a, b := openUnpolled(t)
	create := func(name string, auto bool) {
		a.Must(enginetest.ErrorOf(a.CreateQueue(t.Context(), queentype.NewQueue{Name: name, Partitions: 2, Options: queentype.TopicOptions(), AutoCreated: auto})))
		enginetest.LookUpQueue(t, b.Broker, name)
	}
	for name, write := range writePaths {
		create(name, true)
		write(a, numbered(name, 2))
		write(b, numbered(name, 2))
		a.wantStored(name, 2)
	}
	a.Want(enginetest.PushOne(t, a.Broker, "push", "new").Unchecked, false)

	create("explicit", false)
	create("produced", true)
	enginetest.AppendPairs(t, a.Broker, "produced", enginetest.KeyValue("k", "v"))
	create("anonymous", true)
	a.Want(enginetest.PushOne(t, a.Broker, "anonymous", "").Unchecked, false)
	create("configured", true)
	a.Must(enginetest.ErrorOf(a.Configure(t.Context(), "configured", queentype.OptionsPatch{Merge: true, DedupWindowSeconds: new(int)})))
	for _, name := range []string{"explicit", "produced", "anonymous", "configured"} {
		first, second := enginetest.PushOne(t, b.Broker, name, "id"), enginetest.PushOne(t, b.Broker, name, "id")
		off := name == "configured"
		a.Want([]any{name, first.Status, first.Unchecked, second.Status == queentype.Queued}, []any{name, queentype.Queued, off, off})
	}
}
