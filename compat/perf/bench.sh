#!/bin/sh
# Runs one measurement, for make bench NAME=... ARGS=... It expects bin/queen to be built.
set -eu
cd "$(dirname "$0")/../.."
GO=${GO:-go}
benchstat=golang.org/x/perf/cmd/benchstat@v0.0.0-20260908200009-22c9c6c9d4da

usage() {
	cat <<'END'
NAME                 Measures                                                          Settings
produce              Produce throughput against raw PostgreSQL inserts                 ARGS='--rounds 3'
kafka                Queen against Apache Kafka                                        ARGS='--rounds 10 --loads produce --sizes 1024'
singles              The same, for records written one at a time                       RECORDS=60000
jobs                 The cost and delay of single jobs at fixed rates, against River   AGAINST=COMMIT compares with that instead; ARGS='-rows ^100/s'
river                Single pushes, pops and commits, against River and Kafka          AGAINST=COMMIT compares with that instead; ARGS='-rows workers'
java                 Default Java clients: rate, latency, WAL and CPU, against Kafka   AGAINST=COMMIT compares with that instead; ARGS='-rows Idle'
jetstream            Pushes with ids, against NATS JetStream                           AGAINST=COMMIT compares with that instead; ARGS='-rows resent'
workers              The Python and Node workers, also with 150 queues and priorities  ARGS='-tables pools'
django               The Django backend, against django-tasks-db and Celery
brokers              Three brokers against one                                         ARGS='-rows Ordered'
report               All figures of compat/report/RESULTS.md, and writes its tables         ARGS='-tables small'; NISSHI=1 builds that peer first
go                   A package's Go benchmarks                                         PKG=./dedup BENCH=Append; AGAINST=COMMIT COUNT=10 compares
outbox               Publishing from SQL                                               BENCH='throughput|latency|backlog|snapshot' OUTBOX_TIME=3s OUTBOX_ROWS=1000000
mirror               queen mirror against MirrorMaker 2, and its memory; 16 GB of disk BENCH='Rate|Memory'
scale                The cost per message as partitions, connections and the log grow  SCALE='partitions:1,10000 log'
scale-kafka          10,000 topics, a topic with 10,000 partitions, 1,000 consumers
finished-partitions  A queue whose partitions are all empty; 3 GB of disk              FINISHED='100 1000000'
partition-per-order  A new partition per message against 64, with two brokers          FINISHED=1000000 ORDERS=5000 ORDERED=false BACKLOG=1 RELEASE=0.3.0
first-orders         The first 1,000 partitions of a queue against 64
sizing               CPU per GB and per request, by storage mode and number of brokers SIZING_MB=500 ORDERS=10000
dedup-size           10 million ids, 100,000 partitions and an overfull dedup cache
worker-memory        The Go worker's memory as the backlog grows                       WORKER_BACKLOG=1000000
bulk                 Retry, cancel, replay and purge of 10,000 jobs                    PARTITIONS='1 1000' BENCH='ordered|unique'
parked               The cost of idle long polls                                       PARKED=1000
tenants              Rates, the delay of other tenants, and limits that are not reached BENCH='rate|delay|unreached' ROUNDS=3
operations           Every command, route, page and SQL function at three sizes        SIZES='100 1000' OPERATIONS=console
snapshot             The cost of a job beside a long PostgreSQL transaction            ARGS='-rows Ordered -snapshot-jobs 10000'
churn                A consumer group while members and its coordinator fail           CHURN_TIME=3m CHURN_MEMBERS=50
END
}

# measure PATTERN [FLAG...] runs tests of compat/perf.
measure() {
	pattern=$1
	shift
	"$GO" test -count=1 -v -timeout 1h -tags bench,long -run "$pattern" ./compat/perf "$@"
}

with_kafka() {
	.ci/need java maven kcat
	"$GO" build -o bin/kafkanode ./compat/kafkanode/run
	bin/kafkanode -as-shipped exec "$@"
}

report() {
	.ci/need jdk maven
	if [ -n "${AGAINST:-}" ]; then
		extract_base
		"$GO" build -C "$base" -buildvcs=false -o queen.bin ./cmd/queen
		set -- -base "$base/queen.bin" "$@"
	fi
	"$GO" build -C compat/report -buildvcs=false -o "$PWD/bin/report" .
	bin/report "$@"
}

