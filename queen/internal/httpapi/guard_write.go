package httpapi

import (
	"context"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

func (g guard) Push(ctx context.Context, msgs []queentype.Message) []queentype.Pushed {
	if g.Exempt() {
		return g.s.router.Push(ctx, msgs)
	}
	return callAllowed(msgs,
		func(m *queentype.Message) string { return m.Queue },
		func(queue string) error { return g.RequireOrCreate(ctx, admin.WriteQueue, queue) },
		func(allowed []queentype.Message) []queentype.Pushed { return g.s.router.Push(ctx, allowed) },
		func(err error) queentype.Pushed {
			return queentype.Pushed{Status: queentype.Failed, Offset: -1, Err: err}
		})
}

func (g guard) Timers(ctx context.Context, ops []queentype.TimerOp) ([]queentype.TimerResult, error) {
	if err := g.requireParts(ctx, queentype.Transaction{Timers: ops}); err != nil {
		return nil, err
	}
	g.setAuthor(ops)
	return g.s.engine.Timers(ctx, ops)
}

// setAuthor makes timers depend on the client's rights when they fire.
func (g guard) setAuthor(ops []queentype.TimerOp) {
	if len(ops) == 0 {
		return
	}
	author := g.Checker().Author()
	for i := range ops {
		ops[i].Author = author
	}
}

func (g guard) KV(ctx context.Context, ops []queentype.KVOp) (queentype.KVAnswer, error) {
	if err := g.requireParts(ctx, queentype.Transaction{KV: ops}); err != nil {
		return queentype.KVAnswer{}, err
	}
	result, err := g.s.engine.KV(ctx, ops)
	g.hideValues(ops, result.Results, nil)
	return result, err
}

func (g guard) Transact(ctx context.Context, tx queentype.Transaction) (queentype.Transacted, error) {
	if err := g.requireParts(ctx, tx); err != nil {
		return queentype.Transacted{}, err
	}
	g.setAuthor(tx.Timers)
	result, err := g.s.router.Transact(ctx, tx)
	g.hideValues(tx.KV, result.KV, result.Lost)
	return result, err
}

// requireParts authorizes every part of a transaction.
func (g guard) requireParts(ctx context.Context, tx queentype.Transaction) error {
	if g.Exempt() {
		return nil
	}
	written := map[string]bool{}
	for _, op := range tx.Operations {
		for i := range op.Push {
			written[op.Push[i].Queue] = true
		}
		if op.Ack != nil {
			if err := g.requireCursor(ctx, cursorOf(op.Ack)); err != nil {
				return err
			}
		}
	}
	for _, op := range tx.Timers {
		if !op.Cancel {
			written[op.Queue] = true
		} else if err := g.requireQueue(g.CancelTimerAction(op.Queue, op.Key), op.Queue); err != nil {
			return err
		}
	}
	for queue := range written {
		if err := g.RequireOrCreate(ctx, admin.WriteQueue, queue); err != nil {
			return err
		}
	}
	for _, op := range tx.KV {
		if err := g.requireQueue(kvPermission(op.Op), op.NS); err != nil {
			return err
		}
	}
	return nil
}

func kvPermission(op queentype.KVKind) admin.Action {
	if op == queentype.KVGet || op == queentype.KVGetMany || op == queentype.KVGetPrefix || op == queentype.KVCheck {
		return admin.ReadQueue
	}
	return admin.WriteQueue
}

// hideValues keeps a client without Read from learning stored values through writes, which
// return the current value when their condition fails.
func (g guard) hideValues(ops []queentype.KVOp, results []queentype.KVResult, failed *queentype.KVResult) {
	if g.Exempt() {
		return
	}
	image := g.s.cfg.Access.Image() // not the checker, which would query for each write
	for i, op := range ops {
		if kvPermission(op.Op) == admin.ReadQueue || image.Allowed(g.client, access.Read, access.Topic(op.NS)) {
			continue
		}
		if i < len(results) {
			results[i].Value = nil
		}
		if failed != nil {
			failed.Value = nil
		}
	}
}
