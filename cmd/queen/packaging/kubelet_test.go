//go:build install && linux

package packaging

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// pod holds the fields of a Pod that the stand-in kubelet obeys.
type pod struct {
	Metadata struct {
		Name, UID, DeletionTimestamp string
		Labels                       map[string]string
	}
	Spec struct {
		NodeName, Hostname, Subdomain string
		TerminationGracePeriodSeconds int
		SecurityContext               struct{ RunAsUser, RunAsGroup, FSGroup uint32 }
		Containers                    [1]container
		Volumes                       []struct {
			Name   string
			Secret *struct {
				SecretName  string
				DefaultMode os.FileMode
			}
		}
	}
	Status struct {
		PodIP      string
		Conditions []condition
	}
}

type condition struct{ Type, Status string }

type container struct {
	Args []string
	Env  []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     struct{ FieldPath string }
			SecretKeyRef struct{ Name, Key string }
		}
	}
	EnvFrom []struct{ SecretRef struct{ Name string } }
	Ports   []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts []struct{ Name, MountPath string }
	Lifecycle    struct {
		PreStop struct{ Sleep struct{ Seconds int } }
	}
	StartupProbe, LivenessProbe, ReadinessProbe probe
}

type probe struct {
	HTTPGet                             struct{ Path, Port string }
	InitialDelaySeconds, TimeoutSeconds int
}

func (p *pod) container() *container { return &p.Spec.Containers[0] }

func (p *pod) ready() bool {
	return p.Metadata.DeletionTimestamp == "" && slices.Contains(p.Status.Conditions, condition{"Ready", "True"})
}

// address returns the address of a named port, or "".
func (p *pod) address(port string) string {
	for _, declared := range p.container().Ports {
		if declared.Name == port {
			return net.JoinHostPort(p.Status.PodIP, strconv.Itoa(declared.ContainerPort))
		}
	}
	return ""
}

func (p *pod) get(ctx context.Context, port, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, "GET", "http://"+p.address(port)+path, nil)
	if err != nil {
		return nil, err
	}
	return send(http.DefaultClient, req)
}

func (p *pod) probe(ctx context.Context, probe probe) error {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(probe.TimeoutSeconds)*time.Second)
	defer cancel()
	_, err := p.get(ctx, probe.HTTPGet.Port, probe.HTTPGet.Path)
	return err
}

func (c *cluster) pods() ([]*pod, error) {
	var list struct{ Items []*pod }
	err := c.call("GET", core+"/pods", "", &list)
	return list.Items, err
}

// startKubelet stands in for the kubelets: it runs each scheduled pod as a process of binary.
// A broker that exits by itself, or not cleanly within its grace period, fails the test.
func (c *cluster) startKubelet(binary string) {
	var running sync.WaitGroup
	c.t.Cleanup(running.Wait)
	ctx := c.t.Context()
	running.Go(func() {
		deleted := map[string]context.CancelFunc{} // by UID
		for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-tick {
			pods, _ := c.pods() // the next round retries
			for _, p := range pods {
				if deleted[p.Metadata.UID] == nil && p.Spec.NodeName != "" {
					wanted, cancel := context.WithCancel(ctx)
					deleted[p.Metadata.UID] = cancel
					own := *p
					own.Status.PodIP = c.ip(10 + len(deleted)) // a replaced pod gets a new address
					running.Go(func() {
						var log bytes.Buffer
						if err := c.runPod(wanted, &own, binary, &log); err != nil && ctx.Err() == nil {
							c.t.Errorf("pod %s: %v", own.Metadata.Name, err)
						}
						if c.t.Failed() {
							c.t.Logf("the log of %s:\n%s", own.Metadata.Name, &log)
						}
					})
				}
				if cancel := deleted[p.Metadata.UID]; cancel != nil && p.Metadata.DeletionTimestamp != "" {
					cancel()
				}
			}
		}
	})
}

// runPod runs a pod until wanted ends, and then terminates and removes it. It marks the pod as ready
// once, and leaves later probes to the test.
func (c *cluster) runPod(wanted context.Context, p *pod, binary string, log *bytes.Buffer) error {
	cmd, err := c.podCommand(p, binary)
	if err != nil {
		return err
	}
	cmd.Stderr = log
	started := time.Now()
	c.started.Store(p.Metadata.UID, started)
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	go func() { _ = cmd.Wait(); close(exited) }()
	defer func() { _ = cmd.Process.Kill(); <-exited }()

	path, spec := core+"/pods/"+p.Metadata.Name, p.container()
	for tick := time.Tick(200 * time.Millisecond); wanted.Err() == nil; {
		select {
		case <-exited:
			return fmt.Errorf("the broker ended by itself: %v", cmd.ProcessState)
		case <-wanted.Done():
		case <-tick:
			if time.Since(started) < time.Duration(spec.ReadinessProbe.InitialDelaySeconds)*time.Second {
				continue // the kubelet counts from the start of the container, also with a startup probe
			}
			if p.probe(wanted, spec.StartupProbe) == nil && p.probe(wanted, spec.ReadinessProbe) == nil &&
				c.call("PATCH", path+"/status", fmt.Sprintf(`{"status": {"phase": "Running", "podIP": %q,
					"conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": %q}]}}`,
					p.Status.PodIP, time.Now().UTC().Format(time.RFC3339)), nil) == nil {
				tick = nil
			}
		}
	}

	began, grace := time.Now(), time.After(time.Duration(p.Spec.TerminationGracePeriodSeconds)*time.Second)
	c.deleted.Store(p.Metadata.UID, began)
	hook := time.AfterFunc(time.Duration(spec.Lifecycle.PreStop.Sleep.Seconds)*time.Second, func() { _ = cmd.Process.Signal(syscall.SIGTERM) })
	defer hook.Stop()
	select {
	case <-grace:
		return errors.New("the broker outlived its grace period")
	case <-exited:
	}
	if !cmd.ProcessState.Success() {
		return fmt.Errorf("after SIGTERM: %v", cmd.ProcessState)
	}
	if strings.Contains(log.String(), "redirecting group members") {
		c.drains.Add(1)
	}
	c.t.Logf("%s stopped in %.0f of %d s", p.Metadata.Name, time.Since(began).Seconds(), p.Spec.TerminationGracePeriodSeconds)
	return c.call("DELETE", path+"?gracePeriodSeconds=0", "", nil)
}

