#!/bin/sh
# Usage, from the repository root: manual.sh DIR
# Copies the manual to DIR. The files that its pages link to, such as the dashboard, keep their
# relative paths, so that the links work without the source.
set -eu
umask 022
dir=$1

linked="$(grep -oh '](\.\./[^)#]*' docs/*.md | cut -c6-)
$(grep -oh '](\.\./\.\./[^)#]*' docs/contributing/*.md | cut -c9-)
cmd/queen/packaging/cluster"
# shellcheck disable=SC2086 # linked is a list
files=$(find README.md CHANGELOG.md LICENSE docs $linked -type f | sort -u)
echo "$files" | while read -r file; do
	mkdir -p "$(dirname "$dir/$file")"
	install -m 644 "$file" "$dir/$file"
done
