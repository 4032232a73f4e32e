package admin

import (
	"context"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// Inbound is catalog.Admin.Inbound.
func (c Caller) Inbound(ctx context.Context, name string) (queentype.Inbound, error) {
	if err := c.Require(DescribeQueue, name, ""); err != nil {
		return queentype.Inbound{}, err
	}
	return c.engine.Inbound(ctx, name)
}

// DeleteQueue deletes a queue with its messages, timers and outbox rows.
func (c Caller) DeleteQueue(ctx context.Context, name string) (queentype.Queue, error) {
	a := c.DeleteQueues(ctx, []queentype.QueueRef{{Name: name}})[0]
	return a.Queue, a.Err
}

// DeleteQueues is catalog.Admin.DeleteQueues. Each queue is authorized separately.
func (c Caller) DeleteQueues(ctx context.Context, refs []queentype.QueueRef) []queentype.QueueAnswer {
	failure := func(err error) queentype.QueueAnswer { return queentype.QueueAnswer{Err: err} }
	return callPermitted(refs, c.mayDelete(ctx, refs), failure, func(refs []queentype.QueueRef) []queentype.QueueAnswer { return c.engine.DeleteQueues(ctx, refs) })
}

// Truncate is maintenance.Retention.Truncate. Each queue is authorized separately.
func (c Caller) Truncate(ctx context.Context, ts []queentype.Truncation) []queentype.Truncated {
	refs := make([]queentype.QueueRef, len(ts))
	for i, t := range ts {
		refs[i] = t.Partition.Queue
	}
	return callPermitted(ts, c.mayDelete(ctx, refs), failedTruncation, func(ts []queentype.Truncation) []queentype.Truncated { return c.engine.Truncate(ctx, ts) })
}

func failedTruncation(err error) queentype.Truncated {
	return queentype.Truncated{Err: err, LogStart: -1}
}

// mayDelete requires DeleteQueue for each queue. The denial of a topic id does not reveal the name.
func (c Caller) mayDelete(ctx context.Context, refs []queentype.QueueRef) []error {
	errs := make([]error, len(refs))
	if c.Exempt() {
		return errs
	}
	var ids []queentype.QueueRef
	var positions []int
	for i, ref := range refs {
		switch {
		case ref.Name == "":
			ids, positions = append(ids, ref), append(positions, i)
		case i > 0 && ref == refs[i-1]:
			errs[i] = errs[i-1]
		default:
			errs[i] = c.Require(DeleteQueue, ref.Name, "")
		}
	}
	var found []queentype.QueueAnswer
	var err error
	if ids != nil {
		found, err = c.engine.Queues(ctx, ids)
	}
	for j, i := range positions {
		errs[i] = err
		if err == nil {
			errs[i] = found[j].Err
		}
		if errs[i] == nil {
			errs[i] = access.Redact(c.Require(DeleteQueue, found[j].Queue.Name, ""), "the topic with this id")
		}
	}
	return errs
}

// callPermitted passes the items without an error to call, and returns one result for each item.
func callPermitted[Item, Result any](items []Item, errs []error, failure func(error) Result, call func([]Item) []Result) []Result {
	results := make([]Result, len(items))
	var permitted []Item
	var positions []int
	for i, item := range items {
		if err := errs[i]; err != nil {
			results[i] = failure(err)
		} else {
			permitted, positions = append(permitted, item), append(positions, i)
		}
	}
	if permitted != nil {
		for i, result := range call(permitted) {
			results[positions[i]] = result
		}
	}
	return results
}
