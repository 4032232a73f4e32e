package access

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"queenmq/queen/queentype"
)

// Errors of this package, for errors.Is. Their text may be shown to clients. Bad input is
// queentype.ErrInvalidRequest, and database failures are the errors of that package too.
var (
	// ErrLoginFailed is the same for every reason, so that it does not reveal which users exist.
	ErrLoginFailed = errors.New("authentication failed: invalid credentials")
	// ErrRevoked means that an identity was valid, but no longer is.
	ErrRevoked = errors.New("the credentials have expired or were revoked: log in again")
	// ErrDenied means that the ACLs do not allow an operation.
	ErrDenied = errors.New("not authorized")
	// ErrNotFound means that a user or one of its credentials does not exist.
	ErrNotFound = errors.New("not found")
	// ErrUserExists means that a user name is taken.
	ErrUserExists = errors.New("user already exists")
	// ErrBadCredential means that a user name, password or SCRAM verifier cannot be stored.
	ErrBadCredential = errors.New("unacceptable credential")
	// ErrUnsafeChange means that a change would lock administrators out, or not be enforced.
	ErrUnsafeChange = errors.New("change refused")
)

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", queentype.ErrInvalidRequest, fmt.Sprintf(format, args...))
}

// NameBytesMax limits the names of users, roles, resources and clients. A whole ACL must
// fit into a PostgreSQL index entry.
const NameBytesMax = 1000

const nameRule = "1 to 1000 bytes of UTF-8 without control characters"

func validName(name string) bool {
	return name != "" && len(name) <= NameBytesMax && utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl)
}
