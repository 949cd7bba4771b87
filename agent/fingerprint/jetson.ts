// The GPU of an NVIDIA Jetson. It is part of the processor: nvidia-smi gives it no id, and it is not on a PCI bus.

import { join } from 'node:path';
import { type MeasuredGpu, numberOf, textOf, usageOf } from './measured-gpu.ts';

export const jetsonId = 'jetson';

/** The files with its load in thousandths, in JetPack 6 and before. They exist only with NVIDIA's driver. */
const loadFiles = ['sys/devices/platform/gpu.0/load', 'sys/devices/gpu.0/load'];

export async function findJetson(root: string): Promise<readonly MeasuredGpu[]> {
  const tree = join(root, 'proc/device-tree');
  if ((await textOf(join(tree, 'compatible')))?.includes('nvidia,tegra') !== true) return [];
  const loads = await Promise.all(loadFiles.map(async (file) => numberOf(await textOf(join(root, file)))));
  const load = loads.find((one) => one !== undefined);
  if (load === undefined && (await textOf(join(root, 'etc/nv_tegra_release'))) === undefined) return [];
  const model = ((await textOf(join(tree, 'model'))) ?? 'Jetson').replaceAll('\0', '').slice(0, 128);
  // It uses the memory of the machine.
  const usage = usageOf(jetsonId, { load: load && load / 10, memory: undefined, celsius: undefined });
  return [{ gpu: { id: jetsonId, vendor: 'nvidia', model, memory: 0 }, usage }];
}
