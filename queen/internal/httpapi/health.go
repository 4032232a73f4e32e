package httpapi

import (
	"context"
	"net/http"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// livez serves GET /livez, the liveness check. It never queries the database, so that a database
// outage does not get every broker restarted.
func (s *Server) livez(*exchange) (response, error) {
	return okJSON(api.Health{Status: "alive"}), nil
}

// readyz serves GET /readyz. It responds 200 if this broker accepts writes, and otherwise 503.
func (s *Server) readyz(x *exchange) (response, error) {
	if err := s.ready(x.req.Context()); err != nil {
		return response{}, notReady(err)
	}
	return okJSON(api.Health{Status: "ready"}), nil
}

// health serves GET /health, for people and for the published clients. It is readyz with the
// version added.
func (s *Server) health(x *exchange) (response, error) {
	if err := s.ready(x.req.Context()); err != nil {
		return response{}, notReady(err)
	}
	return okJSON(api.Health{Status: "healthy", Database: "connected", Version: &s.cfg.Version}), nil
}

func (s *Server) ready(ctx context.Context) error {
	if s.closing.Load() {
		return queentype.ErrClosing
	}
	s.probed.Store(new(time.Now()))
	ctx, cancel := context.WithTimeoutCause(ctx, s.cfg.ReadyTimeout, queentype.ErrTimedOut)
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
func (s *Server) status(*exchange) (response, error) {
	c := s.engine.Cluster()
	brokers := convert(c.Brokers, func(b *queentype.Broker) api.Broker {
		return api.Broker{ID: b.ID, Kafka: api.Address{Host: b.Host, Port: int(b.Port)}, GroupSlots: b.Slots, State: b.State, Cause: b.Cause}
	})
	return okJSON(api.BrokerStatus{
		Version: s.cfg.Version, UptimeSeconds: seconds(time.Since(s.started)), Closing: s.closing.Load(),
		ClusterID: c.ID, BrokerID: c.Self, LeaderEpoch: c.Epoch, Brokers: brokers,
	}), nil
}

// prometheus serves GET /metrics and /metrics/prometheus.
func (s *Server) prometheus(*exchange) (response, error) {
	return response{handler: s.metrics.exposed}, nil
}
