// Follows an engine's response to a pull.

import type { Readable } from 'node:stream';
import { mebibytes } from '../../../src/model/quantity.ts';
import { agentLimits } from '../../limits.ts';

/** One line of the engine's response. */
interface Progress {
  readonly id?: string;
  readonly status?: string;
  /** Deprecated, but the only one in some responses of Podman. */
  readonly error?: string;
  readonly errorDetail?: { readonly message?: string };
  readonly progressDetail?: { readonly current?: number; readonly total?: number };
}

/** Reads the engine's response to its end. Resolves with the error in it, if any. */
export async function followPull(
  response: Readable,
  onProgress: () => void,
  note?: (text: string) => void,
): Promise<string | undefined> {
  const layers = new Map<string, { readonly current: number; readonly total: number }>();
  let reportedMs = performance.now();
  let rest = '';
  let failure: string | undefined;
  const take = (line: string): void => {
    if (line.trim() === '') return;
    const { id = '', status, error, errorDetail, progressDetail } = JSON.parse(line) as Progress;
    failure ??= errorDetail?.message || error;
    const { current = 0, total = 0 } = progressDetail ?? {};
    // Docker counts the bytes of a layer again while it extracts them.
    if (total > 0) layers.set(id, { current: status === 'Extracting' ? total : current, total });
    if (layers.size === 0 || performance.now() - reportedMs < agentLimits.imageNoteMs) return;
    reportedMs = performance.now();
    const sum = (of: 'current' | 'total'): number =>
      [...layers.values()].reduce((bytes, layer) => bytes + layer[of], 0);
    note?.(`${mebibytes(sum('current'))} of ${mebibytes(sum('total'))}`);
  };
  for await (const piece of response) {
    onProgress();
    const lines = (rest + String(piece)).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) take(line);
  }
  take(rest);
  return failure;
}
