package suite

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var transactionCases = slices.Concat(
	bothTxnProtocols("commit-and-abort-span-partitions", txnCommitAndAbort),
	bothTxnProtocols("open-transaction-holds-back-readers", txnHoldsBackReaders),
	bothTxnProtocols("commit-wakes-a-waiting-fetch", txnWakesFetch),
	bothTxnProtocols("resent-batch-is-stored-once", txnResend),
	bothTxnProtocols("takeover-aborts-and-fences", txnTakeover),
	bothTxnProtocols("timeout-aborts-and-fences", txnTimeout),
	bothTxnProtocols("commit-from-another-connection", txnResumed),
	bothTxnProtocols("offsets-follow-the-outcome", txnOffsets),
	bothTxnProtocols("offsets-need-a-current-member", txnOffsetMembers),
	[]Case{
		{"txn/init-bumps-the-epoch-once", txnInit},
		{"txn/v1-end-in-every-state", txnEndV1},
		{"txn/v2-end-in-every-state", txnEndV2},
		{"txn/v1-writes-need-an-add", txnNotAdded},
		{"txn/v2-late-writes-are-fenced", txnLateWrites},
		{"txn/wrong-producer-is-refused", txnWrongProducer},
		{"txn/describe-and-list", txnDescribe},
		{"txn/the-coordinator-lists-its-ids", txnListedAtCoordinator},
		{"txn/administrator-aborts", txnAdminAbort},
	})

func bothTxnProtocols(name string, run func(t *T, p *TxnProducer)) []Case {
	return []Case{
		{"txn/v1-" + name, func(_ context.Context, t *T) { run(t, t.TxnProducer(TxnV1)) }},
		{"txn/v2-" + name, func(_ context.Context, t *T) { run(t, t.TxnProducer(TxnV2)) }},
	}
}

func txnCommitAndAbort(t *T, p *TxnProducer) {
	tp := t.Topic(2)
	for i, end := range []func(){p.Commit, p.Abort, p.Commit, p.Abort} {
		p.Write(tp, 0, fmt.Sprint("a", i))
		p.Write(tp, 1, fmt.Sprint("b", i))
		end()
	}
	t.wantCommitted(tp, 1, 0, 8, "b0 b2")
	// From offset 4, listing the earlier abort would hide a committed record.
	for from, want := range []string{"a0 a2", "a2", "a2", "a2", "a2", "", "", ""} {
		t.wantCommitted(tp, 0, int64(from), 8, want)
	}
}

func txnHoldsBackReaders(t *T, p *TxnProducer) {
	tp, other := t.Topic(1), t.TxnProducer(p.TxnProtocol)
	w := t.DialTo(t.leader(tp.Name, 0))
	t.MustSucceed("Produce", w.Produce(tp, p.produce, -1, Part{0, Values("before").Encode()})[0].ErrorCode)
	p.Write(tp, 0, "first")
	t.MustSucceed("Produce", w.Produce(tp, p.produce, -1, Part{0, Values("plain").At(today + 10).Encode()})[0].ErrorCode)
	other.Write(tp, 0, "second")
	t.wantCommitted(tp, 0, 0, 1, "before")
	t.wantCommitted(tp, 0, 2, 1, "")

	dirty := w.Fetch(tp, t.Max(kmsg.Fetch, Newest), FetchSpec{Offset: 3, MaxBytes: 1 << 20}, 0)
	if got, _ := t.committedValues(dirty); !slices.Equal(got, []string{"second"}) || dirty.LastStableOffset != 1 || dirty.HighWatermark != 4 {
		t.Errorf("read_uncommitted: %q, last stable offset %d, high watermark %d; want second, 1 and 4", got, dirty.LastStableOffset, dirty.HighWatermark)
	}
	for _, c := range []struct {
		isolation       int8
		timestamp, want int64
	}{{0, -1, 4}, {1, -1, 1}, {0, today + 10, 2}, {1, today + 10, -1}} {
		req := ListOffsetsRequest(tp.Name, c.timestamp, 0)
		req.IsolationLevel = c.isolation
		got := Ask[*kmsg.ListOffsetsResponse](w, req, t.Max(kmsg.ListOffsets, Newest)).Topics[0].Partitions[0]
		if got.ErrorCode != 0 || got.Offset != c.want {
			t.Errorf("ListOffsets %+v: offset %d, %s", c, got.Offset, CodeName(got.ErrorCode))
		}
	}
	p.Abort()
	t.wantCommitted(tp, 0, 0, 3, "before plain")
	other.Commit()
	t.wantCommitted(tp, 0, 0, 6, "before plain second")
}

