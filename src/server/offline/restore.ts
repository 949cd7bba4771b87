// `orion restore`: creates the first peer of a new cluster from a backup of any release.
// V1. Nothing is created until the whole backup is verified, and a non-empty directory is never touched.
// V2. The directory is built under another name and renamed at the end, so a partial restore never starts as
//     a peer.
// V3. On an installed machine, all nodes begin as down. Their names are then free at once, no traffic goes to their addresses, and the
//     new agent does not repeat a program that runs at most once.
// V4. If all machines are lost, an app with data in their directories is stopped before any agent connects. A machine with the old name
//     would otherwise start it on empty ones.

import { createReadStream, readFileSync } from 'node:fs';
import { readdir, rename } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { makeGenesis } from '../../../raft/genesis.ts';
import { asPeerId, type Member } from '../../../raft/types.ts';
import { assert } from '../../lib/assert.ts';
import { isOrionError, messageOf, OrionError } from '../../lib/errors.ts';
import { hash128 } from '../../lib/hash.ts';
import { decodeText } from '../../lib/text-encoding.ts';
import { type AppMember, appNameOf } from '../../model/apps.ts';
import type { CommandBody } from '../../model/command.ts';
import { oldestLevel } from '../../model/level.ts';
import type { Node } from '../../model/objects.ts';
import type { SecurityRow } from '../../model/security/security.ts';
import { uidOf } from '../../model/uid.ts';
import { loadCluster } from '../../platform/config/cluster.ts';
import { makeDirectories } from '../../platform/fs/directories.ts';
import { fsyncDirectory } from '../../platform/fs/durable-file.ts';
import { removeTree } from '../../platform/fs/remove-tree.ts';
import type { Issue } from '../../platform/pki/issuing.ts';
import { type BackupChunk, type BackupHeader, readBackup } from '../../protocol/backup.ts';
import {
  type BackupFiles,
  type CheckedBackup,
  type Restored,
  restoredReason,
  type RestoreOptions,
} from '../../protocol/recovery.ts';
import type { Feature } from '../feature.ts';
import * as features from '../features.ts';
import {
  enrolRestoredAgent,
  enrolRestoredPeer,
  openWithRecoveryKey,
  signAdminToken,
} from '../security/restoring.ts';
import { contentsOf } from '../state/contents.ts';
import { levelIn } from '../state/row.ts';
import { openStorage } from '../storage/open.ts';
import { appendCommands, bootstrapFrom } from './begin.ts';
import { type Inherited, inheritRows, readInherited } from './carry-over.ts';
import { migrate } from './migrate.ts';
import { keepingOwner } from './owner.ts';

/**
 * Throws MALFORMED, FORMAT_TOO_NEW, CONFIG_INVALID, USAGE, FORBIDDEN (wrong recovery key) or DISK_FAILED, and
 * leaves nothing behind. By default `issue` runs in a separate process.
 */
export const restoreBackup = (options: RestoreOptions, issue?: Issue): Promise<Restored> =>
  keepingOwner(options.dataDir, () => restoreDirectory(options, issue));

/** Verifies a backup and its recovery key, and creates nothing. Throws like {@link restoreBackup}. */
export async function checkBackup(files: BackupFiles): Promise<CheckedBackup> {
  const { header, nodes, members, secure } = await openBackup(files);
  return {
    header,
    isSecure: secure !== undefined,
    authorities: secure?.cluster.authorities.map(({ certificate }) => certificate) ?? [],
    hosts: nodes.map(({ status }) => status.address),
    hasContainers: members.some(({ spec }) => spec.runtime === 'container'),
  };
}

