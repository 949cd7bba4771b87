// Reads the containers of an engine that are not orion's, with their images, volumes and networks.

import type { Container, Host, Image, Inspected } from '../../../../importing/containers/inspected.ts';
import { type Engine, ignoreMissing, isPodmanBefore } from '../../../../platform/engine/engine.ts';
import { completed } from './podman.ts';

interface Listed {
  readonly Id: string;
  readonly Labels: Readonly<Record<string, string>> | null;
}

/** Throws EngineError or EngineGone. */
export async function readHost(engine: Engine): Promise<Host> {
  const [kind, info, { Volumes }, networks] = await Promise.all([
    engine.kind(),
    engine.ask<Host['info']>({ path: '/info' }),
    engine.ask<{ readonly Volumes: Host['volumes'] | null }>({ path: '/volumes' }),
    engine.ask<Host['networks']>({ path: '/networks' }),
  ]);
  const [isPodman, canChangeRestart] = [kind.podman !== undefined, !isPodmanBefore(kind, 5, 1)];
  return { isPodman, canChangeRestart, info, volumes: Volumes ?? [], networks };
}

/** Without those of `docker compose run`. Throws EngineError or EngineGone. */
export async function readContainers(engine: Engine): Promise<readonly Container[]> {
  const imageNamed = (name: string): Promise<Image | undefined> =>
    engine.ask<Image>({ path: `/images/${encodeURIComponent(name)}/json` }).catch(ignoreMissing);
  const containers: Container[] = [];
  for (const { Id, Labels } of await engine.ask<readonly Listed[]>({ path: '/containers/json?all=1' })) {
    if (Labels?.['orion.agent'] !== undefined || Labels?.['com.docker.compose.oneoff'] === 'True') continue;
    const inspected = await engine.ask<Inspected>({ path: `/containers/${Id}/json` }).catch(ignoreMissing);
    if (inspected === undefined) continue;
    const [image, named] = await Promise.all(
      [inspected.Image, inspected.Config.Image || inspected.Image].map(imageNamed),
    );
    const container = { ...inspected, image, hasCurrentImage: image !== undefined && named?.Id === image.Id };
    const whole = (await engine.isPodman())
      ? await completed(engine, container).catch(ignoreMissing)
      : container;
    if (whole !== undefined) containers.push(whole);
  }
  return containers.toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
}
