// The steps of a conversion that need no downtime, so they come before the originals stop.

import type { OrionClient } from '../../../client/index.ts';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { isSystemPath } from '../../../model/services/system-paths.ts';
import { conversionLimits } from '../../../model/volumes/conversion-schema.ts';
import type { Environment } from '../../connection/context-file.ts';
import { storeLocalImage } from '../images/local-image.ts';
import { surveyOn } from '../services/protect/survey.ts';
import type { HostProject } from './host/projects.ts';

/** `--protect` would replace data that the agent does not find with an empty volume. Throws CONFLICT. */
export async function assertDataIsFound(
  client: OrionClient,
  node: string,
  { containers }: HostProject,
): Promise<void> {
  const mounts = containers
    .filter(({ isRunning }) => isRunning)
    .flatMap((one) => one.mounts)
    .filter(({ type, source }) => type === 'volume' || (type === 'bind' && !isSystemPath(source)))
    .slice(0, conversionLimits.originalsMax);
  if (mounts.length === 0) return;
  const originals = mounts.map(({ volume, source: path }) => ({
    source: volume ? ({ kind: 'docker', volume } as const) : ({ kind: 'path', path } as const),
  }));
  const { findings } = await surveyOn(client, node, { originals });
  for (const [at, { volume, source }] of mounts.entries()) {
    const { kind, foreignMounts } = findings[at] ?? {};
    // Another engine may have a volume of the same name.
    const isOther = foreignMounts?.every((one) => containers.every(({ name }) => name !== one.container));
    if (volume && (kind === 'missing' || isOther === true))
      throw new OrionError(
        'CONFLICT',
        `the agent of ${node} does not find the volume ${volume}: it must use the engine that runs these containers`,
      );
    if (kind === 'missing')
      throw new OrionError(
        'CONFLICT',
        `the agent of ${node} does not find ${source}, which a running container mounts: if it was moved, move it back`,
      );
  }
}

/** Gives the other nodes the images that no registry has. Returns a warning for each that they do not get. */
export async function pushLocalImages(
  client: OrionClient,
  { localImages }: HostProject,
  { env, say }: { readonly env: Environment; readonly say: (text: string) => void },
): Promise<readonly string[]> {
  const warnings: string[] = [];
  for (const image of localImages) {
    say(`storing the image ${image} in the cluster`);
    try {
      const stored = await storeLocalImage(
        image,
        async (blob) => void (await client.uploadArchive(blob)),
        env,
      );
      await client.pushImage(image, stored);
    } catch (error) {
      warnings.push(`only this node has the image ${image}: ${messageOf(error)}`);
    }
  }
  return warnings;
}
