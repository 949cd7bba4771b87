// The statistics that an owner reports for one volume: its size, the bytes sent per day, and its last pause.

import type { VolumeEpoch } from '../../../src/model/services/volume-schema.ts';
import type { Pushed } from '../copier/sender.ts';
import type { CopierState } from './calls.ts';

const dayMs = 86_400_000;

export class CopyStats {
  #report: CopierState['directories'][number];
  /** The bytes sent and the time passed since the first copy, which sends everything. Both fade within about a day. */
  #traffic: { readonly bytes: number; readonly spanMs: number; readonly atMs: number } | undefined;

  constructor({ name, uid, epoch }: VolumeEpoch) {
    this.#report = { name, uid, epoch };
  }

  get report(): CopierState['directories'][number] {
    return this.#report;
  }

  /** `position`: of this volume in the push. */
  add({ time, method, pauseMs, sizeBytes, changedBytes }: Pushed, position: number, atMs: number): void {
    const last = this.#traffic;
    const weight = last === undefined ? 0 : Math.exp((last.atMs - atMs) / dayMs);
    const bytes = last === undefined ? 0 : last.bytes * weight + (changedBytes[position] ?? 0);
    const spanMs = last === undefined ? 0 : last.spanMs * weight + atMs - last.atMs;
    this.#traffic = { bytes, spanMs, atMs };
    this.#report = {
      ...this.#report,
      sizeBytes: sizeBytes[position] ?? 0,
      ...(spanMs > 0 && { bytesPerDay: Math.round((bytes / spanMs) * dayMs) }),
      ...(method !== 'unchanged' && { pause: { time, method, milliseconds: Math.round(pauseMs) } }),
    };
  }
}
