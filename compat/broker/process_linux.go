package broker

import "syscall"

// dieWithParent makes the kernel kill the broker when the test process exits. A test that times out
// runs no cleanups.
func dieWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGKILL }
