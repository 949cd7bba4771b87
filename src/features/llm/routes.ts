// The tunnel through which a client uploads a named file to a node (T6 of src/protocol/agent/tunnel.ts).

import { OrionError } from '../../lib/errors.ts';
import { sha256Schema } from '../../model/services/named-file-schema.ts';
import { noticeEnd } from '../../platform/tunnels/joining.ts';
import { encodeFrame } from '../../protocol/agent/tunnel-frames.ts';
import { callerOf } from '../../server/api/callers.ts';
import type { Handler } from '../../server/api/handle.ts';
import { count, queryOf } from '../../server/api/request.ts';
import { handleTunnel } from '../../server/api/resources/tunnels.ts';
import { countParameter, type Spec, unavailable, upgradeResponses } from '../../server/api/spec/route.ts';
import type { Tunnels } from '../../server/dispatcher/tunnels.ts';
import type { FleetFiles } from './named-files.ts';

export const llmSpec = {
  upload: {
    method: 'get',
    path: '/api/files/{name}/upload',
    access: 'developer',
    linked: true,
    tag: 'tunnels',
    summary: 'Upload a named file to a node',
    description:
      'A WebSocket; `name` is the SHA-256 of the file. The first byte of each binary message gives its type. The node sends 1 with the number of bytes that it has, as text, and an empty 1. The client sends the rest as 0, and an empty 0. Last comes 5 if a node has the file, which may be at once, or 6 with the reason.',
    query: [countParameter('bytes', 'the size of the file; required', Number.MAX_SAFE_INTEGER)],
    responses: upgradeResponses,
    errors: unavailable,
  },
} as const satisfies Spec;

export const llmRoutes = (
  files: Pick<FleetFiles, 'chooseReceiver'>,
  tunnels: Pick<Tunnels, 'assertReachable' | 'attach'>,
): readonly Handler[] =>
  handleTunnel(llmSpec.upload, ({ log }, request, name) => {
    const bytes = count(queryOf(request, ['bytes']), 'bytes', Number.MAX_SAFE_INTEGER, undefined);
    const sha256 = sha256Schema.safeParse(name).data;
    if (sha256 === undefined || bytes === undefined)
      throw new OrionError('MALFORMED', 'Expected /api/files/SHA256/upload?bytes=SIZE.');
    const node = files.chooseReceiver(sha256);
    if (node === undefined)
      return (client) => {
        noticeEnd(client);
        client.send(encodeFrame('exit', '0'));
        client.close();
      };
    tunnels.assertReachable(node);
    log({ caller: callerOf(request).name, node, sha256, bytes }, 'client uploads a file');
    return (client) => tunnels.attach(client, node, (id) => ({ type: 'files.upload', id, sha256, bytes }));
  });
