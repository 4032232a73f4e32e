//go:build install && linux

package packaging

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// firstChart is the commit of release 0.3.0. Helm cannot change most fields of its StatefulSet.
const firstChart = "2bb1a54ef804035c1bd919f3bf2c4d2db4a06e3b"

func TestChartUpgradesTheFirstReleaseWithAPause(t *testing.T) {
	dir := t.TempDir()
	archive := filepath.Join(dir, "chart.tar")
	output(t, exec.CommandContext(t.Context(), "git", "archive", "-o", archive, firstChart, chart))
	output(t, exec.CommandContext(t.Context(), "tar", "-C", dir, "-xf", archive))
	r := install(t, filepath.Join(dir, chart))

	const pause = 8 * time.Second
	before := r.mustPods()
	r.chart = chart
	r.deploy("upgrade", "--reuse-values", fmt.Sprintf("--set=image=queen:next,minReadySeconds=%.0f", pause.Seconds()))
	after := r.mustPods()
	for i := len(after) - 1; i > 0; i-- { // the highest number is replaced first
		started, _ := r.started.Load(after[i].Metadata.UID)
		deleted, _ := r.deleted.Load(before[i-1].Metadata.UID)
		got := deleted.(time.Time).Sub(started.(time.Time))
		t.Logf("%s was deleted %v after %s started", before[i-1].Metadata.Name, got, after[i].Metadata.Name)
		if got < pause-time.Second { // Kubernetes stores whole seconds
			t.Errorf("want a pause of %v", pause)
		}
	}
	r.checkReplacementBesideAnUnreadyPod()
}

// checkReplacementBesideAnUnreadyPod fails with podManagementPolicy OrderedReady.
func (r *release) checkReplacementBesideAnUnreadyPod() {
	lost := r.mustPods()[1].Metadata
	must(r.t, r.call("PATCH", core+"/pods/queen-1/status", `{"status": {"conditions": [{"type": "Ready", "status": "False"}]}}`, nil))
	must(r.t, r.call("DELETE", core+"/pods/"+lost.Name, "", nil))
	await(r.t, "the replacement of "+lost.Name, func() error {
		var p pod
		err := r.call("GET", core+"/pods/"+lost.Name, "", &p)
		if err == nil && (p.Metadata.UID == lost.UID || !p.ready()) {
			err = errors.New("it is not ready")
		}
		return err
	})
}
