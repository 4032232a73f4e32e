//go:build install && linux

package packaging

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	chart          = "helm/queen"
	requiredValues = "--set=image=queen:test,database.secret=database,admin.secret=admin,tls.secret=tls"
)

// noCluster returns a directory with an empty kubeconfig.
func noCluster(t *testing.T) string {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "kubeconfig"), nil, 0o600))
	return dir
}

func TestChartPassesLint(t *testing.T) {
	output(t, helm(t, noCluster(t), "lint", "--strict", chart, requiredValues))
}

func TestChartNamesTheFixForBadValues(t *testing.T) {
	dir := noCluster(t)
	for values, want := range map[string]string{
		"image=":                               "set image: build",
		"database.secret=":                     "set database.secret to the name of a Secret",
		"database.secret=postgres://u:hush@db": "set database.secret to the name of a Secret",
		"admin.secret=null":                    "set admin.secret",
		"admin.password=hush":                  "password",
		"tls.secret=":                          "tls.enabled=false",
		"replica=2":                            "replica",
		"firstBrokerId=0":                      "firstBrokerId",
		"memoryMiB=2Gi":                        "memoryMiB",
		"memoryMiB=512":                        "1536 or more",
		"objectStore.url=file:///data":         "s3://BUCKET/PREFIX",
		"objectStore.secret=bucket":            "set objectStore.url",
		"objectStore.url=s3://key:hush@bucket": "objectStore.secret",
		"external.host=k.test:9094":            "external.port",
		"external.host=k,tls.enabled=false":    "tls.enabled=true",
		"settings.max-storage=1GB":             "database.maxStorage",
		"settings.insecure=true":               "sets it from tls.enabled",
		"settings.QUEEN_LOG_LEVEL=debug":       "like a flag",
		"settings.keystore-password=hush":      "settings.keystore-password-file",
	} {
		out, err := helm(t, dir, "template", "queen", chart, requiredValues, "--set="+values).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) || strings.Contains(string(out), "hush") {
			t.Errorf("%s: %v, want an error with %q and without the secret:\n%.500s", values, err, want, out)
		}
	}
}

func TestChartDelaysReadinessOnlyWhereMinReadySecondsIsIgnored(t *testing.T) {
	dir := noCluster(t)
	for _, c := range []struct {
		version, values string
		delayed         bool
	}{
		{"1.30.0", "replicas=3", true},
		{"v1.33.5-eks-113cf36", "replicas=2", true},
		{"1.33.5", "replicas=1", false},
		{"v1.34.0-gke.1", "replicas=3", false},
		{"1.37.0", "replicas=3", false},
	} {
		out := output(t, helm(t, dir, "template", "queen", chart, requiredValues, "--set="+c.values, "--kube-version="+c.version))
		if strings.Contains(out, "initialDelaySeconds: 30") != c.delayed || !strings.Contains(out, "minReadySeconds: 30") {
			t.Errorf("%+v:\n%s", c, out)
		}
	}
}

func TestChartDerivesLimitsFromValues(t *testing.T) {
	out := output(t, helm(t, noCluster(t), "template", "queen", chart, requiredValues,
		"--set-json=settings={\"direct-min-bytes\": 1000000, \"http-allowed-hosts\": [\"a\", \"b\"]}", "--set=database.maxStorage=50GB,memoryMiB=4000,groupDrainSeconds=20,podLabels=null,podAnnotations=null"))
	for _, want := range []string{
		"limits: {memory: 4000Mi}", "GOMEMLIMIT, value: 3400MiB", `QUEEN_DEDUP_CACHE_MB, value: "1000"`,
		"QUEEN_SHUTDOWN_TIMEOUT, value: 40s", "terminationGracePeriodSeconds: 50", "--direct-min-bytes=1000000", "--http-allowed-hosts=a,b",
		`QUEEN_MAX_STORAGE, value: "50GB"`,
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the manifests lack %s", want)
		}
	}
}