func txnWakesFetch(t *T, p *TxnProducer) {
	tp := t.Topic(1)
	p.Write(tp, 0, "a")
	w := t.DialTo(t.leader(tp.Name, 0))
	req := committedFetchRequest(tp, FetchSpec{MaxWait: time.Hour, MinBytes: 1}, 0)
	corr := w.Send(req, t.Max(kmsg.Fetch, Newest))
	p.Write(tp, 0, "b") // must not end the wait
	p.Commit()
	got := Answer[*kmsg.FetchResponse](w, req, corr).Topics[0].Partitions[0]
	if visible, _ := t.committedValues(got); len(visible) == 0 || got.LastStableOffset != 3 {
		t.Errorf("the fetch returned %q with last stable offset %d, want records and 3", visible, got.LastStableOffset)
	}
}

func txnResend(t *T, p *TxnProducer) {
	tp := t.Topic(1)
	first := p.Batch(tp, 0, "a")
	p.Write(tp, 0, "a")
	t.WantCode("the same batch again", p.sendBatch(tp, 0, first), 0)
	t.WantCode("a sequence gap", p.sendBatch(tp, 0, first.From(p.ID, p.Epoch, 5)), kerr.OutOfOrderSequenceNumber.Code)
	p.Commit()
	t.wantCommitted(tp, 0, 0, 2, "a")
}

func txnTakeover(t *T, p *TxnProducer) {
	tp, group := t.Topic(1), t.Group()
	p.Write(tp, 0, "zombie")
	zombie := *p
	p.Restart()
	if p.ID != zombie.ID || p.Epoch <= zombie.Epoch {
		t.Errorf("producer %d epoch %d took over from producer %d epoch %d", p.ID, p.Epoch, zombie.ID, zombie.Epoch)
	}
	t.wantCommitted(tp, 0, 0, 2, "")
	fenced := kerr.ProducerFenced.Code
	t.WantCode("InitProducerId", zombie.Init(), fenced)
	p.Write(tp, 0, "successor")
	t.WantCode("Produce", zombie.send(tp, 0, "late"), kerr.InvalidProducerEpoch.Code)
	t.WantCode("TxnOffsetCommit", zombie.sendOffset(zombie.OffsetRequest(group, tp, Commit{})), kerr.InvalidProducerEpoch.Code)
	t.WantCode("AddPartitionsToTxn", zombie.add(tp, 0)[0], fenced)
	t.WantCode("AddOffsetsToTxn", zombie.AddGroup(group), fenced)
	t.WantCode("commit", zombie.end(true), fenced)
	t.WantCode("abort", zombie.end(false), fenced)
	zombie.endTxn = 1
	t.WantCode("EndTxn v1", zombie.end(true), kerr.InvalidProducerEpoch.Code)
	p.Commit()
	t.wantCommitted(tp, 0, 0, 4, "successor")
}

func txnTimeout(t *T, p *TxnProducer) {
	tp := t.Topic(1)
	// On a slow machine the timeout can expire before the record is stored.
	for p.Timeout = 500 * time.Millisecond; ; p.Timeout *= 2 {
		p.Restart()
		if (p.implicit || p.add(tp, 0)[0] == 0) && p.send(tp, 0, "abandoned") == 0 {
			break
		}
	}
	p.AwaitState("CompleteAbort")
	t.WantCode("commit", p.end(true), kerr.ProducerFenced.Code, kerr.InvalidTxnState.Code)
	t.WantCode("Produce", p.send(tp, 0, "late"), kerr.InvalidProducerEpoch.Code)
	p.Timeout = 5 * time.Minute
	p.Restart()
	p.Write(tp, 0, "next")
	end := t.endOffset(tp.Name, 0)
	p.Commit()
	t.wantCommitted(tp, 0, 0, end+1, "next")
}

// txnResumed does what Flink does after a restore: it commits a saved producer id and epoch
// without InitProducerId, more than once.
func txnResumed(t *T, p *TxnProducer) {
	tp := t.Topic(1)
	p.Write(tp, 0, "checkpointed")
	p.coordinator.Close()
	for range 2 {
		restored := *p
		restored.coordinator = t.DialTo(p.coordinator.Conn.RemoteAddr().String())
		restored.Commit()
	}
	t.wantCommitted(tp, 0, 0, 2, "checkpointed")
}

