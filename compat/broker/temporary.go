package broker

import (
	"context"
	"time"
)

// TB is the subset of testing.TB that these helpers use.
type TB interface {
	Helper()
	Cleanup(f func())
	Context() context.Context
	TempDir() string
	Error(args ...any)
	Fatal(args ...any)
}

// TempDataDir returns a data directory that is discarded when the test ends. See Discard.
func TempDataDir(t TB) string {
	t.Helper()
	dir, err := NewDataDir()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := Discard(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// stopMax is longer than the broker's own shutdown timeout.
const stopMax = 40 * time.Second

// Temporary builds the binary and runs a broker on a new data directory until the test ends.
func Temporary(t TB) *Process {
	t.Helper()
	binary, err := Build(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	p, err := Start(t.Context(), Config{Binary: binary, DataDir: TempDataDir(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Stop(stopMax); err != nil {
			t.Error(err)
		}
	})
	return p
}
