// The clocks by which a node dates its data. Its own date may be wrong by years, such as after a boot without
// a battery.
//
// K1. Durations are measured by the uptime, which all processes of a machine share, and which no change of
//     the date affects.
// K2. Times that others read, such as those of backups and kept data, are by the leader's clock.

import { uptime } from 'node:os';
import type { VolumeState } from '../../src/protocol/agent/volume-orders.ts';

/** The clock for durations (K1). It includes the time in suspension. */
export const uptimeMs = (): number => Math.round(uptime() * 1_000);

/** For a report that is sent now. */
export const clockReading = (): NonNullable<VolumeState['clock']> => ({
  wallMs: Date.now(),
  uptimeMs: uptimeMs(),
});

/**
 * The uptime at `wallMs`, a moment since the reading `began`. If the date was set meanwhile, it is that of
 * the reading.
 */
export function uptimeWithin(began: ReturnType<typeof clockReading>, wallMs: number): number {
  const stepMs = Date.now() - began.wallMs - (uptimeMs() - began.uptimeMs);
  return began.uptimeMs + (Math.abs(stepMs) < 1_000 ? wallMs - began.wallMs : 0);
}

/** Two clocks agree if they differ by less. */
const agreeMs = 10 * 60_000;
/** A smaller difference may be the delay of a message. */
const noiseMs = 5_000;

/** Estimates the leader's wall clock (K2). Until a leader has sent its time, it is this node's clock. */
export class LeaderClock {
  /** The leader's wall clock minus this node's uptime. */
  #baseMs: number | undefined;

  onLeaderTime(wallMs: number | undefined): void {
    this.#baseMs = wallMs === undefined ? undefined : wallMs - uptimeMs();
  }

  nowMs(): number {
    return Date.now() - this.#aheadMs();
  }

  /** Whether this node and the leader agree on the time. If not, either may be wrong, so nothing expires. */
  isAgreed(): boolean {
    return Math.abs(this.#aheadMs()) < agreeMs;
  }

  /** Converts a recent time of this node's clock to the leader's. */
  translate(time: string): string {
    return new Date(Date.parse(time) - this.#aheadMs()).toISOString();
  }

  atUptime(momentMs: number): string {
    return new Date(this.nowMs() - (uptimeMs() - momentMs)).toISOString();
  }

  #aheadMs(): number {
    const aheadMs = this.#baseMs === undefined ? 0 : Date.now() - uptimeMs() - this.#baseMs;
    return Math.abs(aheadMs) < noiseMs ? 0 : aheadMs;
  }
}
