package kafkawire

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// fakeTxns adds the transactional id "x" to the fake engine. It has just enough behavior to
// test the handlers' own decisions. The compatibility suite covers the real engine.
type fakeTxns struct {
	*fake
	serial      atomic.Int64
	duringWrite func() // called by CommitTxnOffsets, if set
}

func (f *fakeTxns) install(c *Config) { f.fake, c.Engine = c.Engine.(*fake), f }

func (f *fakeTxns) InitTxnProducer(ctx context.Context, _ queentype.TxnProducer, _ time.Duration) (queentype.ProducerID, error) {
	return f.NewProducer(ctx)
}

func (f *fakeTxns) AddTxnPartitions(context.Context, queentype.TxnProducer, []queentype.PartitionRef) (int64, []error, error) {
	return f.serial.Add(1), nil, nil
}

func (f *fakeTxns) AddTxnGroup(context.Context, queentype.TxnProducer, string) (int64, error) {
	return f.serial.Add(1), nil
}

func (f *fakeTxns) CommitTxnOffsets(ctx context.Context, _ queentype.TxnProducer, group string, fence store.Fence, c []queentype.Cursor, _ bool) ([]queentype.Cursor, error) {
	if f.duringWrite != nil {
		f.duringWrite()
	}
	return f.CommitOffsets(ctx, group, fence, c)
}

func (f *fakeTxns) FetchStableOffsets(_ context.Context, _ string, refs []queentype.PartitionRef) ([]queentype.Cursor, error) {
	return slices.Repeat([]queentype.Cursor{{Offset: -1, Err: queentype.ErrUnstableOffset}}, len(refs)), nil
}

func (f *fakeTxns) EndTxn(_ context.Context, r queentype.TxnEnd) (queentype.TxnEnded, error) {
	ended := queentype.TxnEnded{Producer: r.Producer, Serial: f.serial.Load()}
	if r.Serial != 0 && r.Serial < ended.Serial {
		return ended, queentype.ErrTxnChanged
	}
	return ended, nil
}

func (f *fakeTxns) AbortTxn(context.Context, queentype.ProducerID, queentype.PartitionRef) error {
	return nil
}

func (f *fakeTxns) DescribeTxn(context.Context, string) (queentype.TxnInfo, error) {
	return queentype.TxnInfo{Partitions: []queentype.PartitionRef{partitionRef("secret", [16]byte{}, 0), partitionRef("t", [16]byte{}, 0)}}, nil
}

func (f *fakeTxns) ListTxns(_ context.Context, each func(queentype.TxnInfo) bool) error {
	each(queentype.TxnInfo{TxnProducer: txnProducer("x", 7, 0), State: store.TxnOngoing, Age: time.Second})
	return nil
}

func (c *client) initTxnCode() int16 {
	req := &kmsg.InitProducerIDRequest{Version: 4, TransactionalID: new("x"), ProducerID: -1, ProducerEpoch: -1}
	return ask[*kmsg.InitProducerIDResponse](c, req).ErrorCode
}

func (c *client) findTxnCoordinatorCode() int16 {
	req := &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "x", CoordinatorType: coordinatorOfTransaction}
	return ask[*kmsg.FindCoordinatorResponse](c, req).ErrorCode
}

func TestTransactionsAreAdvertisedAtTheFeatureLevel(t *testing.T) {
	t.Parallel()
	c := open(t, new(fakeTxns).install).dial()
	got := ask[*kmsg.ApiVersionsResponse](c, &kmsg.ApiVersionsRequest{Version: 4, ClientSoftwareName: "test", ClientSoftwareVersion: "1"})
	levels := map[string]int16{}
	for _, f := range got.FinalizedFeatures {
		levels[f.Name] = f.MaxVersionLevel
	}
	if levels["transaction.version"] != 2 || got.FinalizedFeaturesEpoch != 1 {
		t.Errorf("features %v at epoch %d, want transaction.version 2 at 1", levels, got.FinalizedFeaturesEpoch)
	}
	c.want("FindCoordinator", c.findTxnCoordinatorCode(), errcode.None)
	c.want("InitProducerId", c.initTxnCode(), errcode.None)
}

