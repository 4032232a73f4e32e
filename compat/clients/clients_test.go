//go:build long

package clients

import (
	"context"
	"os"
	"path/filepath"
	"testing"
)

// A client fails if a step fails, if its exit code is not 0, or if no step passes.
func TestAClientThatDoesNotPassFails(t *testing.T) {
	t.Parallel()
	for name, f := range map[string]struct {
		script string
		failed bool
	}{
		"passes":          {"echo version 1; echo 'PASS a (1ms)'; echo 'SKIP b: not offered'", false},
		"a step fails":    {"echo 'PASS a'; echo 'FAIL b: why'", true},
		"exit code":       {"echo 'PASS a'; exit 1", true},
		"nothing was run": {"echo version 1", true},
		"only skipped":    {"echo 'SKIP a: not offered'", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "client.sh")
			if err := os.WriteFile(path, []byte("#!/bin/sh\n"+f.script+"\n"), 0o755); err != nil {
				t.Fatal(err)
			}
			c := Client{Name: name, prepare: func(context.Context, kit) ([]string, []string, error) {
				return []string{"/bin/sh", path}, nil, nil
			}}
			if r := Run(t.Context(), c, "127.0.0.1:1", t.Output()); r.Failed() != f.failed {
				t.Errorf("failed is %v: %+v", r.Failed(), r)
			}
		})
	}
}
