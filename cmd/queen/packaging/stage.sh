#!/bin/sh
# Usage, from the repository root: [VERSION=...] [COMMIT=...] stage.sh PREFIX
# Builds the binary for GOOS and GOARCH, and lays out an installation under PREFIX.
set -eu
umask 022
prefix=$1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# put MODE SOURCE TARGET
put() {
	mkdir -p "$(dirname "$prefix/$3")"
	install -m "$1" "$2" "$prefix/$3"
}

if ! mkdir -p "$prefix/bin" || [ ! -w "$prefix/bin" ]; then
	echo "cannot write to $prefix/bin; run as root, or use PREFIX=\$HOME/.local" >&2
	exit 1
fi
CGO_ENABLED=0 "${GO:-go}" build -trimpath -buildvcs=false \
	-ldflags "-s -w ${VERSION:+-X main.version=$VERSION} -X main.commit=${COMMIT:-}" -o "$work/queen" ./cmd/queen
put 755 "$work/queen" bin/queen
put 644 cmd/queen/internal/completion/queen.bash share/bash-completion/completions/queen
put 644 cmd/queen/internal/completion/queen.zsh share/zsh/site-functions/_queen
put 644 cmd/queen/internal/completion/queen.fish share/fish/vendor_completions.d/queen.fish
put 644 cmd/queen/packaging/monitoring/dashboard.json share/queen/dashboard.json
put 644 cmd/queen/packaging/monitoring/alerts.yml share/queen/alerts.yml
find cmd/queen/packaging/helm cmd/queen/packaging/cluster -type f | while read -r file; do
	put 644 "$file" "share/queen/${file#cmd/queen/packaging/}"
done
cmd/queen/packaging/manual.sh "$prefix/share/doc/queen"
