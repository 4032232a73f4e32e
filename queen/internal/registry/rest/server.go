// Package rest translates Confluent's REST API to calls of package registry. The HTTP server does the
// rest: TLS, login, reading the body and writing the response.
package rest

import (
	"context"
	"net"
	"net/http"

	"queenmq/queen/access"
	"queenmq/queen/budget"
	"queenmq/queen/internal/registry"
	"queenmq/queen/internal/registry/format"
)

const (
	// Path is where an HTTP listener serves the API.
	Path = "/registry"
	// ContentType is that of every response.
	ContentType = "application/vnd.schemaregistry.v1+json"
	// BodyBytesMax leaves room for the escaped quotes of the largest schema.
	BodyBytesMax = 2*format.BytesMax + 256<<10

	bodyTokensMax = 50_000
	listBytesMax  = 32 << 20
	// responseBytesMax limits all responses that are being sent.
	responseBytesMax = 64 << 20
)

// ErrBodyTooLarge is the response to a body above BodyBytesMax.
var ErrBodyTooLarge = &registry.Error{Code: registry.CodeTooLarge, Message: "The request is too large: " + format.ErrTooLarge.Error()}

// Listener marks a port that serves only the registry, at its root.
type Listener struct{ net.Listener }

// Broker describes the broker that serves the API.
type Broker struct {
	Version   string
	ClusterID func() string
}

// Server serves the API of one broker.
type Server struct {
	service   *registry.Service
	broker    Broker
	running   admission
	responses *budget.Budget
}

// New returns a server for a registry.
func New(service *registry.Service, broker Broker) *Server {
	return &Server{
		service:   service,
		broker:    broker,
		running:   newAdmission(),
		responses: budget.New(responseBytesMax, budget.FirstFit),
	}
}

// Request is a request whose client is known and whose body has been read.
type Request struct {
	*http.Request
	Path   string // escaped, and relative to the API
	Body   []byte
	Client *access.Identity
	Memory *budget.Reservation // receives the memory of the response, for the caller to release
}

// plain is a response that is sent as it is.
type plain []byte

// Serve returns the body of a response with status 200, or an error of package registry.
func (s *Server) Serve(ctx context.Context, req Request) ([]byte, error) {
	r := &request{ctx: ctx, broker: s.broker, caller: s.service.As(ctx, req.Client), query: req.URL.Query(), body: req.Body}
	r.caller = r.caller.For(r.producer(req.Header))
	route, err := r.match(req.Method, req.Path)
	if err != nil {
		return nil, err
	}
	class := route.class
	if r.version == registry.Latest {
		class = changing
	}
	ticket, err := s.running.enter(ctx, class)
	if err != nil {
		return nil, err
	}
	defer ticket.leave()
	r.caller = r.caller.OnLargeSchema(func(size int) error { return ticket.enlarge(int64(size + len(req.Body))) })
	result, err := route.handle(r)
	if err != nil {
		return nil, err
	}
	body, encoded := result.(plain)
	if !encoded {
		body = registry.Encode(result)
	}
	granted, err := s.responses.Acquire(ctx, int64(len(body)))
	if err != nil {
		return nil, registry.ErrBusy
	}
	s.responses.Assign(req.Memory, int(granted))
	return body, nil
}
