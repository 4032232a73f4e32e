package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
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

// allPages returns the manual, the contributors' pages, and the pages that stand beside their subject's files.
func allPages(t *testing.T) []string {
	t.Helper()
	all := manualPages(t)
	for _, pattern := range []string{
		"docs/architecture.md", "docs/contributing/*.md", "store/schema/functions/*/README.md",
		"cmd/queen/packaging/cluster/*.md", "cmd/queen/packaging/helm/queen/*.md", "compat/report/*.md",
	} {
		pages, err := fs.Glob(os.DirFS(repoRoot), pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("no page matches %s: %v", pattern, err)
		}
		all = append(all, pages...)
	}
	return all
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
	for _, page := range append(allPages(t), "CHANGELOG.md") {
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

func TestManualLinksPathsAndTargetsExist(t *testing.T) {
	t.Parallel()
	checkLinks(t, repoRoot)
	makefile := readRepoFile(t, "Makefile")
	for _, page := range allPages(t) {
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
