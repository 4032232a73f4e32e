package console

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"queenmq/queen/internal/proxy"
)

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
