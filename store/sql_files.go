package store

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"queenmq/store/internal/sqlfunc"
)

const (
	migrationPattern = "schema/*.sql"
	functionPattern  = "schema/functions/*/*.sql"
)

//go:embed schema/*.sql
var migrationFiles embed.FS

//go:embed schema/functions/*/*.sql
var functionFiles embed.FS

// sqlFile is a migration or a function. schema_files records its checksum once it is applied.
type sqlFile struct {
	name string // the file name without .sql, and for a function with its suffix
	text string
}

func (f sqlFile) checksum() string {
	sum := sha256.Sum256([]byte(f.text))
	return hex.EncodeToString(sum[:])
}

// isFunction reports whether a name in schema_files is that of a function. A migration's name begins with its number.
func isFunction(name string) bool { return name >= "a" }

func fileNames(files []sqlFile) []string {
	return column(files, func(f *sqlFile) string { return f.name })
}

// functionSet is the SQL functions of this binary.
var functionSet = sqlfunc.New(functionSources())

// functionSources returns the text of each function's file, by its plain name.
func functionSources() map[string]string {
	files, err := readFiles(functionFiles, functionPattern)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	sources := map[string]string{}
	for _, f := range files {
		sources[f.name] = f.text
	}
	delete(sources, "current") // each subject's current.sql only documents its tables
	return sources
}

// shippedFunctions returns the functions of this binary as they are installed. Callers must not modify the result.
var shippedFunctions = sync.OnceValue(func() []sqlFile { return definitions(functionSet) })

func definitions(set sqlfunc.Set) []sqlFile {
	return column(set.Definitions(), func(d *sqlfunc.Definition) sqlFile { return sqlFile{d.Name, d.Text} })
}

// FunctionNames lists the internal SQL functions that this binary installs, in order of name. Each name ends
// in a suffix that changes with any edit of them.
func FunctionNames() []string { return functionSet.Names() }

// SchemaChecksum identifies the migrations and functions that this binary installs.
func SchemaChecksum() string {
	files, err := shippedFiles(migrationFiles, shippedFunctions())
	if err != nil {
		panic("BUG: " + err.Error())
	}
	var all strings.Builder
	for _, f := range files {
		all.WriteString(f.name + f.checksum())
	}
	return sqlFile{text: all.String()}.checksum()
}

// shippedFiles returns the migrations, then the functions.
func shippedFiles(migrations fs.FS, functions []sqlFile) ([]sqlFile, error) {
	first, err := readFiles(migrations, migrationPattern)
	return append(first, functions...), err
}

// readFiles reads the files that match the patterns, in order of base name.
func readFiles(tree fs.FS, patterns ...string) ([]sqlFile, error) {
	var files []sqlFile
	for _, pattern := range patterns {
		names, err := fs.Glob(tree, pattern)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			text, err := fs.ReadFile(tree, name)
			if err != nil {
				return nil, err
			}
			files = append(files, sqlFile{name: strings.TrimSuffix(path.Base(name), ".sql"), text: string(text)})
		}
	}
	slices.SortFunc(files, func(a, b sqlFile) int { return strings.Compare(a.name, b.name) })
	return files, nil
}
