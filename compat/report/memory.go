package main

import (
	"fmt"
	"os"
	"strings"
)

// peakRSS returns a process's peak resident memory in bytes, or 0 on a system without /proc.
func peakRSS(pid int) (bytes int64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, kb, _ := strings.Cut(string(status), "VmHWM:")
	_, _ = fmt.Sscan(kb, &bytes)
	return bytes << 10
}
