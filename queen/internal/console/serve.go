package console

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// Limits on requests.
const (
	runningMax     = 8 // pages being built at one time
	requestTimeout = 30 * time.Second
	formBytesMax   = 64 << 10
	sendBytesMax   = 4 << 20 // the form that sends a message, URL-encoded
)

const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
	"connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// request is one HTTP request and the root value of its template.
type request struct {
	url.Values // parameters and form fields

	console *Console
	ctx     context.Context
	w       http.ResponseWriter
	http    *http.Request
	caller  admin.Caller
	status  int
	body    []byte

	decodeUntil time.Time // see registryWait
	lookups     schemaLookups

	Path    string           // of the page, without root
	User    *access.Identity // nil on the login page
	Session bool             // User logged in through the form
	CSRF    string
	Notice  string
	Error   string
	Page    fields

	Undecoded string // the first schema with which a search could not decode, and why
}

// ServeHTTP serves the paths below /console. The caller must check the Host header, as
// package httpapi does.
func (c *Console) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")

	path := strings.TrimPrefix(req.URL.Path, root)
	if a, ok := c.assets[path]; ok {
		a.serve(w, req)
		return
	}
	ctx, cancel := context.WithTimeout(req.Context(), requestTimeout)
	defer cancel()
	r := &request{Values: req.URL.Query(), console: c, ctx: ctx, w: w, http: req, status: http.StatusOK, Path: path}
	r.CSRF = r.cookie(csrfCookie)
	if r.CSRF == "" {
		r.CSRF = rand.Text()
		r.setCookie(csrfCookie, r.CSRF, 0)
	}
	c.identify(r)
	r.caller = c.admin.As(ctx, r.User)
	if err := c.dispatch(r); err != nil {
		r.fail(err)
		if err := r.render("error", fields{"Status": http.StatusText(r.status)}); err != nil {
			c.cfg.Log.Error("console page failed", "path", path, "error", err)
		}
	}
	w.WriteHeader(r.status)
	_, _ = w.Write(r.body) // fails only if the client has gone
}

// stepContext replaces r.ctx for an action that works in steps. The timeout applies to each step.
func (r *request) stepContext() (context.Context, context.CancelFunc) {
	return delay.WithProgressTimeout(r.http.Context(), requestTimeout, queentype.ErrTimedOut)
}

// dispatch checks a request and runs its handler.
func (c *Console) dispatch(r *request) error {
	method := r.http.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	rt, exists := c.routes[method+" "+r.Path]
	switch {
	case r.Path == "":
		return r.redirect(link("/"))
	case !exists:
		return &statusError{http.StatusNotFound, "this page does not exist"}
	case r.User == nil && r.Path != "/login" && method == http.MethodGet:
		return r.redirect(link("/login", "next", r.http.URL.RequestURI()))
	case r.User == nil && r.Path != "/login":
		return r.done(link("/login"), "Your session has ended, so nothing was changed.")
	case method == http.MethodPost:
		if err := c.readForm(r); err != nil {
			return err
		}
	}
	if err := r.authorize(rt); err != nil {
		return err
	}
	if r.Path != "/login" { // failed logins are delayed, and must not occupy the slots
		if err := c.running.Acquire(r.ctx, 1); err != nil {
			return queentype.ErrOverloaded
		}
		defer c.running.Release(1)
	}
	err := r.showTimersInstead(rt.handle(r))
	if err != nil && r.Can("GET "+rt.form) {
		r.fail(err)
		r.Path = rt.form
		if c.routes["GET "+rt.form].handle(r) == nil {
			return nil
		}
	}
	return err
}

// readForm reads a POST and checks that a console page sent it. The origin check also covers
// other ports of this host, which share its cookies. The token covers browsers and proxies
// that omit the origin.
func (c *Console) readForm(r *request) error {
	if c.origin.Check(r.http) != nil {
		return &statusError{http.StatusForbidden, "a page from another origin cannot change data"}
	}
	limit := int64(formBytesMax)
	if r.Path == "/topic/send" && r.Can("POST /topic/send") {
		limit = sendBytesMax
	}
	r.http.Body = http.MaxBytesReader(r.w, r.http.Body, limit)
	if err := r.http.ParseForm(); err != nil {
		if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
			return &statusError{http.StatusRequestEntityTooLarge, "the form is larger than " + formatBytes(limit) + "; use the CLI or the HTTP API"}
		}
		return badInput("the form could not be read: %v", err)
	}
	if subtle.ConstantTimeCompare([]byte(r.http.PostForm.Get("csrf")), []byte(r.CSRF)) != 1 {
		return &statusError{http.StatusForbidden, "the form has expired; allow cookies, reload the page and try again"}
	}
	r.Values = r.http.Form
	return nil
}
