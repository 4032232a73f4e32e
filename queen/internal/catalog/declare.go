package catalog

import (
	"context"
	"fmt"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// kafkaReaders stands beside the orders in the result of store.QueueReadersSQL.
const kafkaReaders = "kafka"

// checkDeclaration returns nil if a declaration may convert the existing queue. Otherwise it returns an ErrQueueConflict,
// or errExists if the queue can serve as it is.
//
// A group that begins after this check keeps the order with which it began, so the check needs no lock.
func (adm *Admin) checkDeclaration(ctx context.Context, t *target, p *queentype.OptionsPatch, errExists error) error {
	q := describeRow(t.Queue)
	declared := p.Apply(q.Options, q.Options)
	order, wanted := q.Options.Order, declared.Order
	expires := ExpiresByDefault(&q) && p.RetentionMs == nil
	conflict := func(reason string) error {
		return fmt.Errorf("%w: %q %s. Declare another name, or convert it and keep its messages: %s",
			queentype.ErrQueueConflict, q.Name, reason, ConvertCommand(&q, p))
	}
	switch stated := t.Queue.Intent == store.IntentStated; {
	case stated && expires:
		return conflict("was set up as a Kafka topic, which deletes old messages even if they are unfinished")
	case stated && order != wanted:
		return conflict(fmt.Sprintf("was set up with order=%s, but is declared with order=%s", order, wanted))
	case t.Queue.Intent != store.IntentUnstated, !expires && !namesAnything(p):
		return errExists
	}
	readers, err := store.Query[string](ctx, adm.db, store.QueueReadersSQL, store.Args{{"queue", q.ID}})
	switch {
	case err != nil:
		return dbcall.Wrap("list the queue's readers", err)
	case q.Fixed && slices.Contains(readers, kafkaReaders):
		return conflict("is a topic that a Kafka group reads")
	case q.Fixed && declared.DeleteIdlePartitionsSeconds > 0: // it would stop hashing keys, and so move them
		return fmt.Errorf("%w: %q is a Kafka topic that is in use, so it keeps its partitions. Declare it without deleteIdlePartitionsSeconds, or declare another name",
			queentype.ErrQueueConflict, q.Name)
	case q.Options.CleanupCompact:
		return conflict("is a compacted topic")
	case order != wanted && slices.ContainsFunc(readers, func(r string) bool { return r != wanted && r != kafkaReaders }):
		return conflict("has a group that does not read it with order=" + wanted)
	case p.New:
		return conflict("exists with the default options, which this user may not change")
	}
	return nil
}

// namesAnything reports whether a patch sets an option or a topic config.
func namesAnything(p *queentype.OptionsPatch) bool {
	return len(p.Configs) > 0 || slices.ContainsFunc(queentype.Options, func(o *queentype.Option) bool { return o.In(p) })
}
