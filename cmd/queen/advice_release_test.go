//go:build release

package main

import (
	"os"
	"testing"
)

func TestAdvisedCommandsWork(t *testing.T) {
	t.Parallel()
	b := serve(t, openTempDir(t))
	defer b.end(t, os.Interrupt)
	for name, test := range map[string]func(adviceSession){
		"conversion": adviceSession.conversion, "deletion": adviceSession.deletion, "existing": adviceSession.existing, "no effect": adviceSession.noEffect,
		"workers": adviceSession.workers,
	} {
		t.Run(name, func(t *testing.T) { test(adviceSession{t, readyPattern.FindStringSubmatch(b.ready)[2]}) })
	}
}
