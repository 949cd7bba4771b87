// `GET /api/backup`: the state at one index and the files of services, as one file. Any peer serves it without pausing.
//
// A1. A peer writes one backup at a time; the next request fails with BUSY.
// A2. The backup is aborted if the client disconnects, or reads nothing for `responseStallMs`.

import { Readable } from 'node:stream';
import { messageOf, OrionError } from '../../lib/errors.ts';
import type { ArchiveName, Archives } from '../../protocol/api/archives.ts';
import { type BackupHeader, writeBackup } from '../../protocol/backup.ts';
import { type Handler, handleUnchecked } from '../../server/api/handle.ts';
import { consistency, fresh, type Route, unavailable } from '../../server/api/spec/route.ts';
import type { BackupSource, ControlPlane } from '../../server/peer/control-plane.ts';

export const downloadRoute = {
  method: 'get',
  path: '/api/backup',
  access: 'admin',
  tag: 'cluster',
  summary: 'Download a backup of the cluster state',
  description:
    'A snapshot at one log index, in the format that orion restore reads. A peer writes one backup at a time.',
  query: [consistency],
  responses: {
    200: fresh({
      description: 'the backup; its trailer shows that it is complete',
      content: { type: 'application/octet-stream', schema: { type: 'string', format: 'binary' } },
    }),
  },
  errors: unavailable,
} as const satisfies Route;

export function handleDownload(): Handler {
  let isTaken = false; // A1
  return handleUnchecked(downloadRoute, async ({ context, request, reply, readView }) => {
    const { controlPlane, ports, clients, log } = context;
    if (request.method === 'HEAD') {
      await readView();
      return reply.header('content-type', 'application/octet-stream').send();
    }
    if (isTaken) {
      throw new OrionError(
        'BUSY',
        'this peer is already writing a backup; wait for it to finish, or try another peer',
      );
    }
    isTaken = true;
    try {
      await readView();
      const { socket } = request.raw;
      clients.openStream({ socket, response: reply.raw, onStop: () => void reply.raw.destroy() });
      clients.onWaiting(socket, true); // A2: it is never silent by itself
      const { content, close } = await openBackupFile(controlPlane, ports.archives);
      const stream = Readable.from(content, { objectMode: false });
      stream.once('end', () => (isTaken = false)); // before the client sees the end
      stream.once('close', () => {
        isTaken = false;
        close().catch((error: unknown) => log({ error: messageOf(error) }, 'a backup was not closed')); // A2
      });
      return await reply.header('content-type', 'application/octet-stream').send(stream);
    } catch (error) {
      isTaken = false;
      throw error;
    }
  });
}

/** The bytes of a backup of the current state. The caller must close it. Throws BUSY. */
export async function openBackupFile(
  controlPlane: Pick<ControlPlane, 'openBackup'>,
  archives: Archives,
): Promise<{ readonly content: AsyncIterable<Uint8Array>; readonly close: () => Promise<void> }> {
  const before = archives.named();
  const source = await controlPlane.openBackup();
  const header = await withArchives(source, [...before, ...archives.named()], archives);
  const content = writeBackup(header, source.chunks, ({ digest }) => contentOf(archives, digest));
  return { content, close: () => source.close() };
}

/** The header of `source`, which is closed where that fails. Throws BUSY. */
async function withArchives(
  source: BackupSource,
  named: readonly ArchiveName[],
  archives: Archives,
): Promise<BackupHeader> {
  try {
    const { here, lost } = await archives.sort([...new Map(named.map((one) => [one.digest, one])).values()]);
    return {
      ...source.header,
      ...(here.length > 0 && { archives: here.map(nameOf) }),
      ...(lost.length > 0 && { lost: lost.map(nameOf) }),
    };
  } catch (error) {
    await source.close();
    throw error;
  }
}

const nameOf = ({ digest, bytes }: ArchiveName): ArchiveName => ({ digest, bytes });

async function* contentOf(archives: Archives, digest: string): AsyncGenerator<Uint8Array, void, undefined> {
  yield* await archives.read(digest, 0);
}
