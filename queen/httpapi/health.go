package httpapi

import (
	"context"
	"net/http"
	"time"

	"queenmq/queen"
)

// livez serves GET /livez, the liveness check. It never queries the database, so that a database
// outage does not get every broker restarted.
func (s *Server) livez(*exchange) (answer, error) { return ok([]byte(`{"status":"alive"}`)), nil }

// readyz serves GET /readyz. It responds 200 if this broker accepts writes, and otherwise 503.
func (s *Server) readyz(x *exchange) (answer, error) {
	if err := s.ready(x.req.Context()); err != nil {
		return answer{}, notReady(err)
	}
	return ok([]byte(`{"status":"ready"}`)), nil
}

// health serves GET /health, for people and for the published clients. It is readyz with the
// version added.
func (s *Server) health(x *exchange) (answer, error) {
	if err := s.ready(x.req.Context()); err != nil {
		return answer{}, notReady(err)
	}
	b := []byte(`{"status":"healthy","database":"connected","version":`)
	return ok(append(appendString(b, s.cfg.Version), '}')), nil
}

func (s *Server) ready(ctx context.Context) error {
	if s.closing.Load() {
		return queen.ErrClosing
	}
	ctx, cancel := context.WithTimeoutCause(ctx, s.cfg.ReadyTimeout, queen.ErrTimedOut)
	defer cancel()
	return s.engine.Ready(ctx)
}

// notReady converts any error to a 503, so that a load balancer sees a single failure status.
func notReady(err error) *problem {
	p := problemOf(err)
	p.status = http.StatusServiceUnavailable
	return p
}

// status serves GET /status. It describes this broker and its peers without a database query.
func (s *Server) status(*exchange) (answer, error) {
	c := s.engine.Cluster()
	b := []byte(`{"version":`)
	b = appendString(b, s.cfg.Version)
	b = append(b, `,"uptimeSeconds":`...)
	b = appendInt(b, int64(time.Since(s.started).Seconds()))
	b = append(b, `,"closing":`...)
	b = appendBool(b, s.closing.Load())
	b = append(b, `,"clusterId":`...)
	b = appendString(b, c.ID)
	b = append(b, `,"brokerId":`...)
	b = appendInt(b, int64(c.Self))
	b = append(b, `,"leaderEpoch":`...)
	b = appendInt(b, int64(c.Epoch))
	b = append(b, `,"brokers":[`...)
	for i, k := range c.Brokers {
		b = appendComma(b, i)
		b = append(b, `{"id":`...)
		b = appendInt(b, int64(k.ID))
		b = append(b, `,"kafka":{"host":`...)
		b = appendString(b, k.Host)
		b = append(b, `,"port":`...)
		b = appendInt(b, int64(k.Port))
		b = append(b, `},"groupSlots":`...)
		b = appendInt(b, int64(k.Slots))
		b = append(b, '}')
	}
	return ok(append(b, "]}"...)), nil
}

// prometheus serves GET /metrics and /metrics/prometheus.
func (s *Server) prometheus(*exchange) (answer, error) {
	return answer{handler: s.metrics.exposed}, nil
}
