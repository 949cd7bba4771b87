// Turns a user's Dockerfile into the one that the engine gets. The engine is root, and a Dockerfile must not reach the node's files.
//
// R1. Every image is named with its registry and without variables, because Podman also reads images from paths (`FROM oci:/x`).
// R2. Podman before 5.4 may follow `..` and links in the sources of mounts (CVE-2024-1753, CVE-2024-9675). So a cache gets a plain
//     id, and a bind mount there is read-only, of the validated context (context.ts) or of the root of a stage.
// R3. ONBUILD triggers run unseen in a later stage, so they may not use mounts or other images.
// R4. The engine gets only the stages that the target needs, because the others are not checked.
//
// Secret, cache and tmpfs mounts need Podman 4.3 or Docker 20.10, and heredocs Podman 5.0 or Docker 23. On Podman, `--mount`
// may have variables only in `from` and in the `id` of a cache. A stage with another `--platform` can provide files, but
// cannot have RUN or be the target. The argument BUILDKIT_SYNTAX is ignored.

import { posix } from 'node:path';
import { hash128 } from '../../src/lib/hash.ts';
import type { Dockerfile } from '../../src/model/services/dockerfile-schema.ts';
import {
  type Instruction,
  invalid,
  parseDockerfile,
  writeDockerfile,
} from '../../src/platform/engine/dockerfile.ts';
import { type EngineKind, hasCurrentBuildKit, isPodmanBefore } from '../../src/platform/engine/engine.ts';
import { withRegistry } from '../../src/platform/engine/image-references.ts';
import type { ImageFacts } from '../runtimes/containers/image-defaults.ts';
import { nativePlatform, platformArgs, type Stage, Stages } from './stages.ts';
import { declare, expand } from './variables.ts';

/** An image that a Dockerfile builds on or copies from. */
export interface WantedBase {
  /** As the Dockerfile names it. */
  readonly image: string;
  /** Undefined for that of the node. */
  readonly platform: string | undefined;
}

/** An image for another platform, which BuildKit fetches into its own cache. */
export interface ForeignImage {
  readonly reference: string;
  readonly platform: string;
  readonly pullsAlways: boolean;
}

export interface Base {
  /** Docker gets this, because BuildKit accepts no id. */
  readonly name: string;
  /** If the engine has it. Podman gets its id, so that a tag cannot move after its triggers were verified. */
  readonly facts?: ImageFacts;
  /** What `name` stands for, if it is only a placeholder. */
  readonly foreign?: ForeignImage;
}

export interface RecipeInput {
  readonly dockerfile: Dockerfile;
  /** Builds with the same one share their cache mounts. */
  readonly cacheScope: string;
  readonly sourceDigest: string;
  readonly engine: EngineKind;
  /** By the keys of `Recipe.bases`. */
  readonly obtained?: ReadonlyMap<string, Base>;
}

export interface Recipe {
  /** The Dockerfile, which ends with the target stage. */
  readonly text: string;
  readonly args: Readonly<Record<string, string>>;
  readonly bases: ReadonlyMap<string, WantedBase>;
  /** Before Docker 23, only if the classic builder cannot build it: the steps of that BuildKit cannot be marked, and so not limited. */
  readonly needsBuildKit: boolean;
}

/** The state of a stage at one instruction. A stage that builds on it starts with a copy. */
interface Scope {
  readonly stage: Stage;
  /** Undefined for that of the node. */
  readonly platform: string | undefined;
  readonly variables: Map<string, string>;
  workdir: string;
}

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
  const { file, secrets } = input.dockerfile;
  // Like `# syntax`, this argument would hand the build to a program of the user's choice.
  const { BUILDKIT_SYNTAX: _syntax, ...args } = input.dockerfile.args ?? {};
  const parsed = parseDockerfile(file, content);
  const stages = new Stages(parsed.instructions, input.dockerfile);
  const rewriter = new Rewriter(input, stages);
  const instructions = [...stages.preamble, ...stages.needed.flatMap((stage) => rewriter.rewrite(stage))]; // R4
  // Without a step, Podman's result is the base image itself, which it cannot export if that has zstd layers.
  if (input.engine.podman !== undefined && instructions.at(-1)?.keyword === 'FROM')
    instructions.push({ place: file, keyword: 'LABEL', flags: [], text: 'built-by=orion', heredocs: [] });
  if (secrets !== undefined && isPodmanBefore(input.engine, 4, 3))
    throw invalid(
      file,
      `Podman ${input.engine.podman} may copy secrets into the image: install 4.3 or later`,
    );
  const text = writeDockerfile({ ...parsed, instructions });
  return {
    text,
    args: { ...Object.fromEntries(platformArgs.filter(([name]) => text.includes(name))), ...args },
    bases: rewriter.bases,
    needsBuildKit:
      hasCurrentBuildKit(input.engine) || (input.engine.podman === undefined && instructions.some(isModern)),
  };
}

const isModern = ({ keyword, flags, heredocs }: Instruction): boolean =>
  heredocs.length > 0 ||
  (keyword !== 'HEALTHCHECK' && flags.some(([name]) => name !== 'from' && name !== 'chown'));

