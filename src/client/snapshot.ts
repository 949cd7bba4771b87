// Reads the objects of many kinds in one request, for the start of a watch.

import { textOf } from '../lib/http.ts';
import type { ObjectKind } from '../model/kinds.ts';
import type { OrionObject } from '../model/objects.ts';
import type { List } from '../protocol/api/api.ts';
import type { Connection } from './connection.ts';
import { guarded } from './guarded.ts';
import { queryText } from './request-parts.ts';
import type { Snapshot, SnapshotRequest } from './watch.ts';

/** The response may be large and the link slow, so only a pause of this length ends it. */
const silenceMs = 10_000;

export async function readSnapshot(
  connection: Connection,
  kinds: readonly ObjectKind[],
  { consistency, stop, onTry }: SnapshotRequest,
): Promise<Snapshot> {
  const silence = new AbortController();
  const guard = {
    afterMs: silenceMs,
    check: () => Promise.reject(new Error(`no data received for ${silenceMs} ms`)),
    abort: () => silence.abort(),
  };
  const { body } = await connection.stream({
    path: `/api/objects${queryText({ kind: kinds.join(','), consistency })}`,
    stop: AbortSignal.any([stop, silence.signal]),
    onTry,
    isEager: true,
  });
  const { items, resourceVersion } = JSON.parse(await textOf(guarded(body, guard))) as List<OrionObject>;
  return { items, versions: new Map(kinds.map((kind) => [kind, resourceVersion])) };
}
