// `orion restore`: creates the first peer of a new cluster from a backup.
// V1. Nothing is created until the whole backup is verified, and a non-empty directory is never touched.
// V2. The directory is built under another name and renamed at the end, so a partial restore never starts as
//     a peer.

import { createReadStream, readFileSync } from 'node:fs';
import { open, readdir, rename, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { makeGenesis } from '../../../raft/genesis.ts';
import { asPeerId, type Member } from '../../../raft/types.ts';
import { assert } from '../../lib/assert.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { hash128 } from '../../lib/hash.ts';
import type { SecurityRow } from '../../model/security/security.ts';
import { loadCluster } from '../../platform/config/cluster.ts';
import { makeDirectories } from '../../platform/fs/directories.ts';
import type { Issue } from '../../platform/pki/issuing.ts';
import { type BackupChunk, type BackupHeader, readBackup } from '../../protocol/backup.ts';
import type { Restored, RestoreOptions } from '../../protocol/recovery.ts';
import type { Feature } from '../feature.ts';
import * as features from '../features.ts';
import { enrolRestoredPeer } from '../security/restoring.ts';
import { decodeRow } from '../state/row-codec.ts';
import { securityKey } from '../state/row.ts';
import { openStorage } from '../storage/open.ts';
import { readChunk } from '../storage/snapshot-chunk.ts';
import { bootstrapFrom } from './begin.ts';

/**
 * Throws MALFORMED, FORMAT_TOO_NEW, CONFIG_INVALID, USAGE, FORBIDDEN (wrong recovery key) or DISK_FAILED, and
 * leaves nothing behind. By default `issue` runs in a separate process.
 */
export async function restoreBackup(options: RestoreOptions, issue?: Issue): Promise<Restored> {
  const config = loadCluster(options.configFile, { joins: false, isEncrypted: true });
  const listed = config.peers.find(({ id }) => id === options.id);
  if (listed === undefined) {
    throw new OrionError('CONFIG_INVALID', `${options.configFile} has no [[peer]] "${options.id}"`);
  }
  const directory = resolve(options.dataDir);
  await assertEmpty(directory);
  const header = await verify(options.backupFile); // V1
  const security = await securityIn(options.backupFile);
  const recoveryKey = security && readKey(options.keyFile);
  makeParent(directory);
  const partial = `${directory}.partial`;
  await rm(partial, { recursive: true, force: true });
  try {
    const peerId = asPeerId(listed.id);
    const storage = await openStorage({ directory: partial, peerId });
    try {
      const { api, raft } = listed;
      const voter: Member = { storeId: storage.log.identity.storeId, peerId, api, raft };
      const genesis = makeGenesis({ name: config.name, founders: [voter] }, hash128);
      await storage.state.load();
      for (const { restore } of Object.values<Feature>(features)) {
        await restore?.(partial, header, () => readBackup(bytesOf(options.backupFile)));
      }
      const { index } = await bootstrapFrom(storage, {
        genesis,
        voter,
        removed: [],
        found: header,
        inherited: { hash: header.hash, chunks: () => chunksOf(options.backupFile) },
        audit: {
          path: 'orion restore',
          message: `${peerId} began a new cluster with index ${header.index} of ${header.clusterId}.`,
        },
      });
      const others = config.peers.map(({ id }) => id).filter((id) => id !== listed.id);
      await storage.close();
      if (security !== undefined && recoveryKey !== undefined) {
        const peer = { name: listed.id, directory: partial, recoveryKey, nowMs: Date.now(), issue };
        await enrolRestoredPeer(security, peer);
      }
      await rm(directory, { recursive: true, force: true }); // empty, if it exists
      await rename(partial, directory); // V2
      await syncDirectory(dirname(directory));
      return { header, clusterId: genesis.clusterId, index, others };
    } finally {
      await storage.close();
    }
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
}

async function assertEmpty(directory: string): Promise<void> {
  const names = await readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw unusable(directory, error);
  });
  if (names.length > 0) {
    const message = `${directory} is not empty, and a restore overwrites nothing: name another directory, or move this one away`;
    throw new OrionError('USAGE', message);
  }
}

function makeParent(directory: string): void {
  try {
    makeDirectories(dirname(directory));
  } catch (error) {
    throw unusable(directory, error);
  }
}

const unusable = (directory: string, error: unknown): OrionError =>
  new OrionError('USAGE', `${directory} cannot be used as a data directory: ${messageOf(error)}`);

/** Reads and verifies the whole backup, and returns its header. */
async function verify(file: string): Promise<BackupHeader> {
  let header: BackupHeader | undefined;
  for await (const part of readBackup(bytesOf(file))) if (part.kind === 'header') ({ header } = part);
  assert(header !== undefined, 'a backup begins with its header');
  return header;
}

/** The security row of a verified backup; undefined for an insecure cluster. */
async function securityIn(file: string): Promise<SecurityRow | undefined> {
  for await (const chunk of chunksOf(file)) {
    const row = readChunk(chunk).find(({ key }) => key === securityKey);
    if (row !== undefined) return decodeRow(row.text.toString()) as SecurityRow;
  }
  return undefined;
}

/** Throws USAGE without one. */
function readKey(file: string | undefined): string {
  if (file === undefined) {
    const message =
      'This backup is of a secure cluster: write its recovery key to a file, and pass that with --key.';
    throw new OrionError('USAGE', message);
  }
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    throw new OrionError('USAGE', `${file} cannot be read: ${messageOf(error)}`);
  }
}

async function* chunksOf(file: string): AsyncGenerator<BackupChunk, void, undefined> {
  for await (const part of readBackup(bytesOf(file))) {
    if (part.kind === 'archive') return; // no chunk follows the archives
    if (part.kind === 'chunk') yield part.chunk;
  }
}

async function* bytesOf(file: string): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* createReadStream(file) as AsyncIterable<Uint8Array>;
  } catch (error) {
    throw new OrionError('USAGE', `${file} cannot be read: ${messageOf(error)}`);
  }
}

async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
