// Reads the containers of an engine that are not orion's, with their images, volumes and networks.

import {
  type Container,
  hasImage,
  type Host,
  type Image,
  type Inspected,
} from '../../../../importing/containers/inspected.ts';
import {
  type Engine,
  EngineError,
  ignoreMissing,
  isPodmanBefore,
} from '../../../../platform/engine/engine.ts';
import { readUsedSubnets } from '../../../../platform/engine/subnets.ts';
import { completed } from './podman.ts';

interface Listed extends Partial<Pick<Inspected, 'Mounts'>> {
  readonly Id: string;
  readonly Names?: readonly string[] | null;
  readonly State: string;
  readonly HostConfig?: { readonly NetworkMode?: string };
  readonly NetworkSettings?: Inspected['NetworkSettings'] | null;
  readonly Labels: Readonly<Record<string, string>> | null;
}

/** Throws EngineError or EngineGone. */
export async function readHost(engine: Engine): Promise<Host> {
  const [kind, info, { Volumes }, networks, subnets] = await Promise.all([
    engine.kind(),
    engine.ask<Host['info']>({ path: '/info' }),
    engine.ask<{ readonly Volumes: Host['volumes'] | null }>({ path: '/volumes' }),
    engine.ask<Host['networks']>({ path: '/networks' }),
    readUsedSubnets(engine),
  ]);
  const [isPodman, canChangeRestart] = [kind.podman !== undefined, !isPodmanBefore(kind, 5, 1)];
  return { isPodman, canChangeRestart, info, volumes: Volumes ?? [], networks, subnets };
}

/** Without those of `docker compose run`. Throws EngineGone, or EngineError if the engine cannot list them. */
export async function readContainers(engine: Engine): Promise<readonly Container[]> {
  const containers: Container[] = [];
  for (const listed of await engine.ask<readonly Listed[]>({ path: '/containers/json?all=1' })) {
    const { Labels } = listed;
    if (Labels?.['orion.agent'] !== undefined || Labels?.['com.docker.compose.oneoff'] === 'True') continue;
    try {
      containers.push(await readContainer(engine, listed.Id));
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      if (error.status !== 404) containers.push(outlineOf(listed, error.message));
    }
  }
  return containers.toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
}

async function readContainer(engine: Engine, id: string): Promise<Container> {
  const imageNamed = (name: string): Promise<Image | undefined> =>
    engine.ask<Image>({ path: `/images/${encodeURIComponent(name)}/json` }).catch(ignoreMissing);
  const inspected = await engine.ask<Inspected>({ path: `/containers/${id}/json` });
  const names = hasImage(inspected) ? [inspected.Image, inspected.Config.Image || inspected.Image] : [];
  const [image, named] = await Promise.all(names.map(imageNamed));
  const container = { ...inspected, image, hasCurrentImage: image !== undefined && named?.Id === image.Id };
  return (await engine.isPodman()) ? completed(engine, container) : container;
}

/** What the list shows of a container that the engine cannot describe. The plan must still know its mounts and networks. */
const outlineOf = (listed: Listed, why: string): Container => ({
  Id: listed.Id,
  Name: listed.Names?.[0] ?? listed.Id,
  Created: '',
  Image: '',
  Path: '',
  Args: null,
  State: { Status: listed.State, StartedAt: '' },
  Config: { Labels: listed.Labels },
  HostConfig: {
    NetworkMode: listed.HostConfig?.NetworkMode ?? '',
    RestartPolicy: { Name: '', MaximumRetryCount: 0 },
  },
  Mounts: listed.Mounts ?? null,
  NetworkSettings: listed.NetworkSettings ?? {},
  image: undefined,
  hasCurrentImage: false,
  failure: why,
});