async function restoreDirectory(options: RestoreOptions, issue?: Issue): Promise<Restored> {
  const config = loadCluster(options.configFile, { joins: false, isEncrypted: true });
  const listed = config.peers.find(({ id }) => id === options.id);
  if (listed === undefined) {
    throw new OrionError('CONFIG_INVALID', `${options.configFile} has no [[peer]] "${options.id}"`);
  }
  const directory = resolve(options.dataDir);
  await assertEmpty(directory);
  const { header, inherited, nodes, members, secure } = await openBackup(options); // V1
  makeParent(directory);
  const partial = `${directory}.partial`;
  await removeTree(partial);
  try {
    const peerId = asPeerId(listed.id);
    const storage = await openStorage({ directory: partial, peerId });
    try {
      const { api, raft } = listed;
      const voter: Member = { storeId: storage.log.identity.storeId, peerId, api, raft };
      const genesis = makeGenesis({ name: config.name, founders: [voter] }, hash128);
      await storage.state.load();
      for (const { restore } of Object.values<Feature>(features)) {
        await restore?.(partial, header, () => readBackup(readFileBytes(options.backupFile)));
      }
      const base = await bootstrapFrom(storage, {
        genesis,
        voter,
        removed: [],
        found: header,
        inherited,
        audit: {
          path: 'orion restore',
          message: `${peerId} began a new cluster with index ${header.index} of ${header.clusterId}.`,
        },
      });
      const others = config.peers.map(({ id }) => id).filter((id) => id !== listed.id);
      const { agentDir } = options;
      const commands = agentDir === undefined ? [] : nodes.map((node) => markDown(node, base.term)); // V3
      if (options.isAllLost === true) commands.push(...members.flatMap(stopIfBound)); // V4
      let token: string | undefined;
      if (secure !== undefined) {
        const { cluster, recoveryKey } = secure;
        const peer = { name: listed.id, directory: partial, recoveryKey, nowMs: Date.now(), issue };
        await enrolRestoredPeer(cluster, peer);
        if (agentDir === undefined) {
          const name = `restore-${genesis.clusterId.slice(0, 8)}`;
          commands.push({ kind: 'token.create', name, role: 'admin', machine: listed.id });
          const uid = uidOf(genesis.clusterId, base.index + commands.length, 1);
          token = await signAdminToken(cluster, recoveryKey, { name, uid });
        } else commands.push(...(await enrolRestoredAgent(cluster, { ...peer, directory: agentDir })));
      }
      if (commands.length > 0) await appendCommands(storage, base, commands);
      await storage.close();
      await removeTree(directory); // empty, if it exists
      await rename(partial, directory); // V2
      await fsyncDirectory(dirname(directory));
      const access =
        token === undefined
          ? undefined
          : { cluster: config.name, peers: [api.replace(/^http:/, 'https:')], token };
      return { header, clusterId: genesis.clusterId, index: base.index, others, access };
    } finally {
      await storage.close();
    }
  } finally {
    await removeTree(partial);
  }
}

const markDown = ({ metadata }: Node, term: number): CommandBody => ({
  kind: 'node.state',
  fence: { term },
  node: metadata.name,
  resourceVersion: metadata.resourceVersion,
  state: 'down',
  reason: restoredReason,
});

/** A job stops only with its app. */
function stopIfBound(member: AppMember): readonly CommandBody[] {
  const { kind, metadata, spec, status } = member;
  if (status.bindings === undefined) return [];
  return kind === 'Service' && spec.app === undefined
    ? [{ kind: 'service.stop', name: metadata.name }]
    : [{ kind: 'app.stop', name: appNameOf(member) }];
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
  for await (const part of readBackup(readFileBytes(file))) if (part.kind === 'header') ({ header } = part);
  assert(header !== undefined, 'a backup begins with its header');
  return header;
}

interface OpenBackup {
  readonly header: BackupHeader;
  /** At `oldestLevel` or above, like the objects below. */
  readonly inherited: Inherited;
  readonly nodes: readonly Node[];
  readonly members: readonly AppMember[];
  /** Undefined for an insecure cluster. */
  readonly secure: { readonly cluster: SecurityRow; readonly recoveryKey: string } | undefined;
}

async function openBackup({ backupFile, keyFile, recoveryKey }: BackupFiles): Promise<OpenBackup> {
  const header = await verify(backupFile);
  const stored: Inherited = { hash: header.hash, chunks: () => chunksOf(backupFile) };
  const found = await readInherited(stored);
  const rows = levelIn(found) < oldestLevel ? migrate({ ...header, rows: found }).rows : found;
  const { tables, security } = contentsOf(rows.values());
  const { cluster } = security;
  const secure = cluster && { cluster, recoveryKey: recoveryKey ?? readKey(keyFile) };
  if (secure !== undefined) openWithRecoveryKey(secure.cluster, secure.recoveryKey);
  return {
    header,
    inherited: rows === found ? stored : inheritRows(rows),
    nodes: tables.node.values(),
    members: [...tables.job.values(), ...tables.service.values()],
    secure,
  };
}

/** Throws USAGE without one. */
function readKey(file: string | undefined): string {
  if (file === undefined) {
    const message =
      'This backup is of a secure cluster: write its recovery key to a file, and pass that with --key.';
    throw new OrionError('USAGE', message);
  }
  try {
    return decodeText(readFileSync(file), file);
  } catch (error) {
    throw isOrionError(error)
      ? error
      : new OrionError('USAGE', `${file} cannot be read: ${messageOf(error)}`);
  }
}

async function* chunksOf(file: string): AsyncGenerator<BackupChunk, void, undefined> {
  for await (const part of readBackup(readFileBytes(file))) {
    if (part.kind === 'archive') return; // no chunk follows the archives
    if (part.kind === 'chunk') yield part.chunk;
  }
}

async function* readFileBytes(file: string): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* createReadStream(file) as AsyncIterable<Uint8Array>;
  } catch (error) {
    throw new OrionError('USAGE', `${file} cannot be read: ${messageOf(error)}`);
  }
}
