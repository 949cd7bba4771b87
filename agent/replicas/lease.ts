// The node's lease: the time during which the cluster does not replace its replicas. Services with `onIsolation: stop` run only within it.
//
// I1. The leader marks a node down `nodeDownMs` after its last message. The agent counts from when it sent the last acknowledged
//     message, so its count never starts later than the leader's.
// I2. When the lease expires, the agent stops the replicas (lease-stages.ts). A guard (lease-guard.ts) kills what remains, even if no
//     agent is running. Both happen within `nodeDownMs`, or within the replica's `leaseSeconds`.
// I3. Time is measured since boot, which includes time spent suspended.
// I4. A renewal that cannot be written for the guard does not count.
// I5. The lease of a replica that has left the node's set is not renewed: its successor waits only for the rest of it.

import * as fs from 'node:fs';
import { tmpdir, uptime } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { replaceFile } from '../../src/platform/fs/durable-file.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { GuardTarget } from '../runtimes/runtime.ts';
import type { AgentTiming } from '../timing.ts';
import { LeaseGuard } from './lease-guard.ts';
import { type LeaseStage, leaseStageOf, stageDelayMs } from './lease-stages.ts';

/** Seconds since boot. */
export const bootSeconds = (): number => uptime();

/** In memory if possible, because the lease is written at every heartbeat. */
const sharedDirectory = fs.existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

export class Lease {
  /** Contains the time at which the guard kills replicas with the short lease, in hundredths of a second since boot. */
  readonly file: string;
  readonly guard: LeaseGuard;
  readonly #timing: AgentTiming['lease'];
  readonly #log: Log;
  /** By assignment: the last renewal of a replica that has left the set (I5). */
  readonly #lastRenewals = new Map<string, number>();
  #acknowledgedSeconds: number;
  #hasRenewed = false;
  #isPublished = false;
  #hasFailed = false;

  constructor(agentId: string, timing: AgentTiming['lease'], log: Log, directory = sharedDirectory) {
    this.#timing = timing;
    this.#log = log;
    this.file = join(directory, `orion-lease-${agentId}`);
    this.guard = new LeaseGuard(this.file, log);
    this.#acknowledgedSeconds = this.#readPublished();
  }

  /** Whether the short lease has expired. */
  get isOver(): boolean {
    return msSince(this.#acknowledgedSeconds) >= this.#timing.overMs;
  }

  /** Whether this agent, and not just an earlier one, has a leader. */
  get isInContact(): boolean {
    return this.#hasRenewed && !this.isOver;
  }

  /** False from the boot of the machine until its first contact with a leader. */
  get wasGranted(): boolean {
    return msSince(this.#acknowledgedSeconds) < Infinity;
  }

  stageOf(assigned: Assigned): LeaseStage {
    if (assigned.onIsolation !== 'stop') return 'valid';
    const renewedSeconds = this.#lastRenewals.get(assigned.assignmentId) ?? this.#acknowledgedSeconds;
    return leaseStageOf(assigned, msSince(renewedSeconds), this.#timing);
  }

  /** The leader has acknowledged the message sent at `sentSeconds`. */
  renew(sentSeconds: number): void {
    this.#hasRenewed = true;
    if (!this.isOver && sentSeconds <= this.#acknowledgedSeconds) return;
    this.#acknowledgedSeconds = sentSeconds;
    if (this.#isPublished) this.publish();
  }

  /** I5. If it has left the set under an earlier agent, its last renewal is unknown, and its lease counts as ended. */
  stopRenewing(assigned: Assigned, { isInherited }: { readonly isInherited: boolean }): void {
    if (this.#lastRenewals.has(assigned.assignmentId)) return;
    this.#lastRenewals.set(assigned.assignmentId, isInherited ? -Infinity : this.#acknowledgedSeconds);
    this.enforce(assigned);
  }

  /** Undoes `stopRenewing`, once the replica is in the set again, or is gone. */
  resumeRenewing(assigned: Assigned): void {
    if (this.#lastRenewals.delete(assigned.assignmentId)) this.enforce(assigned);
  }

  /** Has the guard kill `target` at the end of the replica's lease, if it has one. Call it again after that lease has changed. */
  enforce(
    assigned: Assigned,
    target: GuardTarget | undefined = this.guard.targetOf(assigned.assignmentId),
  ): void {
    const { assignmentId, onIsolation } = assigned;
    if (onIsolation !== 'stop' || target === undefined) return this.guard.release(assignmentId);
    this.publish();
    const lastSeconds = this.#lastRenewals.get(assignmentId);
    this.guard.watch(assignmentId, {
      target,
      delay: Math.round(stageDelayMs(assigned, 'ended') / 10),
      killTime: lastSeconds === undefined ? undefined : this.#killTimeOf(lastSeconds),
    });
  }

  /** Like {@link publish}, unless that was called before. */
  keepPublished(): void {
    if (!this.#isPublished) this.publish();
  }

  /** Writes the file for the guard, now and at every renewal. */
  publish(): void {
    this.#isPublished = true;
    try {
      replaceFile(this.file, `${this.#killTimeOf(this.#acknowledgedSeconds)}\n`);
      this.#hasFailed = false;
    } catch (error) {
      this.#acknowledgedSeconds = this.#readPublished(); // I4
      if (!this.#hasFailed) {
        const message =
          'services with onIsolation: stop cannot run: cannot write the lease file; free some space';
        this.#log({ file: this.file, error: messageOf(error) }, message);
      }
      this.#hasFailed = true;
    }
  }

  /** 0 stands for no lease. */
  #killTimeOf(renewedSeconds: number): number {
    return Math.max(0, Math.round(renewedSeconds * 100 + this.#timing.killMs / 10));
  }

  #readPublished(): number {
    const killTime = Number.parseInt(readOr(this.file), 10) || -Infinity;
    return killTime / 100 - this.#timing.killMs / 1_000;
  }
}

/** A time in the future is from an earlier boot. The file rounds to hundredths of a second. */
function msSince(seconds: number): number {
  const ms = (bootSeconds() - seconds) * 1_000;
  return ms < -10 ? Infinity : Math.max(0, ms);
}
