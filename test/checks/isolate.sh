#!/usr/bin/env bash
# Runs a suite with mounts, temporary files and engine state of its own: isolate.sh COMMAND... Needs root.
# Its mounts are invisible to other suites, and vanish with its last process. $TMPDIR becomes its /tmp, which keeps the paths of sockets
# short. Whatever their flags say, all Podmans of root keep addresses, locks and digests in /run, /dev/shm and /var/lib, so it gets empty ones.
set -euo pipefail
[ "$1" = --inside ] || exec unshare --mount --propagation private "$0" --inside "$@"
shift
scratch=$TMPDIR
chmod 1777 "$scratch"

# These stay visible if they are below /tmp.
for path in "$PWD" "$(dirname "$(command -v node)")/.." "${ORION_TEST_PROGRAMS:-}" "${MACHINES_DIR:-}" "${ORION_CHECK_REPORT%/*}" "$HOME"; do
  path=$(realpath -m "${path:-/}")
  [[ $path == /tmp/* ]] || continue
  mkdir -p "$path" "$scratch${path#/tmp}"
  mount --rbind "$path" "$scratch${path#/tmp}"
done
mount --rbind "$scratch" /tmp
unset TMPDIR

# systemd-resolved keeps resolv.conf in /run.
resolver=$(realpath -m /etc/resolv.conf) servers=$(cat /etc/resolv.conf 2>/dev/null || true)
for directory in /run /var/lib/containers /var/lib/cni; do
  mkdir -p "$directory"
  mount -t tmpfs -o mode=755 tmpfs "$directory"
done
mkdir -m 1777 /run/lock
if [[ $resolver == /run/* ]]; then mkdir -p "${resolver%/*}"; echo "$servers" > "$resolver"; fi
mount -t tmpfs -o mode=1777 tmpfs /dev/shm

cd "$PWD"
exec "$@"
