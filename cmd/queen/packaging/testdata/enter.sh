#!/bin/sh
# Usage, as process 1 of new PID and mount namespaces: enter.sh ROOT VOLUME COMMAND...
# Mounts the file systems of a container in ROOT, and runs COMMAND there. Unless VOLUME is empty,
# that directory becomes /var/lib/queen, and ROOT is read-only.
set -eu
root=$1 volume=$2
shift 2

# If a mount were visible outside, deleting ROOT would delete the mounted files too.
if [ $$ != 1 ]; then
	echo "enter.sh must start in new PID and mount namespaces" >&2
	exit 1
fi
mount --bind "$root" "$root"
mount -t proc proc "$root/proc"
mount -t tmpfs tmpfs "$root/tmp"
mount -t tmpfs -o mode=755 tmpfs "$root/dev"
cp -a /dev/null /dev/zero /dev/random /dev/urandom /dev/fd /dev/stdin /dev/stdout /dev/stderr "$root/dev"
mkdir "$root/dev/shm"
mount -t tmpfs -o size=64m tmpfs "$root/dev/shm" # This is Docker's default size.
if [ -d "$root/sockets" ]; then # This mount stays writable, like a volume that all containers share.
	mount --bind "$root/sockets" "$root/sockets"
fi
if [ -n "$volume" ]; then
	mount --bind "$volume" "$root/var/lib/queen"
	mount -o remount,bind,ro "$root"
fi
exec chroot "$root" "$@"
