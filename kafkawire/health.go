package kafkawire

import (
	"context"
	"net"
	"slices"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/queentype"
)

// reset ends a connection of a broker that was cut off. To its clients, such a broker is as good as dead, which
// all of them handle, also behind a load balancer. An error code would let them ask it for metadata, which it
// no longer has. Package broker closes the port too.
func (c *conn) reset() {
	if c.noAcks.used.Load() {
		c.srv.clientWarnings.log(c.log, "records with acks=0 may be lost, because this broker was cut off")
	}
	if tcp, ok := c.socket.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only on a closed connection
	}
	_ = c.socket.Close()
	c.cancel(context.Cause(c.term))
}

// checkTerm resets the connection and fails if the broker has been cut off since it accepted the connection.
func (c *conn) checkTerm() error {
	if c.srv.engine.Term() == c.term && c.term.Err() == nil {
		return nil
	}
	c.reset()
	return context.Cause(c.term)
}

// inOutage reports whether a group request got its code only because no broker can use PostgreSQL. Heartbeats then
// succeed, as they do while Kafka loads a coordinator: no group can change, and an error would make members give up
// their partitions.
func (s *Server) inOutage(code int16, group string) bool {
	return code == errcode.NotCoordinator && s.engine.Coordinator(group).Outage
}

// degraded reports whether another broker would serve clients better than this one.
func (s *Server) degraded() bool {
	cl := s.engine.Cluster()
	return !slices.ContainsFunc(placement.Fit(placement.Brokers(cl)), func(b queentype.Broker) bool { return b.ID == cl.Self })
}
