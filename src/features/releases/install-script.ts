// The script that an install line runs (src/cli/install/install-line.ts), with its own URL in `$0` and the arguments of
// `orion cluster join` in `$@`. The line has the script's digest, and the script has those of the tarballs, so neither download
// needs a trusted connection. Only the verified program sends the token, to a peer with the CA that the token names.
// `$URLS` has the script's URL on each peer.

import type { Release } from '../../model/objects.ts';

/** Equal on all peers of `build`. It has no final newline, which the shell would drop before the digest is taken. */
export function installScript(build: string, releases: readonly Release[]): string {
  const cases = releases
    .filter(({ spec }) => spec.build === build)
    .map(
      ({ metadata, spec }) =>
        `${spec.arch}) name=${metadata.name} digest=${spec.digest.replace('sha256:', '')} ;;`,
    )
    .toSorted();
  return `set -ef
umask 022
fail() { echo "error: $*" >&2; exit 1; }

case $(uname -sm) in
  'Linux x86_64') arch=x64 ;;
  'Linux aarch64') arch=arm64 ;;
  *) fail "orion has releases for Linux on x64 and arm64, and this is $(uname -sm)" ;;
esac
case $arch in
  ${cases.join('\n  ')}
  *) fail "the cluster has no release of orion ${build} for $arch. Where you are logged in, run" \\
    "'orion release upload orion-${build.split('+')[0]}-linux-$arch.tar.gz', then 'orion cluster invite --install' for a new line." ;;
esac

# /tmp is often small or mounted noexec.
usable() {
  mkdir -p "$1" && [ -O "$1" ] && probe=$(mktemp "$1/probe.XXXXXX") &&
    trap 'rm "$probe"' EXIT && chmod +x "$probe" && [ -x "$probe" ]
}
cache=\${XDG_CACHE_HOME:-$HOME/.cache}/orion-install
if ! (usable "$cache") 2>/dev/null; then
  cache=$(mktemp -d /var/tmp/orion.XXXXXXXXXX)
  (usable "$cache") || fail "programs cannot run in your home or in /var/tmp: set XDG_CACHE_HOME to another directory"
fi
work=$(mktemp -d "$cache/new.XXXXXXXXXX")
trap 'rm -rf "$work"; rmdir "$cache" 2>/dev/null || :' EXIT
trap 'exit 130' HUP INT TERM

# Leaves a peer that fails or stalls for the next one, and waits for those that are busy.
download() {
  for round in $(seq 60); do
    busy=
    for url in "$0" $URLS; do
      status=$(curl -gfsSk --noproxy '*' --connect-timeout 10 --speed-limit 1 --speed-time 30 \\
        -w '%{http_code}' -o "$work/tarball" "$url/$name") && return
      case $status in 429 | 503) busy=yes ;; esac
    done
    [ -n "$busy" ] || break
    sleep 2
  done
  return 1
}

orion=$cache/$digest/bin/orion
if [ ! -x "$orion" ]; then
  echo "downloading orion ${build} for $arch" >&2
  download || fail "the download to $cache failed: repeat the line"
  [ "$(sha256sum <"$work/tarball")" = "$digest  -" ] || fail "the download has the wrong digest, and was not run"
  tar -xzof "$work/tarball" -C "$work"
  rm "$work/tarball"
  "$work/orion/bin/orion" --version >/dev/null || fail "the release does not run here: it needs a 64-bit system with glibc"
  case " $* " in *' --foreground '*) foreground=yes ;; *) foreground= ;; esac
  if [ -d /run/systemd/system ] && [ -z "$foreground" ]; then
    # The join copies the release to where its services run it.
    "$work/orion/bin/orion" cluster join "$@" ||
      fail "the join failed. Repeat the line, or get a new one with 'orion cluster invite --install'."
    exit
  fi
  mv "$work/orion" "$cache/$digest"
fi
rm -rf "$work"
echo "orion is $orion" >&2
exec "$orion" cluster join "$@"`;
}
