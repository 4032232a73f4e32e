package store

import (
	"slices"
	"strings"
)

// unnumbered lists the releases whose binaries report a commit or "devel" instead of a number.
var unnumbered = []struct {
	number, commit string
	levelEntry     string // in brokers.functions; 0.1.0 has none
}{
	{"0.1.0", "1bac6cae0a837a063621619f6c26297965656209", ""},
	{"0.2.0", "c8842a8f867d36c8632b36db80956e84198dd1f9", "feature_level=3"},
}

// shortCommitMin is the length of the shortest commit that git describe prints.
const shortCommitMin = 7

// releaseName returns the number of the release that reports its commit as its version. It returns
// any other version unchanged.
func releaseName(version string) string {
	for _, r := range unnumbered {
		if len(version) >= shortCommitMin && strings.HasPrefix(r.commit, version) {
			return r.number
		}
	}
	return version
}

// Release returns the broker's version for display. It is like [releaseName], but also recognizes
// a release that reports "devel" or nothing, by its feature level.
func (b BrokerRow) Release() string {
	if b.Version != "devel" && b.Version != "" {
		return releaseName(b.Version)
	}
	var entry string
	if i := slices.IndexFunc(b.Functions, func(f string) bool { return strings.HasPrefix(f, "feature_level=") }); i >= 0 {
		entry = b.Functions[i]
	}
	for _, r := range unnumbered {
		if r.levelEntry == entry {
			return r.number
		}
	}
	return "devel"
}
