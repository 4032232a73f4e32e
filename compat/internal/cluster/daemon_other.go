//go:build !linux

package cluster

import "syscall"

func stopWithParent(*syscall.SysProcAttr) {}