const repositoryPattern = /^\W*https?:\/\/\S+\.git["#\s]/;

/** Other engines would download the web page of the repository. Docker 25 has the API 1.44. */
const canAddRepositories = (engine: EngineKind): boolean =>
  engine.podman === undefined ? (engine.apiMinor ?? 0) >= 44 : !isPodmanBefore(engine, 5, 3);

const keyOf = ({ image, platform }: WantedBase): string =>
  platform === undefined ? image : `${image} ${platform}`;

class Rewriter {
  readonly bases = new Map<string, WantedBase>();
  readonly #input: RecipeInput;
  readonly #stages: Stages;
  /** Of the stages so far. */
  readonly #scopes = new Map<Stage, Scope>();

  constructor(input: RecipeInput, stages: Stages) {
    this.#input = input;
    this.#stages = stages;
  }

  rewrite(stage: Stage): readonly Instruction[] {
    const { from, base, name, steps } = stage;
    const { needed, globals } = this.#stages;
    if (/^\d+$/.test(expand(base, globals)))
      throw invalid(from.place, 'write FROM IMAGE, or FROM IMAGE AS NAME');
    if (name !== undefined && needed.find((one) => one.name === name) !== stage)
      throw invalid(from.place, `another stage is named ${name}`);
    const scope = this.#scopeOf(stage);
    this.#scopes.set(stage, scope);
    if (
      scope.platform !== undefined &&
      (stage === needed.at(-1) || steps.some(({ keyword }) => keyword === 'RUN'))
    )
      throw invalid(
        from.place,
        `this node builds for ${nativePlatform}, and can only copy files from a stage for ${scope.platform}: remove --platform, or set the placement`,
      );
    const image = this.#image(from.place, base, stage, scope.platform);
    return [
      { ...from, flags: [], text: name === undefined ? image : `${image} AS ${name}` },
      ...steps.flatMap((step) => this.#step(step, scope)),
    ];
  }

  #scopeOf(stage: Stage): Scope {
    const parent = this.#stages.find(stage.base, stage);
    const inherited = parent && this.#scopes.get(parent);
    if (inherited !== undefined) return { ...inherited, stage, variables: new Map(inherited.variables) };
    const platform = this.#stages.foreignPlatformOf(stage);
    const image = expand(stage.base, this.#stages.globals);
    const { Env, WorkingDir } = this.#input.obtained?.get(keyOf({ image, platform }))?.facts?.Config ?? {};
    const variables = new Map(Env?.map((pair) => pair.split(/=(.*)/s, 2) as [string, string]));
    return { stage, platform, variables, workdir: posix.resolve('/', WorkingDir ?? '') };
  }

  #step(instruction: Instruction, scope: Scope): readonly Instruction[] {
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
    if (keyword === 'ADD' && repositoryPattern.test(text) && !canAddRepositories(engine))
      throw invalid(place, 'ADD of a git repository needs Docker 25 or Podman 5.3: use RUN git clone');
    if (keyword === 'ARG') declare(scope.variables, text, this.#stages.given, this.#stages.globals);
    if (keyword === 'ENV') declare(scope.variables, text.replace(/^(\w+)\s+(.*)/, '$1="$2"'));
    if (keyword === 'WORKDIR') scope.workdir = posix.resolve(scope.workdir, expand(text, scope.variables));
    const flags = instruction.flags.flatMap(([name, value]): Instruction['flags'] => {
      if (name === 'from') return [[name, this.#image(place, value ?? '', scope.stage)]];
      if (name === 'mount') return [[name, this.#mount(place, value ?? '', scope)]];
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

  /** R1. Returns a stage before `user`, or the full name of an image. */
  #image(place: string, written: string, user: Stage, platform?: string): string {
    const stage = this.#stages.find(written, user);
    if (stage !== undefined) return stage.name ?? String(this.#stages.needed.indexOf(stage));
    const image = expand(written, this.#stages.globals);
    if (image === 'scratch') return image;
    const full = withRegistry(image);
    if (full === undefined)
      throw invalid(place, `"${image}" is neither an earlier stage nor the name of an image`);
    const wanted = { image, platform };
    this.bases.set(keyOf(wanted), wanted);
    const base = this.#input.obtained?.get(keyOf(wanted));
    return (this.#input.engine.podman === undefined ? base?.name : base?.facts?.Id) ?? full;
  }

  /** Rewrites a mount so that its source cannot lead out of the context or stage (R2). */
  #mount(place: string, written: string, { stage, workdir }: Scope): string {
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
    if (from !== undefined) options.set('from', this.#image(place, from, stage));
    if (type === 'cache') options.set('id', `orion-${hash128(`${cacheScope} ${id ?? target}`)}`);
    if (target?.startsWith('/') === false && isPodmanBefore(engine, 5, 4)) {
      // Older versions refuse a relative target. Other characters in the directory could add options to the mount.
      if (!/^[\w/.@+~-]+$/.test(workdir))
        throw invalid(place, 'write the target of the mount as an absolute path');
      options.set('target', posix.resolve(workdir, target));
    }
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
