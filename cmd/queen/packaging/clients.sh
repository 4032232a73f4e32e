#!/bin/sh
# Usage, from the repository root: clients.sh DIRECTORY
# Writes the wheel of the Python package and the tarball of the Node package.
set -eu
out=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# A distribution's Python may lack pip, but a virtual environment has it.
python3 -m venv "$work/venv"
"$work/venv/bin/pip" wheel -q --disable-pip-version-check --no-deps --wheel-dir "$out" ./queen/client/python
npm pack --silent --pack-destination "$out" ./queen/client/node >/dev/null
