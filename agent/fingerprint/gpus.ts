// Detects the machine's GPUs and measures their load: NVIDIA's cards through nvidia-smi, others through /sys.
//
// G1. Order and ids are stable while the hardware is unchanged, because replicas are assigned GPUs by them.
// G2. If nvidia-smi fails once, its previous result is used.

import { findExecutable } from '../../src/platform/process/find-executable.ts';
import { quickTool, tryRun } from '../../src/platform/process/run.ts';
import { findJetson, jetsonId } from './jetson.ts';
import { type MeasuredGpu, numberOf, usageOf } from './measured-gpu.ts';
import { findRenderers } from './renderers.ts';

/** A sleeping driver takes seconds to wake up. */
const timeoutMs = 20_000;
const mebibyte = 2 ** 20;

const query = ['uuid', 'name', 'memory.total', 'utilization.gpu', 'memory.used', 'temperature.gpu'];

export class Gpus {
  readonly #root: string;
  #nvidia: readonly MeasuredGpu[] = [];
  #others: readonly MeasuredGpu[] = [];
  #look: Promise<void> | undefined;

  /** `root` is the directory that contains /sys. */
  constructor(root = '/') {
    this.#root = root;
  }

  get all(): readonly MeasuredGpu[] {
    return [...this.#nvidia, ...this.#others];
  }

  async look(): Promise<void> {
    this.#look ??= this.#scanAll().finally(() => (this.#look = undefined));
    return this.#look;
  }

  async #scanAll(): Promise<void> {
    const root = this.#root;
    const [cards, jetson, others] = await Promise.all([
      this.#queryDriver(),
      findJetson(root),
      findRenderers(root),
    ]);
    this.#nvidia = cards;
    this.#others = cards.length > 0 ? others : [...jetson, ...others];
  }

  async #queryDriver(): Promise<readonly MeasuredGpu[]> {
    if (findExecutable('nvidia-smi', process.env['PATH'] ?? '/usr/bin') === undefined) return []; // It saves a fork.
    const options = [`--query-gpu=${query.join(',')}`, '--format=csv,noheader,nounits'];
    const { stdout, error } = await tryRun(['nvidia-smi', ...options], { ...quickTool, timeoutMs });
    if (error === undefined) return stdout.split('\n').flatMap(parseGpu);
    return error.kind === 'missing' ? [] : this.#nvidia; // G2
  }
}

/** Parses a line such as `GPU-5f2…, NVIDIA A100, 40960, 12, 300, 41`. Unknown values are `[N/A]`. */
function parseGpu(line: string): readonly MeasuredGpu[] {
  const [id = '', model = '', ...stats] = line.split(', ').map((text) => text.trim());
  if (!id.startsWith('GPU-')) return [];
  const [total = 0, load, used, celsius] = stats.map(numberOf);
  const gpu = {
    id: id.slice(0, 128),
    vendor: 'nvidia' as const,
    model: model.slice(0, 128),
    memory: total * mebibyte,
  };
  return [{ gpu, usage: usageOf(id, { load, memory: used && used * mebibyte, celsius }) }];
}

export const isNvidia = (id: string): boolean => id.startsWith('GPU-') || id === jetsonId;

/** Variables that restrict a program to the GPUs `ids`, out of `all`. */
export function gpuVariables(
  ids: readonly string[],
  all: readonly MeasuredGpu[],
): Readonly<Record<string, string>> {
  const variables: Record<string, string> = { ORION_GPUS: ids.join(',') };
  const nvidia = ids.filter((id) => id.startsWith('GPU-'));
  if (nvidia.length > 0) {
    variables['CUDA_VISIBLE_DEVICES'] = nvidia.join(',');
    variables['NVIDIA_VISIBLE_DEVICES'] = nvidia.join(','); // For containers that it starts.
  }
  if (ids.includes(jetsonId)) variables['NVIDIA_VISIBLE_DEVICES'] = 'all';
  for (const [vendor, variable] of [
    ['amd', 'ROCR_VISIBLE_DEVICES'],
    ['intel', 'ZE_AFFINITY_MASK'],
  ] as const) {
    const numbers = all
      .filter(({ gpu }) => gpu.vendor === vendor)
      .flatMap(({ gpu }, at) => (ids.includes(gpu.id) ? [at] : []));
    if (numbers.length > 0) variables[variable] = numbers.join(',');
  }
  return variables;
}
