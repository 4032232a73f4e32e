package pgurl

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	// postgresScheme captures JDBC's prefix and SQLAlchemy's driver.
	postgresScheme = regexp.MustCompile(`(?i)^(jdbc:)?postgres(?:ql)?(\+\w+)?://`)
	anyScheme      = regexp.MustCompile(`^((?:jdbc:)?[\w+-]+)://`)
	assignment     = regexp.MustCompile(`^(export )?[A-Z_]*UR[LI]=`)
)

// normalize rewrites the URL of another driver as a libpq URL. It returns a keyword/value
// string unchanged.
func normalize(text string) (string, error) {
	// Secret files add line breaks and byte order marks, and environment files keep quotes.
	url := strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	if n := len(url); n > 1 && url[0] == url[n-1] && (url[0] == '"' || url[0] == '\'') {
		url = url[1 : n-1]
	}
	if database, ok := strings.CutPrefix(url, "jdbc:postgresql:"); ok && !strings.HasPrefix(database, "//") {
		url = "jdbc:postgresql://localhost/" + strings.TrimPrefix(database, "/")
	}
	scheme := postgresScheme.FindStringSubmatch(url)
	if scheme == nil {
		if other := anyScheme.FindStringSubmatch(url); other != nil {
			return "", fmt.Errorf("the URL scheme %q is not supported: use postgres://ROLE:PASSWORD@HOST:5432/DATABASE", other[1])
		}
		if assignment.MatchString(url) {
			return "", errors.New("the connection string begins with the name of a variable: give only the URL")
		}
		return text, nil
	}
	jdbc, sqlAlchemy := scheme[1] != "", scheme[2] != ""

	rest, credentials := url[len(scheme[0]):], ""
	if i := strings.IndexAny(rest, "@/"); i >= 0 && rest[i] == '@' { // a password may contain "?"
		credentials, rest = rest[:i+1], rest[i+1:]
	}
	location, rawQuery, _ := strings.Cut(rest, "?")
	if jdbc || sqlAlchemy {
		rawQuery = strings.ReplaceAll(rawQuery, "+", "%20")
	}
	q, err := splitQuery(rawQuery)
	if err != nil {
		return "", err
	}
	q.translateTLS(jdbc)
	return "postgres://" + credentials + location + "?" + strings.Join(q, "&"), nil
}

// query holds the percent-encoded NAME=VALUE pairs of a URL. The last pair of a name counts.
type query []string

func splitQuery(raw string) (query, error) {
	var q query
	for pair := range strings.SplitSeq(raw, "&") {
		name, value, hasValue := strings.Cut(pair, "=")
		_, known := findRule(name)
		known = known || slices.Contains(libpqNames, name)
		switch {
		case pair == "":
		case pair == "ssl":
			q = append(q, "ssl=true")
		case name == "options" || name == "password":
			q = append(q, name+"="+strings.NewReplacer("=", "%3D", " ", "%20").Replace(strings.Trim(value, " ")))
		case known && (!hasValue || strings.Contains(value, "=")):
			return nil, fmt.Errorf("parameter %s is malformed: write NAME=VALUE, with & between parameters", name)
		default:
			q = append(q, pair)
		}
	}
	return q, nil
}

func (q *query) get(name string) string {
	for _, pair := range slices.Backward(*q) {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}

func (q *query) remove(name string) {
	*q = slices.DeleteFunc(*q, func(pair string) bool { return strings.HasPrefix(pair, name+"=") })
}

// translateTLS expresses the TLS parameters of other drivers as an sslmode that is at least
// as strict. Those that it leaves are refused later.
func (q *query) translateTLS(jdbc bool) {
	replace := func(name, mode string) {
		q.remove(name)
		*q = append(*q, "sslmode="+mode)
	}
	switch ssl := q.get("ssl"); {
	case ssl == "", ssl == "true" && !jdbc: // pgx reads the latter as libpq does
	case q.get("sslmode") != "":
		if jdbc {
			q.remove("ssl")
		}
	case ssl == "true" && q.get("sslfactory") == nonValidatingFactory, ssl == "1":
		replace("ssl", "require")
	case ssl == "true":
		replace("ssl", "verify-full")
	case ssl == "false" && jdbc:
		q.remove("ssl")
	case ssl == "false", ssl == "0":
		replace("ssl", "disable")
	default: // asyncpg's name for sslmode
		replace("ssl", ssl)
	}
	if q.get("sslmode") == "no-verify" { // node-postgres
		replace("sslmode", "require")
	}
	if q.get("sslaccept") == "strict" && q.get("sslmode") != "disable" { // Prisma
		replace("sslaccept", "verify-full")
	}
}
