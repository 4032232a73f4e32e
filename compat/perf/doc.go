// Package perf measures the queen binary under load. bench.sh maps the names of `make bench` to its
// tests. Those with the build tag long also run in `make check`, at a small size. The others have the
// tag bench.
package perf
