// Translates the times in the reports of agents into the leader's clock, so that no decision subtracts the
// clocks of two machines. states.ts passes each report to `onReport`, and stores what `translated` returns.
// Owns: how far each node's clock is off, and the time of each copy on the leader's monotonic clock.
//
// T1. A holder measures the age of its copy by its uptime, which no change of a date affects. Any leader can
//     use that, also after the owner has died.
// T2. A holder that has restarted has lost its measurement. What this leader knows of the same generation
//     still holds.
// T3. A copy that is reported without its age just after a transfer has only the date of its owner, whose clock
//     this leader measures.
// T4. Otherwise only the recorded date is left, and the copy counts as old as the most pessimistic clock
//     says. If that is still in the future, its age is unknown.
// T5. Agents date kept data by the leader's clock, but a former copy keeps its date. That is moved if a clock
//     is off by days.
// T6. A measurement is late by the delays of its messages, and would claim writes that the copy lacks. So a
//     date just before it is kept.

import type { Clock } from '../../../lib/clock.ts';
import { compareGenerations } from '../../../model/volumes/generations.ts';
import type { Generation } from '../../../model/volumes/status-schema.ts';
import type { VolumeState } from '../../../protocol/agent/volume-orders.ts';

/** A smaller difference between two clocks may be the delay of a message. */
const noiseMs = 5_000;
/** A larger change of the leader's wall clock against its monotonic one is a step. */
const stepMs = 1_000;
const dayMs = 86_400_000;

type Copy = VolumeState['copies'][number];

interface CopyTime {
  /** As reported. */
  readonly generation: Generation;
  /** On the leader's monotonic clock. */
  readonly atMs: number;
  readonly basis: 'measured' | 'recorded' | 'unknown';
}

export class ReportTimes {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  /** By node: its wall clock minus the leader's monotonic one. */
  readonly #bases = new Map<string, number>();
  /** By node: its last report, and by uid the times of its copies. */
  readonly #reports = new Map<string, { state: VolumeState; copyTimes: Map<string, CopyTime> }>();
  /** The leader's wall clock minus its monotonic one. */
  #baseMs: number;

  constructor(clock: Pick<Clock, 'monotonicMs' | 'wallMs'>) {
    this.#clock = clock;
    this.#baseMs = clock.wallMs() - clock.monotonicMs();
  }

  /** How far the node's wall clock is ahead of the leader's. Undefined until it has sent its time. */
  aheadMs(node: string): number | undefined {
    const baseMs = this.#bases.get(node);
    return baseMs === undefined ? undefined : baseMs + this.#clock.monotonicMs() - this.#clock.wallMs();
  }

  /** In the node's last report. */
  uptimeMs(node: string): number | undefined {
    return this.#reports.get(node)?.state.clock?.uptimeMs;
  }

  /** Whether the recorded date of the copy is in the future by every clock (T4). */
  isAgeUnknown(node: string, uid: string): boolean {
    return this.#reports.get(node)?.copyTimes.get(uid)?.basis === 'unknown';
  }

  onNodeTime(node: string, wallMs: number): void {
    this.#bases.set(node, wallMs - this.#clock.monotonicMs());
  }

