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
	form    string   // the page that holds the submitted form; see route.form
	outcome *outcome // set by an action that has ended

	decodeUntil time.Time // see registryWait
	lookups     schemaLookups

	Path    string           // of the page, without root
	User    *access.Identity // nil on the login page
	Session bool             // User logged in through the form
	CSRF    string           // for the page's forms: the cookie's value, nonceSeparator and a nonce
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
	if req.Method == http.MethodPost && path != "/login" {
		// A double click closes the first request, whose action must go on for the second to show its outcome.
		req = req.WithContext(context.WithoutCancel(req.Context()))
	}
	ctx, cancel := context.WithTimeout(req.Context(), requestTimeout)
	defer cancel()
	r := &request{Values: req.URL.Query(), console: c, ctx: ctx, w: w, http: req, status: http.StatusOK, Path: path}
	c.identify(r)
	r.setFormToken(r.cookie(csrfCookie))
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

const (
	nonceSeparator = "_"
	sessionSuffix  = "session" // of the nonce of a page that was shown to a logged-in user
)

// setFormToken derives the token of the page's forms from the CSRF cookie. It sets a new cookie if secret is empty.
func (r *request) setFormToken(secret string) {
	if secret == "" {
		secret = rand.Text()
		r.setCookie(csrfCookie, secret, 0)
	}
	r.CSRF = secret + nonceSeparator + rand.Text()
	if r.Session {
		r.CSRF += sessionSuffix
	}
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
	// Adding the first superuser takes the rights of ANONYMOUS away, who must still get its password.
	if method == http.MethodPost && r.Path == "/users" && (r.User == nil || !r.Can("POST /users")) {
		if earlier := r.earlierOutcome(); earlier != nil {
			return r.repeat(earlier)
		}
	}
	switch {
	case r.Path == "":
		return r.redirect(link("/"))
	case !exists:
		return &statusError{http.StatusNotFound, "this page does not exist"}
	case r.User == nil && r.Path != "/login" && method == http.MethodGet:
		return r.redirect(link("/login", "next", r.http.URL.RequestURI()))
	case r.User == nil && r.Path != "/login":
		return r.askToLogIn(rt)
	case method == http.MethodPost:
		return r.submit(rt)
	}
	if err := r.authorize(rt); err != nil {
		return err
	}
	return r.run(rt.handle)
}

// run calls a handler once a slot is free.
func (r *request) run(handle func(*request) error) error {
	if r.Path != "/login" { // failed logins are delayed, and must not occupy the slots
		if err := r.console.running.Acquire(r.ctx, 1); err != nil {
			return queentype.ErrOverloaded
		}
		defer r.console.running.Release(1)
	}
	return r.showTimersInstead(handle(r))
}

// submit handles a POST. After a failure, it shows the form again with the error and the user's input.
func (r *request) submit(rt route) error {
	if err := r.console.readForm(r); err != nil {
		return err
	}
	nonce, err := r.checkFormToken()
	changesSession := r.Path == "/login" || r.Path == "/logout"
	if strings.HasSuffix(nonce, sessionSuffix) && !r.Session && !changesSession {
		return r.askToLogIn(rt) // as ANONYMOUS, a reload would apply the form again
	}
	if err == nil {
		if err := r.authorize(rt); err != nil {
			return err
		}
	}
	r.form = rt.form
	switch {
	case err != nil && r.Path == "/login" && r.Session && r.Get("user") == r.User.User: // through another tab
		return r.continueAfterLogin()
	case err != nil:
	case r.Has("edit") && r.CanEdit():
		return r.run((*request).showForm)
	case r.Has("edit"):
		return r.redirect(link("/"))
	case nonce == "" || changesSession: // sessions must work without PostgreSQL
		err = r.run(rt.handle)
	default:
		err = r.applyOnce(func() error { return r.run(rt.handle) })
	}
	if err != nil && r.form != "" && r.Can("GET "+r.form) {
		r.fail(err)
		if r.run((*request).showForm) == nil {
			return nil
		}
	}
	return err
}

// readForm reads a POST and checks that it has the console's origin. The origin check also covers
// other ports of this host, which share its cookies.
func (c *Console) readForm(r *request) error {
	if c.origin.Check(r.http) != nil {
		return &statusError{http.StatusForbidden, "a page from another origin cannot change data"}
	}
	limit := int64(formBytesMax)
	if r.Path == "/topic/send" && r.User != nil && r.Can("POST /topic/send") {
		limit = sendBytesMax
	}
	r.http.Body = http.MaxBytesReader(r.w, r.http.Body, limit)
	if err := r.http.ParseForm(); err != nil {
		if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
			return &statusError{http.StatusRequestEntityTooLarge, "the form is larger than " + formatBytes(limit) + "; use the CLI or the HTTP API"}
		}
		return badInput("the form could not be read: %v", err)
	}
	r.Values = r.http.Form
	return nil
}

var errFormExpired = &statusError{
	http.StatusForbidden,
	"the form has expired, so this request has changed nothing; if you had sent it before, check its effect; then allow cookies and send it again",
}

// checkFormToken checks that a console page sent the form, for browsers and proxies that omit the origin.
// A script that sends only the cookie's value has no nonce.
func (r *request) checkFormToken() (nonce string, _ error) {
	got, nonce, _ := strings.Cut(r.http.PostForm.Get("csrf"), nonceSeparator)
	want, _, _ := strings.Cut(r.CSRF, nonceSeparator)
	if subtle.ConstantTimeCompare([]byte(got), []byte(want)) != 1 {
		return "", errFormExpired
	}
	return nonce, nil
}
