package store

import (
	"embed"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
)

const queryPattern = "query/*.sql"

//go:embed query/*.sql
var queryFiles embed.FS

// statements holds the text of every statement in query/, by name.
var statements = func() map[string]string {
	all, err := readStatements(queryFiles)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return all
}()

// statement returns the text that is sent to PostgreSQL, comments included. Use it to initialize a
// package variable, so that a wrong name fails at startup.
func statement(name string) string {
	text, ok := statements[name]
	if !ok {
		panic("BUG: query/ has no statement named " + name)
	}
	return text
}

var statementName = regexp.MustCompile(`^[a-z_]+$`)

// readStatements splits the query files. A statement follows a line "-- name: NAME" and ends before
// the next such line. The text before the first one describes the file.
func readStatements(tree fs.FS) (map[string]string, error) {
	files, err := readFiles(tree, queryPattern)
	if err != nil {
		return nil, err
	}
	all := map[string]string{}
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
			all[name] = text + "\n"
		}
	}
	return all, nil
}
