package store

import (
	"embed"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const queryPattern = "query/*.sql"

//go:embed query/*.sql
var queryFiles embed.FS

// sqlStatement is a statement of the directory query, with the way in which it is run. statements.go declares them all.
type sqlStatement struct {
	sqlText
	kind   kind
	pool   pool
	action string // names a call in errors and in the log
}

// kind decides what the success and the failure of a call mean.
type kind int

const (
	// kindRead changes nothing. A lost response is ErrUnavailable.
	kindRead kind = iota + 1
	// kindOptional is a read of a system function or view that a managed service may deny. It then fails with
	// ErrDenied, which is not logged as a failure.
	kindOptional
	// kindWrite returns once the synchronous standby has everything that the call wrote or read, even if it found its
	// work already done. A lost response is ErrOutcomeUnknown. The statement must be a SELECT or have a RETURNING clause.
	kindWrite
	// kindPoll is like kindWrite, but a call that writes no WAL does not wait for the standby. It is for polls and
	// background work, and for calls that lock or write every row that they report, as an append does.
	kindPoll
	// kindLocal is like kindWrite, but never waits for the standby. Its result must not be acknowledged to a client.
	kindLocal
)

// pool selects the connections that run a statement. Each value stands for a lane of DB.
type pool int

const (
	poolRead pool = iota + 1
	poolBulkRead
	poolWrite
	poolAppends
	poolAdmin
	poolHeartbeat
)

// statement declares a statement. It panics if the directory query has none of that name.
func statement(name string, k kind, p pool, action string) *sqlStatement {
	return newStatement(findText(name), k, p, action)
}

// connStatement declares a statement that runs on a connection that its caller holds, as in a login, a migration
// or a diagnosis. The caller also handles its errors.
func connStatement(name string) *sqlStatement { return &sqlStatement{sqlText: findText(name)} }

func newStatement(sql sqlText, k kind, p pool, action string) *sqlStatement {
	const placeholder = "SELECT 'placeholder for the write'"
	switch k {
	case kindWrite:
		sql.text = strings.Replace(findText("replicated").text, placeholder, sql.text, 1)
	case kindLocal:
		sql.text = strings.Replace(findText("unreplicated").text, placeholder, sql.text, 1)
	case kindRead, kindOptional, kindPoll:
	}
	return &sqlStatement{sql, k, p, action}
}

// sqlText is a statement whose parameters have been numbered. Unlike with pgx.NamedArgs, that happens once and not
// in each call.
type sqlText struct {
	name   string
	text   string   // as it is sent to PostgreSQL, with the name and the other comments
	params []string // params[0] is the name of $1
}

// sqlTexts holds every statement of the directory query, by name.
var sqlTexts = func() map[string]sqlText {
	all, err := readStatements(queryFiles)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return all
}()

func findText(name string) sqlText {
	s, ok := sqlTexts[name]
	if !ok {
		panic("BUG: query/ has no statement named " + name)
	}
	return s
}

var namedParam = regexp.MustCompile(`@[a-z][a-z_]*`)

// numberParams replaces each @name with a number, in order of first appearance.
func numberParams(name, text string) sqlText {
	s := sqlText{name: name}
	s.text = namedParam.ReplaceAllStringFunc(text, func(match string) string {
		if !slices.Contains(s.params, match[1:]) {
			s.params = append(s.params, match[1:])
		}
		return "$" + strconv.Itoa(slices.Index(s.params, match[1:])+1)
	})
	return s
}

// namedArgs has one value for each parameter of a statement, in any order. The name of @queue is "queue".
type namedArgs []struct {
	Name  string
	Value any
}

// bind returns the values in the order of the parameters. It panics if a name is missing, unknown
// or repeated. Each search starts at the previous match, so arguments that are in order cost two
// comparisons each.
func (s *sqlText) bind(args namedArgs) []any {
	if len(args) != len(s.params) {
		panic(fmt.Sprintf("BUG: statement %s has %d parameters, but got %d arguments", s.name, len(s.params), len(args)))
	}
	values, at := make([]any, len(args)), 0
	for i, param := range s.params {
		for start := at; args[at].Name != param; {
			at = (at + 1) % len(args)
			if at == start {
				panic("BUG: statement " + s.name + " got no argument named " + param)
			}
		}
		values[i] = args[at].Value
	}
	return values
}

var statementName = regexp.MustCompile(`^[a-z_]+$`)

// readStatements splits the query files. A statement follows a line "-- name: NAME" and ends before
// the next such line. The text before the first one describes the file.
func readStatements(tree fs.FS) (map[string]sqlText, error) {
	files, err := readFiles(tree, queryPattern)
	if err != nil {
		return nil, err
	}
	all := map[string]sqlText{}
	for _, f := range files {
		for _, section := range strings.Split("\n"+f.text, "\n-- name:")[1:] {
			name, text, _ := strings.Cut(section, "\n")
			name, text = strings.TrimSpace(name), strings.TrimSpace(text)
			if !statementName.MatchString(name) || text == "" {
				return nil, fmt.Errorf("query/%s.sql: statement %q needs a lowercase name and a text", f.name, name)
			}
			if _, ok := all[name]; ok {
				return nil, fmt.Errorf("query/%s.sql: statement %q is defined twice", f.name, name)
			}
			all[name] = numberParams(name, "-- name: "+name+"\n"+functionSet.Resolve(text)+"\n")
		}
	}
	return all, nil
}
