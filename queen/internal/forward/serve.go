package forward

import (
	"context"
	"errors"
	"net"
	"runtime/debug"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/peerlink"
	"queenmq/queen/queentype"
)

// Forwarded pops and other forwarded calls each have a memory budget of servedBytesMax. A call is charged at least
// popBytesMin or writeBytesMin, which admits up to 8,192 pops and 2,048 other calls. Further calls are declined, and
// their senders run them locally.
const (
	servedBytesMax = 64 << 20
	popBytesMin    = 8 << 10
	writeBytesMin  = 32 << 10
)

// servedTimeMax only lets a forwarded write wait for a slow database. The sender cancels the call at its own timeout.
const servedTimeMax = time.Hour

func (r *Router) status() peerlink.Status {
	switch {
	case r.draining.Load():
		return peerlink.Draining
	case r.state() != health.Serving:
		return peerlink.Unavailable
	}
	return peerlink.Accepting
}

func (r *Router) report() uint64 { return r.cfg.Health.Now().Encode() }

// session serves one other broker.
type session struct {
	*Router
	catalogChanges atomic.Int64 // a request.CatalogChanges up to which this broker's catalog is in sync
}

// Serve runs the calls of an authenticated broker, until it disconnects or ctx ends.
func (r *Router) Serve(ctx context.Context, nc net.Conn) {
	r.mu.Lock()
	if !r.draining.Load() { // a later session declines everything, so Close need not wait for it
		r.sessions.Add(1)
		defer r.sessions.Done()
	}
	r.mu.Unlock()
	s := &session{Router: r}
	peerlink.Serve(ctx, nc, peerlink.Handler{Handle: s.handle, Status: r.status, Report: r.report, Cause: causeOf, StallMax: r.stallMax})
}

func (s *session) handle(ctx context.Context, call *peerlink.Call) {
	defer func() { // a panic fails only this request, as in the HTTP listener
		if v := recover(); v != nil {
			s.cfg.Log.Error("BUG: a forwarded request panicked", "panic", v, "stack", string(debug.Stack()))
			call.Reply(nil)
		}
	}()
	var req request
	if err := decoder.Unmarshal(call.Request, &req); err != nil { // for example, a newer release has sent an unknown field
		call.Decline()
		return
	}
	memory, least := s.writeMemory, writeBytesMin
	if req.Pop != nil {
		memory, least = s.popMemory, popBytesMin
	}
	// The factor 3 covers the encoded request, the decoded request and the results.
	held, admitted := memory.TryAcquire(int64(max(least, 3*len(call.Request))))
	if !admitted {
		call.Decline()
		return
	}
	defer memory.Release(held)
	switch err := s.syncCatalog(ctx, req.CatalogChanges); {
	case err != nil, req.Pop != nil && s.cfg.Responses.Available(1) == 0:
		call.Decline()
	case req.Pop != nil:
		s.pop(ctx, call, *req.Pop, *req.Origin)
	default:
		ctx, cancel := context.WithTimeout(health.WithLease(ctx, call.Lease), servedTimeMax)
		defer cancel()
		call.Reply(encode(s.write(ctx, &req)))
	}
}

// syncCatalog updates this broker's catalog if the sender has changed a queue since the last update. A client that
// configures a queue and then uses it through the same broker must not get the old options.
func (s *session) syncCatalog(ctx context.Context, changes int64) error {
	if changes <= s.catalogChanges.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 3*s.stallMax)
	defer cancel()
	err := s.cfg.Catalog.Sync(ctx)
	if err == nil {
		s.catalogChanges.Store(changes)
	}
	return err
}

func (s *session) write(ctx context.Context, req *request) (out reply) {
	switch local := s.cfg.Local; {
	case req.Push != nil:
		out.Pushed = convert(local.Push(ctx, req.Push), pushedOf)
	case req.Acks != nil:
		out.Acked = convert(local.Ack(ctx, req.Acks), ackedOf)
	case req.Transaction != nil:
		got, err := local.Transact(ctx, *req.Transaction)
		out.Transacted, out.Err = transactedOf(&got), errorOf(err)
	case req.Complete != nil:
		completed, err := s.cfg.Delivery.Complete(ctx, req.Complete)
		out.Numbers, out.Err = completed, errorOf(err)
	case req.Release != nil:
		local.Release(ctx, *req.Release)
	}
	return out
}

func (s *session) pop(ctx context.Context, call *peerlink.Call, pop queentype.PopRequest, origin delivery.Origin) {
	pop.Room = &queentype.AnswerRoom{}
	defer pop.Room.Release()
	got, rest, err := s.cfg.Delivery.PopFrom(ctx, call.Waits, pop, origin)
	out := replyWith(got)
	out.Handover = handover{Handover: *rest}
	out.WaitEnded = errors.Is(err, peerlink.ErrWaitEnded) || err == nil && len(got) == 0 && isClosed(s.cfg.Stopping) && s.draining.Load()
	if !out.WaitEnded {
		out.Err = errorOf(err)
	}
	if pop.Acks != nil {
		out.Acked = convert(pop.Acks.Results, ackedOf)
	}
	sent := call.Reply(encode(out))
	if !sent && len(got) > 0 {
		s.cfg.Local.Release(ctx, rest.Lease)
	}
}