func TestTransactionErrorsHaveCodes(t *testing.T) {
	t.Parallel()
	for _, err := range queentype.TxnErrors {
		if rowOf(err) == nil {
			t.Errorf("%v has no error code", err)
		}
	}
	d := open(t, new(fakeTxns).install)
	c := d.dial()
	for err, want := range map[error]int16{
		queentype.ErrUnavailable: 14, queentype.ErrOutcomeUnknown: 14, queentype.ErrStorageFull: 14, queentype.ErrTimedOut: 14,
		queentype.ErrClosing: 16, queentype.ErrProducerFenced: 90,
	} {
		d.fake.setFail(err)
		c.want(err.Error(), c.initTxnCode(), want)
	}
}

func TestDelayedEndTxnDoesNotEndTheNextTransaction(t *testing.T) {
	t.Parallel()
	d := open(t, new(fakeTxns).install)
	d.fake.topic("t", 1)
	for _, begin := range []kmsg.Request{sampleRequest(d, 24, 3), sampleRequest(d, 25, 3)} {
		abandoned, current := d.dial(), d.dial()
		ask[kmsg.Response](abandoned, begin)
		ask[kmsg.Response](current, begin)
		end := sampleRequest(d, 26, 4)
		abandoned.want("delayed EndTxn", ask[*kmsg.EndTxnResponse](abandoned, end).ErrorCode, errcode.CoordinatorLoading)
		abandoned.want("retry of a live client", ask[*kmsg.EndTxnResponse](abandoned, end).ErrorCode, errcode.None)
	}
}

func TestRebalanceDuringTxnOffsetCommitFailsIt(t *testing.T) {
	t.Parallel()
	writing, resume := make(chan struct{}), make(chan struct{})
	d := open(t, (&fakeTxns{duringWrite: func() { close(writing); <-resume }}).install)
	d.fake.topic("t", 1)
	consumer, producer := d.dial(), d.dial()
	member := consumer.joinAsLeader("g")
	req := sampleRequest(d, 28, 4).(*kmsg.TxnOffsetCommitRequest)
	req.MemberID, req.Generation = member.MemberID, member.Generation
	corr := producer.send(req)
	<-writing
	ask[kmsg.Response](consumer, leaveGroup("g", member.MemberID))
	consumer.joinAsLeader("g")
	close(resume)
	got := producer.receive(req, corr).(*kmsg.TxnOffsetCommitResponse)
	producer.want("TxnOffsetCommit", got.Topics[0].Partitions[0].ErrorCode, errcode.UnknownMemberID)
}

func TestRequireStableReportsPendingOffsets(t *testing.T) {
	t.Parallel()
	d := open(t, new(fakeTxns).install)
	d.fake.topic("t", 1)
	c := d.dial()
	for _, version := range []int16{7, 9} {
		for stable, want := range map[bool]int16{false: errcode.None, true: errcode.UnstableOffsetCommit} {
			req := offsetFetch(version, "g", "t")
			req.RequireStable = stable
			_, p := fetchedOffset(t, ask[*kmsg.OffsetFetchResponse](c, req))
			c.want("OffsetFetch", p.ErrorCode, want)
		}
	}
}

