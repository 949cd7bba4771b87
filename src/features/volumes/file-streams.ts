// Finds the node that has some data of a volume, and opens streams for its files (src/protocol/agent/volume-files.ts).

import type { Duplex } from 'node:stream';
import type { z } from 'zod';
import { assert, present } from '../../lib/assert.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { agentSupports } from '../../model/capabilities.ts';
import { obstacleInHolds } from '../../model/holds/admission.ts';
import { scopeOfData } from '../../model/holds/scope.ts';
import type { Volume } from '../../model/objects.ts';
import { errorIn } from '../../protocol/agent/tunnel-frames.ts';
import type { FilesRequest } from '../../protocol/agent/volume-files.ts';
import type { Tunnels } from '../../server/dispatcher/tunnels.ts';
import { rowsOf } from '../../server/state/rows.ts';
import type { View } from '../../server/state/view.ts';
import type { BackupLists } from '../volume-backups/lists.ts';
import { isServed } from './control/copies.ts';
import { groupIn } from './control/groups.ts';
import { entryAt, type HistoryParts } from './history-routes.ts';
import type { Restorable } from './history.ts';
import { volumeLimits } from './limits.ts';

export interface FileParts extends HistoryParts {
  readonly backups: Pick<BackupLists, 'existingTargets' | 'list' | 'repositoryFor'>;
  readonly tunnels: Pick<Tunnels, 'assertReachable' | 'attach' | 'openStream'>;
}

export type DataLocation = Pick<FilesRequest, 'volume' | 'data'> & { readonly node: string };

export class FileStreams {
  readonly #parts: FileParts;
  /** A user opens many directories of one backup, and a list of the backups takes seconds. */
  #last: { readonly uid: string; readonly entry: Restorable; readonly untilMs: number } | undefined;

  constructor(parts: FileParts) {
    this.#parts = parts;
  }

  async entryAt(volume: Volume, at: string): Promise<Restorable> {
    const { clock, states } = this.#parts;
    const { uid } = volume.metadata;
    const last = this.#last;
    const isKnown = last?.uid === uid && last.entry.id === at && clock.monotonicMs() < last.untilMs;
    if (isKnown && states.current.has(last.entry.reader ?? '')) return last.entry;
    const entry = await entryAt(this.#parts, volume, at);
    if (entry.kind === 'backup')
      this.#last = { uid, entry, untilMs: clock.monotonicMs() + volumeLimits.knownBackupMs };
    return entry;
  }

  /** Throws CONFLICT unless its node serves the volume. */
  liveSite(volume: Volume, view: View): DataLocation {
    const { name } = volume.metadata;
    const { phase, node = '', epoch } = volume.status;
    if (phase !== 'ready') throw new OrionError('CONFLICT', `The volume "${name}" has no data yet.`);
    if (!isServed(groupIn(view, volume), this.#parts.states))
      throw new OrionError(
        'CONFLICT',
        `The volume "${name}" is not available on ${node}: see \`orion describe volume ${name}\`. Files of its history can still be listed and downloaded.`,
      );
    return this.#site(volume, node, { kind: 'live', epoch });
  }

  /** Like {@link liveSite}, and also throws CONFLICT while an operation could undo a write. */
  writableSite(volume: Volume, view: View): DataLocation {
    const obstacle = obstacleInHolds('restoreFile', scopeOfData([volume], rowsOf(view)));
    if (obstacle !== undefined)
      throw new OrionError('CONFLICT', `No file can be written now, because ${obstacle}.`);
    return this.liveSite(volume, view);
  }

  siteOf(volume: Volume, entry: Restorable): DataLocation {
    const { source } = entry;
    const node = entry.kind === 'backup' ? present(entry.reader, 'a node has listed it') : entry.node;
    if (source.kind === 'kept') return this.#site(volume, node, { kind: 'kept', id: source.id });
    if (source.kind === 'copy')
      return this.#site(volume, node, { kind: 'copy', generation: source.generation });
    assert(source.kind === 'backup', 'the history has no imports');
    const repository = this.#parts.backups.repositoryFor(node, source.target, source.volume);
    return this.#site(volume, node, { kind: 'backup', repository, snapshot: source.snapshot });
  }

  async open(
    { node, ...site }: DataLocation,
    rest: Omit<FilesRequest, keyof DataLocation>,
    signal: AbortSignal,
  ): Promise<Duplex> {
    const request = { ...site, ...rest };
    return this.#parts.tunnels
      .openStream(node, (id) => ({ type: 'volumes.files', id, request }), signal)
      .catch((error: unknown) => Promise.reject(nodeError(error)));
  }

  #site({ metadata: { name, uid } }: Volume, node: string, data: DataLocation['data']): DataLocation {
    if (!this.#parts.states.current.has(node))
      throw new OrionError(
        'CONFLICT',
        `The node ${node} has this data, and is not connected: choose another entry of the history.`,
      );
    this.#parts.tunnels.assertReachable(node);
    return { node, volume: { name, uid }, data };
  }
}

/** Throws CONFLICT for an agent of the previous release, which knows neither `tar` nor `upload`. */
export function assertCurrentAgent(view: View, { node }: DataLocation): void {
  if (!agentSupports(view.nodes.get(node), 'level6'))
    throw new OrionError('CONFLICT', `The agent of ${node} is too old for this: upgrade it.`);
}

/** Throws the error of the node, unless all has arrived. */
export async function* streamOutput(stream: Duplex): AsyncGenerator<Buffer> {
  try {
    yield* stream;
  } catch (error) {
    throw nodeError(error);
  }
}

export async function streamResult<Result>(stream: Duplex, schema: z.ZodType<Result>): Promise<Result> {
  let json = Buffer.alloc(0);
  for await (const chunk of streamOutput(stream)) {
    json = Buffer.concat([json, chunk]);
    if (json.length > volumeLimits.filePageBytesMax)
      throw new OrionError('CONFLICT', 'The response of the node is too long.');
  }
  return schema.parse(JSON.parse(json.toString()));
}

function nodeError(error: unknown): OrionError {
  const { code: named, message } = errorIn(messageOf(error));
  const code = (['NOT_FOUND', 'INVALID', 'BUSY'] as const).find((one) => one === named) ?? 'CONFLICT';
  return new OrionError(code, message.slice(0, volumeLimits.errorCharsMax));
}
