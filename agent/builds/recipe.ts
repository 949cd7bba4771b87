// Turns a user's Dockerfile into the one that the engine gets. The engine is root, and a Dockerfile must not reach the node's files.
//
// R1. Every image is named with its registry and without variables, because Podman also reads images from paths (`FROM oci:/x`).
// R2. Podman before 5.4 may follow `..` and links in the sources of mounts (CVE-2024-1753, CVE-2024-9675). So a cache gets a plain
//     id, and a bind mount there is read-only, of the validated context (context.ts) or of the root of a stage.
// R3. ONBUILD triggers run unseen in a later stage, so they may not use mounts or other images.

import { hash128 } from '../../src/lib/hash.ts';
import type { Dockerfile } from '../../src/model/services/dockerfile-schema.ts';
import {
  type Instruction,
  invalid,
  parseDockerfile,
  wordsOf,
  writeDockerfile,
} from '../../src/platform/engine/dockerfile.ts';
import { type EngineKind, isPodmanBefore } from '../../src/platform/engine/engine.ts';
import { withRegistry } from '../../src/platform/engine/image-references.ts';

/** A base image in the engine. */
export interface Base {
  /** Podman gets this, so that a tag cannot move after its triggers were verified. */
  readonly id: string;
  /** Docker gets this, because BuildKit accepts no id. */
  readonly name: string;
}

export interface RecipeInput {
  readonly dockerfile: Dockerfile;
  /** Builds with the same one share their cache mounts. */
  readonly cacheScope: string;
  readonly sourceDigest: string;
  readonly engine: EngineKind;
  /** By the entries of `Recipe.bases`. */
  readonly obtained?: ReadonlyMap<string, Base>;
}

export interface Recipe {
  /** The Dockerfile, which ends with the target stage. */
  readonly text: string;
  readonly args: Readonly<Record<string, string>>;
  /** The images that it builds on or copies from, as it names them. */
  readonly bases: readonly string[];
  /** Docker's classic builder cannot build it. That one is preferred, because BuildKit ignores the CPU weight. */
  readonly needsBuildKit: boolean;
}

const arch = process.arch === 'x64' ? 'amd64' : process.arch;
const platformArgs = ['BUILD', 'TARGET'].flatMap((side): [string, string][] => [
  [`${side}PLATFORM`, `linux/${arch}`],
  [`${side}OS`, 'linux'],
  [`${side}ARCH`, arch],
]);

const mountOptions =
  /^(type|id|target|dst|destination|source|src|from|ro|readonly|rw|readwrite|required|sharing|mode|uid|gid|env|size)$/;

/** Whether an ONBUILD trigger uses neither mounts nor other images (R3). */
export const isSafeTrigger = (trigger: string): boolean =>
  /^(?!from|onbuild)[a-z]+ +(--(chown|chmod)=[\w:.-]+ +)*[!-,.-~][^\r\n]*$/i.test(trigger);

/**
 * R3, for the base images of Docker. It expands no variables in the names of flags, but removes quotes and escapes, so a name must be
 * plain and a value must end at the next space. Flags end at the first other word, and Docker refuses a trigger with a second instruction.
 */
