// Package pgurl reads PostgreSQL connection strings. Call [Parse] in place of pgx.ParseConfig,
// show [Config.Warnings] once, and pass connection errors through [Explain].
//
// It is for Queen's own packages, and may change in any release.
//
// Users copy the string from their application, so the forms of libpq, pgx, JDBC, Prisma and
// SQLAlchemy are accepted. Errors never quote the string: a malformed one can have its
// password anywhere.
package pgurl

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Config is a parsed connection string.
type Config struct {
	*pgx.ConnConfig

	ignored []string // one warning per parameter without effect
	schemas []schemaParameter
}

// schemaParameter selects a schema for other programs.
type schemaParameter struct{ name, value string }

const encodingAdvice = "percent-encode special characters in a URL's password (@ as %40, / as %2F, % as %25)"

var errMalformed = errors.New("malformed connection string: expected a URL such as postgres://ROLE:PASSWORD@HOST:5432/DATABASE?NAME=VALUE&NAME=VALUE, " +
	"or host=HOST user=ROLE password='PASSWORD'; " + encodingAdvice)

// Parse reads a URL or a keyword/value string. The PG* variables supply what it omits.
func Parse(text string) (*Config, error) {
	text, err := normalize(text)
	if err != nil {
		return nil, err
	}
	cc, err := pgx.ParseConfig(text)
	if err != nil {
		return nil, parseError(err)
	}
	if misread(&cc.Config) {
		return nil, errMalformed
	}
	c := &Config{ConnConfig: cc}
	if err := c.removeClientParameters(); err != nil {
		return nil, err
	}
	c.useStatementCache()
	return c, nil
}

// Warnings describes the parameters that have no effect on a program that uses schema.
func (c *Config) Warnings(schema string) []string {
	var warnings []string
	for _, p := range c.schemas {
		if first, _, _ := strings.Cut(p.value, ","); strings.Trim(first, `"' `) != schema {
			warnings = append(warnings, fmt.Sprintf("%s has no effect: Queen uses schema %q; choose another with --database-schema", p.name, schema))
		}
	}
	return append(warnings, c.ignored...)
}

// SearchPath returns the search_path that the schema parameters ask for, or "". It is for a program that uses the application's
// tables. That program must set it in each transaction, because a pooler refuses it as a parameter.
func (c *Config) SearchPath() (path string) {
	for _, p := range c.schemas {
		switch name, isParameter := strings.CutPrefix(p.name, "parameter "); {
		case p.value == "public": // Prisma's URLs have that by default, and the role's path may need more
		case strings.EqualFold(name, "schema"): // Prisma's is one name, as it is spelled
			path = pgx.Identifier{p.value}.Sanitize()
		case isParameter:
			path = p.value
		}
	}
	return path
}

// strayPassword matches a password that became part of another value through a wrong separator.
var strayPassword = regexp.MustCompile(`(?is)(password|pwd)\s*=.*`)

func hidePassword(text string) string { return strayPassword.ReplaceAllString(text, "$1=...") }

// parseError returns the reason of a pgx error without the connection string.
func parseError(err error) error {
	var parse *pgconn.ParseConfigError
	if !errors.As(err, &parse) {
		return errMalformed
	}
	parse.ConnString = ""
	reason := strings.TrimPrefix(parse.Error(), "cannot parse ``: ")
	switch {
	case strings.HasPrefix(reason, "failed to parse"): // quotes a piece of the string
		return errMalformed
	case reason == "invalid port": // often the start of a password with a slash
		return fmt.Errorf("invalid port: %w", errMalformed)
	}
	return errors.New(hidePassword(reason))
}

// misread reports whether the string was split in the wrong places.
func misread(cc *pgconn.Config) bool {
	hosts := []string{cc.Host}
	for _, f := range cc.Fallbacks {
		hosts = append(hosts, f.Host)
	}
	for _, host := range hosts {
		if !strings.HasPrefix(host, "/") && strings.ContainsAny(host, "@&;=") {
			return true
		}
	}
	for _, value := range append(hosts, cc.User, cc.Database) {
		if strayPassword.MatchString(value) || strings.Contains(value, "://") {
			return true
		}
	}
	return false
}
