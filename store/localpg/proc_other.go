//go:build !linux

package localpg

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// dieWithParent does nothing on this system. A server that outlives the broker is adopted at the
// next start.
func dieWithParent(*syscall.SysProcAttr, syscall.Signal) {}

// parentDeathSignal reports whether dieWithParent does anything.
const parentDeathSignal = false

// isServer reports whether the command line of pid is that of this cluster's postmaster.
func isServer(pid int, pgDir string) bool {
	out, err := exec.Command("ps", "-ww", "-o", "command=", "-p", strconv.Itoa(pid)).Output() //nolint:noctx // ps returns at once
	if err != nil {
		return false
	}
	program, args, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
	return filepath.Base(program) == "postgres" && strings.Contains(args, pgDir)
}

// gone reports whether an adopted server has exited.
func gone(pid int, _ string) bool {
	return errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
}

// serverProcesses is not implemented on this system. Leftover children exit when they notice that
// their postmaster is gone.
func serverProcesses(string) []int { return nil }

func recoveryTitle(string) string { return "" }
