package terminal

import "github.com/dustin/go-humanize"

// ByteSize formats a number of bytes for people, such as "1.5 GiB". A negative number counts as 0.
func ByteSize(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }
