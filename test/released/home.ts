// The cluster that each release leaves behind for later ones: a peer and two agents, in a folder and at an address of their own.
// Why always there: a state holds the paths of its services, and peers and agents remember addresses.

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import type { Collection, Collections } from '../../src/model/kinds.ts';
import type { AuditResponse } from '../../src/protocol/api/operations.ts';
import { killHard, pidsWritingBelow } from '../e2e/leftovers.ts';
import { Program, projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';

const folder = '/tmp/orion-released';
/** On loopback, where nothing else listens. */
export const host = '127.84.0.1';
const ports = { lock: 16_059, api: 16_060, raft: 16_061 };

/** What a data directory held, as the release itself answered. */
export interface Held {
  /** Version of these objects, as `?at` takes it. */
  readonly at: string;
  readonly objects: { readonly [C in Collection]: readonly Collections[C][] };
  /** By service. */
  readonly revisions: Readonly<Record<string, readonly object[]>>;
  readonly operations: AuditResponse['items'];
}

/** expected.json */
export interface Expected {
  /** `peer`, which was told to stop, and `home.backup`, taken just before. */
  readonly stopped: Held;
  /** The last entry that `peer` applied, and the hash of the state behind it. */
  readonly last: { readonly index: number; readonly hash: string };
  /** `killed`: the same peer when it was killed earlier, its last writes in the log alone. */
  readonly killed: Held;
}

/** What the archive of a release holds. */
const parts = [
  'cluster.toml',
  'orion.json',
  'services',
  'peer',
  'killed',
  'node-1',
  'home.backup',
  'expected.json',
];
const ending = '.tar.br';

export const home = {
  directory: folder,
  address: `${host}:${ports.api}`,
  api: `http://${host}:${ports.api}`,
  peerId: 'pi-1',
  configFile: join(folder, 'cluster.toml'),
  config: `[cluster]\nname = "home"\n\n[[peer]]\nid = "pi-1"\napi = "http://${host}:${ports.api}"\nraft = "${host}:${ports.raft}"\n`,
  path: (name: string): string => join(folder, name),
  expected: (): Expected => JSON.parse(readFileSync(join(folder, 'expected.json'), 'utf8')) as Expected,

  /** The peer, on one of the directories in the folder. */
  peer: (directory = 'peer'): Program => {
    const dataDir = join(folder, directory);
    const where = ['--config', home.configFile, '--id', home.peerId, '--data-dir', dataDir];
    return new Program({
      id: home.peerId,
      args: ['peer', 'start', ...where],
      dataDir,
      logFile: join(folder, `${directory}.out`),
    });
  },

  agent: (id: string, disk: string): Program => {
    const dataDir = join(folder, id);
    const where = ['--peers', home.api, '--node-id', id, '--data-dir', dataDir, '--label', `disk=${disk}`];
    return new Program({
      id,
      args: ['agent', 'start', ...where],
      dataDir,
      logFile: join(folder, `${id}.out`),
    });
  },
};

/** Versions of the releases that are kept. */
export const releases = readdirSync(join(projectRoot, 'test/released'))
  .filter((name) => name.endsWith(ending))
  .map((name) => name.slice(0, -ending.length));

const archiveOf = (version: string): string => join(projectRoot, 'test/released', `${version}${ending}`);

/** Answers the size of the archive in bytes. Its parts repeat each other over more bytes than gzip looks back. */
export function pack(version: string, names: readonly string[] = parts, from = folder): number {
  const tar = execFileSync('tar', ['--owner=0', '--group=0', '--sparse', '-c', '-C', from, ...names], {
    maxBuffer: 64 * 2 ** 20,
  });
  const bytes = brotliCompressSync(tar, { params: { [constants.BROTLI_PARAM_LGWIN]: 24 } });
  writeFileSync(archiveOf(version), bytes);
  return bytes.length;
}

export function unpack(version: string, into = folder): void {
  const input = brotliDecompressSync(readFileSync(archiveOf(version)));
  execFileSync('tar', ['-x', '--no-same-owner', '-C', into], { input });
}

/** Waits until no other process uses the folder, and empties it. The answer ends what still runs there, and gives it free. */
export async function takeHome(): Promise<() => Promise<void>> {
  const lock = await until('nobody else uses the folder', listen);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  return async () => {
    for (const pid of pidsWritingBelow(folder)) killHard(pid);
    rmSync(folder, { recursive: true, force: true });
    await new Promise((resolve) => lock.close(resolve));
  };
}

function listen(): Promise<ReturnType<typeof createServer> | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(undefined));
    server.listen({ port: ports.lock, host, exclusive: true }, () => resolve(server));
  });
}
