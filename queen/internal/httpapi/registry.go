package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"queenmq/queen/internal/registry"
	"queenmq/queen/internal/registry/rest"
)

// registryRoute stands for all routes of the schema registry in metrics and logs.
const registryRoute = rest.Path + "/"

var usingRegistry = inHandler("see package registry")

type registryListenerKey struct{}

// registryPath returns the escaped path within the schema registry's API, if r is a request for it.
func (s *Server) registryPath(r *http.Request) (_ string, ok bool) {
	if s.schemas == nil {
		return "", false
	}
	if strings.HasPrefix(r.URL.Path, rest.Path) {
		path, ok := strings.CutPrefix(r.URL.EscapedPath()+"/", registryRoute)
		if ok {
			return path, true
		}
	}
	if r.Context().Value(registryListenerKey{}) == nil {
		return "", false
	}
	row, _, p := match(r.Method, r.URL.EscapedPath())
	return r.URL.EscapedPath(), p != nil || !row.probe // a load balancer checks the port that it uses
}

// runRegistry is run for the schema registry.
func (x *exchange) runRegistry(path string) (response, error) {
	x.route = registryRoute
	if err := x.s.checkBrowser(x.req, &route{safe: x.req.Method == http.MethodGet}); err != nil {
		return response{}, err
	}
	if err := x.authorize(&usingRegistry); err != nil {
		return response{}, err
	}
	req := rest.Request{Request: x.req, Path: path, Client: x.client, Memory: &x.responseMemory}
	var err error
	if x.req.ContentLength != 0 {
		req.Body, err = x.s.readBody(x, rest.BodyBytesMax)
	}
	if err == nil {
		err = x.checkTerm(false) // reads need PostgreSQL too, so the client should try another broker
	}
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	defer context.AfterFunc(x.s.engine.Term(), cancel)()
	body, err := x.s.schemas.Serve(ctx, req)
	if refusal, is := errors.AsType[*registry.Error](err); is {
		if refusal.Code == registry.CodeBusy {
			x.w.Header().Set("Retry-After", "1")
		}
		return response{status: refusal.Status(), body: encode(refusal)}, nil
	}
	return ok(body), err
}

// registryProblem gives an error of the server the form that clients of a schema registry expect.
func registryProblem(p *problem) response {
	refusal := &registry.Error{Code: p.status*100 + 1, Message: p.text}
	if p.status == http.StatusRequestEntityTooLarge {
		refusal = rest.ErrBodyTooLarge
	}
	return response{status: refusal.Status(), body: encode(refusal)}
}
