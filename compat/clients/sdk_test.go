//go:build clients

package clients

import (
	"testing"

	"queenmq/compat/broker"
)

func TestPythonSDKIsSafeOnJobQueues(t *testing.T) {
	p := broker.Temporary(t)
	sdk := Client{Name: "queen-python", prepare: pythonScript("queen-python", "jobs.py")}
	if r := Run(t.Context(), sdk, p.HTTP, t.Output()); r.Failed() {
		t.Errorf("%v, steps %+v", r.Err, r.Steps)
	}
}
