// A GPU and its load, from any source.

import { readFile } from 'node:fs/promises';
import type { Gpu, GpuUsage } from '../../src/model/scheduling/machine-facts.ts';

export interface MeasuredGpu {
  readonly gpu: Gpu;
  readonly usage: GpuUsage;
}

/** `load` in hundredths. */
export const usageOf = (
  id: string,
  { load, memory, celsius }: Readonly<Record<'load' | 'memory' | 'celsius', number | undefined>>,
): GpuUsage => ({
  id,
  ...(load !== undefined && { load: Math.min(1, load / 100) }),
  ...(memory !== undefined && { memory }),
  ...(celsius !== undefined && { celsius }),
});

export const numberOf = (text: string | undefined): number | undefined =>
  text !== undefined && /^\d+$/.test(text) ? Number(text) : undefined;

/** Undefined if the file cannot be read. */
export const textOf = async (path: string): Promise<string | undefined> =>
  readFile(path, 'utf8').then(
    (text) => text.trim(),
    () => undefined,
  );
