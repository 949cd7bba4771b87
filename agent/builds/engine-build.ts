// One `POST /build`, for Podman and for Docker's classic builder. It runs in build-main.ts, since it has secrets in plain text.

import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import type { Engine } from '../../src/platform/engine/engine.ts';
import type { Ulimit } from '../runtimes/containers/container-body.ts';
import type { Login } from '../secrets/opened.ts';
import { addedFile, addedPrefix, type BuildContext, type ContextFile } from './context.ts';
import { buildLimits } from './limits.ts';
import type { Base, Recipe } from './recipe.ts';

export interface EngineBuild {
  readonly engine: Engine;
  readonly context: BuildContext;
  /** The user's Dockerfile. */
  readonly file: string;
  readonly recipe: Recipe;
  readonly bases: readonly Base[];
  readonly cacheScope: string;
  /** Opens `container.credentials`. */
  readonly login: (() => Login) | undefined;
  /** By id. */
  readonly secrets: ReadonlyMap<string, Buffer>;
  /** Marks its processes (T3 of process-table.ts). */
  readonly mark: number;
  /** Podman's defaults may be above what the node permits. */
  readonly ulimits: readonly Ulimit[];
  readonly usesCache: boolean;
  readonly onOutput: (text: string) => void;
}

interface StepLimits {
  readonly hasCpuWeight: boolean;
  readonly memoryBytes: number | undefined;
}

/** The id of the image, or why the engine could not build it. */
export type BuildResult = { readonly id: string } | { readonly error: string };

/** One line of the response. */
interface Progress {
  readonly stream?: string;
  readonly error?: string;
  readonly errorDetail?: { readonly message?: string };
  readonly aux?: { readonly ID?: string };
}

/** Throws if the engine itself fails. */
export async function buildInEngine(build: EngineBuild, limits: StepLimits): Promise<BuildResult> {
  const { engine, context, file, onOutput } = build;
  const { query, added } = await requestOf(build, limits);
  const response = await engine.open({
    method: 'POST',
    path: `/build?${query.toString()}`,
    headers: { 'content-type': 'application/x-tar' },
    data: Readable.from(context.pack(file, added)),
    timeoutMs: buildLimits.buildMs,
  });
  let id: string | undefined;
  let error: string | undefined;
  for await (const line of createInterface(response)) {
    const { stream = '', aux, ...progress } = JSON.parse(line || '{}') as Progress;
    onOutput(stream);
    id = aux?.ID ?? id;
    error ??= progress.errorDetail?.message ?? progress.error; // A failed build has the status 200, too.
  }
  if (error !== undefined) return { error: error.trim() };
  if (id === undefined) throw new Error('the container engine ended the build without an image');
  return { id };
}

const pathOf = (id: string): string => `${addedPrefix}secret-${id}`;

async function requestOf(
  { engine, recipe, secrets, mark, ulimits, usesCache }: EngineBuild,
  { hasCpuWeight, memoryBytes }: StepLimits,
): Promise<{ query: URLSearchParams; added: readonly ContextFile[] }> {
  const dockerfile = `${addedPrefix}file`;
  const added = [addedFile(dockerfile, recipe.text)];
  const query = new URLSearchParams({ dockerfile, buildargs: JSON.stringify(recipe.args), forcerm: '1' });
  const marking = { Name: 'locks', Soft: mark, Hard: mark };
  if (!usesCache) query.set('nocache', '1');
  if (hasCpuWeight) query.set('cpushares', String(buildLimits.cpuShares));
  if (memoryBytes !== undefined) query.set('memory', String(memoryBytes));
  if (await engine.isPodman()) {
    const texts = [marking, ...ulimits].map(({ Name, Soft, Hard }) => `${Name}=${Soft}:${Hard}`);
    query.set('ulimits', JSON.stringify(texts));
    // Podman moves these files out of the context before the first step.
    for (const [id, secret] of secrets) added.push(addedFile(pathOf(id), secret));
    query.set('secrets', JSON.stringify([...secrets.keys()].map((id) => `id=${id},src=${pathOf(id)}`)));
  } else query.set('ulimits', JSON.stringify([marking]));
  return { query, added };
}
