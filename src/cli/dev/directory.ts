// The directory of an `orion dev`. Later starts reuse its ports and data.

import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { loadCluster, type ClusterConfig } from '../../platform/config/cluster.ts';
import { makeDirectories } from '../../platform/fs/directories.ts';
import { privateMarker } from '../../platform/net/private-ports.ts';
import { tryListening } from '../../platform/net/sockets.ts';
import { readDevState } from './dev-state.ts';
import { isAlive } from './process-identity.ts';

/** Ports of the first peer; the others take the next ones that are free. */
const firstApiPort = 6_060;
const firstRaftPort = 7_060;
/** How far from the first port to look for a free one. */
const portsToTry = 500;
const defaultPeerCount = 3;
/** The sizes that cluster.toml allows. */
const peerCounts: readonly number[] = [1, 3, 5];

export interface DevDirectory {
  /** Absolute. */
  readonly path: string;
  readonly configFile: string;
  readonly config: ClusterConfig;
}

/**
 * Opens `path`, or makes it with `peerCount` peers on free ports. Throws `CONFLICT` when a dev runs there, when it was
 * made with another number of peers, or when another program holds one of its ports; `USAGE` when it cannot be made.
 */
export async function openDevDirectory(path: string, peerCount: number | undefined): Promise<DevDirectory> {
  if (peerCount !== undefined && !peerCounts.includes(peerCount)) {
    throw new OrionError('USAGE', `--peer-count is one of ${peerCounts.join(', ')}, not ${peerCount}`);
  }
  const directory = resolve(path);
  const running = readDevState(directory);
  if (running !== undefined && isAlive(running.dev)) {
    throw new OrionError(
      'CONFLICT',
      `orion dev runs in ${path} already (pid ${running.dev.pid}): stop it first, or choose another directory with --dir`,
    );
  }
  const configFile = join(directory, 'cluster.toml');
  if (existsSync(configFile)) {
    keepPrivate(directory);
    const config = loadCluster(configFile);
    await assertFits(path, config, peerCount);
    return { path: directory, configFile, config };
  }
  const text = await newConfig(peerCount ?? defaultPeerCount);
  makeDirectory(directory);
  try {
    writeFileSync(configFile, text);
    keepPrivate(directory);
  } catch (error) {
    throw unusable(path, error);
  }
  return { path: directory, configFile, config: loadCluster(configFile) };
}

/** The entries that `orion dev` creates in its directory. */
const ownNames = /^(?:cluster\.toml|dev\.json|logs|private|(?:peer|node)-\d+)$/;

/** Keeps other users from the cluster's ports, and its data from git and from services with `source: .`. */
function keepPrivate(directory: string): void {
  writeFileSync(
    join(directory, privateMarker),
    'The peers and agents here obey only their own user and root.\n',
  );
  if (readdirSync(directory).every((name) => ownNames.test(name)))
    writeFileSync(join(directory, '.gitignore'), '*\n');
}

/** Like `mkdir -p`. Throws `USAGE`. */
export function makeDirectory(path: string): void {
  try {
    makeDirectories(path);
  } catch (error) {
    throw unusable(path, error);
  }
}

function unusable(path: string, cause: unknown): OrionError {
  return new OrionError('USAGE', `${path} cannot be used: ${messageOf(cause)}; name another directory`, {
    cause,
  });
}

async function assertFits(path: string, config: ClusterConfig, peerCount: number | undefined): Promise<void> {
  if (peerCount !== undefined && peerCount !== config.peers.length) {
    throw new OrionError(
      'CONFLICT',
      `${path} holds a cluster of ${config.peers.length} peers: leave --peer-count out, or give --dir a new directory`,
    );
  }
  for (const peer of config.peers) {
    for (const port of [new URL(peer.api).port, new URL(`http://${peer.raft}`).port]) {
      if (await isFree(Number(port))) continue;
      throw new OrionError(
        'CONFLICT',
        `port ${port} of ${peer.id} in ${path} is in use: end what listens there (a peer started by hand?), or give --dir a new directory`,
      );
    }
  }
}

async function newConfig(peerCount: number): Promise<string> {
  const tables: string[] = ['# Written by orion dev, once; later starts keep it.\n[cluster]\nname = "dev"\n'];
  let api = firstApiPort;
  let raft = firstRaftPort;
  for (let i = 1; i <= peerCount; i += 1) {
    api = await freePort(api);
    raft = await freePort(raft);
    tables.push(`[[peer]]\nid = "peer-${i}"\napi = "http://127.0.0.1:${api}"\nraft = "127.0.0.1:${raft}"\n`);
    api += 1;
    raft += 1;
  }
  return tables.join('\n');
}

/** The first free loopback port at or above `from`. */
async function freePort(from: number): Promise<number> {
  for (let port = from; port < from + portsToTry; port += 1) if (await isFree(port)) return port;
  throw new OrionError('CONFLICT', `no free port from ${from} to ${from + portsToTry - 1}`);
}

const isFree = async (port: number): Promise<boolean> =>
  (await tryListening({ host: '127.0.0.1', port })) === undefined;
