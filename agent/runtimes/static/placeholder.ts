// The process of a replica whose site runs in a host (host.ts). It is a shell, so it needs little memory.
//
// It has a socket to the host. It writes one line when it runs, and another when it gets a signal to stop. The host writes
// `log TEXT` and finally `exit STATUS`. If the socket closes before that, the other side ends the site or the replica at once.

import { channelDescriptor } from '../process/process.ts';

/** A stop is repeated after each log line, because the agent discards what arrives while it hands over the socket. */
const script = `exec <&${channelDescriptor} >&${channelDescriptor}
stopping=
trap 'stopping=1 interrupted=1; echo stop' HUP INT QUIT TERM USR1 USR2
echo start
while :; do
  interrupted=
  if read -r kind text; then
    [ "$kind" = exit ] && exit "$text"
    printf '%s\\n' "$text" >&2
    [ -z "$stopping" ] || echo stop
  elif [ -z "$interrupted" ]; then
    echo 'the process that serves static sites has exited' >&2
    exit 1
  fi
done`;

export const placeholderCommand: readonly string[] = ['/bin/sh', '-c', script, 'orion-site'];
