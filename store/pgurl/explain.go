package pgurl

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// explained replaces the text of an error.
type explained struct {
	text  string
	cause error
}

func (e *explained) Error() string { return e.text }
func (e *explained) Unwrap() error { return e.cause }

// Explain rewrites a failure to connect as one line that begins with the cause. pgx lists
// every attempt in order, including those that only found that a server has no TLS. The
// result wraps err. Other errors, and nil, are returned unchanged.
func Explain(err error) error {
	var failure *pgconn.ConnectError
	if !errors.As(err, &failure) {
		return err
	}
	return &explained{strings.Replace(err.Error(), failure.Error(), describe(failure), 1), err}
}

// attemptLine captures the address and the cause of one attempt, as pgx prints it.
var attemptLine = regexp.MustCompile(`^(.+?) \(.*?\): (?:server error: |dial error: |failed SASL auth: |ValidateConnect failed: )?(.*)$`)

const noTLS = "server refused TLS connection"

func describe(failure *pgconn.ConnectError) string {
	cc := failure.Config
	var response *pgconn.PgError
	if !errors.As(failure, &response) && hasStrayAt(cc) {
		return "cannot reach the server; its address is not shown, because the connection string has an @ after the host: " + encodingAdvice
	}
	lines := strings.Split(failure.Unwrap().Error(), "\n")
	var fromServers, others []string
	for _, line := range lines {
		cause := line
		if m := attemptLine.FindStringSubmatch(line); m != nil {
			address := m[1]
			cause = m[2]
			if strings.HasSuffix(cause, noTLS) {
				if slices.ContainsFunc(lines, func(other string) bool { return other != line && strings.HasPrefix(other, address+" ") }) {
					continue // the attempt without TLS has the cause
				}
				cause = "sslmode requires TLS, but the " + noTLS
			}
			if !strings.Contains(cause, address) {
				cause += " at " + address
			}
		}
		if strings.Contains(cause, "SQLSTATE") {
			fromServers = append(fromServers, hidePassword(cause))
		} else {
			others = append(others, strings.TrimPrefix(cause, "hostname resolving error: "))
		}
	}
	causes := slices.Compact(slices.Concat(fromServers, others))
	return fmt.Sprintf("%s (connecting as user=%s database=%s)", strings.Join(causes, "; "), cc.User, cc.Database)
}

// hasStrayAt reports whether the host and database may really be parts of a password with
// an unencoded / or ?. Parse cannot refuse such a URL, because an @ is also legal there.
func hasStrayAt(cc *pgconn.Config) bool {
	for _, value := range cc.RuntimeParams {
		if strings.Contains(value, "@") {
			return true
		}
	}
	return strings.Contains(cc.Database, "@")
}
