// Splits a Dockerfile into stages, and finds those that its target needs.

import type { Dockerfile } from '../../src/model/services/dockerfile-schema.ts';
import { type Instruction, invalid } from '../../src/platform/engine/dockerfile.ts';
import { declare, expand, type Variables } from './variables.ts';

export interface Stage {
  readonly from: Instruction;
  /** The image or stage that it builds on, as written. */
  readonly base: string;
  /** In lower case. */
  readonly name: string | undefined;
  readonly steps: Instruction[];
}

const arch = process.arch === 'x64' ? 'amd64' : process.arch;

export const nativePlatform = `linux/${arch}`;

export const platformArgs = ['BUILD', 'TARGET'].flatMap((side): [string, string][] => [
  [`${side}PLATFORM`, nativePlatform],
  [`${side}OS`, 'linux'],
  [`${side}ARCH`, arch],
]);

export class Stages {
  /** The ARG instructions before the first stage. */
  readonly preamble: Instruction[] = [];
  /** The values that those declare. */
  readonly globals = new Map(platformArgs);
  /** The values of `dockerfile.args`. */
  readonly given: Variables;
  /** In the order of the file, so the last one is the target. */
  readonly needed: readonly Stage[];
  readonly #all: Stage[] = [];

  /** Throws INVALID. */
  constructor(instructions: readonly Instruction[], { file, target, args = {} }: Dockerfile) {
    this.given = new Map(Object.entries(args));
    const isAtTarget = (): boolean => target !== undefined && this.#all.at(-1)?.name === target.toLowerCase();
    for (const instruction of instructions) {
      if (instruction.keyword !== 'FROM') (this.#all.at(-1)?.steps ?? this.preamble).push(instruction);
      else if (isAtTarget()) break;
      else this.#all.push(stageOf(instruction));
    }
    if (this.#all.length === 0) throw invalid(file, 'it has no FROM instruction');
    const last = target === undefined || isAtTarget() ? this.#all.at(-1) : this.#all[Number(target)];
    if (last === undefined) throw invalid(file, `it has no stage ${target}: check dockerfile.target`);
    for (const { place, keyword, flags, text } of this.preamble) {
      if (keyword !== 'ARG' || flags.length > 0) throw invalid(place, 'only ARG may precede the first FROM');
      declare(this.globals, text, this.given);
    }
    const needed = new Set([last]);
    for (const stage of needed)
      for (const other of sourcesOf(stage).flatMap((source) => this.find(source, stage) ?? []))
        needed.add(other);
    this.needed = this.#all.filter((stage) => needed.has(stage));
  }

  /** The stage before `user` whose name or index is `written`. */
  find(written: string, user: Stage): Stage | undefined {
    const name = expand(written, this.globals).toLowerCase();
    const earlier = this.#all.slice(0, this.#all.indexOf(user));
    return /^\d+$/.test(name) ? earlier[Number(name)] : earlier.findLast((stage) => stage.name === name);
  }

  /** The platform that the FROM of `stage` names, unless it is that of this node. Throws INVALID. */
  foreignPlatformOf({ from }: Stage): string | undefined {
    const [flag = 'platform', written = ''] = from.flags[0] ?? [];
    const platform = (expand(written, this.globals).toLowerCase() || nativePlatform)
      .replace(/^(linux\/)?/, 'linux/')
      .replace('x86_64', 'amd64')
      .replace('aarch64', 'arm64');
    if (flag !== 'platform' || from.flags.length > 1 || !/^linux(\/\w+){1,2}$/.test(platform))
      throw invalid(from.place, 'the only flag of FROM is --platform=linux/ARCHITECTURE');
    return platform.split('/')[1] === arch ? undefined : platform;
  }
}

function stageOf(from: Instruction): Stage {
  const [, base, name] = /^(\S+)(?:\s+AS\s+([a-z][\w.-]*))?$/i.exec(from.text) ?? [];
  if (base === undefined) throw invalid(from.place, 'write FROM IMAGE, or FROM IMAGE AS NAME');
  return { from, base, name: name?.toLowerCase(), steps: [] };
}

/** The images and stages that it builds on, copies from or mounts. */
const sourcesOf = ({ base, steps }: Stage): readonly string[] => [
  base,
  ...steps
    .flatMap(({ flags }) => flags)
    .flatMap(([name, value = '']) => (name === 'mount' ? value.split(',') : `${name}=${value}`))
    .filter((option) => option.startsWith('from='))
    .map((option) => option.slice('from='.length)),
];
