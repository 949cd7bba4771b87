// Directories with a Dockerfile, which the cluster builds.
//
// A directory that also has a detected program runs as a process if it did so before, if no node has an engine, or with
// `--command` or `--build`. `orion start ./Dockerfile` turns such a service into a container.

import { basename, join } from 'node:path';
import { portOfImage } from '../../importing/image-ports.ts';
import { nameFrom } from '../../model/names.ts';
import type { Job, Service } from '../../model/objects.ts';
import { type Instruction, parseDockerfile, wordsOf } from '../../platform/engine/dockerfile.ts';
import { tcpPortsIn } from '../../platform/engine/image-config.ts';
import { textOf } from '../project.ts';
import type { Program } from './program.ts';

/** Also `Dockerfile.prod` and `web.Dockerfile`. */
export const isDockerfile = (name: string): boolean => /(^|\.)(Docker|Container)file(\.|$)/.test(name);

export const dockerfileIn = (directory: string): string | undefined =>
  ['Dockerfile', 'Containerfile'].find((name) => textOf(join(directory, name)) !== '');

/** `asProcess`: what the directory runs without its Dockerfile. Both have the same name, so that they are the same service. */
export function dockerfileProgram(directory: string, file: string, asProcess: Program | undefined): Program {
  const text = textOf(join(directory, file));
  const { instructions } = parseDockerfile(file, text, { isLenient: true }); // Its build reports the errors.
  return {
    name: asProcess?.name ?? nameFrom(basename(directory)),
    fields: { source: directory, dockerfile: file },
    description: `the image that its ${file} builds`,
    port: exposedPort(instructions) ?? (/\$\{?PORT\b/.test(text) ? 'PORT' : asProcess?.port),
    notes: [],
  };
}

/** A service or job keeps running the way it does. A new one is a process only if no node has an engine. */
export function chooseProgram(
  program: Program,
  existing: Service | Job | undefined,
  hasEngine: boolean,
): Program {
  const { asProcess, fields } = program;
  if (asProcess === undefined || (existing === undefined ? hasEngine : existing.spec.runtime === 'container'))
    return program;
  const file = String(fields['dockerfile']);
  const reason = hasEngine
    ? `this already runs as a process: to build it, run orion start ./${file} in its directory`
    : 'no node has a container engine';
  return { ...asProcess, notes: [...asProcess.notes, `its ${file} is not used, because ${reason}`] };
}

interface Stage {
  readonly variables: Map<string, string>;
  readonly inheritedPort: number | undefined;
  port?: number | undefined;
}

/** The first TCP port that the last stage exposes, else that of its base. */
function exposedPort(instructions: readonly Instruction[]): number | undefined {
  const global: Stage = { variables: new Map(), inheritedPort: undefined };
  const stages = new Map<string, Stage>();
  let stage = global;
  for (const { keyword, text } of instructions) {
    const { variables } = keyword === 'FROM' ? global : stage;
    const words = wordsOf(text).map((word) => expand(word, variables));
    const [first = '', second = '', third] = words;
    if (keyword === 'FROM') {
      const base = stages.get(first.toLowerCase());
      const inheritedPort = base === undefined ? portOfImage(first) : portOf(base);
      stage = { variables: new Map((base ?? global).variables), inheritedPort };
      if (third !== undefined) stages.set(third.toLowerCase(), stage);
    } else if (keyword === 'EXPOSE') stage.port ??= tcpPortsIn(words)[0];
    else if (keyword === 'ENV' && !first.includes('=')) variables.set(first, second);
    else if (keyword === 'ENV' || keyword === 'ARG') {
      for (const [name = '', value] of words.map((word) => word.split('=')))
        if (value !== undefined) variables.set(name, value);
    }
  }
  return portOf(stage);
}

const portOf = ({ port, inheritedPort }: Stage): number | undefined => port ?? inheritedPort;

/** Enough for an image name. Variables that repeat each other would grow without bound. */
const wordCharsMax = 512;

const expand = (word: string, variables: ReadonlyMap<string, string>): string =>
  word
    .replaceAll(/["']/g, '')
    .replaceAll(
      /\$(?:(\w+)|\{(\w+)(?::?-([^}]*))?\})/g,
      (_whole, plain?: string, braced?: string, fallback?: string) =>
        variables.get(plain ?? braced ?? '') || (fallback ?? ''),
    )
    .slice(0, wordCharsMax);
