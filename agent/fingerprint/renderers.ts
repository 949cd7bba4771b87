// GPUs under /sys/class/drm. A display-only adapter, as in servers, has no render node and is ignored.

import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import type { Gpu } from '../../src/model/scheduling/machine-facts.ts';
import { type MeasuredGpu, numberOf, textOf, usageOf } from './measured-gpu.ts';

const vendors: Readonly<Record<string, Gpu['vendor']>> = { '0x1002': 'amd', '0x8086': 'intel' };
/** nvidia-smi reports more about these. */
const nvidia = '0x10de';
const modelLists = ['usr/share/misc/pci.ids', 'usr/share/hwdata/pci.ids'];

/** In bus order, as other programs number them. */
export async function findRenderers(root: string): Promise<readonly MeasuredGpu[]> {
  const directory = join(root, 'sys/class/drm');
  const names = (await namesIn(directory)).filter((name) => /^renderD\d+$/.test(name));
  const found = await Promise.all(
    names.slice(0, 64).map(async (name) => {
      const device = await fs.promises.realpath(join(directory, name, 'device')).catch(() => '');
      return { bus: basename(device), measured: await measuredOf(name, device, root) };
    }),
  );
  return found.toSorted((a, b) => (a.bus < b.bus ? -1 : 1)).flatMap(({ measured }) => measured ?? []);
}

async function measuredOf(name: string, device: string, root: string): Promise<MeasuredGpu | undefined> {
  const [vendor, total, load, used] = await Promise.all(
    ['vendor', 'mem_info_vram_total', 'gpu_busy_percent', 'mem_info_vram_used'].map((file) =>
      textOf(join(device, file)),
    ),
  );
  if (vendor === undefined || vendor === nvidia) return undefined;
  const id = `/dev/dri/${name}`;
  const memory = numberOf(total) ?? 0;
  const gpu = { id, vendor: vendors[vendor] ?? 'other', model: await modelOf(device, vendor, root), memory };
  const milliCelsius = await temperatureOf(device);
  const celsius = milliCelsius === undefined ? undefined : milliCelsius / 1_000;
  return { gpu, usage: usageOf(id, { load: numberOf(load), memory: numberOf(used), celsius }) };
}

async function temperatureOf(device: string): Promise<number | undefined> {
  const sensors = join(device, 'hwmon');
  const [first] = await namesIn(sensors);
  return first === undefined ? undefined : numberOf(await textOf(join(sensors, first, 'temp1_input')));
}

/** A cache, because the list is long. */
const models = new Map<string, string>();

async function modelOf(device: string, vendor: string, root: string): Promise<string> {
  const number = (await textOf(join(device, 'device'))) ?? '';
  const key = `${root} ${vendor} ${number}`;
  const known = models.get(key);
  if (known !== undefined) return known;
  const named = (await textOf(join(device, 'product_name'))) ?? '';
  const model = (named || (await listedModel(vendor, number, root)) || `${vendor}:${number}`).slice(0, 128);
  models.set(key, model);
  return model;
}

/** In a list of `VENDOR  NAME` with lines `\tDEVICE  NAME` below. */
async function listedModel(vendor: string, number: string, root: string): Promise<string | undefined> {
  for (const path of modelLists) {
    const list = `\n${(await textOf(join(root, path))) ?? ''}`;
    const start = list.indexOf(`\n${vendor.slice(2)}  `);
    if (start < 0) continue;
    const own = list.slice(start + 1).split(/\n(?=[0-9a-f])/, 1)[0] ?? '';
    const line = own.split('\n').find((one) => one.startsWith(`\t${number.slice(2)}  `));
    if (line !== undefined) return line.slice(7);
  }
  return undefined;
}

const namesIn = async (directory: string): Promise<readonly string[]> =>
  fs.promises.readdir(directory).then(
    (names) => names.sort(),
    () => [],
  );
