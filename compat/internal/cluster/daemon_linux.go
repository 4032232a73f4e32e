package cluster

import "syscall"

// stopWithParent covers a test that times out, which runs no cleanups. The signal is SIGTERM, so
// that Patroni stops PostgreSQL.
func stopWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGTERM }
