package database

import (
	"context"
	"errors"
	"net/netip"
	"net/url"
	"strings"
)

// PostgresAddr is a flag value that holds the TCP address of embedded PostgreSQL.
type PostgresAddr netip.AddrPort

// UnmarshalText implements encoding.TextUnmarshaler. Its errors omit the value, which could be a URL with a password.
func (a *PostgresAddr) UnmarshalText(b []byte) error {
	text := strings.ToLower(strings.TrimSpace(string(b)))
	if text == "" {
		*a = PostgresAddr{}
		return nil
	}
	addr, err := netip.ParseAddrPort(strings.Replace(text, "localhost:", "127.0.0.1:", 1))
	if err != nil || !addr.Addr().IsLoopback() && addr.Addr() != netip.IPv4Unspecified() {
		return errors.New("must be a loopback address with a port, such as 127.0.0.1:5433, or in a container 0.0.0.0:5433; applications on other hosts need an external PostgreSQL (--database-url)")
	}
	*a = PostgresAddr(addr)
	return nil
}

// AdmitApplications sets up the application's role in embedded PostgreSQL, and logs its URL without
// the password. It returns the whole URL, which is empty after a failure.
func (db *Server) AdmitApplications(ctx context.Context) url.URL {
	text, err := db.Embedded.AdmitApplications(ctx, db.config.Schema)
	u, invalid := url.Parse(text)
	if err != nil || invalid != nil {
		db.config.Log.WarnContext(ctx, "the database has no URL for applications until the next start", "error", err)
		return url.URL{}
	}
	public := *u
	public.User = url.User(u.User.Username())
	db.config.Log.InfoContext(ctx, "applications and ORMs use this database URL; its role can publish, but cannot change Queen's tables", "application", public.String())
	return *u
}

// JDBCURL converts a TCP URL to the form of PostgreSQL's JDBC driver, which takes the login as parameters.
func JDBCURL(u url.URL) string {
	query := u.Query()
	password, _ := u.User.Password()
	query.Set("user", u.User.Username())
	query.Set("password", password)
	u.User, u.RawQuery = nil, query.Encode()
	return "jdbc:" + u.String()
}
