// The watchdog of a pause: a small shell that thaws the frozen processes if the agent dies or hangs. It reads
// them from a file, the *record* of the pause.
//
// It thaws as soon as the agent dies, which closes its input. For an agent that hangs, it thaws at the
// deadline, and again each second: that agent may still freeze something.
//
// G1. A target is in the pause's record before it is frozen. Each pause has its own record.
// G2. If the agent and the guard were both killed, the next agent thaws.

import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { randomHex } from '../../../src/lib/hash.ts';
import { makeDirectories, namesIn } from '../../../src/platform/fs/directories.ts';
import { replaceFile } from '../../../src/platform/fs/durable-file.ts';
import { signalGroup } from '../../../src/platform/process/signals.ts';
import type { Cgroups } from '../../runtimes/process/cgroups.ts';
import { readOr } from '../../runtimes/process/process-table.ts';
import { cgroupTarget, processTarget, type Target } from './targets.ts';

const script = `
record=$1 seconds=$2
trap '' HUP INT QUIT TERM USR1 USR2 PIPE
cd /
thaw() {
  while read -r kind first second; do
    if [ "$kind" = cgroup ]; then echo "$first" > "$second"; else kill -CONT "$first"; fi
  done < "$record"
}
{ sleep "$seconds"; while [ -e "$record" ]; do thaw; sleep 1; done; } > /dev/null &
echo ready
read -r _
thaw
rm -f "$record"
kill -9 0
`;

export class Guard {
  readonly #record: string;
  readonly #shell: ChildProcessByStdio<Writable, Readable, null>;
  /** Resolves when the shell has exited or could not start. */
  readonly ended: Promise<unknown>;

  /** `directory` holds the records. */
  constructor(directory: string, maxMs: number) {
    makeDirectories(directory);
    this.#record = join(directory, randomHex(8));
    this.#shell = spawn('/bin/sh', ['-c', script, 'orion-pause', this.#record, (maxMs / 1_000).toFixed(3)], {
      stdio: ['pipe', 'pipe', 'ignore'],
      detached: true,
      env: { PATH: process.env['PATH'] },
    });
    this.ended = once(this.#shell, 'exit').catch(() => {});
  }

  /** Also resolves if it has ended. */
  async ready(): Promise<void> {
    await Promise.race([once(this.#shell.stdout, 'data'), this.ended]);
  }

  /**
   * Writes the record; call it before freezing (G1). `targets` are in the order in which they must be thawed.
   */
  protect(targets: readonly Target[]): void {
    replaceFile(this.#record, targets.map(({ record }) => `${record}\n`).join(''));
  }

  /** Call after thawing. Never throws. */
  dismiss(): void {
    signalGroup(this.#shell, 'SIGKILL');
    try {
      fs.unlinkSync(this.#record);
    } catch {
      // Nothing was frozen.
    }
  }
}

/** Thaws the processes that a killed agent and its killed guard left frozen (G2). */
export function thawLeftovers(directory: string, cgroups: Cgroups): void {
  for (const name of namesIn(directory)) {
    const record = join(directory, name);
    for (const line of readOr(record).split('\n')) {
      const [, kind, first = '', second = ''] = /^(\w+) (\w+) (.+)$/.exec(line) ?? [];
      const freezer = kind === 'cgroup' ? cgroups.freezerAt(dirname(second)) : undefined;
      if (freezer !== undefined) cgroupTarget(freezer)?.thaw();
      if (kind === 'process') processTarget(Number(first), second).thaw();
    }
    fs.rmSync(record, { force: true });
  }
}
