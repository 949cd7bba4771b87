// The archives of a replica's mounted files (src/model/services/mounted-files.ts). Each replica keeps them next to its run file,
// still encrypted, so that it can restart without a peer. The container runtime unpacks and removes them.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { ArchiveClient } from '../../src/client/archives.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { mountedArchivesOf } from '../../src/model/services/mounted-files.ts';
import { fsyncDirectory } from '../../src/platform/fs/durable-file.ts';
import type { ArchiveName } from '../../src/protocol/api/archives.ts';
import { whileWanted } from '../deadline.ts';
import type { Records } from '../replicas/records.ts';
import { failure, type ReplicaStep } from '../replicas/step.ts';

type Peers = Pick<ArchiveClient, 'read'>;

export const archiveDirectoryOf = (runFile: string): string => `${runFile}.archives`;

const fileOf = (directory: string, { digest }: ArchiveName): string =>
  join(directory, digest.replace('sha256:', ''));

const matches = (content: Buffer, { digest }: ArchiveName): boolean =>
  `sha256:${createHash('sha256').update(content).digest('hex')}` === digest;

/** Undefined if it is missing or damaged. */
async function readKept(directory: string, archive: ArchiveName): Promise<Buffer | undefined> {
  const content = await fs.promises.readFile(fileOf(directory, archive)).catch(() => undefined);
  return content !== undefined && matches(content, archive) ? content : undefined;
}

async function download(peers: Peers, archive: ArchiveName, signal?: AbortSignal): Promise<Buffer> {
  const content = await buffer(peers.read({ digest: archive.digest, bytes: archive.bytes, signal }));
  if (!matches(content, archive)) throw new Error('what the peers sent does not match its digest');
  return content;
}

/** Downloads an archive that is not on disk, as in a restore test. */
export const readArchive = async (directory: string, archive: ArchiveName, peers: Peers): Promise<Buffer> =>
  (await readKept(directory, archive)) ?? download(peers, archive);

export const fileArchiveStep = (records: Records, peers: Peers): ReplicaStep => ({
  name: 'mounted files',
  run({ replica: { assigned }, isWanted, onProgress, waitFor }) {
    if (assigned.workload.mountedFiles === undefined) return undefined;
    const directory = archiveDirectoryOf(records.runFileOf(assigned.assignmentId));
    const fetchAll = async (unwanted: AbortSignal): Promise<void> => {
      for (const archive of mountedArchivesOf(assigned.workload)) {
        if ((await readKept(directory, archive)) !== undefined) continue;
        const content = await download(peers, archive, unwanted);
        fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
        await fs.promises.writeFile(fileOf(directory, archive), content, { mode: 0o600, flush: true });
        await fsyncDirectory(directory);
        onProgress();
      }
    };
    return waitFor('its files', whileWanted(isWanted, fetchAll)).catch((error: unknown) =>
      isWanted()
        ? failure('SOURCE_FAILED', `its mounted files cannot be fetched: ${messageOf(error)}`)
        : undefined,
    );
  },
});
