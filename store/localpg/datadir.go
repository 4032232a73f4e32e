package localpg

import "queenmq/store/datadir"

// ErrInUse means that another running process holds the data directory.
var ErrInUse = datadir.ErrInUse

// Lock takes the same lock on a data directory as Start, without starting a server. See
// [datadir.Lock].
func Lock(dataDir string) (release func() error, err error) { return datadir.Lock(dataDir) }

// MemoryBytes returns the memory of this machine or the limit of this container, or 0 if unknown.
func MemoryBytes() int64 { return datadir.MemoryBytes() }
