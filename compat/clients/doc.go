// Package clients tests third-party clients against a running broker. `make clients` runs
// them against Queen on a new database. `make clients ARGS=-kafka` runs them against Apache
// Kafka, to validate the test programs themselves.
//
// Each subdirectory holds a small program with its own manifest (go.mod, pom.xml,
// package.json or requirements.txt), which keeps its dependencies out of this module. A
// program takes a broker address, prints `version V` followed by one line per step, and
// exits 1 if any step failed:
//
//	PASS codec-zstd (620ms)
//	FAIL rebalance (1m0s): not done after 1m0s
//	SKIP group-consumer: the broker does not offer …
//
// SKIP is allowed only if the broker does not advertise a required API.
//
// Steps whose names start with "transactions" or "share" do not depend on other steps. Programs
// that have them accept a name prefix in the STEPS environment variable:
//
//	make clients CLIENTS='java-4 streams' STEPS=transactions
//
// Run builds each program with its language's tools, caching downloads in the user's cache
// directory, and runs the programs sequentially.
//
// queen-python tests the Queen MQ Python SDK against the HTTP API, so it is not run against
// Apache Kafka. Its jobs.py needs a new broker, so a test runs it.
//
// The dedup-* programs test deduplication across partitions and in transactions, so they are
// not run against Apache Kafka either. compat/e2e has their cases for franz-go.
//
// java/Api.java calls every method of the Java clients. It needs a broker of its own, so a test
// runs it, against both Queen and Apache Kafka.
//
// Debezium needs a database with logical decoding, so a test runs those steps of connect, with the recipe
// of docs/debezium.md. Another test sends Debezium's change events through queen sink, in each format. With
// -update, it saves the records that the sink's quick tests replay:
//
//	go test -tags clients -run ThroughTheSink ./compat/clients -update
//
// confluent-serializers is not in the matrix. `make clients` runs it with Apicurio
// Registry, and checks how the console and queen consume decode its messages.
//
// registry-go, registry-js and confluent-serializers/jobs.py use the built-in schema registry.
// serializers_test.go gives them their jobs, and has each read the records of all others.
//
//	run/         the command behind `make clients`
//	steps/       the step runner shared by the Go programs
package clients
