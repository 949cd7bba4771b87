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
lease=$1 own=$2 token=$3 delay=$4 end=0 handled=
trap '' HUP INT TERM
cd /
inCharge() { read -r latest < "$own" && [ "$latest" = "$token" ]; }
while inCharge; do
  read -r told < "$lease" && end=\${told:-$end}
  read -r now rest < /proc/uptime
  left=$(((end + delay) / 100 - \${now%.*}))
  if [ "$left" -ge 0 ]; then sleep $((left > 4 ? 5 : left + 1))
  elif [ "$end" = "$handled" ]; then exit
  else handled=$end; eval "$5"; fi
done`;

export class Expiry {
  readonly #agentDirectory: string;
  readonly #leaseFile: string;
  /** What the shell in charge watches. */
  #watched: string | undefined;

  constructor(agentDirectory: string, leaseFile: string) {
    this.#agentDirectory = agentDirectory;
    this.#leaseFile = leaseFile;
  }

  /** `delayMs`: how much longer than the short lease the replicas of these volumes may run. */
  watch(uids: readonly string[], delayMs: number): void {
    const watched = [delayMs, ...uids].join();
    if (watched === this.#watched) return;
    const [agentDirectory, leaseFile] = [this.#agentDirectory, this.#leaseFile];
    const [tokenFile, token, delay] = [`${leaseFile}.paths`, randomUUID(), Math.round(delayMs / 10)];
    if (uids.length === 0) rmSync(tokenFile, { force: true });
    else replaceFile(tokenFile, `${token}\n`);
    this.#watched = watched;
    if (uids.length === 0) return;
    const expiry = { leaseFile, tokenFile, token, delay };
    const commands = uids
      .map((uid) => commandOf({ agentDirectory, uid, wish: { kind: 'hide' }, expiry }))
      .map((words) => `inCharge && ${words.map(quote).join(' ')}`)
      .join('; ');
    const onEnd = (): void => void (this.#watched === watched && (this.#watched = undefined));
    spawn('/bin/sh', ['-c', script, 'orion-paths', leaseFile, tokenFile, token, String(delay), commands], {
      stdio: 'ignore',
      detached: true,
      env: { PATH: process.env['PATH'] },
    })
      .on('error', onEnd)
      .on('exit', onEnd)
      .unref();
  }
}