func txnOffsets(t *T, p *TxnProducer) {
	tp, group := t.Topic(1), t.Group()
	w := t.DialTo(t.Coordinator(group))
	version := t.Max(kmsg.OffsetFetch, 7)
	stableCode := func() int16 {
		req := OffsetFetchRequest(group, version, tp)
		req.RequireStable = true
		return Ask[*kmsg.OffsetFetchResponse](w, req, version).Topics[0].Partitions[0].ErrorCode
	}
	want := func(when string, offset int64) {
		if got := w.committed(group, tp, version); got.code != 0 || got.offset != offset {
			t.Errorf("%s: offset %d, %s; want %d", when, got.offset, CodeName(got.code), offset)
		}
	}
	for _, c := range []struct {
		end                   func()
		offset, before, after int64
	}{{p.Commit, 5, -1, 5}, {p.Abort, 9, 5, 5}, {p.Restart, 11, 5, 5}, {p.Commit, 2, 5, 2}} {
		p.writeOffset(group, tp, Commit{Offset: c.offset, Metadata: kmsg.StringPtr("note")})
		t.WantCode("require_stable with a pending offset", stableCode(), kerr.UnstableOffsetCommit.Code)
		want("while pending", c.before)
		c.end()
		t.Until("the offset is stable", func() bool { return stableCode() == 0 })
		want("after the transaction", c.after)
	}
	if got := w.committed(group, tp, version); got.metadata == nil || *got.metadata != "note" {
		t.Errorf("the metadata was not committed with the offset")
	}
	p.writeOffset(group, tp, Commit{Offset: 20})
	t.MustSucceed("OffsetCommit", w.Commit(group, tp, t.Max(kmsg.OffsetCommit, 8), Commit{Offset: 15}))
	p.Commit()
	want("after a later plain commit", 15)
}

func txnOffsetMembers(t *T, p *TxnProducer) {
	tp, group := t.Topic(1), t.Group()
	w := t.DialTo(t.Coordinator(group))
	join := JoinRequest(group, "", 5*time.Minute)
	join.InstanceID = kmsg.StringPtr("instance")
	var member *kmsg.JoinGroupResponse
	t.MustSucceed("JoinGroup", t.retry(func() int16 {
		member = t.joinWith(w, join, t.Max(kmsg.JoinGroup, Newest))
		return member.ErrorCode
	}))
	t.MustSucceed("SyncGroup", t.sync(w, group, member).ErrorCode)
	p.writeOffset(group, tp, Commit{Offset: 1}) // older clients name no member
	p.writeOffset(group, tp, Commit{Offset: 2, Member: member.MemberID, Generation: member.Generation})

	req := p.OffsetRequest(group, tp, Commit{Offset: 3, Member: member.MemberID, Generation: member.Generation + 1})
	t.WantCode("wrong generation", p.sendOffset(req), kerr.IllegalGeneration.Code)
	req.MemberID, req.Generation = "nobody", member.Generation
	t.WantCode("unknown member", p.sendOffset(req), kerr.UnknownMemberID.Code)
	req.InstanceID = join.InstanceID
	t.WantCode("replaced instance", p.sendOffset(req), kerr.FencedInstanceID.Code)
	p.Commit()
	if got := w.committed(group, tp, t.Max(kmsg.OffsetFetch, 7)); got.offset != 2 {
		t.Errorf("committed offset %d, want 2", got.offset)
	}
}

func txnInit(_ context.Context, t *T) {
	p := t.TxnProducer(TxnV1)
	first, retried := *p, *p
	t.WantCode("with the current epoch", p.Init(), 0)
	t.WantCode("the same request again", retried.Init(), 0)
	if first.Epoch != 0 || p.Epoch != 1 || retried.Epoch != 1 || p.ID != first.ID {
		t.Errorf("epochs %d, %d and %d, want 0, 1 and 1 of one producer id", first.Epoch, p.Epoch, retried.Epoch)
	}
	p.Restart()
	t.WantCode("with an old epoch", first.Init(), kerr.ProducerFenced.Code)
	t.WantCode("with the epoch before a takeover", retried.Init(), kerr.ProducerFenced.Code)
	for _, p.Timeout = range []time.Duration{0, -time.Second, 24 * 24 * time.Hour} {
		t.WantCode(fmt.Sprint("timeout ", p.Timeout), p.Init(), kerr.InvalidTransactionTimeout.Code)
	}
	first.Name = ""
	t.WantCode("empty transactional id", first.Init(), kerr.InvalidRequest.Code)
}

