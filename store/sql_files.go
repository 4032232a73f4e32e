package store

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	migrationPattern = "schema/*.sql"
	// functionPattern matches the functions of each subject, but not its current.sql.
	functionPattern = "schema/functions/*/*_[0-9]*.sql"
)

//go:embed schema/*.sql
var migrationFiles embed.FS

//go:embed schema/functions/*/*_[0-9]*.sql
var functionFiles embed.FS

// sqlFile is a migration or a function. schema_files records its checksum once it is applied.
type sqlFile struct {
	name string // the file name without .sql
	text string
}

func (f sqlFile) checksum() string {
	sum := sha256.Sum256([]byte(f.text))
	return hex.EncodeToString(sum[:])
}

// functionName matches the name of a numbered function, which is also the name of its file.
var functionName = regexp.MustCompile(`^[a-z]+(_[a-z]+)*_[0-9]+$`)

// FunctionNames lists the numbered functions that this binary installs, in order of name.
func FunctionNames() []string {
	files, err := readFiles(functionFiles, functionPattern)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	names := make([]string, len(files))
	for i, f := range files {
		names[i] = f.name
	}
	return names
}

// SchemaChecksum identifies the migrations and functions that this binary installs.
func SchemaChecksum() string {
	files, err := shippedFiles(migrationFiles, functionFiles)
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
func shippedFiles(migrations, functions fs.FS) ([]sqlFile, error) {
	first, err := readFiles(migrations, migrationPattern)
	if err != nil {
		return nil, err
	}
	second, err := readFiles(functions, functionPattern)
	return append(first, second...), err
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
