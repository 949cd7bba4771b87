// Adapts a detected program to the cluster that is to run it.

import type { OrionClient } from '../../client/index.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Job, Service } from '../../model/objects.ts';
import { mayHaveEngine } from '../../model/scheduling/node.ts';
import { pushedImageName } from '../../model/services/image-name.ts';
import { chooseProgram } from '../../project/detect/dockerfile.ts';
import { isContainer, type Program } from '../../project/detect/program.ts';
import { listItems } from '../connection/endpoints.ts';

export const hasEngine = async (client: OrionClient): Promise<boolean> =>
  mayHaveEngine((await client.listAll('nodes')).items);

/** Throws `CONFLICT` for a container that no node can run: a mistyped name looks like an image. */
export async function adaptProgram(
  client: OrionClient,
  detected: Program,
  existing: Service | Job | undefined,
): Promise<Program> {
  if (!isContainer(detected)) return detected;
  const canRun = await hasEngine(client);
  const program = chooseProgram(detected, existing, canRun);
  const { image } = program.fields;
  if (!canRun && isContainer(program)) {
    throw new OrionError(
      'CONFLICT',
      typeof image === 'string'
        ? `no node runs containers, and there is no service or file "${image}": install podman or docker on a node to run this image`
        : 'no node runs containers: install podman or docker on a node to build the Dockerfile, or run a process with --command',
    );
  }
  return typeof image === 'string'
    ? { ...program, port: (await pushedPort(client, image)) ?? program.port }
    : program;
}

async function pushedPort(client: OrionClient, image: string): Promise<number | undefined> {
  const images = await listItems(client, 'images');
  return images.find(({ spec }) => spec.reference === pushedImageName(image))?.spec.variants[0]?.port;
}
