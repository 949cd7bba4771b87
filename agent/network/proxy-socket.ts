// Where the agents of one machine find their proxy: one socket for each user, cluster and network namespace.
//
// X1. Only this user may enter its directory. It is gone after a reboot, or has dead sockets, which harm nobody (lib/sole-socket.ts).
// X2. Processes in other network namespaces may share the file system, and need a proxy of their own.

import { readlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hash128 } from '../../src/lib/hash.ts';
import { hasProc } from '../process-table.ts';
import { makePrivate } from '../private-directory.ts';

/** The same for all agents, whatever their TMPDIR. */
const temporary = hasProc ? '/tmp' : tmpdir();

/** Throws if somebody else has made the directory. */
export function proxySocket(clusterId: string): string {
  const directory = join(temporary, `orion-proxy-${process.getuid?.() ?? 0}`);
  makePrivate(directory);
  return join(directory, `${hash128(clusterId).slice(0, 12)}-${networkNamespace()}`);
}

function networkNamespace(): string {
  try {
    return readlinkSync('/proc/self/ns/net').replaceAll(/\D/g, '');
  } catch {
    return '0';
  }
}
