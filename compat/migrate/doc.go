// Package migrate tests `queen mirror` with Apache Kafka as the source. Run it with
// `make migrate-test`, and its measurement with `make bench NAME=report ARGS='-tables mirror'`. The tests
// need the build tag clients, and the measurement also bench.
//
// The two sides are compared through franz-go, kcat and the Java consumer, so a fault that the
// mirror shares with its own verify command cannot hide.
//
// File map:
//
//	topics_test.go            every kind of topic reads the same on both sides
//	fixtures_test.go          those topics
//	groups_test.go            consumer groups and share groups
//	streams_test.go           a Kafka Streams application
//	flink_test.go             a Flink job
//	counts_test.go            the input and the expected output of both
//	conflicts_test.go         conflicts and refused promotions
//	log_files_test.go         altered and truncated logs, and offsets above 2^32
//	older_versions_test.go    Kafka 1.1.1, 2.7.2 and 3.9.1, with ZooKeeper
//	security_test.go          a source with TLS, SCRAM, ACLs and quotas
//	way_back_test.go          the manual's MirrorMaker 2 configuration
//	cost_rate_test.go         the rate against MirrorMaker 2
//	cost_backlog_test.go      the backlogs of both measurements
//	cost_mirrormaker_test.go  a tuned MirrorMaker 2
//	main_test.go              Kafka nodes and waiting
//	cluster_test.go           writing to and describing either side
//	compare_test.go           reading and comparing the sides
//	migration_test.go         running the mirror commands
//	process_test.go           programs that run beside a test
//	java_test.go              compiling and starting Java programs
//	java/                     their sources
//	mirrormaker/              the jars of MirrorMaker 2
package migrate
