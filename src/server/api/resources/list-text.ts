// Serialises a list in chunks and yields to the event loop between them, so that a long list does not block the peer.

import type { FastifyReply } from 'fastify';
import { pipeline, Readable } from 'node:stream';
import { createGzip } from 'node:zlib';
import { acceptsGzip } from '../../../lib/accept-encoding.ts';
import { present } from '../../../lib/assert.ts';
import { firstWhere } from '../../../lib/first-where.ts';
import { hash128 } from '../../../lib/hash.ts';
import type { OrionObject } from '../../../model/objects.ts';
import { isKnown, sendNotModified } from '../entity-tag.ts';
import type { Call } from '../handle.ts';
import { servingLimits } from '../limits.ts';
import type { Turns } from '../turns.ts';
import { itemBytes, ListItems } from './list-items.ts';
import type { ListRequest } from './list-request.ts';
import { redact, type Viewer, viewerOf } from './visible.ts';

const listed = new ListItems(servingLimits);

interface Rows {
  readonly rows: readonly OrionObject[];
  /** The version of all rows. */
  readonly index: number;
  readonly turns: Turns;
}

/** `rows`: in the order of their names. It redacts them for the caller. */
export async function sendList(
  reply: FastifyReply,
  request: ListRequest,
  { rows, index, turns }: Rows,
): Promise<FastifyReply> {
  const page = await turns.run(selectPage(request, viewerOf(reply.request.raw), rows, index));
  if (isKnown(reply, page.tag)) return sendNotModified(reply);
  const rest = `"resourceVersion":"${index}"${page.end}}`;
  return sendPieces(
    reply,
    listPieces(page.objects, (object) => listed.encode(object), rest),
    turns,
  );
}

/** Sends all `rows`, redacted for the caller. A dashboard shows nothing until it has them, so they are compressed. */
export async function sendSnapshot(reply: FastifyReply, { rows, index, turns }: Rows): Promise<FastifyReply> {
  const { raw: request } = reply.request;
  const objects = await turns.run(redactAll(viewerOf(request), rows));
  const pieces = listPieces(objects, (object) => listed.encode(object), `"resourceVersion":"${index}"}`);
  if (!acceptsGzip(request.headers['accept-encoding'])) return sendPieces(reply, pieces, turns);
  reply.type('application/json; charset=utf-8').header('content-encoding', 'gzip');
  return reply.send(pipeline(inTurns([], pieces, turns), createGzip(), () => {})); // The reply handles errors.
}

function* redactAll(viewer: Viewer, rows: readonly OrionObject[]): Generator<void, readonly OrionObject[]> {
  const objects: OrionObject[] = [];
  for (const [at, row] of rows.entries()) {
    const object = redact(viewer, row);
    if (object !== undefined) objects.push(object);
    if ((at + 1) % servingLimits.listPieceObjects === 0) yield;
  }
  return objects;
}

/** A list of few that may be large: `{items, ...rest}`. */
export async function sendItems(
  { context: { turns }, reply }: Pick<Call, 'context' | 'reply'>,
  items: readonly unknown[],
  rest: object,
): Promise<FastifyReply> {
  await turns.take();
  return sendPieces(reply, listPieces(items, itemBytes, JSON.stringify(rest).slice(1)), turns);
}

/** `pieces`: of a JSON text, at least one; each takes a millisecond or two to make. The caller has a turn for the first. */
async function sendPieces(
  reply: FastifyReply,
  pieces: Iterator<Buffer, void>,
  turns: Turns,
): Promise<FastifyReply> {
  reply.header('content-type', 'application/json; charset=utf-8');
  const first = present(pieces.next().value ?? undefined, 'a list has a piece');
  const second = pieces.next();
  if (second.done === true) return reply.send(first);
  return reply.send(Readable.from(inTurns([first, second.value], pieces, turns), { objectMode: false }));
}

async function* inTurns(
  first: readonly Buffer[],
  rest: Iterator<Buffer, void>,
  turns: Turns,
): AsyncGenerator<Buffer, void, undefined> {
  yield* first;
  for (;;) {
    await turns.take();
    const piece = rest.next();
    if (piece.done === true) return;
    yield piece.value;
  }
}

interface Page {
  readonly objects: readonly OrionObject[];
  /** What follows its version in the text: where the next page begins. */
  readonly end: string;
  /** A weak ETag: it says which objects these are, while the list's own version rises with everything that is applied. */
  readonly tag: string;
}

/** The objects of one page; a step for each few that are looked at. */
function* selectPage(
  request: ListRequest,
  viewer: Viewer,
  rows: readonly OrionObject[],
  index: number,
): Generator<void, Page> {
  const { after, limit, selects } = request;
  const objects: OrionObject[] = [];
  let end = '';
  let versions = '';
  let looked = 0;
  for (let at = firstWhere(rows, ({ metadata }) => metadata.name > after); at < rows.length; at += 1) {
    const row = redact(viewer, rows[at] as OrionObject);
    if (row !== undefined && (selects === undefined || selects(row))) {
      const last = objects.at(-1)?.metadata.name;
      if (objects.length === limit && last !== undefined) {
        end = `,"continue":"${request.continueAfter(last, index)}"`;
        if (selects === undefined) end += `,"remaining":${rows.length - at}`;
        break;
      }
      objects.push(row);
      versions += `${row.metadata.name} ${row.metadata.resourceVersion} `;
    }
    looked += 1;
    if (looked % servingLimits.listPieceObjects !== 0) continue;
    versions = hash128(versions);
    yield;
  }
  return { objects, end, tag: `W/"${hash128(versions + end)}"` };
}

const listStart = Buffer.from('{"items":[');

/** `encode` returns an item with a comma before it. `rest` has the other fields of the list, and its closing brace. */
function* listPieces<T>(
  items: readonly T[],
  encode: (item: T) => Buffer,
  rest: string,
): Generator<Buffer, void, undefined> {
  let parts: Buffer[] = [listStart];
  let size = 0;
  for (let at = 0; at < items.length; at += 1) {
    const bytes = encode(items[at] as T);
    parts.push(at === 0 ? bytes.subarray(1) : bytes);
    size += bytes.length;
    if (size < servingLimits.listPieceBytes) continue;
    yield Buffer.concat(parts);
    parts = [];
    size = 0;
  }
  yield Buffer.concat([...parts, Buffer.from(`],${rest}`)]);
}
