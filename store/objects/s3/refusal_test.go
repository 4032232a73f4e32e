//go:build release

package s3

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"queenmq/compat/broker"
)

// hasMetric fails unless a line of the broker's metrics starts with a match of pattern.
func hasMetric(p *broker.Process, pattern string) error {
	response, err := http.Get("http://" + p.HTTP + "/metrics")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if !regexp.MustCompile("\n" + pattern).Match(page) {
		return errors.Join(err, fmt.Errorf("the metrics lack %s; the log has:\n%s", pattern, p.Log()))
	}
	return nil
}

func TestIdleBrokerAndDoctorReportARefusingBucket(t *testing.T) {
	t.Parallel()
	c, s3 := newCluster(t), startProxy(t, startSeaweedFS(t), 0)
	p, err := c.start(t, "s3://queen/log", s3.url)
	check(t, err)
	awaitMetric := func(pattern string) {
		t.Helper()
		await(t.Context(), t, func() error { return hasMetric(p, pattern) })
	}
	wantFromDoctor := func(text string) {
		t.Helper()
		cmd := exec.Command(c.binary, "doctor", "--data-dir", c.dataDir, "--object-store", "s3://queen/log?endpoint="+s3.url)
		cmd.Env = append(os.Environ(), brokerEnv...)
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), text) {
			t.Errorf("queen doctor lacks %q: %v\n%s", text, err, out)
		}
	}

	s3.refused.Store(http.MethodPut)
	wantFromDoctor("the store refuses writes")
	awaitMetric(`queen_object_store_writable 0`)
	awaitMetric(`queen_object_failures_total{operation="lineage"} ([2-9]|\d\d)`) // the marker was read in between
	check(t, hasMetric(p, `queen_object_store_writable 0`))

	s3.refused.Store("")
	awaitMetric(`queen_object_store_writable 1`)
	wantFromDoctor("belongs to this database")
	if names, err := list(t.Context(), open(t, "s3://queen/log", s3.url)); err != nil || strings.Contains(fmt.Sprint(names), "doctor") {
		t.Errorf("queen doctor left an object: %v, %v", names, err)
	}

	s3.refused.Store(http.MethodDelete)
	wantFromDoctor("the store refuses deletes")
}
