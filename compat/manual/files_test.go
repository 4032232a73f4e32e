package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// fileComment matches a first line that names the file of a code block.
var fileComment = regexp.MustCompile(`^(?://|#|--) ([\w/-]+\.(?:go|mjs|py|sh|sql))\n`)

// exampleDir returns a new directory with the page's named code blocks. If there are any, it is also
// a Go module that can import this one.
func exampleDir(t *testing.T, text string) string {
	t.Helper()
	root, err := filepath.Abs(repoRoot)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, block := range fencedBlock.FindAllStringSubmatch(text, -1) {
		if name := fileComment.FindStringSubmatch(block[2]); name != nil {
			files[name[1]] = block[2]
		}
	}
	if len(files) > 0 {
		version := regexp.MustCompile(`(?m)^go .*$`).FindString(readRepoFile(t, "go.mod"))
		files["go.mod"] = fmt.Sprintf("module example\n\n%s\n\nrequire queenmq v0.0.0\n\nreplace queenmq => %q\n", version, root)
	}
	dir := t.TempDir()
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
