// Command report measures the figures of compat/report/RESULTS.md. Run it with `make bench NAME=report`. It is a
// module of its own, so that Queen does not depend on River or NATS.
//
// tables.go lists the tables. Most consist of comparisons, each of a load on Queen and on a peer in alternating
// rounds. The runner, the statistics and the basic loads are those of `queen bench`, in package bench.
package main
