package httpapi

import (
	"context"
	"net"
)

type termKey struct{}

// connContext records a new connection and its term in the context of its requests.
func (s *Server) connContext(ctx context.Context, c net.Conn) context.Context {
	term := s.engine.Term()
	previous := s.term.Swap(&term)
	if previous == nil || *previous != term {
		context.AfterFunc(term, func() {
			s.parked.interrupt(context.Cause(term))
			// This closes the idle connections, whose next requests would be refused.
			s.http.SetKeepAlivesEnabled(false)
			s.http.SetKeepAlivesEnabled(true)
		})
	}
	return context.WithValue(context.WithValue(ctx, connKey{}, c), termKey{}, term)
}

// checkTerm closes the connection after the response if the broker has been cut off since it was opened. It then
// also refuses the request, unless that is read-only.
func (x *exchange) checkTerm(readOnly bool) error {
	term := x.s.engine.Term()
	if opened, ok := x.req.Context().Value(termKey{}).(context.Context); ok {
		term = opened
	}
	if term.Err() == nil {
		return nil
	}
	x.w.Header().Set("Connection", "close")
	if readOnly {
		return nil
	}
	return context.Cause(term)
}
