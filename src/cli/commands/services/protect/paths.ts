// The command line's part in making converted paths show their volumes, and in giving them back (N6 of src/model/volumes/conversion.ts).

import { existsSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { OrionClient } from '../../../../client/index.ts';
import type { DataReport } from '../../../../importing/compose/translate/storage.ts';
import { isOrionError, OrionError } from '../../../../lib/errors.ts';
import { sleep } from '../../../../lib/until.ts';
import type { Volume } from '../../../../model/objects.ts';
import { isShown } from '../../../../model/volumes/conversion.ts';
import { listItems } from '../../../connection/endpoints.ts';
import { surveyIfPossible } from './survey.ts';

const pollMs = 200;

export interface ConvertedPath {
  readonly volume: Volume;
  readonly node: string;
  readonly path: string;
}

export const pathsOf = (
  volumes: readonly Volume[],
  app: string,
  { orShared = false } = {},
): ConvertedPath[] =>
  volumes.flatMap((volume) => {
    const { original } = volume.status;
    const isOfApp = original?.app === app || (orShared && original?.sharedWith?.includes(app) === true);
    return isOfApp && original?.source.kind === 'path'
      ? { volume, node: original.node, path: original.source.path }
      : [];
  });

/** By volume: the new paths of a project that has moved within this machine, which is `node`. */
export function movedPaths(
  paths: readonly ConvertedPath[],
  converted: DataReport['converted'],
  node: string | undefined,
): Record<string, string> {
  const gone = paths.filter((one) => one.node === node && !existsSync(dirname(one.path)));
  return Object.fromEntries(
    gone.flatMap(({ volume: { metadata }, path }) =>
      [...converted]
        .filter(([key, name]) => name === metadata.name && key !== path && key.endsWith(`/${basename(path)}`))
        .map(([key]) => [metadata.name, key] as const)
        .slice(0, 1),
    ),
  );
}

/** Whether its node has yet to return it. Undefined if that node cannot be asked. */
async function isCovered(client: OrionClient, { node, path }: ConvertedPath): Promise<boolean | undefined> {
  const originals = [{ source: { kind: 'path' as const, path } }];
  const survey = await surveyIfPossible(client, node, { originals }).catch((error: unknown) => {
    if (!isOrionError(error, 'BUSY', 'TIMEOUT')) throw error;
  });
  return survey?.findings.some((one) => one.isCovered === true);
}

/** Waits until the path is an ordinary one. Returns why it is not, if so. */
async function awaitReturn(client: OrionClient, converted: ConvertedPath): Promise<string | undefined> {
  const { volume, node, path } = converted;
  for (; ; await sleep(pollMs)) {
    const covered = await isCovered(client, converted);
    if (covered === false) return undefined;
    const { warnings = [], outage } = (await client.get('volumes', volume.metadata.name)).status;
    const warning = warnings.find((one) => one.includes(` ${path} `) && !one.includes(' is read-only'));
    if (warning !== undefined) return warning;
    if (covered === undefined || outage !== undefined)
      return `${path} becomes an ordinary path again once ${node} has followed: see \`orion describe volume ${volume.metadata.name}\``;
  }
}

/** After the deletion of `app`: waits for its paths, and says what they have now. */
export async function notesOnReturn(client: OrionClient, app: string): Promise<string[]> {
  const notes: string[] = [];
  for (const one of pathsOf(await listItems(client, 'volumes'), app, { orShared: true })) {
    const { metadata, status } = one.volume;
    if (!isShown(status.original) || status.usedBy.length > 0) continue;
    const content =
      status.node === one.node
        ? 'has a copy of the current data'
        : `has no data, which is on ${status.node}: \`orion volume export ${metadata.name}\` gets it`;
    notes.push(
      (await awaitReturn(client, one)) ??
        `${one.path} on ${one.node} ${content}. If it had an original, that is now ${one.path}.before-orion`,
    );
  }
  return notes;
}

/** Gives the paths of `app` their originals back. Throws CONFLICT if one does not get it. */
export async function restoreOriginals(client: OrionClient, app: string): Promise<void> {
  const paths = pathsOf(await listItems(client, 'volumes'), app).filter(
    ({ volume }) => volume.status.original?.view !== undefined,
  );
  if (paths.length > 0) await client.showPaths(app, { view: 'original' });
  const problems = await Promise.all(paths.map((one) => awaitReturn(client, one)));
  const problem = problems.find((one) => one !== undefined);
  if (problem !== undefined) throw new OrionError('CONFLICT', problem);
}