// podCommand builds the pod's process. In place of namespaces, mount paths move to a directory of the
// pod, and 0.0.0.0 becomes the pod's loopback address. If the test runs as root, the process has the
// pod's user, and owns no file.
func (c *cluster) podCommand(p *pod, binary string) (*exec.Cmd, error) {
	var errs []error
	secret := func(name string) map[string][]byte {
		var s struct{ Data map[string][]byte }
		errs = append(errs, c.call("GET", core+"/secrets/"+name, "", &s))
		return s.Data
	}
	spec, user, root := p.container(), p.Spec.SecurityContext, filepath.Join(c.dir, p.Metadata.UID)
	cmd := exec.CommandContext(c.t.Context(), binary)
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.Env = []string{"HOME=" + root + "/absent", "TMPDIR=" + root + "/absent"}
	group := -1
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: user.RunAsUser, Gid: user.RunAsGroup, Groups: []uint32{user.FSGroup}}
		group = int(user.FSGroup)
	}

	replace := []string{"0.0.0.0", p.Status.PodIP}
	mounts := map[string]string{}
	for _, m := range spec.VolumeMounts {
		mounts[m.Name] = filepath.Join(root, m.Name)
		replace = append(replace, m.MountPath, mounts[m.Name])
	}
	for _, v := range p.Spec.Volumes {
		dir := mounts[v.Name]
		errs = append(errs, os.MkdirAll(dir, 0o755), os.Chmod(root, 0o755), os.Chmod(dir, 0o755), os.Chown(dir, -1, group))
		if v.Secret == nil {
			errs = append(errs, os.Chmod(dir, 0o777|os.ModeSetgid)) // an emptyDir
			continue
		}
		for key, data := range secret(v.Secret.SecretName) {
			file := filepath.Join(dir, key)
			errs = append(errs, os.WriteFile(file, data, 0o600), os.Chmod(file, v.Secret.DefaultMode), os.Chown(file, -1, group))
		}
	}

	for _, from := range spec.EnvFrom {
		for key, value := range secret(from.SecretRef.Name) {
			cmd.Env = append(cmd.Env, key+"="+string(value))
		}
	}
	fields := map[string]string{"metadata.name": p.Metadata.Name, "status.podIP": p.Status.PodIP}
	for key, value := range p.Metadata.Labels {
		fields["metadata.labels['"+key+"']"] = value
	}
	for _, e := range spec.Env {
		value := strings.NewReplacer(replace...).Replace(e.Value + fields[e.ValueFrom.FieldRef.FieldPath])
		if ref := e.ValueFrom.SecretKeyRef; ref.Name != "" {
			value = strings.NewReplacer(replace...).Replace(string(secret(ref.Name)[ref.Key]))
		}
		cmd.Env, replace = append(cmd.Env, e.Name+"="+value), append(replace, "$("+e.Name+")", value)
	}
	for _, arg := range spec.Args {
		cmd.Args = append(cmd.Args, strings.NewReplacer(replace...).Replace(arg))
	}
	return cmd, errors.Join(errs...)
}

type service struct {
	Metadata struct{ Name string }
	Spec     struct {
		Type, ClusterIP          string
		PublishNotReadyAddresses bool
		Selector                 map[string]string
		Ports                    []struct {
			Port       int
			TargetPort string
		}
	}
}

// targets returns the pod addresses to which a Service sends a client that dials host and port.
func (s *service) targets(pods []*pod, host, port string) (addresses []string) {
	name := s.Metadata.Name + "." + namespace + ".svc"
	for _, p := range pods {
		matches := host == name || host == externalHost && s.Spec.Type == "LoadBalancer" ||
			s.Spec.ClusterIP == "None" && p.Spec.Subdomain == s.Metadata.Name && host == p.Spec.Hostname+"."+name
		for key, value := range s.Spec.Selector {
			matches = matches && p.Metadata.Labels[key] == value
		}
		for _, declared := range s.Spec.Ports {
			if matches && strconv.Itoa(declared.Port) == port && p.Status.PodIP != "" && (p.ready() || s.Spec.PublishNotReadyAddresses) {
				addresses = append(addresses, p.address(declared.TargetPort))
			}
		}
	}
	return addresses
}

// dial stands in for cluster DNS, kube-proxy and the load balancer. It knows only the cluster's Services.
func (c *cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, splitErr := net.SplitHostPort(address)
	pods, err := c.pods()
	var services struct{ Items []service }
	if err := errors.Join(splitErr, err, c.call("GET", core+"/services", "", &services)); err != nil {
		return nil, err
	}
	for _, s := range services.Items {
		if targets := s.targets(pods, host, port); len(targets) > 0 {
			return (&net.Dialer{}).DialContext(ctx, network, targets[mathrand.IntN(len(targets))])
		}
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: &net.DNSError{Name: address, Err: "no such host", IsNotFound: true}}
}
