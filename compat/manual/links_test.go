package manual

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	relativeLink    = regexp.MustCompile(`\]\(([^):#\s]*)(?:#([^)\s]+))?\)`)
	markdownHeading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInAnchor     = regexp.MustCompile(`[^\pL\pN _-]`)
	repoPath        = regexp.MustCompile("(?:`| \\./)((?:\\.ci|cmd|compat|dedup|docs|kafkawire|queen|store)/[\\w./-]*)")
	makeTarget      = regexp.MustCompile("(?m)(?:`|^|^\\$ )make ([a-z][a-z0-9-]*)")
)

func hasAnchor(text, anchor string) bool {
	for _, m := range markdownHeading.FindAllStringSubmatch(fencedBlock.ReplaceAllString(text, ""), -1) {
		if strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor {
			return true
		}
	}
	return false
}

// subjectPages returns the pages beside the SQL functions, which docs/architecture.md links to.
func subjectPages(t *testing.T) []string {
	t.Helper()
	pages, err := fs.Glob(os.DirFS(repoRoot), "store/schema/functions/*/README.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages in store/schema/functions: %v", err)
	}
	return pages
}

// checkLinks checks the relative links of the manual's copy below root.
func checkLinks(t *testing.T, root string) {
	t.Helper()
	read := func(path string) string {
		b, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	for _, page := range slices.Concat(manualPages(t), subjectPages(t), []string{"CHANGELOG.md"}) {
		for _, m := range relativeLink.FindAllStringSubmatch(fencedBlock.ReplaceAllString(read(page), ""), -1) {
			target, anchor := page, m[2]
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(page), m[1])
			}
			if _, err := os.Stat(filepath.Join(root, target)); err != nil {
				t.Errorf("%s: broken link: %v", page, err)
			} else if anchor != "" && !hasAnchor(read(target), anchor) {
				t.Errorf("%s: %s has no heading #%s", page, target, anchor)
			}
		}
	}
}

//tier:gate
func TestManualLinksWorkInTheInstalledCopy(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	install := exec.CommandContext(t.Context(), "cmd/queen/packaging/manual.sh", dir)
	install.Dir = repoRoot
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	checkLinks(t, dir)
}

func TestManualLinksPathsAndTargetsExist(t *testing.T) {
	t.Parallel()
	checkLinks(t, repoRoot)
	makefile := readRepoFile(t, "Makefile")
	for _, page := range append(manualPages(t), subjectPages(t)...) {
		text := readRepoFile(t, page)
		for _, m := range repoPath.FindAllStringSubmatch(text, -1) {
			if _, err := os.Stat(filepath.Join(repoRoot, strings.TrimSuffix(m[1], "..."))); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
		for _, m := range makeTarget.FindAllStringSubmatch(text, -1) {
			if !strings.Contains(makefile, "\n"+m[1]+":") {
				t.Errorf("%s: the Makefile has no target %s", page, m[1])
			}
		}
	}
}