func TestListTransactionsFilters(t *testing.T) {
	t.Parallel()
	c := open(t, new(fakeTxns).install).dial()
	check := func(req kmsg.ListTransactionsRequest, listed int, code int16) {
		t.Helper()
		if got := ask[*kmsg.ListTransactionsResponse](c, at(&req, 2)); len(got.TransactionStates) != listed || got.ErrorCode != code {
			t.Errorf("got %+v, want %d ids and code %d", got, listed, code)
		}
	}
	check(kmsg.ListTransactionsRequest{StateFilters: []string{"Ongoing", "Empty"}, ProducerIDFilters: []int64{9, 8, 7}, TransactionalIDPattern: new("y|x")}, 1, 0)
	check(kmsg.ListTransactionsRequest{StateFilters: []string{"unknown"}}, 0, 0)
	check(kmsg.ListTransactionsRequest{ProducerIDFilters: []int64{8}}, 0, 0)
	check(kmsg.ListTransactionsRequest{DurationFilterMillis: 1000}, 0, 0)
	check(kmsg.ListTransactionsRequest{TransactionalIDPattern: new("y*")}, 0, 0)
	for _, pattern := range []string{"x)(", strings.Repeat("x", txnPatternBytesMax+1), strings.Repeat("x{1000}", 500)} {
		check(kmsg.ListTransactionsRequest{TransactionalIDPattern: &pattern}, 0, errcode.InvalidRegularExpression)
	}
}

// This covers the requests that name a transactional id only in some of their forms.
func TestTransactionalIDNeedsPermission(t *testing.T) {
	t.Parallel()
	realm := newRealm(t)
	c := realm.open(t).as("u")
	produce := oneRecord()
	produce.TransactionID = new("x")
	for i, resource := range []access.Resource{access.Topic("t"), access.TransactionalID("x")} {
		realm.grant("u", access.Write, resource)
		want := []int16{errcode.TransactionalIDAuth, errcode.None}[i]
		c.want("FindCoordinator", c.findTxnCoordinatorCode(), want)
		c.want("InitProducerId", c.initTxnCode(), want)
		c.want("Produce", produced(ask[*kmsg.ProduceResponse](c, produce)).ErrorCode, want)
	}
	got := ask[*kmsg.DescribeTransactionsResponse](c, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x", "x"}}).TransactionStates
	if len(got[0].Topics) != 1 || got[0].Topics[0].Topic != "t" || got[1].ErrorCode != errcode.InvalidRequest {
		t.Errorf("described %+v, want only topic t, and an error for the repeated id", got)
	}
}

func TestListTransactionsAtABrokerThatStandsForTheCoordinator(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, new(fakeTxns).install)
		d.twoBrokers()
		c := d.dial()
		c.wantTransactions("at the coordinator", 1)
		d.fake.setCoordinator(2)
		<-time.After(2 * ownersSettleAfter)
		c.wantTransactions("at another broker", 0)
		self := queentype.Broker{ID: 1, Host: "one.test", Port: 9092}
		for when, owner := range map[string]queentype.Broker{
			"behind one address":    {ID: 2, Host: self.Host, Port: self.Port},
			"without an address":    {ID: 2},
			"without this listener": {ID: 2, Endpoints: &store.Endpoints{Listeners: map[string]store.Address{"OTHER": {Host: "two.test", Port: 9092}}}},
		} {
			d.fake.setBrokers(self, owner)
			c.wantTransactions(when, 1)
		}
		d.twoBrokers()
		d.fake.setInDoubt(true)
		<-time.After(2 * ownersSettleAfter)
		c.wantTransactions("owner unknown", 1)
		d.fake.setFail(queentype.ErrUnavailable)
		c.want("InitProducerId without a lease", c.initTxnCode(), errcode.NotCoordinator)
	})
}

// splitSlots gives the transaction coordinator's slot to the second broker, and all others to this one.
type splitSlots struct{ fakeTxns }

func (e *splitSlots) Coordinator(key string) queentype.Coordination {
	if key != txnCoordinatorKey {
		return e.fake.Coordinator(key)
	}
	return queentype.Coordination{Known: true, Broker: queentype.Broker{ID: 2, Host: "two.test", Port: 9093}}
}

func TestOnlyTheCoordinatorListsTransactions(t *testing.T) {
	t.Parallel()
	d := open(t, func(c *Config) { c.Engine = &splitSlots{fakeTxns{fake: c.Engine.(*fake)}} })
	d.twoBrokers()
	d.dial().wantTransactions("another broker is the coordinator", 0)
}
