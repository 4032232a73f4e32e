// Package migrate tests `queen mirror` with Apache Kafka as the source. Run it with
// `make migrate-test`, and its measurement with `make bench NAME=report ARGS='-tables mirror'`. The tests
// need the build tag clients, and the measurement also bench.
//
// The two sides are compared through franz-go, kcat and the Java consumer, so a fault that the
// mirror shares with its own verify command cannot hide.
//
// The directory java has the sources of the Java programs, and mirrormaker the jars of MirrorMaker 2.
package migrate
