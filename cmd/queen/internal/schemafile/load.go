// Package schemafile reads a schema's file with the files that it imports, and checks or registers them together.
package schemafile

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/parser/fastscan"

	"queenmq/cmd/queen/internal/schemaclient"
)

// Input names a schema's file.
type Input struct {
	Subject     string
	Path        string // "-" reads Stdin
	Stdin       io.Reader
	Type        string                   // empty infers it
	References  []schemaclient.Reference // each replaces the Protobuf import with its name
	ImportPaths []string
}

// File is a schema, and the result of checking or registering it.
type File struct {
	Path string `json:"file"`
	schemaclient.Key
	ID       int      `json:"id,omitempty"`
	GUID     string   `json:"guid,omitempty"`
	Status   Status   `json:"status"`
	Level    string   `json:"compatibilityLevel,omitempty"` // set if the schema was compared
	Problems []string `json:"problems,omitempty"`

	schema  schemaclient.Schema // without the references to imports
	imports []*File
}

// Load returns the files, each after those that it imports. The subject of an import is its import path.
func Load(in Input) (_ []*File, err error) {
	root := &File{Path: in.Path, Key: schemaclient.Key{Subject: in.Subject}, schema: schemaclient.Schema{Type: in.Type}}
	if in.Path == "-" {
		root.Path = "stdin"
		root.schema.Text, err = readText(in.Stdin)
	} else {
		root.schema.Text, err = readFile(in.Path)
	}
	if err == nil && in.Type == "" {
		root.schema.Type, err = inferType(in.Path, root.schema.Text)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", root.Path, err)
	}
	if root.schema.Type != schemaclient.Protobuf {
		root.schema.References = in.References
		return []*File{root}, nil
	}
	l := &loader{Input: in}
	if err := l.add(root, nil); err != nil {
		return nil, err
	}
	for _, ref := range in.References {
		if !slices.ContainsFunc(l.files, func(f *File) bool { return slices.Contains(f.schema.References, ref) }) {
			return nil, fmt.Errorf("no file imports %q; the name in --reference must be the path in an import statement", ref.Name)
		}
	}
	return l.files, nil
}

// loader follows Protobuf imports.
type loader struct {
	Input
	files []*File
}

// add appends a file after its imports. chain holds the imports that led to it.
func (l *loader) add(f *File, chain []string) error {
	scanned, _ := fastscan.Scan(f.Path, strings.NewReader(f.schema.Text)) // the broker reports syntax errors
	for _, statement := range scanned.Imports {
		if i := slices.IndexFunc(l.References, func(r schemaclient.Reference) bool { return r.Name == statement.Path }); i >= 0 {
			f.schema.References = append(f.schema.References, l.References[i])
		} else if !isBuiltIn(statement.Path) {
			imported, err := l.follow(f, statement.Path, chain)
			if err != nil {
				return err
			}
			f.imports = append(f.imports, imported)
		}
	}
	l.files = append(l.files, f)
	return nil
}

// isBuiltIn reports whether the broker supplies an import. It does not have Google's other files, such as google/api.
func isBuiltIn(name string) bool {
	return strings.HasPrefix(name, "google/protobuf/") || strings.HasPrefix(name, "google/type/") || strings.HasPrefix(name, "confluent/")
}

func (l *loader) follow(from *File, name string, chain []string) (*File, error) {
	if i := slices.IndexFunc(l.files, func(f *File) bool { return f.Subject == name }); i >= 0 {
		return l.files[i], nil
	}
	switch i := slices.Index(chain, name); {
	case i >= 0:
		return nil, fmt.Errorf("the imports form a cycle: %s -> %s; move the shared types to a file of their own", strings.Join(chain[i:], " -> "), name)
	case name == l.Subject:
		return nil, fmt.Errorf("%s imports %q, which is also the subject of %s; remove that import, or choose another subject", from.Path, name, l.Path)
	case len(l.files)+len(chain) == schemaclient.ReferencesMax:
		return nil, fmt.Errorf("%s imports more than %d files, directly or indirectly; split it into smaller schemas", l.Path, schemaclient.ReferencesMax)
	case !fs.ValidPath(name) || strings.Contains(name, `\`):
		return nil, fmt.Errorf(`%s imports %q; write a relative path with forward slashes and without "." or "..", and name its base directory with -I`, from.Path, name)
	}
	path := l.find(from, name)
	if path == "" {
		return nil, fmt.Errorf("%s imports %q, which was not found beside it or in a parent directory; add -I DIRECTORY, or --reference %[2]s=SUBJECT if it is registered", from.Path, name)
	}
	text, err := readFile(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	f := &File{Path: path, Key: schemaclient.Key{Subject: name}, schema: schemaclient.Schema{Type: schemaclient.Protobuf, Text: text}}
	return f, l.add(f, append(chain, name))
}

// find returns the path of an import, or "". A file never imports itself, but may import one with its name in a parent directory.
func (l *loader) find(from *File, name string) string {
	self, _ := os.Stat(from.Path)
	for _, dir := range slices.Concat(l.ImportPaths, parents(l.Path), parents(from.Path)) {
		path := filepath.Join(dir, name)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && !os.SameFile(info, self) {
			return path
		}
	}
	return ""
}

// parents lists the directories above a file, from the nearest. They are relative if path is.
func parents(path string) (dirs []string) {
	absolute, _ := filepath.Abs(path)
	for range strings.Count(absolute, string(filepath.Separator)) {
		path = filepath.Join(path, "..")
		dirs = append(dirs, path)
	}
	return dirs
}
