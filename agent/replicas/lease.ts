// The node's lease: the time during which the cluster does not replace its replicas. Services with `onIsolation: stop` run only within it.
//
// I1. The leader marks a node down `nodeDownMs` after its last message. The agent counts from when it sent the last acknowledged
//     message, so its count never starts later than the leader's.
// I2. The lease expires after `leaseMs` (limits.ts), and the agent stops the replicas. After `leaseKillMs`, a guard (lease-guard.ts) kills
//     what remains, even if no agent is running.
// I3. Time is measured since boot, which includes time spent suspended.
// I4. A lease that cannot be written for the guards counts as expired.

import * as fs from 'node:fs';
import { tmpdir, uptime } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { replaceFile } from '../../src/platform/fs/durable-file.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import type { AgentTiming } from '../timing.ts';

/** Seconds since boot. */
export const bootSeconds = (): number => uptime();

/** In memory if possible, because the lease is written at every heartbeat. */
const sharedDirectory = fs.existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

export class Lease {
  /** Contains the time at which guards kill, in hundredths of a second since boot. */
  readonly file: string;
  readonly #timing: AgentTiming['lease'];
  #acknowledgedSeconds: number;
  readonly #log: Log;
  #isPublished = false;
  #hasFailed = false;

  constructor(agentId: string, timing: AgentTiming['lease'], log: Log, directory = sharedDirectory) {
    this.#timing = timing;
    this.#log = log;
    this.file = join(directory, `orion-lease-${agentId}`);
    this.#acknowledgedSeconds = readKillTime(this.file) - timing.killMs / 1_000;
  }

  get isOver(): boolean {
    const silentMs = (bootSeconds() - this.#acknowledgedSeconds) * 1_000;
    return !(silentMs >= 0 && silentMs < this.#timing.overMs);
  }

  /** The leader has acknowledged the message sent at `sentSeconds`. */
  renew(sentSeconds: number): void {
    if (!this.isOver && sentSeconds <= this.#acknowledgedSeconds) return;
    this.#acknowledgedSeconds = sentSeconds;
    if (this.#isPublished) this.publish();
  }

  /** Writes the file for guards, now and at every renewal. */
  publish(): void {
    this.#isPublished = true;
    const killTime = Math.round(this.#acknowledgedSeconds * 100 + this.#timing.killMs / 10);
    try {
      replaceFile(this.file, `${killTime}\n`);
      this.#hasFailed = false;
    } catch (error) {
      this.#acknowledgedSeconds = -this.#timing.killMs / 1_000; // I4
      if (!this.#hasFailed) {
        const message =
          'services with onIsolation: stop cannot run: cannot write the lease file; free some space';
        this.#log({ file: this.file, error: messageOf(error) }, message);
      }
      this.#hasFailed = true;
    }
  }
}

/** In seconds since boot; 0 if there is none. */
const readKillTime = (file: string): number => Number.parseInt(readOr(file), 10) / 100 || 0;
