// Downloads an archive to a file from any reachable peer.
//
// F1. A partial download is kept, and a retry or the next agent resumes it.
// F2. A download with the wrong digest is discarded entirely, since the damaged part cannot be located.

import type { ArchiveClient } from '../../src/client/archives.ts';
import type { Source } from '../../src/model/services/source-schema.ts';
import { PartialFile } from '../../src/platform/fs/partial-file.ts';
import { fileSize } from '../files.ts';

/** Resolves when the file at `path` contains the archive. Rejects on failure, and when `signal` aborts. */
export async function fetchArchive(
  { digest, bytes }: Pick<Source, 'digest' | 'bytes'>,
  path: string,
  { archives, signal }: { readonly archives: Pick<ArchiveClient, 'read'>; readonly signal: AbortSignal },
): Promise<void> {
  const file = new PartialFile(path, fileSize(path)); // F1
  if (file.bytes > bytes) await file.discard();
  await file.append(archives.read({ digest, bytes, offset: file.bytes, signal }));
  if (`sha256:${await file.digest({ signal })}` === digest) return;
  await file.discard(); // F2
  throw new Error('what the peers sent does not match its digest');
}
