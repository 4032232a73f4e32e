package httpapi

import (
	"net/http"
	"strings"
)

const consolePath = "/console/"

// consoleHandler returns the handler for a request that belongs to the web console, or nil.
func (s *Server) consoleHandler(r *http.Request) http.Handler {
	switch {
	case s.cfg.Console == nil || onMonitoringListener(r):
		return nil
	case inConsole(r):
		return s.cfg.Console
	case r.URL.Path == "/" && wantsPage(r):
		return http.RedirectHandler(s.proxies.prefix.Add(consolePath), http.StatusFound)
	}
	return nil
}

// explainNoConsole tells a browser that looks for the console why there is none. Only the text of
// the 404 changes, because some API clients also accept HTML.
func (s *Server) explainNoConsole(r *http.Request, p *problem) *problem {
	switch {
	case !wantsPage(r) || r.URL.Path != "/" && !inConsole(r):
	case s.cfg.Console == nil:
		p.text = "the web console is turned off; start the broker without --no-console, or see GET " + s.proxies.prefix.Add("/api/v1/openapi.json")
	default:
		p.text = "this address is for monitoring only; the web console is on the broker's --http-addr"
	}
	return p
}

func inConsole(r *http.Request) bool { return strings.HasPrefix(r.URL.Path+"/", consolePath) }

func wantsPage(r *http.Request) bool {
	return r.Method == http.MethodGet && strings.Contains(r.Header.Get("Accept"), "text/html")
}
