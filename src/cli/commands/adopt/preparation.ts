// The steps of a conversion that need no downtime, so they come before the originals stop.

import type { OrionClient } from '../../../client/index.ts';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import type { ServiceSpec } from '../../../model/objects.ts';
import {
  obstacleToIsolation,
  reliesOnEngine,
  withoutIsolationHint,
} from '../../../model/scheduling/isolation.ts';
import { isSystemPath } from '../../../model/services/system-paths.ts';
import { conversionLimits } from '../../../model/volumes/conversion-schema.ts';
import { engineSocket } from '../../../platform/engine/engine-socket.ts';
import { Engine, isStatus } from '../../../platform/engine/engine.ts';
import { formatBytes } from '../../../views/text.ts';
import type { Environment } from '../../connection/context-file.ts';
import { storeLocalImage } from '../images/local-image.ts';
import { surveyOn } from '../services/protect/survey.ts';
import type { HostProject } from './host/projects.ts';
import type { Subject } from './relations.ts';

const registryMs = 15_000;

const refusal = (text: string): OrionError => new OrionError('CONFLICT', text);

/** Its app would wait for a node while its containers are stopped. Throws CONFLICT. */
export async function assertIsolable(
  client: Pick<OrionClient, 'get'>,
  name: string,
  draft: Subject['draft'],
): Promise<void> {
  const node = await client.get('nodes', name);
  const obstacle = obstacleToIsolation(node);
  if (obstacle === undefined || node.status.isStrict === undefined) return;
  const members = (draft?.services ?? []).filter((one) => one.get('reachable') !== undefined);
  const isSealed = (one: (typeof members)[number]): boolean =>
    (one.get('networks') as ServiceSpec['networks'])?.every(({ internal }) => internal) === true;
  if (members.some((one) => isSealed(one) || !reliesOnEngine(node)))
    throw refusal(
      `${name} cannot keep it apart from other apps, because ${obstacle}; ${withoutIsolationHint}`,
    );
}

/** `--protect` would replace data that the agent does not find with an empty volume. Throws CONFLICT. */
export async function assertConvertible(
  client: OrionClient,
  node: string,
  { project: { containers }, draft }: Subject,
): Promise<void> {
  const all = containers
    .filter(({ isRunning }) => isRunning)
    .flatMap((one) => one.mounts)
    .filter(({ type, source }) => type === 'volume' || (type === 'bind' && !isSystemPath(source)));
  const mounts = [...new Map(all.map((one) => [one.source, one])).values()].slice(
    0,
    conversionLimits.originalsMax,
  );
  if (mounts.length === 0) return;
  // A path that does not fit stays where it is, but a volume of the engine cannot.
  const copied = new Set(
    [...(draft?.data.engineVolumes ?? [])].flatMap(([volume, ofEngine]) =>
      draft?.data.diskOf(volume) === undefined ? ofEngine : [],
    ),
  );
  const originals = mounts.map(({ volume, source: path }) =>
    volume
      ? { source: { kind: 'docker', volume } as const, measures: copied.has(volume) }
      : { source: { kind: 'path', path } as const },
  );
  const { findings, spareBytes } = await surveyOn(client, node, { originals });
  for (const [at, { volume, source }] of mounts.entries()) {
    const { kind, foreignMounts } = findings[at] ?? {};
    // Another engine may have a volume of the same name.
    const isOther = foreignMounts?.every((one) => containers.every(({ name }) => name !== one.container));
    if (volume && (kind === 'missing' || isOther === true))
      throw refusal(
        `the agent of ${node} does not find the volume ${volume}: it must use the engine that runs these containers`,
      );
    if (kind === 'missing')
      throw refusal(
        `the agent of ${node} does not find ${source}, which a running container mounts: if it was moved, move it back`,
      );
  }
  const needed = findings.reduce((sum, { bytes = 0 }) => sum + bytes, 0);
  if (needed > Math.max(spareBytes, 0))
    throw refusal(`${node} has no space for a copy of its volumes: free ${formatBytes(needed - spareBytes)}`);
}

/** Gives the other nodes the images that no registry has. Returns a warning for each that they do not get, or throws CONFLICT if the agent lacks it, too. */
export async function pushLocalImages(
  client: OrionClient,
  { localImages, doubtfulImages, hasForeignImages }: HostProject,
  { env, say }: { readonly env: Environment; readonly say: (text: string) => void },
): Promise<readonly string[]> {
  const warnings: string[] = [];
  const [images, engine] = [new Set(localImages), new Engine(() => engineSocket(env))];
  for (const { name, pinned } of doubtfulImages) if (await isUnknown(engine, pinned)) images.add(name);
  for (const image of images) {
    say(`storing the image ${image} in the cluster`);
    try {
      const stored = await storeLocalImage(image, (blob) => client.uploadArchive(blob), env);
      await client.pushImage(image, stored);
    } catch (error) {
      if (hasForeignImages === true)
        throw refusal(`the agent uses another engine, and cannot get ${image}: ${messageOf(error)}`);
      warnings.push(`only this node has the image ${image}: ${messageOf(error)}`);
    }
  }
  return warnings;
}

/** Whether its registry says that it lacks the image. Docker Hub denies access to a repository that does not exist. */
function isUnknown(engine: Engine, pinned: string): Promise<boolean> {
  const namesRegistry = /^[^/]*[.:][^/]*\//.test(pinned);
  return engine.perform({ path: `/distribution/${pinned}/json`, timeoutMs: registryMs }).then(
    () => false,
    (error: unknown) => isStatus(error, 404) || (!namesRegistry && isStatus(error, 401, 403)),
  );
}
