//go:build !linux

package broker

import "syscall"

// dieWithParent does nothing on this platform, so a killed test may leave a broker running.
func dieWithParent(*syscall.SysProcAttr) {}
