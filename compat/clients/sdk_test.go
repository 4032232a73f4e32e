//go:build clients

package clients

import (
	"slices"
	"testing"

	"queenmq/compat/broker"
)

// Queen MQ's Python SDK works unmodified. The test installs it from PyPI.
func TestPythonSDKWorks(t *testing.T) {
	t.Parallel()
	p := broker.Temporary(t)
	i := slices.IndexFunc(Clients(), func(c Client) bool { return c.HTTP })
	if r := Run(t.Context(), Clients()[i], p.HTTP, t.Output()); r.Failed() {
		t.Errorf("%s %s: %v, steps %+v", r.Client, r.Version, r.Err, r.Steps)
	}
}

func TestPythonSDKIsSafeOnJobQueues(t *testing.T) {
	t.Setenv("QUEEN_HTTP_CONFIGURE_MERGE", "true")
	p := broker.Temporary(t)
	sdk := Client{Name: "queen-python", prepare: pythonScript("queen-python", "jobs.py")}
	if r := Run(t.Context(), sdk, p.HTTP, t.Output()); r.Failed() {
		t.Errorf("%v, steps %+v", r.Err, r.Steps)
	}
}
