package schemaregistry

import (
	"bytes"
	"errors"
	"io"
	"net/http"

	"queenmq/queen/client"
)

// OpenBuiltIn returns a Registry for a broker's built-in registry. Each request goes through the client that
// broker returns, which the caller closes. If broker is nil, every lookup fails.
func OpenBuiltIn(broker func() *client.Client) (*Registry, error) {
	return newRegistry("http://broker.invalid/registry", brokerTransport{broker}, advice{
		path:    "check that the broker is not older than this client",
		login:   "the user needs the describe permission on the subject's topic",
		missing: "; if the producer uses another registry, name it with --schema-registry",
	})
}

// brokerTransport takes only the path from a request. The client has the address, the login and the TLS settings.
type brokerTransport struct{ broker func() *client.Client }

func (t brokerTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if t.broker == nil {
		return nil, errNoRegistry
	}
	body, status := new(bytes.Buffer), http.StatusOK
	_, err := t.broker().WithBuffer(body).Do(req.Context(), req.Method, req.URL.RequestURI(), nil)
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		status = refusal.Status
	} else if err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(body), Request: req}, nil
}
