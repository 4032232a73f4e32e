//go:build long

package packaging

import (
	"os"
	"strings"
	"testing"

	"queenmq/queen"
)

func TestChartHasTheVersionOfTheSource(t *testing.T) {
	t.Parallel()
	chart, err := os.ReadFile("helm/queen/Chart.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, field := range []string{"version", "appVersion"} {
		if !strings.Contains(string(chart), "\n"+field+": "+queen.Version+"\n") {
			t.Errorf("set %s in Chart.yaml to %s", field, queen.Version)
		}
	}
}
