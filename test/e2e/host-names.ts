// Host names for test processes: their own /etc/hosts and a name server that never answers, without a change to this machine.
// Each process gets a mount namespace of its own in which the two files are others. Needs root.

import { spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const canOwnHosts = spawnSync('unshare', ['--mount', 'true']).status === 0;
if (!canOwnHosts)
  process.stderr.write('cannot create a mount namespace: skipping tests that need their own host names\n');

export interface HostNames {
  /** Starts a program under these names. */
  readonly prefix: readonly string[];
  /** From now on these names are 127.0.0.1; a lookup of any other one waits for the silent server. */
  know(names: readonly string[]): void;
  /** Names that the server was asked for. */
  readonly asked: ReadonlySet<string>;
  close(): void;
}

export async function ownHostNames(directory: string): Promise<HostNames> {
  const server = createSocket('udp4');
  const asked = new Set<string>();
  server.on('message', (query) => void asked.add(nameIn(query)));
  const address = `127.53.${randomByte()}.${randomByte()}`;
  server.bind(53, address);
  await once(server, 'listening');
  const hosts = join(directory, 'hosts');
  const resolv = join(directory, 'resolv.conf');
  const know = (names: readonly string[]): void =>
    writeFileSync(hosts, `127.0.0.1 localhost ${names.join(' ')}\n`);
  know([]);
  writeFileSync(resolv, `nameserver ${address}\n`);
  const script = 'mount --bind "$0" /etc/hosts && mount --bind "$1" /etc/resolv.conf && shift && exec "$@"';
  return {
    prefix: ['unshare', '--mount', 'sh', '-c', script, hosts, resolv],
    know,
    asked,
    close: () => void server.close(),
  };
}

const randomByte = (): number => 1 + Math.floor(Math.random() * 250);

/** The first name in a DNS query (RFC 1035, 4.1). */
function nameIn(query: Buffer): string {
  const labels: string[] = [];
  for (let at = 12; (query[at] ?? 0) > 0; at += 1 + (query[at] ?? 0)) {
    labels.push(query.toString('latin1', at + 1, at + 1 + (query[at] ?? 0)));
  }
  return labels.join('.');
}
