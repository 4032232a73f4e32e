package console

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/internal/httpauth"
	"queenmq/queen/internal/proxy"
)

// identify sets the request's user: that of a valid session, or else the one that the HTTP
// API would see. Without a user, only the login page is served.
func (c *Console) identify(r *request) {
	if user, ok := c.sessions.find(r.cookie(sessionCookie), time.Now()); ok {
		user.Host = access.HostOf(r.http.RemoteAddr) // ACLs apply to the current address
		if c.cfg.Access.Checker(r.ctx, &user).Valid() {
			r.User, r.Session = &user, true
			return
		}
	}
	if user, err := httpauth.Authenticate(c.cfg.Access, r.http); err == nil {
		r.User = user
	}
}

func (c *Console) loginPage(r *request) error {
	r.User = nil // hides the navigation
	return r.render("login", nil)
}

func (c *Console) login(r *request) (err error) {
	var user *access.Identity
	host := access.HostOf(r.http.RemoteAddr)
	_ = c.cfg.Access.Refresh(r.ctx) // or a user who has just been enabled again could get a session that has already ended
	if r.Has("token") {
		user, err = c.cfg.Access.LoginToken(r.ctx, host, strings.TrimSpace(r.Get("token")))
	} else {
		user, err = c.cfg.Access.LoginPassword(r.ctx, host, r.Get("user"), r.Get("password"))
	}
	if err != nil {
		return err
	}
	c.sessions.remove(r.cookie(sessionCookie))
	r.setCookie(sessionCookie, c.sessions.add(*user, time.Now()), sessionLifetime)
	r.User, r.Session, r.caller = user, true, c.admin.As(r.ctx, user)
	r.setFormToken("") // forms shown to the previous user expire
	return r.continueAfterLogin()
}

func (r *request) continueAfterLogin() error {
	// Only the path of a known page is taken, so a link cannot send the user elsewhere.
	if next, err := url.Parse(r.Get("next")); err == nil {
		page := strings.TrimPrefix(next.Path, root)
		if _, exists := r.console.routes["GET "+page]; exists && len(r.Kept()) > 0 {
			return r.restoreInput(page, next.Query())
		} else if exists {
			return r.redirect(linkWith(page, next.Query(), nil))
		}
	}
	return r.redirect(link("/"))
}

func (c *Console) logout(r *request) error {
	c.sessions.remove(r.cookie(sessionCookie))
	r.deleteCookie(sessionCookie)
	return r.done(link("/"), "You have logged out.")
}

// LoginOffered reports whether an anonymous user could log in.
func (r *request) LoginOffered() bool {
	return r.User.User == access.AnonymousUser && r.console.cfg.Access.LoginConfigured()
}

// OpenToAll reports whether to warn that this listener makes a superuser of every visitor.
func (r *request) OpenToAll() bool {
	return !httpauth.LoginRequired(r.ctx) && !httpauth.Restricted(r.ctx) && r.console.cfg.Access.AnonymousBypassesLogin()
}

const (
	csrfCookie    = "queen_csrf"
	noticeCookie  = "queen_notice"
	sessionCookie = "queen_session"
)

// cookieName appends the port, because brokers on one host would otherwise overwrite each
// other's cookies.
func (r *request) cookieName(name string) string {
	return name + (&url.URL{Host: r.http.Host}).Port()
}

func (r *request) cookie(name string) string {
	cookie, err := r.http.Cookie(r.cookieName(name))
	if err != nil {
		return ""
	}
	value, _ := url.QueryUnescape(cookie.Value) // empty if malformed
	return value
}

// setCookie sets a cookie. A lifetime of 0 lasts until the browser closes.
func (r *request) setCookie(name, value string, lifetime time.Duration) {
	http.SetCookie(r.w, &http.Cookie{
		Name: r.cookieName(name), Value: url.QueryEscape(value), Path: r.console.prefix.Add(root + "/"), MaxAge: int(lifetime.Seconds()),
		HttpOnly: true, SameSite: http.SameSiteLaxMode,
		// Origin reveals TLS that a proxy has terminated.
		Secure: proxy.UsesHTTPS(r.http) || strings.HasPrefix(r.http.Header.Get("Origin"), "https://"),
	})
}

func (r *request) deleteCookie(name string) { r.setCookie(name, "", -time.Second) }
