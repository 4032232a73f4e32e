package manual

import (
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

func TestManualLinksPathsAndTargetsExist(t *testing.T) {
	t.Parallel()
	makefile := readRepoFile(t, "Makefile")
	for _, page := range manualPages(t) {
		text := readRepoFile(t, page)
		for _, m := range relativeLink.FindAllStringSubmatch(fencedBlock.ReplaceAllString(text, ""), -1) {
			target, anchor := page, m[2]
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(page), m[1])
			}
			if _, err := os.Stat(filepath.Join(repoRoot, target)); err != nil {
				t.Errorf("%s: broken link: %v", page, err)
			} else if anchor != "" && !hasAnchor(readRepoFile(t, target), anchor) {
				t.Errorf("%s: %s has no heading #%s", page, target, anchor)
			}
		}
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
