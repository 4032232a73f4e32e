package localpg

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// dieWithParent makes the kernel send sig to the child when the thread that started it exits. The
// caller must stay locked to its thread for as long as the child should live.
func dieWithParent(attr *syscall.SysProcAttr, sig syscall.Signal) { attr.Pdeathsig = sig }

// parentDeathSignal reports whether dieWithParent does anything.
const parentDeathSignal = true

// isServer reports whether pid is a live PostgreSQL process of this cluster. All such processes
// have the cluster's directory as their working directory.
func isServer(pid int, pgDir string) bool {
	proc := filepath.Join("/proc", strconv.Itoa(pid))
	cwd, err := os.Readlink(filepath.Join(proc, "cwd"))
	if err != nil || cwd != pgDir {
		return false
	}
	exe, err := os.Readlink(filepath.Join(proc, "exe"))
	if err != nil {
		return false
	}
	// After a package upgrade, the link has the suffix " (deleted)".
	return strings.TrimSuffix(filepath.Base(exe), " (deleted)") == "postgres" && !zombie(proc)
}

// gone reports whether an adopted server has exited.
func gone(pid int, pgDir string) bool { return !isServer(pid, pgDir) }

// zombie reports whether a process has exited, even if its parent has not reaped it yet.
func zombie(proc string) bool {
	b, err := os.ReadFile(filepath.Join(proc, "stat"))
	if err != nil {
		return true
	}
	s := string(b)
	fields := strings.Fields(s[strings.LastIndexByte(s, ')')+1:])
	return len(fields) > 0 && fields[0] == "Z"
}

// serverProcesses lists all live processes of the cluster.
func serverProcesses(pgDir string) []int {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil
	}
	var pids []int
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil && isServer(pid, pgDir) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// recoveryTitle returns the status in the title of the startup process, which replays the WAL.
func recoveryTitle(pgDir string) string {
	for _, pid := range serverProcesses(pgDir) {
		b, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "cmdline"))
		if err != nil {
			continue
		}
		if _, title, ok := strings.Cut(strings.TrimRight(string(b), "\x00 "), "startup "); ok {
			return title
		}
	}
	return ""
}
