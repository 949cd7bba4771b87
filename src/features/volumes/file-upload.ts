// The route that writes a file into a volume. It is a WebSocket, because the body of a request must arrive within seconds.

import type { WebSocket } from 'ws';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { namesInPath, pathOfNames } from '../../model/volumes/file-names.ts';
import { uploadSchema } from '../../model/volumes/files-schema.ts';
import { noticeEnd } from '../../platform/tunnels/joining.ts';
import { encodeFrame } from '../../protocol/agent/tunnel-frames.ts';
import { callerOf } from '../../server/api/callers.ts';
import type { Handler } from '../../server/api/handle.ts';
import { count, queryOf } from '../../server/api/request.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { handleTunnel } from '../../server/api/resources/tunnels.ts';
import type { FeatureHost } from '../../server/feature.ts';
import { assertStaysUnprotected } from './access.ts';
import { fileSpec } from './file-spec.ts';
import { assertCurrentAgent, type FileParts, type FileStreams } from './file-streams.ts';

export const uploadRoutes = (
  streams: FileStreams,
  tunnels: FileParts['tunnels'],
  onEvent: FeatureHost['onEvent'],
): readonly Handler[] =>
  handleTunnel(fileSpec.upload, (context, request, name) => {
    const { unredactedView: view, log } = context;
    const query = queryOf(request, ['path', 'bytes', 'replaces']);
    const bytes = count(query, 'bytes', limits.copyBytesMax, undefined);
    const upload = parseFields(uploadSchema, { bytes, replaces: query.replaces });
    const path = pathOfNames(namesInPath(query.path ?? ''));
    if (path === '') throw new OrionError('INVALID', 'Name the file, from the root of the volume.');
    const volume = findObject(view, 'Volume', name);
    assertStaysUnprotected(context, request, request.socket, volume);
    const caller = callerOf(request).name;
    const begin = (client: WebSocket): void => {
      const site = streams.writableSite(volume, view);
      assertCurrentAgent(view, site);
      const { node, ...data } = site;
      log({ caller, volume: name, path, bytes }, 'upload of a file requested');
      const regarding = { kind: 'Volume', ...site.volume } as const;
      const message = `${caller} began to write a file`; // The role readonly sees events, but not the names of files.
      onEvent({ regarding, type: 'Normal', reason: 'FileWriteStarted', message, source: 'peer' });
      const order = { ...data, action: 'upload', path, upload } as const;
      tunnels.attach(client, node, (id) => ({ type: 'volumes.files', id, request: order }));
    };
    return (client) => {
      try {
        begin(client);
      } catch (error) {
        if (!isOrionError(error)) throw error;
        // A browser would not learn the reason of a refused upgrade.
        noticeEnd(client);
        client.send(encodeFrame('error', `${error.code}: ${error.message}`));
        client.close();
      }
    };
  });
