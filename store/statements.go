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

// statements holds every statement in query/, by name.
var statements = func() map[string]*namedStatement {
	all, err := readStatements(queryFiles)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return all
}()

// statement returns the text of a statement with the parameters $1, $2 and so on. Use it to
// initialize a package variable, so that a wrong name fails at startup.
func statement(name string) string {
	s := findStatement(name)
	if len(s.params) > 0 {
		panic("BUG: statement " + name + " has named parameters")
	}
	return s.text
}

// statementWithNames is like statement for a statement with parameters of the form @name.
func statementWithNames(name string) *namedStatement {
	s := findStatement(name)
	if len(s.params) == 0 {
		panic("BUG: statement " + name + " has no named parameters")
	}
	return s
}

func findStatement(name string) *namedStatement {
	s, ok := statements[name]
	if !ok {
		panic("BUG: query/ has no statement named " + name)
	}
	return s
}

// namedStatement is a statement whose named parameters have been numbered. Unlike with
// pgx.NamedArgs, that happens once and not in each call.
type namedStatement struct {
	name   string
	text   string   // as it is sent to PostgreSQL, comments included
	params []string // params[0] is the name of $1
}

var namedParam = regexp.MustCompile(`@[a-z][a-z_]*`)

// numberParams replaces each @name with a number, in order of first appearance.
func numberParams(name, text string) *namedStatement {
	s := &namedStatement{name: name}
	s.text = namedParam.ReplaceAllStringFunc(text, func(match string) string {
		if !slices.Contains(s.params, match[1:]) {
			s.params = append(s.params, match[1:])
		}
		return "$" + strconv.Itoa(slices.Index(s.params, match[1:])+1)
	})
	return s
}

// namedArgs has one value for each parameter of a statement, in any order.
type namedArgs []struct {
	Name  string
	Value any
}

// bind returns the values in the order of the parameters. It panics if a name is missing, unknown
// or repeated. Each search starts at the previous match, so arguments that are in order cost two
// comparisons each.
func (s *namedStatement) bind(args namedArgs) []any {
	if len(args) != len(s.params) {
		panic(fmt.Sprintf("BUG: statement %s has %d parameters, but got %d arguments", s.name, len(s.params), len(args)))
	}
	values, at := make([]any, len(args), len(args)+1), 0 // beforeDeadline may add a value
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
func readStatements(tree fs.FS) (map[string]*namedStatement, error) {
	files, err := readFiles(tree, queryPattern)
	if err != nil {
		return nil, err
	}
	all := map[string]*namedStatement{}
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
			all[name] = numberParams(name, functionSet.Resolve(text)+"\n")
		}
	}
	return all, nil
}
