package store

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

var schemaName = regexp.MustCompile(`^[\pL\pN_][\pL\pN_$-]*$`)

// identifierBytesMax is the length at which PostgreSQL truncates names.
const identifierBytesMax = 63

// CheckSchemaName checks a schema name that a user has chosen. It is stricter than Migrate: it
// rejects lists and quoted names, which would create a new, empty installation under an
// unintended name. Callers put the name of the setting in front of the error.
func CheckSchemaName(name string) error {
	switch {
	case name == "":
		return errors.New("is empty: give it a value, or omit it")
	case !schemaName.MatchString(name) || len(name) > identifierBytesMax:
		return fmt.Errorf("%q must be one name of at most %d bytes: letters, digits, _ and -, without quotes", name, identifierBytesMax)
	case strings.HasPrefix(name, "pg_") || name == "information_schema":
		return fmt.Errorf("%q is reserved for PostgreSQL: choose another name", name)
	case strings.HasPrefix(name, "queen_bench_"):
		return fmt.Errorf("%q is reserved for queen bench, which drops such schemas: choose another name", name)
	}
	return nil
}