func txnEndV1(_ context.Context, t *T) {
	p, tp, invalid := t.TxnProducer(TxnV1), t.Topic(1), kerr.InvalidTxnState.Code
	t.WantCode("commit in Empty", p.end(true), invalid)
	t.WantCode("abort in Empty", p.end(false), invalid)
	p.Write(tp, 0, "a")
	p.Commit()
	t.WantCode("commit in CompleteCommit", p.end(true), 0)
	t.WantCode("abort in CompleteCommit", p.end(false), invalid)
	p.Write(tp, 0, "b")
	p.Abort()
	t.WantCode("commit in CompleteAbort", p.end(true), invalid)
	t.WantCode("abort in CompleteAbort", p.end(false), 0)
	t.wantCommitted(tp, 0, 0, 4, "a")
}

func txnEndV2(_ context.Context, t *T) {
	p, tp, invalid := t.TxnProducer(TxnV2), t.Topic(1), kerr.InvalidTxnState.Code
	// end checks that EndTxn bumps the epoch once, even if it is retried.
	end := func(state string, commit bool) {
		previous, retried := *p, *p
		t.MustSucceed("EndTxn in "+state, p.end(commit))
		t.WantCode("retry in "+state, retried.end(commit), 0)
		if p.Epoch != previous.Epoch+1 || retried.Epoch != p.Epoch {
			t.Errorf("in %s: epoch %d became %d, and %d on retry", state, previous.Epoch, p.Epoch, retried.Epoch)
		}
		t.WantCode("retry with the opposite outcome", previous.end(!commit), invalid, kerr.ProducerFenced.Code)
		t.WantCode("commit without a transaction", p.end(true), invalid)
	}
	t.WantCode("commit in Empty", p.end(true), invalid)
	end("Empty", false)
	end("CompleteAbort", false)
	p.Write(tp, 0, "a")
	end("Ongoing", true)
	end("CompleteCommit", false)
	p.Write(tp, 0, "b")
	end("Ongoing", false)
	t.wantCommitted(tp, 0, 0, 4, "a")
}

func txnNotAdded(_ context.Context, t *T) {
	p, tp, invalid := t.TxnProducer(TxnV1), t.Topic(2), kerr.InvalidTxnState.Code
	if t.featureLevel("transaction.version") >= 2 {
		t.WantCode("Produce v11", p.send(tp, 0, "early"), kerr.TransactionAbortable.Code)
		t.WantCode("TxnOffsetCommit v4", p.sendOffset(p.OffsetRequest(t.Group(), tp, Commit{})), kerr.TransactionAbortable.Code)
	}
	p.produce, p.offsetCommit = 9, 3
	codes := p.add(tp, 0, 7)
	t.WantCode("unknown partition", codes[7], kerr.UnknownTopicOrPartition.Code)
	t.WantCode("the partition beside it", codes[0], kerr.OperationNotAttempted.Code)
	t.WantCode("Produce before the transaction", p.send(tp, 0, "early"), invalid)
	p.Write(tp, 0, "a")
	t.WantCode("Produce to another partition", p.send(tp, 1, "elsewhere"), invalid)
	t.WantCode("TxnOffsetCommit", p.sendOffset(p.OffsetRequest(t.Group(), tp, Commit{})), invalid)
	plain := Part{0, Values("plain").From(p.ID, p.Epoch, 1).Encode()}
	t.WantCode("a plain batch inside the transaction", t.DialTo(t.leader(tp.Name, 0)).Produce(tp, p.produce, -1, plain)[0].ErrorCode, invalid)
	p.Commit()
	t.WantCode("Produce after the transaction", p.send(tp, 0, "late"), invalid)
	t.wantCommitted(tp, 0, 0, 2, "a")
	t.WantStored(tp, 1, 0)
}

func txnLateWrites(_ context.Context, t *T) {
	p, tp := t.TxnProducer(TxnV2), t.Topic(2)
	p.Write(tp, 0, "a")
	late := *p
	p.Commit()
	p.Write(tp, 0, "b")
	t.WantCode("Produce", late.send(tp, 0, "late"), kerr.InvalidProducerEpoch.Code)
	t.WantCode("Produce to a new partition", late.send(tp, 1, "late"), kerr.InvalidProducerEpoch.Code)
	t.WantCode("EndTxn", late.end(true), kerr.ProducerFenced.Code)
	t.WantCode("a first sequence of 3", p.sendBatch(tp, 1, p.Batch(tp, 1, "gap").From(p.ID, p.Epoch, 3)), kerr.OutOfOrderSequenceNumber.Code)
	p.Abort()
	t.wantCommitted(tp, 0, 0, 4, "a")
}

