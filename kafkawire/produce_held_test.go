package kafkawire

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// refusingTxns fails each append with the next of errs.
type refusingTxns struct {
	fakeTxns
	errs []error
}

func (f *refusingTxns) install(c *Config) { f.fake, c.Engine = c.Engine.(*fake), f }

func (f *refusingTxns) Append(context.Context, []queentype.AppendItem) []*queentype.Pending {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.errs[0]
	f.errs = f.errs[1:]
	return []*queentype.Pending{queentype.CompletedPending(queentype.Appended{}, err)}
}

// refusedClient connects under a software name to a server whose appends fail with errs.
func refusedClient(t *testing.T, software string, errs ...error) *client {
	t.Helper()
	return open(t, (&refusingTxns{errs: errs}).install).dialAs(software)
}

// A held id is retriable. A deadlock is abortable, with a code that suits the producer.
func TestProduceReportsHeldIDsAndDeadlocks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		err           error
		software      string
		transactional *string
		version, want int16
	}{
		{queentype.ErrIDHeld, "apache-kafka-java", nil, 9, errcode.NotEnoughReplicas},
		{queentype.ErrIDHeld, "librdkafka", new("x"), 12, errcode.NotEnoughReplicas},
		{queentype.ErrIDDeadlock, "apache-kafka-java", new("x"), 10, errcode.InvalidRecord},
		{queentype.ErrIDDeadlock, "librdkafka", new("x"), 10, errcode.UnknownProducerID},
		{queentype.ErrIDDeadlock, "confluent-kafka-python", new("x"), 10, errcode.UnknownProducerID},
		{queentype.ErrIDDeadlock, "apache-kafka-java", new("x"), 11, errcode.TransactionAbortable},
	} {
		req := produceRequest(c.version, -1, "t", batch(nil, record{value: "a"}))
		req.TransactionID = c.transactional
		got := produced(ask[*kmsg.ProduceResponse](refusedClient(t, c.software, c.err), req))
		if got.ErrorCode != c.want || got.BaseOffset != -1 || text(got.ErrorMessage) != c.err.Error() {
			t.Errorf("%s, v%d: code %d, base offset %d, message %q; want code %d for %q", c.software, c.version, got.ErrorCode, got.BaseOffset, text(got.ErrorMessage), c.want, c.err)
		}
	}
}

// losingTxns treats each transaction as the loser of a deadlock.
type losingTxns struct{ fakeTxns }

func (f *losingTxns) install(c *Config) { f.fake, c.Engine = c.Engine.(*fake), f }

func (*losingTxns) Append(_ context.Context, items []queentype.AppendItem) []*queentype.Pending {
	if items[0].DeadlockAtCommit {
		return []*queentype.Pending{queentype.CompletedPending(queentype.Appended{}, nil)}
	}
	return []*queentype.Pending{queentype.CompletedPending(queentype.Appended{}, queentype.ErrIDDeadlock)}
}

func (*losingTxns) EndTxn(context.Context, queentype.TxnEnd) (queentype.TxnEnded, error) {
	return queentype.TxnEnded{}, queentype.ErrIDDeadlock
}

func TestOnlyAClientThatMayBeLibrdkafkaLearnsOfADeadlockAtItsCommit(t *testing.T) {
	t.Parallel()
	for software, want := range map[string][2]int16{
		"librdkafka":        {0, errcode.UnknownProducerID},
		"karafka":           {0, errcode.UnknownProducerID},
		"":                  {errcode.InvalidRecord, errcode.InvalidRecord},
		"sarama":            {errcode.InvalidRecord, errcode.InvalidRecord},
		"apache-kafka-java": {errcode.InvalidRecord, errcode.InvalidRecord},
	} {
		c := open(t, (&losingTxns{}).install).dialAs(software)
		req := produceRequest(10, -1, "t", batch(nil, record{value: "a"}))
		req.TransactionID = new("x")
		got := [2]int16{
			produced(ask[*kmsg.ProduceResponse](c, req)).ErrorCode,
			ask[*kmsg.EndTxnResponse](c, &kmsg.EndTxnRequest{Version: 1, TransactionalID: "x", Commit: true}).ErrorCode,
		}
		if got != want {
			t.Errorf("%s: Produce and EndTxn have the codes %v, want %v", software, got, want)
		}
	}
}
