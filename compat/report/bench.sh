#!/bin/sh
# Runs one measurement, for make bench NAME=... ARGS=... It expects bin/queen to be built.
set -eu
cd "$(dirname "$0")/../.."
GO=${GO:-go}
benchstat=golang.org/x/perf/cmd/benchstat@v0.0.0-20260908200009-22c9c6c9d4da

usage() {
	cat <<'END'
make bench NAME=report   The tables of compat/report/RESULTS.md
  ARGS=-h                lists the tables and the flags
  ARGS='-tables small,sink -rows Push'
                         measures a part
  ARGS=-write            also updates that page
  AGAINST=COMMIT         compares with that commit instead of the peers

make bench NAME=go PKG=./dedup
                         A package's Go benchmarks
  BENCH=Push             selects some
  AGAINST=COMMIT         compares with that commit, in COUNT=10 runs of each
END
}

report() {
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
	"$GO" test -tags long,release -c -o "$base/new.test" "$PKG"
	"$GO" test -C "$base" -buildvcs=false -tags long,release -c -o "$base/old.test" "$PKG"
	for _ in $(seq "${COUNT:-10}"); do
		for version in old new; do
			(cd "$PKG" && "$base/$version.test" -test.run '^$' -test.bench "${BENCH:-.}" -test.benchmem "$@" >>"$base/$version.txt")
		done
	done
	"$GO" run "$benchstat" "$base/old.txt" "$base/new.txt"
}

name=$1
shift
case $name in
report) report "$@" ;;
go)
	: "${PKG:?name a package, such as PKG=./dedup}"
	.ci/need postgresql
	if [ -n "${AGAINST:-}" ]; then compare_go "$@"; else "$GO" test -tags long,release -run '^$' -bench "${BENCH:-.}" "$PKG" "$@"; fi
	;;
list) usage ;;
*)
	echo "There is no measurement named $name." >&2
	usage >&2
	exit 2
	;;
esac
