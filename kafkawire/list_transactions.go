package kafkawire

import (
	"context"
	"errors"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// txnStates are the state names that Kafka accepts in a filter. Only the first four occur.
var txnStates = []string{"Empty", "Ongoing", "CompleteCommit", "CompleteAbort", "PrepareCommit", "PrepareAbort", "PrepareEpochFence", "Dead"}

// txnPatternBytesMax limits the transactional id pattern.
const txnPatternBytesMax = 4 << 10

// listTransactions handles ListTransactions (66) v0–2. v1 filters by duration and v2 by a
// pattern. Clients ask every broker and join the lists, so normally only the coordinator lists any id.
func (c *conn) listTransactions(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.ListTransactionsRequest)
	resp := req.ResponseKind().(*kmsg.ListTransactionsResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	pattern, err := compileTxnPattern(text(req.TransactionalIDPattern))
	if err != nil {
		resp.ErrorCode = errcode.InvalidRegularExpression
		return resp, nil
	}
	slices.Sort(req.StateFilters)
	slices.Sort(req.ProducerIDFilters)
	resp.UnknownStateFilters = slices.DeleteFunc(slices.Compact(slices.Clone(req.StateFilters)), func(s string) bool { return slices.Contains(txnStates, s) })
	if !c.listsTxns(ctx) {
		return resp, nil
	}
	err = c.srv.engine.ListTxns(ctx, func(txn queentype.TxnInfo) bool {
		id := txn.TransactionalID
		if matchesTxnFilters(req, txn) && pattern.MatchString(id) && r.checker.Allowed(access.Describe, access.TransactionalID(id)) {
			resp.TransactionStates = append(resp.TransactionStates,
				kmsg.ListTransactionsResponseTransactionState{TransactionalID: id, ProducerID: txn.Producer.ID, TransactionState: string(txn.State)})
		}
		return true
	})
	if c.logUnexpected(r, err) != nil {
		resp.ErrorCode, resp.TransactionStates = errcode.CoordinatorLoading, nil // the only code that the Java client retries here
	}
	return resp, nil
}

// listsTxns reports whether this broker lists the transactional ids. It does if any broker may
// have named it as their coordinator, or if the client may not know the coordinator yet; see slot_owners.go.
func (c *conn) listsTxns(ctx context.Context) bool {
	self := c.self()
	standsFor := func(at queentype.Coordination) bool {
		return at.Mine || !at.Known || !at.Broker.HasAddress() || placement.SameAddress(c.contactFor(at.Broker), self)
	}
	if standsFor(c.txnCoordinator()) {
		return true
	}
	err := c.srv.reloadOwners(ctx) // another broker may have just given this one the slot
	return err != nil || standsFor(c.txnCoordinator()) || !c.srv.slotOwners().txnOwnerSettled()
}

// compileTxnPattern compiles a pattern for whole ids. The empty pattern matches every id.
func compileTxnPattern(pattern string) (*regexp.Regexp, error) {
	if len(pattern) > txnPatternBytesMax {
		return nil, errors.New("the pattern is too long")
	}
	if _, err := consumergroup.CheckRegex(pattern); err != nil {
		return nil, err
	}
	if pattern != "" {
		pattern = "^(?:" + pattern + ")$"
	}
	return regexp.Compile(pattern)
}

// matchesTxnFilters applies the filters of req, whose lists must be sorted.
func matchesTxnFilters(req *kmsg.ListTransactionsRequest, txn queentype.TxnInfo) bool {
	_, state := slices.BinarySearch(req.StateFilters, string(txn.State))
	_, producer := slices.BinarySearch(req.ProducerIDFilters, txn.Producer.ID)
	return (state || len(req.StateFilters) == 0) && (producer || len(req.ProducerIDFilters) == 0) &&
		(req.DurationFilterMillis < 0 || txn.Age.Milliseconds() > req.DurationFilterMillis)
}
