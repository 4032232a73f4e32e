//go:build long

package admin

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestPagesCountMessagesAndNotMarkersOrAbortedRecords(t *testing.T) {
	t.Parallel()
	log, ctx := enginetest.OpenStoredLog(t, storetest.Isolated(t)), t.Context()
	e := log.Broker
	enginetest.CreateTopic(t, e, "t", 2)
	p := queentype.TxnProducer{TransactionalID: "p", Producer: queentype.ProducerID{ID: -1, Epoch: -1}}
	var err error
	p.Producer, err = e.InitTxnProducer(ctx, p, 10*time.Minute)
	must(t, err)
	var want []string
	for _, step := range "pccapccppcca" + "op" { // plain, committed, aborted, open
		item := queentype.AppendItem{Partition: enginetest.At("t", 0), Batch: enginetest.KafkaBatch(t, 1)}
		if step != 'p' {
			item.Batch, item.TransactionalID, item.TxnV2 = transactionalBatch(p.Producer), "p", true
		}
		appended, err := e.Append(ctx, []queentype.AppendItem{item})[0].Result(ctx)
		must(t, err)
		if step == 'c' || step == 'a' {
			ended, err := e.EndTxn(ctx, queentype.TxnEnd{TxnProducer: p, Commit: step == 'c', V2: true})
			must(t, err)
			p.Producer = ended.Producer
		}
		if step == 'c' || step == 'p' {
			want = append(want, fmt.Sprint("0:", appended.BaseOffset))
		}
	}
	enginetest.AppendBatch(t, e, enginetest.At("t", 1), enginetest.KafkaBatch(t, 3))
	want = append(want[:len(want)-1], "1:0", "1:1", "1:2") // the open transaction hides the last message
	wantPages(t, e.Engine, "t", want)
	log.Age()
	log.Merge()
	wantPages(t, e.Engine, "t", want)
}

func TestPagesCountMessagesAndNotRemovedRecords(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CompactedTopic(t, e, "compacted")
	options := queentype.TopicOptions()
	options.DedupWindowSeconds, options.DedupSource = 3600, queentype.DedupSourceKey
	must(t, enginetest.ErrorOf(e.CreateQueue(t.Context(), queentype.NewQueue{Name: "deduplicated", Partitions: 1, Options: options})))
	for _, topic := range []string{"compacted", "deduplicated"} {
		for _, keys := range []string{"ab", "c", "de", "cf", "g", "dh", "i", "g", "jk"} {
			var pairs []enginetest.Pair
			for _, key := range keys {
				pairs = append(pairs, enginetest.KeyValue(string(key), "v"))
			}
			enginetest.AppendPairs(t, e, topic, pairs...)
		}
		enginetest.CompactNow(t, e)
		var want []string
		stored := enginetest.FetchAll(t, e, topic, "0")
		for _, m := range stored {
			want = append(want, fmt.Sprint("0:", m.Offset))
		}
		if len(stored) != 11 || stored[10].Offset == 10 {
			t.Fatalf("%s has no gaps: %v", topic, want)
		}
		wantPages(t, e.Engine, topic, want)
	}
}
