package objectstest

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// StartSeaweedFS runs an S3 server without buckets on loopback until the test ends. It does not wait
// for the server to accept requests. The context ends when the server has exited.
func StartSeaweedFS(t testing.TB, accessKey, secretKey string) (running context.Context, endpoint string) {
	t.Helper()
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "s3.json"), fmt.Appendf(nil, `{"identities": [
		{"name": "admin", "actions": ["Admin"], "credentials": [{"accessKey": %q, "secretKey": %q}]}]}`, accessKey, secretKey), 0o600))
	cmd := exec.CommandContext(t.Context(), "weed", "-logtostderr", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
		"-master.telemetry=false", "-master.peers=none", "-volume.max=32", "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock",
		"-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock")
	for _, flag := range []string{"master.port.grpc", "master.port", "volume.port.grpc", "volume.port", "filer.port.grpc", "filer.port", "s3.port.grpc", "s3.port"} {
		port := reservePort(t)
		cmd.Args = append(cmd.Args, fmt.Sprintf("-%s=%d", flag, port))
		endpoint = fmt.Sprint("http://127.0.0.1:", port) // s3.port is last
	}
	cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir}
	running, exited := context.WithCancel(context.WithoutCancel(t.Context()))
	go func() {
		defer exited()
		if log, err := cmd.CombinedOutput(); t.Context().Err() == nil {
			t.Errorf("SeaweedFS, which .ci/need installs, failed: %v\n%s", err, log)
		}
	}()
	t.Cleanup(func() { <-running.Done() })
	return running, endpoint
}

// reservePort returns a port on which a child process can listen, and which nobody who asks for a
// free port gets until the test ends. An open connection holds it, which does not block a listener.
func reservePort(t testing.TB) int {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	check(t, err)
	defer l.Close()
	client, err := new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String())
	check(t, err)
	t.Cleanup(func() { _ = client.Close() })
	server, err := l.Accept()
	check(t, err)
	t.Cleanup(func() { _ = server.Close() })
	return l.Addr().(*net.TCPAddr).Port
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
