// Watches the /etc/hosts, IPv4 routes and firewall of this machine, which no test may change, not even for a moment.

import { type ChildProcess, spawn } from 'node:child_process';
import { statSync } from 'node:fs';
import { createInterface } from 'node:readline';

const monitors = [
  ['ip', '-4', 'monitor', 'route', 'rule'],
  ['nft', 'monitor'],
] as const;

const changesMax = 5;

/** Starts to watch. The returned function stops, and gives the first changes that were seen. */
export function watchHost(hostsFile = '/etc/hosts'): () => readonly string[] {
  const changes: string[] = [];
  const changedAt = (): bigint => statSync(hostsFile, { bigint: true }).ctimeNs;
  const before = changedAt();
  const children: ChildProcess[] = monitors.map(([program, ...args]) => {
    const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'ignore'] });
    child.once('error', (error) => changes.push(`cannot watch with ${program}: ${error.message}`));
    createInterface(child.stdout).on('line', (line) => {
      if (changes.length < changesMax) changes.push(`${program} monitor: ${line}`);
    });
    return child;
  });
  return () => {
    for (const child of children) child.kill();
    return changedAt() === before ? changes : [`${hostsFile} was written`, ...changes];
  };
}
