#!/bin/sh
# Usage, from the repository root: VERSION=... NFPM=... dist.sh DIRECTORY OS/ARCH...
# Writes an archive for each platform, a .deb for each Linux platform, the Python and Node packages, and their checksums.
set -eu
umask 022
mkdir -p "$1"
out=$(cd "$1" && pwd)
shift
[ $# -gt 0 ] || set -- ""
for platform; do
	case $platform in
	linux/amd64 | linux/arm64 | darwin/amd64 | darwin/arm64) ;;
	*)
		echo "unsupported platform '$platform'; set PLATFORMS to some of linux/amd64 linux/arm64 darwin/amd64 darwin/arm64" >&2
		exit 2
		;;
	esac
done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/out"

# Debian versions must start with a digit and increase, which commit hashes do not. A tilde sorts
# a prerelease before its release.
case ${VERSION#v} in
[0-9]*.*) DEB_VERSION=$(echo "${VERSION#v}" | sed -E 's/-(alpha|beta|rc)/~\1/; s/-/+/g') ;;
*) DEB_VERSION=0~$(date -u +%Y%m%d%H%M%S).$(printf %s "$VERSION" | tr -c 'A-Za-z0-9' .) ;;
esac
export DEB_VERSION

case $(tar --version) in
*GNU*) owner="--owner=0 --group=0" ;;
*) owner="--uid 0 --gid 0" ;;
esac

for platform; do
	os=${platform%/*} arch=${platform#*/}
	name=queen_${VERSION}_${os}_$arch
	GOOS=$os GOARCH=$arch cmd/queen/packaging/stage.sh "$work/$name"
	# shellcheck disable=SC2086 # owner is a list
	tar -czf "$work/out/$name.tar.gz" $owner --numeric-owner -C "$work" "$name"
	if [ "$os" = linux ]; then
		STAGE=$work/$name DEB_ARCH=$arch $NFPM package --config cmd/queen/packaging/deb/nfpm.yaml --packager deb --target "$work/out" >/dev/null
	fi
done

cmd/queen/packaging/clients.sh "$work/out"

cd "$work/out"
if command -v sha256sum >/dev/null; then sha256sum queen*; else shasum -a 256 queen*; fi >SHA256SUMS
for file in *; do
	mv "$file" "$out"
	echo "$out/$file"
done
