//go:build release

package upgrade

import (
	"testing"

	"queenmq/compat/broker"
)

// A new database has none of the functions of the previous release.
func TestReleasedBrokerJoinsANewDatabase(t *testing.T) {
	t.Parallel()
	cfg := broker.Config{DatabaseURL: externalDatabase(t).url}
	current, old := start(t, currentBinary, cfg), start(t, previousRelease.binary, cfg)
	l := startLoad(t, "load", old)
	l.advance(t, 5)
	l.stop(t)
	verifyLoads(t, current, l)
	wantNoSQLErrors(t, current, old)
}
