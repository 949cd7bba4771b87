// Takes the views of volumes with automatic failover away at the end of the node's lease, even while the agent
// is stalled or dead (H4 of host-paths.ts). A shell waits for that, like the guard of replicas
// (replicas/lease-guard.ts). A file names the shell that is in charge, and the others exit.

import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { quote } from '../../../src/lib/shell.ts';
import { replaceFile } from '../../../src/platform/fs/durable-file.ts';
import { commandOf } from './request.ts';

/** Times are in hundredths of a second since boot. */
const script = `
lease=$1 own=$2 token=$3 delay=$4 end=0
trap '' HUP INT TERM
cd /
while read -r latest < "$own" && [ "$latest" = "$token" ]; do
  read -r told < "$lease" && end=\${told:-$end}
  read -r now rest < /proc/uptime
  left=$(((end + delay) / 100 - \${now%.*}))
  [ "$left" -ge 0 ] || { eval "$5"; exit; }
  sleep $((left > 4 ? 5 : left + 1))
done`;

export class Expiry {
  readonly #agentDirectory: string;
  readonly #leaseFile: string;
  /** The arguments of the shell in charge. */
  #watched: string | undefined;

  constructor(agentDirectory: string, leaseFile: string) {
    this.#agentDirectory = agentDirectory;
    this.#leaseFile = leaseFile;
  }

  /** `delayMs`: how much longer than the short lease the replicas of these volumes may run. */
  watch(uids: readonly string[], delayMs: number): void {
    const agentDirectory = this.#agentDirectory;
    const commands = uids.map((uid) => commandOf({ agentDirectory, uid, wish: { kind: 'hide' } }));
    const words = [
      String(Math.round(delayMs / 10)),
      commands.map((one) => one.map(quote).join(' ')).join('; '),
    ];
    const watched = words.join();
    if (watched === this.#watched) return;
    const [file, token] = [`${this.#leaseFile}.paths`, randomUUID()];
    if (uids.length === 0) rmSync(file, { force: true });
    else replaceFile(file, `${token}\n`);
    this.#watched = watched;
    if (uids.length === 0) return;
    const onEnd = (): void => void (this.#watched === watched && (this.#watched = undefined));
    spawn('/bin/sh', ['-c', script, 'orion-paths', this.#leaseFile, file, token, ...words], {
      stdio: 'ignore',
      detached: true,
      env: { PATH: process.env['PATH'] },
    })
      .on('error', onEnd)
      .on('exit', onEnd)
      .unref();
  }
}
