// The containers of this node's engine that are not orion's: what they mount, and the volumes that Compose
// has given them.

import { posix } from 'node:path';
import { validName } from '../../../src/importing/compose/translate/names.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import { isSystemPath } from '../../../src/model/services/system-paths.ts';
import {
  type ComposeProject,
  conversionLimits,
  type Finding,
  type Leftovers,
} from '../../../src/model/volumes/conversion-schema.ts';
import { EngineGone, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import type { findComposeData } from '../../../src/protocol/agent/compose-data.ts';
import type { BodyOf, ResultOf } from '../../../src/protocol/agent/declare.ts';
import { originalLimits, type RunningOriginal } from '../../../src/protocol/agent/originals.ts';
import { labelNames } from '../../runtimes/containers/container-body.ts';
import type { ImportEngine, ImportSource, ListedContainer } from '../history/import-source.ts';
import { contains, type ResolvedPath, resolvePath } from './sharing.ts';

export interface Container extends ListedContainer {
  readonly Id: string;
}

interface Inspected {
  readonly Id: string;
  readonly Mounts?:
    | readonly { readonly Type: string; readonly Name?: string; readonly Destination: string }[]
    | null;
  readonly HostConfig?: { readonly RestartPolicy?: { readonly Name?: string } };
  readonly Config?: { readonly Volumes?: object | null };
}

export const labelOf = ({ Labels }: ListedContainer, name: string): string | undefined =>
  Labels?.[`com.docker.compose.${name}`];

export const nameOf = ({ Names }: ListedContainer): string => Names[0]?.replace(/^\//, '') ?? '';

const isRunning = ({ State = '' }: ListedContainer): boolean =>
  ['running', 'paused', 'restarting'].includes(State);

export const isForeign = ({ Labels }: ListedContainer): boolean => Labels?.[labelNames.agent] === undefined;

export const listForeign = async (engine: ImportEngine): Promise<readonly Container[]> =>
  (await listContainers(engine)).filter(isForeign);

export async function listContainers(engine: ImportEngine): Promise<readonly Container[]> {
  try {
    return await engine.ask<readonly Container[]>({ path: '/containers/json?all=1' });
  } catch (error) {
    if (error instanceof EngineGone) return [];
    throw error;
  }
}

/** The running containers that `orion adopt` would give to one of `apps`. */
export const originalsOf = async (
  apps: readonly string[],
  engine: ImportEngine,
): Promise<RunningOriginal[]> =>
  (await listForeign(engine))
    .filter(isRunning)
    .map((one) => ({
      app: validName(labelOf(one, 'project') || nameOf(one)),
      container: nameOf(one).slice(0, originalLimits.nameCharsMax),
    }))
    .filter(({ app }) => apps.includes(app))
    .toSorted((a, b) => (a.container < b.container ? -1 : 1))
    .slice(0, originalLimits.containersMax);

/** An app finds a directory outside its project by its path, so that counts only while the container may write there. */
const hasOwnData = (container: ListedContainer): boolean =>
  (container.Mounts ?? []).some(
    ({ Name = '', Source = '', RW }) =>
      RW !== false &&
      (Name !== '' ||
        !Source.startsWith('/') ||
        isWithin(Source, [labelOf(container, 'project.working_dir') ?? Source]) ||
        (isRunning(container) && !isSystemPath(Source))),
  );

const firstOf = (names: readonly string[]): string[] =>
  names.toSorted().slice(0, conversionLimits.foreignMountsMax);

/** The engine's names are compared in the form that an import gives them. */
export async function composeDataOf(
  { app, volumes }: BodyOf<typeof findComposeData>,
  engine: ImportEngine,
): Promise<ResultOf<typeof findComposeData>> {
  const [containers, { Volumes }] = await Promise.all([
    listForeign(engine),
    engine
      .ask<{ readonly Volumes?: readonly { readonly Name: string }[] | null }>({ path: '/volumes' })
      .catch((error: unknown) => {
        if (error instanceof EngineGone) return { Volumes: [] };
        throw error;
      }),
  ]);
  const isOfApp = (one: ListedContainer): boolean => validName(labelOf(one, 'project') ?? '') === app;
  // The volume `db` of the project `db` is named `db`.
  const isWanted = (name: string): boolean =>
    [name, name.replace(/^(.+)_\1$/, '$1')].some((one) => volumes.includes(validName(one)));
  return {
    containers: firstOf(containers.filter(isOfApp).filter(hasOwnData).map(nameOf)),
    volumes: firstOf((Volumes ?? []).map(({ Name }) => Name).filter(isWanted)),
  };
}

export interface LocatedMount {
  readonly container: ListedContainer;
  readonly mount: NonNullable<ListedContainer['Mounts']>[number];
  /** Undefined if its source is no path. */
  readonly location: ResolvedPath | undefined;
}

export const locateMounts = (containers: readonly ListedContainer[]): Promise<LocatedMount[]> =>
  Promise.all(
    containers.flatMap((container) =>
      (container.Mounts ?? []).map(async (mount) => ({
        container,
        mount,
        location: mount.Source?.startsWith('/') === true ? await resolvePath(mount.Source) : undefined,
      })),
    ),
  );

export function foreignMountsOf(
  mounts: readonly LocatedMount[],
  source: ImportSource,
  own: ResolvedPath,
): NonNullable<Finding['foreignMounts']> {
  const all: NonNullable<Finding['foreignMounts']> = [];
  for (const { container, mount, location } of mounts) {
    const isWithinIt =
      (source.kind === 'docker' && [mount.Name, mount.Source].includes(source.volume)) ||
      (location !== undefined && contains(own, location));
    const isAbove = source.kind === 'path' && location !== undefined && contains(location, own);
    if (!isWithinIt && !isAbove) continue;
    const [project, directory] = [labelOf(container, 'project'), labelOf(container, 'project.working_dir')];
    all.push({
      container: nameOf(container),
      ...(project !== undefined && { project }),
      ...(directory !== undefined && { directory }),
      isRunning: isRunning(container),
      isWritable: mount.RW !== false,
      ...(!isWithinIt && { parent: mount.Source }),
    });
  }
  return all
    .toSorted((a, b) => Number(b.isRunning) - Number(a.isRunning))
    .slice(0, conversionLimits.foreignMountsMax);
}

/**
 * Finds the containers by the name of their project, or else by its file, if only one project has that. Those
 * of `docker compose run` do not count.
 */
export async function leftoversOf(
  { name, directory, file, services }: ComposeProject,
  engine: ImportEngine,
): Promise<Leftovers> {
  const containers = await listForeign(engine);
  const having = (label: string, value: string | undefined): readonly Container[] =>
    containers.filter(
      (one) => value !== undefined && labelOf(one, label) === value && labelOf(one, 'oneoff') !== 'True',
    );
  const [first, ...others] = new Set(
    having('project.working_dir', directory)
      .filter((one) => posix.basename(labelOf(one, 'project.config_files')?.split(',')[0] ?? file) === file)
      .map((one) => labelOf(one, 'project')),
  );
  const ofFile = others.length === 0 ? first : undefined;
  const project = having('project', name).length > 0 ? name : ofFile;
  const inspect = (path: string): Promise<Inspected | undefined> =>
    engine
      .ask<Inspected>({ path })
      .catch((error: unknown) => (error instanceof EngineGone ? undefined : ignoreMissing(error)));
  const own = await Promise.all(
    having('project', project).map(async (one) => ({
      service: labelOf(one, 'service'),
      facts: await inspect(`/containers/${one.Id}/json`),
    })),
  );
  const serviceOf = async ({
    name: service,
    images,
  }: ComposeProject['services'][number]): Promise<Leftovers['services'][number]> => {
    // An engine refuses a malformed name. The start of the service reports that.
    const found = await Promise.all(
      images.map((one) => inspect(`/images/${encodeURIComponent(one)}/json`).catch(() => undefined)),
    );
    const image = found.find((one) => one !== undefined);
    const volumes = own
      .flatMap((one) => (one.service === service ? (one.facts?.Mounts ?? []) : []))
      .flatMap(({ Type, Name, Destination }) =>
        Type === 'volume' && Name !== undefined
          ? { path: posix.resolve('/', Destination), volume: Name }
          : [],
      );
    const imagePaths =
      image && Object.keys(image.Config?.Volumes ?? {}).map((path) => posix.resolve('/', path));
    return { volumes, ...(image && { imageId: image.Id, imagePaths }) };
  };
  const startsAtBoot = own.some(({ facts }) => facts?.HostConfig?.RestartPolicy?.Name === 'always');
  return {
    ...(project !== undefined && { project }),
    startsAtBoot,
    services: await Promise.all(services.map(serviceOf)),
  };
}
