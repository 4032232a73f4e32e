// Package workers holds the conformance test of the workers for Go, Python and Node, and runs the
// tests of the Python and Node packages. It builds both packages as `make dist` does, and installs them
// in empty environments. Run it with `make test TAGS=long,release PKG=./compat/workers`.
package workers