  /** Whether the leader's wall clock was set since the last call. All reports must then be translated again. */
  takeStep(): boolean {
    const baseMs = this.#clock.wallMs() - this.#clock.monotonicMs();
    if (Math.abs(baseMs - this.#baseMs) < stepMs) return false;
    this.#baseMs = baseMs;
    for (const { copyTimes } of this.#reports.values())
      for (const [uid, { basis }] of copyTimes) if (basis !== 'measured') copyTimes.delete(uid);
    return true;
  }

  /** `isFirst`: of its session. */
  onReport(node: string, state: VolumeState, isFirst: boolean): void {
    if (state.clock !== undefined) this.onNodeTime(node, state.clock.wallMs);
    const nowMs = this.#clock.monotonicMs();
    const earlier = this.#reports.get(node)?.copyTimes;
    const copyTimes = new Map<string, CopyTime>();
    const measured = ({ uid, generation, uptimeMs }: Copy): CopyTime | undefined => {
      if (uptimeMs !== undefined && state.clock !== undefined)
        return { generation, atMs: nowMs - (state.clock.uptimeMs - uptimeMs), basis: 'measured' }; // T1
      const known = earlier?.get(uid);
      const isSame = known !== undefined && compareGenerations(known.generation, generation) === 0;
      if (isSame && known.generation.time === generation.time) return known;
      if (isFirst) return isSame && known.basis === 'measured' ? { ...known, generation } : undefined; // T2
      const aheadMs = this.#ownerAheadMs(uid, generation);
      const atMs = Date.parse(generation.time) - (aheadMs ?? 0) - this.#baseMs;
      // The owner's clock may have been set since it stamped the copy.
      return aheadMs === undefined || atMs > nowMs + noiseMs
        ? undefined
        : { generation, atMs: Math.min(atMs, nowMs), basis: 'measured' }; // T3
    };
    for (const copy of state.copies) {
      const copyTime = measured(copy);
      if (copyTime !== undefined) copyTimes.set(copy.uid, copyTime);
    }
    this.#reports.set(node, { state, copyTimes });
  }

  /** The last report of `node`, in the leader's clock. */
  translated(node: string): VolumeState | undefined {
    const report = this.#reports.get(node);
    if (report === undefined) return undefined;
    const { clock: _clock, ...state } = report.state;
    const copies = state.copies.map(({ uptimeMs: _uptimeMs, ...copy }) => {
      const copyTime = report.copyTimes.get(copy.uid) ?? this.#recorded(node, copy);
      report.copyTimes.set(copy.uid, copyTime);
      return { ...copy, generation: { ...copy.generation, time: this.#timeOfCopy(copy, copyTime) } };
    });
    const aheadMs = this.#clearlyAheadMs(node) ?? 0;
    const directories = state.directories.map((one) =>
      one.pause === undefined || aheadMs === 0
        ? one
        : { ...one, pause: { ...one.pause, time: timeOf(Date.parse(one.pause.time) - aheadMs) } },
    );
    const kept = state.kept.map((one) => ({ ...one, time: this.#timeOfKept(node, one) }));
    return { ...state, copies, directories, kept };
  }

  forget(node: string): void {
    this.#bases.delete(node);
    this.#reports.delete(node);
  }

  reset(): void {
    this.#bases.clear();
    this.#reports.clear();
  }

  /** Keeps the copy's own date if that is just before the measured time (T6). */
  #timeOfCopy({ generation: { time } }: Copy, copyTime: CopyTime): string {
    const lateMs = copyTime.atMs + this.#baseMs - Date.parse(time);
    return lateMs >= 0 && lateMs < noiseMs ? time : timeOf(copyTime.atMs + this.#baseMs);
  }

  /** Dates a copy that nothing has measured by the most pessimistic clock (T4). */
  #recorded(holder: string, { uid, generation }: Copy): CopyTime {
    const nowMs = this.#clock.monotonicMs();
    const aheadMs = Math.max(0, this.#clearlyAheadMs(holder) ?? 0, this.#ownerAheadMs(uid, generation) ?? 0);
    const atMs = Date.parse(generation.time) - aheadMs - this.#baseMs;
    return {
      generation,
      atMs: Math.min(atMs, nowMs),
      basis: atMs > nowMs + noiseMs ? 'unknown' : 'recorded',
    };
  }

  /** Moves the date of kept data if a clock is off by days (T5). */
  #timeOfKept(node: string, { uid, time, cause }: VolumeState['kept'][number]): string {
    const latestMs = this.#clock.wallMs() + noiseMs;
    const timeMs = Date.parse(time);
    if (timeMs <= latestMs && cause === undefined) return time;
    const aheadMs = [this.aheadMs(node) ?? 0, this.#ownerAheadMs(uid) ?? 0].find(
      (one) => (timeMs > latestMs || one < -dayMs) && timeMs - one <= latestMs,
    );
    return aheadMs === undefined ? time : timeOf(timeMs - aheadMs);
  }

  #ownerAheadMs(uid: string, generation?: Generation): number | undefined {
    for (const [node, { state }] of this.#reports)
      if (state.directories.some((one) => one.uid === uid && one.epoch === (generation?.epoch ?? one.epoch)))
        return this.#clearlyAheadMs(node);
    return undefined;
  }

  #clearlyAheadMs(node: string): number | undefined {
    const aheadMs = this.aheadMs(node);
    return aheadMs !== undefined && Math.abs(aheadMs) < noiseMs ? 0 : aheadMs;
  }
}

/** The last moment of the year 9999. The schemas allow no later one. */
const timeMsMax = 253_402_300_799_999;

const timeOf = (wallMs: number): string =>
  new Date(Math.min(Math.max(Math.round(wallMs), 0), timeMsMax)).toISOString();
