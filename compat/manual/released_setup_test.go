//go:build release

package manual

import (
	"path/filepath"
	"testing"

	"queenmq/compat/broker"
)

func TestReleasedExamplesThatInstallOrSetUpStillWork(t *testing.T) {
	t.Parallel()
	e := releasedEdition(t)
	for name, run := range map[string]func(*testing.T){
		"pages":    func(t *testing.T) { e.runPages(t, pagesWithInstalls) },
		"security": e.runSecurityWalkthrough,
		"fixtures": func(t *testing.T) {
			e.run(t, filepath.Join(e.root, "docs/examples/testing"), &broker.Process{}, fixtureExamples, "no_proxy=*")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t)
		})
	}
}