# extract_base puts the files of commit AGAINST in $base.
extract_base() {
	base=$(mktemp -d)
	trap 'rm -rf "$base"' EXIT
	git archive "$AGAINST" | tar -x -C "$base"
}

# compare_go runs the benchmarks of both commits in turn.
compare_go() {
	extract_base
	"$GO" test -tags long -c -o "$base/new.test" "$PKG"
	"$GO" test -C "$base" -buildvcs=false -tags long -c -o "$base/old.test" "$PKG"
	for _ in $(seq "${COUNT:-10}"); do
		for version in old new; do
			(cd "$PKG" && "$base/$version.test" -test.run '^$' -test.bench "${BENCH:-.}" -test.benchmem "$@" >>"$base/$version.txt")
		done
	done
	"$GO" run "$benchstat" "$base/old.txt" "$base/new.txt"
}

name=$1
shift
[ "$name" = list ] || .ci/need postgresql
case $name in
produce) bin/queen bench produce --serve --vs baseline "$@" ;;
kafka)
	# shellcheck disable=SC2016 # kafkanode sets COMPAT_SEEDS for its command
	with_kafka sh -c 'exec bin/queen bench kafka --serve --vs "$COMPAT_SEEDS" --rounds 4 --duration 4s "$@"' sh "$@"
	;;
singles) with_kafka cmd/queen/bench/singles.sh ;;
jobs) report -tables '^(jobs|sqljobs)$' "$@" ;;
river) report -tables '^small$' "$@" ;;
java) report -tables '^(java|distant)$' "$@" ;;
jetstream)
	.ci/need nats-server
	report -tables '^jetstream$' "$@"
	;;
workers)
	.ci/need venv npm nodejs
	report -tables '^(workers|pools)$' "$@"
	;;
django)
	.ci/need python redis-server
	report -tables '^django$' "$@"
	;;
brokers) report -tables '^brokers$' -rounds 6 "$@" ;;
report)
	.ci/need kcat openssl venv npm nodejs nats-server python redis-server
	# nisshi needs cargo with Rust 1.96 or newer.
	[ -z "${NISSHI:-}" ] || cargo install nisshi --version 0.8.1 --locked --no-default-features --features postgres --root bin/nisshi
	report -write "$@"
	;;
go)
	: "${PKG:?name a package, such as PKG=./dedup}"
	if [ -n "${AGAINST:-}" ]; then compare_go "$@"; else "$GO" test -tags long -run '^$' -bench "${BENCH:-.}" "$PKG" "$@"; fi
	;;
outbox) measure "^TestOutboxBench\$/(${BENCH:-.})" "$@" ;;
mirror)
	.ci/need java maven
	"$GO" test -count=1 -v -timeout 1h -tags clients,bench -run "^TestMirror(${BENCH:-.})" ./compat/migrate "$@"
	;;
scale) SCALE=${SCALE:-partitions connections log} measure '^TestCost$' "$@" ;;
scale-kafka) COMPAT_SCALE=1 measure '^TestScale$' "$@" ;;
finished-partitions) FINISHED=${FINISHED:-100 10000 100000 1000000} measure '^TestFinishedPartitions$' "$@" ;;
partition-per-order) FINISHED=${FINISHED:-100000} ORDERS=${ORDERS:-5000} measure '^TestPartitionPerOrder$' "$@" ;;
first-orders) measure '^TestFirstOrders$' "$@" ;;
sizing) SIZING_MB=${SIZING_MB:-500} ORDERS=${ORDERS:-10000} measure '^TestSizing$' "$@" ;;
dedup-size) measure 'TenMillion|TwiceTheBudget|HundredThousand' "$@" ;;
worker-memory) measure '^TestWorkerMemory' "$@" ;;
bulk) measure "^TestBulkRecovery\$/^(${BENCH:-.})" "$@" ;;
parked) PARKED=${PARKED:-1000} measure '^TestParkedPolls' "$@" ;;
tenants) measure "^TestTenants\$/(${BENCH:-.})" "$@" ;;
operations) measure '^TestOperations$' "$@" ;;
snapshot) report -tables '^snapshot$' "$@" ;;
churn) CHURN_TIME=${CHURN_TIME:-3m} "$GO" test -count=1 -v -timeout 1h -tags long -run '^TestCoordinatorsAreReplaced$/^churn$' ./compat/e2e "$@" ;;
list) usage ;;
*)
	echo "There is no measurement named $name." >&2
	usage >&2
	exit 2
	;;
esac
