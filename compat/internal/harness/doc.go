// Package harness is the set-up that the tests under compat share. They run the queen binary as a
// child process, so that they can kill it. A package that starts brokers calls [RunTests] from
// TestMain. It builds the binary once, unless QUEEN_BINARY names one, as `make test` does.
//
// File map:
//
//	brokers.go  the binary, brokers and their databases
//	kafka.go    Kafka clients, and steps with the helpers of the suite
//	http.go     HTTP requests
//	port.go     a port for a broker that must keep its address
//	usage.go    CPU time and memory of processes
package harness
