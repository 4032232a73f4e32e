//go:build install && linux

package packaging

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"queenmq/compat/testkit/certs"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/access/accesstest"
)

const (
	namespace = "messaging"
	core      = "/api/v1/namespaces/" + namespace
	// waitMax limits each wait. It is generous, because the machine may be busy.
	waitMax = 5 * time.Minute
)

// tool returns the path of a program that .ci/need has installed.
func tool(condaPackage, name string) string {
	return filepath.Join("../../../bin", condaPackage, "bin", name)
}

// helm prepares a helm command that knows no cluster but the one in dir/kubeconfig.
func helm(t *testing.T, dir string, args ...string) *exec.Cmd {
	args = append(args, "--kubeconfig", filepath.Join(dir, "kubeconfig"), "--namespace", namespace)
	cmd := exec.CommandContext(t.Context(), tool("kubernetes-helm", "helm"), args...)
	cmd.Env = []string{"HOME=" + dir}
	return cmd
}

// cluster is a real Kubernetes control plane with three nodes that exist only as objects. Each
// server and pod has its own address in a random loopback network, so all use their usual ports.
type cluster struct {
	t      *testing.T
	dir    string
	subnet string // the first three bytes of each address
	ca     *accesstest.CA
	token  string
	client *http.Client
	drains atomic.Int32 // brokers that drained groups before they stopped
	// When each pod's broker was started, and when its deletion was seen, by UID.
	started, deleted sync.Map
}

func (c *cluster) ip(host int) string { return fmt.Sprintf("%s.%d", c.subnet, host) }

func startCluster(t *testing.T) *cluster {
	c := &cluster{
		t: t, dir: sharedTempDir(t), ca: accesstest.NewCA(t), token: rand.Text(),
		subnet: fmt.Sprintf("127.%d.%d", 1+mathrand.IntN(254), mathrand.IntN(256)),
	}
	c.client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: c.ca.Pool}}}
	host := c.ip(1)
	cert, key := c.certificate(host)
	certFile, keyFile := c.write("api.crt", cert), c.write("api.key", key)
	kubeconfig := c.write("kubeconfig", fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: test,
		clusters: [{name: test, cluster: {server: "https://%s:6443", certificate-authority: %q}}],
		users: [{name: test, user: {token: %q}}],
		contexts: [{name: test, context: {cluster: test, user: test}}]}`, host, c.ca.CertFile, c.token))

	etcd, peer := "http://"+host+":2379", "http://"+host+":2380"
	c.serve(tool("etcd", "etcd"), "--data-dir="+filepath.Join(c.dir, "etcd"), "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=default="+peer)
	c.serve(tool("kubernetes-server", "kube-apiserver"), "--etcd-servers="+etcd, "--bind-address="+host, "--advertise-address="+host,
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24", "--tls-cert-file="+certFile, "--tls-private-key-file="+keyFile,
		"--token-auth-file="+c.write("tokens", c.token+",test,test,system:masters\n"), "--authorization-mode=RBAC",
		"--service-account-issuer=test", "--service-account-key-file="+certFile, "--service-account-signing-key-file="+keyFile,
		"--disable-admission-plugins=TaintNodesByCondition") // no kubelet reports the nodes as ready
	await(t, "the API server", func() error { return c.call("GET", "/readyz", "", nil) })
	// Without its default spreading, the scheduler spreads pods only if the chart asks for it.
	c.serve(tool("kubernetes-server", "kube-scheduler"), "--secure-port=0", "--config="+c.write("scheduler.yaml", fmt.Sprintf(`
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection: {kubeconfig: %q}
leaderElection: {leaderElect: false}
profiles: [{pluginConfig: [{name: PodTopologySpread, args: {defaultingType: List}}]}]`, kubeconfig)))
	c.serve(tool("kubernetes-server", "kube-controller-manager"), "--kubeconfig="+kubeconfig, "--secure-port=0", "--leader-elect=false",
		"--controllers=statefulset,disruption,serviceaccount,garbagecollector")

	must(t, c.call("POST", "/api/v1/namespaces", `{"metadata": {"name": "`+namespace+`",
		"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, nil))
	// The first node is so large that the scheduler would otherwise prefer it for every pod.
	for i, size := range []int{1000, 3, 3} {
		must(t, c.call("POST", "/api/v1/nodes", fmt.Sprintf(`{"metadata": {"name": "node-%d", "labels": {"kubernetes.io/hostname": "node-%[1]d"}},
			"status": {"capacity": {"cpu": "%d", "memory": "%[2]dGi", "pods": "10"}}}`, i, size), nil))
	}
	await(t, "the default service account", func() error { return c.call("GET", core+"/serviceaccounts/default", "", nil) })
	return c
}

// serve runs a server until the test ends.
func (c *cluster) serve(program string, args ...string) {
	cmd := exec.CommandContext(c.t.Context(), program, args...)
	var log bytes.Buffer
	cmd.Env, cmd.Stderr = []string{"HOME=" + c.dir}, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(c.t, cmd.Start())
	c.t.Cleanup(func() {
		_ = cmd.Wait()
		if c.t.Failed() {
			c.t.Logf("the log of %s ends with:\n%s", filepath.Base(program), log.Bytes()[max(0, log.Len()-1000):])
		}
	})
}

// call sends a request to the API server, and decodes the response into result unless that is nil.
func (c *cluster) call(method, path, body string, result any) error {
	req, err := http.NewRequestWithContext(c.t.Context(), method, "https://"+c.ip(1)+":6443"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	req.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	text, err := send(c.client, req)
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(text, result)
}

// send returns the body of a successful response.
func send(client *http.Client, req *http.Request) ([]byte, error) {
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s: %s", req.Method, req.URL, resp.Status, body)
	}
	return body, err
}

func (c *cluster) createSecret(name string, data map[string]string) {
	body, err := json.Marshal(map[string]any{"metadata": map[string]string{"name": name}, "stringData": data})
	must(c.t, err)
	must(c.t, c.call("POST", core+"/secrets", string(body), nil))
}

// certificate returns a server's certificate and key in PEM.
func (c *cluster) certificate(names ...string) (cert, key string) {
	pair, err := certs.New(certs.Template("", 24*time.Hour, names...), &c.ca.TLS)
	must(c.t, err)
	return string(pair.CertPEM), string(pair.KeyPEM)
}

func (c *cluster) write(name, text string) (path string) {
	path = filepath.Join(c.dir, name)
	must(c.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// await polls until check succeeds. It gives up early if the test has failed elsewhere.
func await(t *testing.T, what string, check func() error) {
	t.Helper()
	poll.Within(waitMax).NoError(t, what, func() error {
		err := check()
		if err != nil && t.Failed() { // such as by a kubelet
			t.Fatalf("waiting for %s: %v", what, err)
		}
		return err
	})
}
