// The routes that list, download, upload and restore single files of a volume. They need the agents, so the leader serves them.

import { OrionError } from '../../lib/errors.ts';
import type { Volume } from '../../model/objects.ts';
import { namesInPath, pathOfNames } from '../../model/volumes/file-names.ts';
import { volumeFilesSchema } from '../../model/volumes/files-schema.ts';
import { callerOf } from '../../server/api/callers.ts';
import { sendJson } from '../../server/api/context.ts';
import { type Call, handle, type Handler } from '../../server/api/handle.ts';
import { ReplyStream } from '../../server/api/reply-stream.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { originOf } from '../../server/api/submit.ts';
import type { FeatureHost } from '../../server/feature.ts';
import { assertOwnEntry, assertStaysUnprotected } from './access.ts';
import { downloadHeaders, readText, sendDownload, sendTar } from './file-download.ts';
import { fileSpec } from './file-spec.ts';
import {
  assertCurrentAgent,
  type FileParts,
  FileStreams,
  streamOutput,
  streamResult,
  type DataLocation,
} from './file-streams.ts';
import { uploadRoutes } from './file-upload.ts';
import { withoutSource } from './history.ts';
import { PathRestores } from './path-restores.ts';

type VolumeCall = Pick<Call<'{name}'>, 'context' | 'request' | 'reply' | 'params' | 'view'>;

export function fileRoutes(parts: FileParts, onEvent: FeatureHost['onEvent']): readonly Handler[] {
  const streams = new FileStreams(parts);
  return [
    ...readRoutes(streams, onEvent),
    ...uploadRoutes(streams, parts.tunnels, onEvent),
    ...restoreRoutes(streams, new PathRestores(streams, onEvent)),
  ];
}

const readRoutes = (streams: FileStreams, onEvent: FeatureHost['onEvent']): readonly Handler[] => [
  handle(fileSpec.files, async (call) => {
    const { at, after, path: written } = call.readQuery();
    const path = normalized(written);
    if (!call.isLeader()) return call.forward();
    const signal = signalOf(call);
    const stream = await streams.open(
      await siteAt(call, streams, at),
      { action: 'list', path, after },
      signal,
    );
    return sendJson(call.reply, 200, await streamResult(stream, volumeFilesSchema));
  }),

  handle(fileSpec.file, async (call) => {
    const { context, request, reply, params } = call;
    const { at, format, path: written } = call.readQuery();
    if (format !== undefined && format !== 'tar')
      throw new OrionError('MALFORMED', '"format" must be "tar" or omitted.');
    const path = normalized(written);
    const savedAs = format === undefined ? path : `${path || params.name}.tar`;
    if (request.method === 'HEAD') {
      await volumeOf(call);
      return reply.headers(downloadHeaders(savedAs)).send();
    }
    if (!call.isLeader()) return call.forward();
    const signal = signalOf(call);
    const site = await siteAt(call, streams, at);
    if (format === 'tar') {
      assertCurrentAgent(context.unredactedView, site);
      // A wrong path gets its error before the response begins.
      await streamResult(await streams.open(site, { action: 'list', path }, signal), volumeFilesSchema);
    }
    const response = new ReplyStream(request, reply, context.clients);
    recordRead(call, onEvent, { site, at, path });
    const output = streamOutput(await streams.open(site, { action: format ?? 'download', path }, signal));
    await (format === 'tar' ? sendTar : sendDownload)(response, savedAs, output);
    return reply;
  }),

  handle(fileSpec.text, async (call) => {
    const path = normalized(call.readQuery().path);
    if (!call.isLeader()) return call.forward();
    const signal = signalOf(call);
    const site = await siteAt(call, streams, undefined);
    recordRead(call, onEvent, { site, at: undefined, path });
    const output = streamOutput(await streams.open(site, { action: 'download', path }, signal));
    return sendJson(call.reply, 200, await readText(path, output));
  }),
];

/** The role readonly sees events, so only the log has the path. */
function recordRead(
  { context, request }: VolumeCall,
  onEvent: FeatureHost['onEvent'],
  { site, at, path }: { readonly site: DataLocation; readonly at: string | undefined; readonly path: string },
): void {
  const caller = callerOf(request.raw).name;
  context.log({ caller, volume: site.volume.name, at, path }, 'download of a file requested');
  const message = `${caller} began to download files of ${at ?? 'the live data'}`;
  const regarding = { kind: 'Volume', ...site.volume } as const;
  onEvent({ regarding, type: 'Normal', reason: 'VolumeExported', message, source: 'peer' });
}

const restoreRoutes = (streams: FileStreams, restores: PathRestores): readonly Handler[] => [
  handle(fileSpec.restorePath, async (call) => {
    const { context, request, reply, view } = call;
    if (!call.isLeader()) return call.forward();
    const volume = await volumeOf(call);
    const { at, path: written } = await call.readBody();
    const path = normalized(written);
    if (path === '')
      throw new OrionError(
        'INVALID',
        'Name a file or directory in the volume, or restore all of it without a path.',
      );
    const { operation, bodyDigest = '' } = originOf(request);
    const id = operation + bodyDigest;
    const repeated = restores.find(volume.metadata.uid, id);
    if (repeated !== undefined) return sendJson(reply, 202, repeated);
    const to = streams.writableSite(volume, view);
    const entry = await streams.entryAt(volume, at);
    assertOwnEntry(request.raw, volume, entry);
    const from = streams.siteOf(volume, entry);
    const caller = callerOf(request.raw).name;
    context.log({ caller, volume: to.volume.name, at: entry.id, path }, 'restore of a path requested');
    return sendJson(reply, 202, restores.begin({ id, path, entry: withoutSource(entry), from, to, caller }));
  }),

  handle(fileSpec.pathRestore, async (call) => {
    if (!call.isLeader()) return call.forward();
    const restore = restores.find((await volumeOf(call)).metadata.uid, call.params.id);
    if (restore === undefined)
      throw new OrionError(
        'NOT_FOUND',
        'The leader does not know this restore, so it may have been interrupted: run it again.',
      );
    return sendJson(call.reply, 200, restore);
  }),
];

const normalized = (path = ''): string => pathOfNames(namesInPath(path));

async function volumeOf({ context, request, reply, params, view }: VolumeCall): Promise<Volume> {
  await context.controlPlane.readBarrier();
  const volume = findObject(view, 'Volume', params.name);
  assertStaysUnprotected(context, request.raw, reply.raw, volume);
  return volume;
}

async function siteAt(call: VolumeCall, streams: FileStreams, at: string | undefined): Promise<DataLocation> {
  const volume = await volumeOf(call);
  if (at === undefined) return streams.liveSite(volume, call.view);
  const entry = await streams.entryAt(volume, at);
  assertOwnEntry(call.request.raw, volume, entry);
  return streams.siteOf(volume, entry);
}

/** Aborts when the response has ended, or its reader has left. */
function signalOf({ reply }: VolumeCall): AbortSignal {
  const closed = new AbortController();
  reply.raw.once('close', () => closed.abort());
  return closed.signal;
}
