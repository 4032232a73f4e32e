// Package harness is the set-up that the tests under compat share. They run the queen binary as a
// child process, so that they can kill it. A package that starts brokers calls [RunTests] from
// TestMain. It builds the binary once, unless QUEEN_BINARY names one, as `make test` does.
package harness
