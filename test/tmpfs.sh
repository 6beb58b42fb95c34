#!/usr/bin/env bash
# Usage: test/tmpfs.sh COMMAND...
# Runs COMMAND with GOTMPDIR, and so every t.TempDir, on a new tmpfs. Clusters then do
# not wait for each other's fsync. Without root or enough memory it uses the disk.
#
# This is not /dev/shm, which tests use as a second file system and which is often small
# or noexec. The mount has its own namespace, so it ends with the last process.
set -euo pipefail
need_kib=$((12 * 1024 * 1024)) # each etcd allocates 128 MB for its WAL
free_kib=$(awk '/^MemAvailable:/ { print $2 }' /proc/meminfo)
if [ -n "${GOTMPDIR:-}" ] || [ "$free_kib" -lt "$need_kib" ]; then
	exec "$@"
fi
dir=$(mktemp -d -t qXXX)
trap 'rmdir "$dir"' EXIT
# Huge pages halve the CPU time of allocating a WAL file.
mount='mount -t tmpfs -o huge=within_size tmpfs "$0"'
if unshare --mount sh -c "$mount" "$dir" 2>/dev/null; then
	GOTMPDIR=$dir unshare --mount sh -c "$mount"' && exec "$@"' "$dir" "$@"
else
	"$@"
fi
