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
	case strings.HasPrefix(r.URL.Path+"/", consolePath):
		return s.cfg.Console
	case r.URL.Path == "/" && r.Method == http.MethodGet && strings.Contains(r.Header.Get("Accept"), "text/html"):
		return http.RedirectHandler(s.proxies.prefix.Add(consolePath), http.StatusFound)
	}
	return nil
}
