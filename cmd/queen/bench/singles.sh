#!/bin/bash
# Compares Queen with the Kafka broker at COMPAT_SEEDS on records that are written one at a
# time: the write rate, and the catch-up read after merging and a restart.
# Run it with `make bench NAME=singles`.
set -euo pipefail
records=${RECORDS:-60000} pairs=15 kafka=$COMPAT_SEEDS
dir=$(mktemp -d) pid=
chmod 755 "$dir"

start() {
	: >"$dir/ready"
	bin/queen --log-level=warn serve --data-dir "$dir/data" --kafka-addr 127.0.0.1:0 --http-addr 127.0.0.1:0 "$@" >"$dir/ready" &
	pid=$!
	until read -r _ queen _ <"$dir/ready"; do
		kill -0 "$pid"
		sleep 0.1
	done
	queen=${queen#*=}
}

stop() {
	kill "$pid"
	wait "$pid"
}

produce() {
	seq -f '%0100.0f' "$2" | kcat -P -b "$1" -t singles -p 0 \
		-X batch.num.messages=1 -X linger.ms=0 -X max.in.flight=1 -X socket.nagle.disable=true
}

consume() {
	[ "$(timeout 60 kcat -C -q -b "$1" -t singles -p 0 -o beginning -c "$2" -X fetch.wait.max.ms=5 | wc -l)" -eq "$2" ]
}

# compare LOAD RECORDS NAME prints the pair with the median ratio, and the range. `make bench NAME=report`
# copies that line to compat/report/RESULTS.md.
compare() {
	for _ in $(seq "$pairs"); do
		local t0=$EPOCHREALTIME
		"$1" "$queen" "$2"
		local t1=$EPOCHREALTIME
		"$1" "$kafka" "$2"
		echo "$t0 $t1 $EPOCHREALTIME"
	done | awk -v n="$2" '{ printf "%.2f %d\n", ($3-$2)/($2-$1), n/($2-$1) }' | sort -n |
		awk -v name="$3" '{ r[NR]=$1; q[NR]=$2 }
			END { m=(NR+1)/2; printf "figure: %s | %d records/s, or %s (%s–%s) of Kafka\n", name, q[m], r[m], r[1], r[NR] }'
}

export LC_ALL=C
trap 'stop || true; rm -rf "$dir"' EXIT
batch=$((records / pairs))
start --merge-after 2s
compare produce "$batch" 'Produce with kcat'
sleep 5 # until the last records are merged
stop
start
compare consume $((batch * pairs)) 'Consume with kcat, after merging and a restart'