export const isSafeDockerTrigger = (trigger: string): boolean =>
  /^(?!from|onbuild)[a-z]+[ \t]+(--(?!from|mount|network|security|device)[a-z-]+(=([!#-&(-[\]-~]|"[!#-&(-[\]-~]*")*)?[ \t]+)*[!-,.-[\]-~]/i.test(
    trigger,
  );

/** Throws INVALID, with the line. */
export function recipeOf(content: string, input: RecipeInput): Recipe {
  const { file, target, args, secrets } = input.dockerfile;
  const parsed = parseDockerfile(file, content);
  const rewriter = new Rewriter(input);
  const isAtTarget = (): boolean => target !== undefined && rewriter.stages.at(-1) === target.toLowerCase();
  const instructions: Instruction[] = [];
  for (const instruction of parsed.instructions) {
    if (instruction.keyword === 'FROM' && isAtTarget()) break;
    instructions.push(...rewriter.rewrite(instruction));
  }
  if (rewriter.stages.length === 0) throw invalid(file, 'it has no FROM instruction');
  if (target !== undefined && !isAtTarget())
    throw invalid(file, `it has no stage ${target}: check dockerfile.target`);
  if (secrets !== undefined && isPodmanBefore(input.engine, 4, 3))
    throw invalid(
      file,
      `Podman ${input.engine.podman} may copy secrets into the image: install 4.3 or later`,
    );
  const text = writeDockerfile({ ...parsed, instructions });
  return {
    text,
    args: { ...Object.fromEntries(platformArgs.filter(([name]) => text.includes(name))), ...args },
    bases: [...rewriter.bases],
    needsBuildKit: input.engine.podman === undefined && instructions.some(isModern),
  };
}

const isModern = ({ keyword, flags, heredocs }: Instruction): boolean =>
  heredocs.length > 0 ||
  (keyword !== 'HEALTHCHECK' && flags.some(([name]) => name !== 'from' && name !== 'chown'));

class Rewriter {
  /** Names of the stages so far; their index for those without one. */
  readonly stages: string[] = [];
  readonly bases = new Set<string>();
  readonly #input: RecipeInput;
  /** The arguments that are declared before the first stage. */
  readonly #globals = new Map(platformArgs);

  constructor(input: RecipeInput) {
    this.#input = input;
  }

  rewrite(instruction: Instruction): readonly Instruction[] {
    const { place, keyword, heredocs, text } = instruction;
    const { engine } = this.#input;
    if (heredocs.length > 0 && isPodmanBefore(engine, 5, 0))
      throw invalid(
        place,
        `Podman ${engine.podman} does not support heredocs: move the text to a file, or install Podman 5`,
      );
    if (keyword.startsWith('ONBUILD')) {
      const trigger = writeDockerfile({ escape: '\\', instructions: [instruction] }).slice(
        'ONBUILD '.length,
        -1,
      );
      if (!isSafeTrigger(trigger))
        throw invalid(place, 'ONBUILD cannot use mounts, heredocs or other images');
    }
    if (keyword === 'FROM') return [this.#stage(instruction)];
    if (keyword === 'ARG' && this.stages.length === 0) this.#declare(text);
    const flags = instruction.flags.flatMap(([name, value]): Instruction['flags'] => {
      if (name === 'from') return [[name, this.#image(place, value ?? '')]];
      if (name === 'mount') return [[name, this.#mount(place, value ?? '')]];
      if (name === 'link') return []; // It only tunes the cache, and older engines refuse it.
      if (keyword === 'RUN' && !/^network=(none|default)$/.test(`${name}=${value}`))
        throw invalid(place, `builds may not use RUN --${name}=${value}`);
      return [[name, value]];
    });
    const keys = this.#cacheKeys(flags).map((key) => ({
      place,
      keyword: 'ARG',
      flags: [],
      text: key,
      heredocs: [],
    }));
    return [...keys, { ...instruction, flags }];
  }

  /**
   * Arguments for the inputs of a step that the layer cache ignores: which secrets it gets, which differs between a preview and
   * production, and on older Podman the files that it mounts.
   */
  #cacheKeys(flags: Instruction['flags']): readonly string[] {
    const { engine, sourceDigest, dockerfile } = this.#input;
    const mounts = (type: string): boolean =>
      flags.some(([name, value]) => name === 'mount' && value?.startsWith(`type=${type}`));
    return [
      // The hash is in the name, because `args` could replace a value.
      ...(mounts('secret') ? [`ORION_SECRETS_${hash128(JSON.stringify(dockerfile.secrets ?? {}))}=1`] : []),
      ...(mounts('bind') && isPodmanBefore(engine, 5, 4) ? [`ORION_SOURCE=${sourceDigest}`] : []),
    ];
  }

  #declare(text: string): void {
    const given = new Map(Object.entries(this.#input.dockerfile.args ?? {}));
    for (const word of wordsOf(text)) {
      const [name = '', written] = word.split(/=(.*)/);
      const value = given.get(name) ?? (written && this.#expand(written));
      if (value !== undefined) this.#globals.set(name, value);
    }
  }

  #expand(word: string): string {
    const valueOf = (_: string, bare?: string, braced = '', operator?: string, other = ''): string => {
      const value = this.#globals.get(bare ?? braced) ?? '';
      if (operator === undefined) return value;
      return (operator === '-') === (value === '') ? this.#expand(other) : value;
    };
    const variable = /\$(\w+)|\$\{(\w+)(?::?([-+])((?:[^{}]|\{\w+\})*))?\}/g;
    return word.replaceAll(/["']/g, '').replaceAll(variable, valueOf).slice(0, 512);
  }

  #stage(instruction: Instruction): Instruction {
    const { place, flags, text } = instruction;
    const [, base, name] = /^(\S+)(?:\s+AS\s+([a-z][\w.-]*))?$/i.exec(text) ?? [];
    if (base === undefined || /^\d+$/.test(this.#expand(base)))
      throw invalid(place, 'write FROM IMAGE, or FROM IMAGE AS NAME');
    for (const [flag, value = ''] of flags) {
      if (flag !== 'platform' || !this.#expand(value).split('/').includes(arch))
        throw invalid(place, `this node builds for linux/${arch}: remove --${flag}, or set the placement`);
    }
    const image = this.#image(place, base);
    const stage = name?.toLowerCase();
    if (stage !== undefined && this.stages.includes(stage))
      throw invalid(place, `another stage is named ${stage}`);
    this.stages.push(stage ?? String(this.stages.length));
    return { ...instruction, flags: [], text: stage === undefined ? image : `${image} AS ${stage}` };
  }

  /** R1. Returns a stage, or the full name of an image. */
  #image(place: string, written: string): string {
    const name = this.#expand(written);
    const isIndex = /^\d+$/.test(name) && Number(name) < this.stages.length;
    if (name === 'scratch' || isIndex || this.stages.includes(name.toLowerCase())) return name.toLowerCase();
    const full = withRegistry(name);
    if (full === undefined)
      throw invalid(place, `"${name}" is neither an earlier stage nor the name of an image`);
    this.bases.add(name);
    const base = this.#input.obtained?.get(name);
    return (this.#input.engine.podman === undefined ? base?.name : base?.id) ?? full;
  }

  /** Rewrites a mount so that its source cannot lead out of the context or stage (R2). */
  #mount(place: string, written: string): string {
    const { engine, cacheScope } = this.#input;
    const options = new Map<string, string | undefined>([['type', 'bind']]);
    for (const [key = '', value] of written.split(',').map((option) => option.split('='))) {
      if (!mountOptions.test(key)) throw invalid(place, `builds may not use the mount option "${key}"`);
      if (value === undefined && !/^(ro|readonly|rw|readwrite|required)$/.test(key))
        throw invalid(place, `the mount option ${key} needs a value`);
      if (value?.split('/').includes('..')) throw invalid(place, 'write the mount without ..');
      options.set(key.replace('src', 'source').replace(/dst|destination/, 'target'), value);
    }
    const { type = '', from, source = '/', id, target } = Object.fromEntries(options);
    if (!/^(bind|cache|secret|tmpfs)$/.test(type))
      throw invalid(place, `mounts of type ${type} are not supported: use a secret or COPY`);
    if (from !== undefined) options.set('from', this.#image(place, from));
    if (type === 'cache') options.set('id', `orion-${hash128(`${cacheScope} ${id ?? target}`)}`);
    if (engine.podman !== undefined && [...options.values()].some((value) => value?.includes('$')))
      throw invalid(place, 'write the mount without variables');
    if (type !== 'secret' && isPodmanBefore(engine, 5, 4)) {
      const writes = type === 'bind' && /(^|,)(rw|readwrite|ro=|readonly=)/.test(written);
      const hasLinks =
        type === 'bind' ? from !== undefined && source !== '/' : from !== undefined || source !== '/';
      if (writes || hasLinks)
        throw invalid(
          place,
          `Podman ${engine.podman} cannot confine this mount: use COPY, or install Podman 5.4`,
        );
    }
    return [...options].map(([key, value]) => (value === undefined ? key : `${key}=${value}`)).join(',');
  }
}
