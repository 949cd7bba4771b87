// A placeholder is a container that only occupies a name (M2 of names.ts). Its image is empty, so it cannot start.

import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Engine, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import { blockBytes } from '../../../src/platform/tar/tar-header.ts';
import { agentIdentitySchema } from '../../../src/protocol/agent/agent-directory.ts';
import { readWhole } from '../../files.ts';
import { labelNames } from './container-body.ts';
import { listContainers } from './container-list.ts';
import { recordedEngine } from './engine-choice.ts';

/** Without a tag, since Podman 4 ignores that of an import. */
const image = 'localhost/orion-placeholder';

/** The engine refuses while a placeholder is left. */
export const removePlaceholderImage = (engine: Engine): Promise<void> =>
  engine.perform({ method: 'DELETE', path: `/images/${image}` }).catch(() => {});

/** For a machine that orion leaves: removes the containers that have Compose's names, unless they run a service. Their volumes stay. */
export async function freeNames(agentDirectory: string): Promise<void> {
  const socket = recordedEngine(agentDirectory);
  const agentId = readWhole(join(agentDirectory, 'identity.json'), agentIdentitySchema)?.agentId;
  if (socket === undefined || agentId === undefined) return;
  const engine = new Engine(() => socket);
  for (const { Id, State, Labels } of await listContainers(engine, agentId)) {
    const isKept = State !== 'running' && (labelNames.place in Labels || labelNames.placeholder in Labels);
    const force = Number(labelNames.ambassador in Labels);
    if (isKept || force === 1)
      await engine
        .perform({ method: 'DELETE', path: `/containers/${Id}?force=${force}` })
        .catch(ignoreMissing);
  }
  await removePlaceholderImage(engine);
}

export async function createPlaceholder(
  engine: Engine,
  { name, service, agentId }: Readonly<Record<'name' | 'service' | 'agentId', string>>,
): Promise<void> {
  if ((await engine.ask<object>({ path: `/images/${image}/json` }).catch(ignoreMissing)) === undefined) {
    const progress = await engine.open({
      method: 'POST',
      path: `/images/create?fromSrc=-&repo=${image}`,
      data: Readable.from([Buffer.alloc(2 * blockBytes)], { objectMode: false }),
      headers: { 'content-type': 'application/x-tar' },
    });
    await text(progress);
  }
  await engine.perform({
    method: 'POST',
    path: `/containers/create?name=${encodeURIComponent(name)}`,
    body: {
      Image: image,
      Cmd: [`/${service}-runs-in-orion`], // The engine's error shows it.
      Labels: {
        [labelNames.agent]: agentId,
        [labelNames.placeholder]: service,
        [labelNames.volumes]: 'removable',
      },
      HostConfig: { NetworkMode: 'none' },
    },
  });
}
