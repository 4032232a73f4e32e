//go:build !linux

package process

import "syscall"

// signalOnParentDeath does nothing on this platform, so a killed test may leave a server running.
func signalOnParentDeath(*syscall.SysProcAttr, syscall.Signal) {}