func txnWrongProducer(_ context.Context, t *T) {
	p, tp, group := t.TxnProducer(TxnV1), t.Topic(1), t.Group()
	p.ID += 1 << 40
	mapping := kerr.InvalidProducerIDMapping.Code
	t.WantCode("AddPartitionsToTxn", p.add(tp, 0)[0], mapping)
	t.WantCode("AddOffsetsToTxn", p.AddGroup(group), mapping)
	t.WantCode("Produce", p.send(tp, 0, "a"), mapping)
	t.WantCode("TxnOffsetCommit", p.sendOffset(p.OffsetRequest(group, tp, Commit{})), mapping)
	t.WantCode("EndTxn", p.end(true), mapping)
	t.WantStored(tp, 0, 0)
}

func txnDescribe(ctx context.Context, t *T) {
	p, tp := t.TxnProducer(TxnV1), t.Topic(2)
	if d := p.describe(); d.State != "Empty" || d.StartTimestamp != -1 {
		t.Errorf("before the first transaction: %+v", d)
	}
	p.Write(tp, 1, "a")
	p.Commit()
	p.Write(tp, 1, "b")
	topics := []kmsg.DescribeTransactionsResponseTransactionStateTopic{{Topic: tp.Name, Partitions: []int32{1}}}
	if d := p.describe(); d.State != "Ongoing" || d.ProducerID != p.ID || d.ProducerEpoch != p.Epoch ||
		int64(d.TimeoutMillis) != p.Timeout.Milliseconds() || d.StartTimestamp <= 0 || !reflect.DeepEqual(d.Topics, topics) {
		t.Errorf("during a transaction: %+v", d)
	}
	for state, want := range map[string]int{"Ongoing": 1, "Empty": 0, "PrepareCommit": 0} {
		listed, err := t.Admin().ListTransactions(ctx, []int64{p.ID}, []string{state})
		t.Must(err, "ListTransactions")
		if len(listed) != want || want == 1 && listed[p.Name].State != state {
			t.Errorf("listed in state %s: %+v", state, listed)
		}
	}
	wantStart := func(want int64) {
		req := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: tp.Name, Partitions: []int32{1}}}}
		got := Ask[*kmsg.DescribeProducersResponse](t.DialTo(t.leader(tp.Name, 1)), req, 0).Topics[0].Partitions[0].ActiveProducers
		if len(got) != 1 || got[0].CurrentTxnStartOffset != want {
			t.Errorf("DescribeProducers: %+v, want a transaction start offset of %d", got, want)
		}
	}
	wantStart(2)
	p.Abort()
	wantStart(-1)
	unknown, err := (&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{t.name("compat-missing")}}).RequestWith(ctx, t.Client())
	t.Must(err, "DescribeTransactions")
	t.WantCode("unknown transactional id", unknown.TransactionStates[0].ErrorCode, kerr.TransactionalIDNotFound.Code)
}

func txnListedAtCoordinator(_ context.Context, t *T) {
	for range 8 { // enough to spread over several brokers
		p := t.TxnProducer(TxnV1)
		if !p.ListedAt(p.coordinator) {
			t.Errorf("the coordinator of %s does not list it", p.Name)
		}
	}
}

// ListedAt reports whether a broker's response to ListTransactions has the producer.
func (p *TxnProducer) ListedAt(w *Wire) bool {
	req := kmsg.NewPtrListTransactionsRequest()
	req.ProducerIDFilters = []int64{p.ID}
	resp := Ask[*kmsg.ListTransactionsResponse](w, req, 0)
	p.t.WantCode("ListTransactions", resp.ErrorCode, 0)
	return len(resp.TransactionStates) == 1 && resp.TransactionStates[0].TransactionalID == p.Name
}

func txnAdminAbort(_ context.Context, t *T) {
	p, tp := t.TxnProducer(TxnV1), t.Topic(1)
	stale := *p
	p.Restart()
	p.Write(tp, 0, "stuck")
	w := t.DialTo(t.leader(tp.Name, 0))
	abort := func(p *TxnProducer) int16 {
		return Ask[*kmsg.WriteTxnMarkersResponse](w, p.MarkerRequest(tp, 0), t.Max(kmsg.WriteTxnMarkers, 1)).Markers[0].Topics[0].Partitions[0].ErrorCode
	}
	t.WantCode("old epoch", abort(&stale), kerr.InvalidProducerEpoch.Code)
	t.wantCommitted(tp, 0, 0, 0, "")
	t.MustSucceed("WriteTxnMarkers", abort(p))
	t.wantCommitted(tp, 0, 0, 2, "")
}
