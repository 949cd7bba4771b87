// Formats the GPUs of a node and their load.

import type { Gpu, GpuUsage } from '../model/scheduling/machine-facts.ts';
import { formatBytes } from './text.ts';

/** `2 NVIDIA A100, AMD 0x744c`: equal ones are counted. */
export function gpuModels(gpus: readonly Gpu[] = []): string {
  const counts = new Map<string, number>();
  for (const { model } of gpus) counts.set(model, (counts.get(model) ?? 0) + 1);
  return [...counts].map(([model, count]) => (count === 1 ? model : `${count} ${model}`)).join(', ');
}

/** `12% 3Gi/40Gi 41°C`. Unknown values are omitted. */
function gpuLoad({ memory: total }: Gpu, { load, memory, celsius }: GpuUsage): string {
  const parts = [
    load === undefined ? '' : `${Math.round(load * 100)}%`,
    memory === undefined ? '' : `${formatBytes(memory)}${total === 0 ? '' : `/${formatBytes(total)}`}`,
    celsius === undefined ? '' : `${Math.round(celsius)}°C`,
  ];
  return parts.filter((part) => part !== '').join(' ');
}

/** The load of each GPU, in order. */
export const gpuLoads = (gpus: readonly Gpu[] = [], usage: readonly GpuUsage[] = []): string =>
  gpus
    .map((gpu) => gpuLoad(gpu, usage.find(({ id }) => id === gpu.id) ?? { id: gpu.id }))
    .filter((text) => text !== '')
    .join(', ');
