// What `orion doctor` looks at on this machine: each check answers what it found, and how to mend what is wrong.

import { X509Certificate } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import * as fs from 'node:fs';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { apiAddress, isLoopback } from '../lib/address.ts';
import { buildOf } from '../lib/build.ts';
import { messageOf } from '../lib/errors.ts';
import { version } from '../protocol/version.ts';
import { CredentialFile } from '../security/credentials.ts';
import { agentFolder, type Box, peerFolder } from './box.ts';
import type { Neighbour } from './neighbours.ts';
import { ownPlace } from './own-name.ts';
import { copyFolder, isCopy } from './program.ts';
import { folderOfServices } from './services.ts';
import type { System } from './system.ts';
import { startedUnits } from './units.ts';

interface Judgement {
  /** `warning`: it works, but not for ever, or not well. */
  readonly state: 'good' | 'warning' | 'wrong';
  readonly found: string;
  /** Of anything but `good`. */
  readonly remedy?: string;
}

export interface Finding extends Judgement {
  readonly check: string;
}

export interface Examined {
  /** Undefined: nothing is set up here yet. */
  readonly box: Box | undefined;
  readonly folder: string;
  readonly neighbours: readonly Neighbour[];
  readonly system: System;
}

type Check = (examined: Examined) => Promise<Judgement> | Judgement;

const good = (found: string): Judgement => ({ state: 'good', found });

/** A write to a log takes as long as its disk takes to be sure of it, in milliseconds. */
const slowMs = 20;
const tooSlowMs = 200;
/** Agents and peers measure time by themselves, but people compare logs, and tokens end at a time. In milliseconds. */
const clockMs = 5_000;
const roomBytes = 1024 ** 3;
const dayMs = 86_400_000;

const versions: Check = ({ system }) => {
  const own = buildOf(version);
  const copy = system.root + copyFolder;
  const installed = isCopy(copy)
    ? `${version}+${fs.readFileSync(join(copy, 'dist/src/build-stamp'), 'utf8')}`
    : own;
  if (installed === own) return good(`orion ${own}, node ${process.versions.node}`);
  const remedy = '`orion cluster init` replaces the copy, and restarts peer and agent';
  return { state: 'warning', found: `services run ${installed} from ${copy}, this is ${own}`, remedy };
};

const services: Check = ({ box, folder, system }) => {
  if (box === undefined)
    return good('nothing is set up here yet: `orion cluster init` or `orion cluster join`');
  if (folderOfServices(system) !== folder) {
    return good(`${box.name} in cluster ${box.cluster} runs in a terminal, and not as a service`);
  }
  const ended = startedUnits(box).filter((unit) => {
    try {
      system.run('systemctl', 'is-active', unit);
      return false;
    } catch {
      return true;
    }
  });
  if (ended.length === 0)
    return good(`${box.name} in cluster ${box.cluster}: ${startedUnits(box).join(', ')}`);
  const remedy = `\`systemctl restart ${ended.join(' ')}\`; \`journalctl -u ${ended[0]}\` shows why it ended`;
  return { state: 'wrong', found: `not running: ${ended.join(', ')}`, remedy };
};

/** Before the box is set up, its ports must be free; later its peer answers there. */
const ports: Check = async ({ box, neighbours }) => {
  if (box === undefined) {
    try {
      const { api, raft } = await ownPlace(undefined);
      return good(`${api.port} and ${raft.port} at ${api.host} are free`);
    } catch (error) {
      return { state: 'wrong', found: messageOf(error), remedy: 'see `orion cluster init --help`' };
    }
  }
  const silent = neighbours.filter(({ problem, aheadMs }) => aheadMs === undefined && problem !== '');
  if (silent.length === 0) return good(`${neighbours.length} of ${neighbours.length} peers answer`);
  const found = silent.map(({ url, problem }) => `${url} does not answer (${problem})`).join('; ');
  const remedy = 'start these machines, and let TCP ports 6060 and 7060 through their firewalls';
  return { state: silent.length === neighbours.length ? 'wrong' : 'warning', found, remedy };
};

const clock: Check = ({ neighbours }) => {
  const [worst] = neighbours
    .flatMap(({ url, aheadMs }) => (aheadMs === undefined ? [] : [{ url, offMs: Math.abs(aheadMs) }]))
    .toSorted((a, b) => b.offMs - a.offMs);
  const now = new Date().toISOString().slice(0, 16);
  if (worst === undefined || worst.offMs <= clockMs) return good(`${now} UTC, as others have it`);
  const found = `${now} UTC: ${Math.round(worst.offMs / 1_000)} s away from ${worst.url}`;
  return { state: 'warning', found, remedy: '`timedatectl set-ntp true`, here or there' };
};

const disk: Check = ({ folder }) => {
  const place = existing(folder);
  const { bavail, bsize } = fs.statfsSync(place);
  const free = `${((bavail * bsize) / 1024 ** 3).toFixed(1)} GiB free in ${place}`;
  const ms = syncedWriteMs(place);
  const found = `${free}, ${ms.toFixed(1)} ms for a synced write`;
  if (bavail * bsize < roomBytes)
    return { state: 'warning', found, remedy: 'make room: a full disk stops writes' };
  if (ms < slowMs) return good(found);
  const remedy = 'keep the data on an SSD (--data-dir): each change of the cluster waits for such a write';
  return { state: ms < tooSlowMs ? 'warning' : 'wrong', found, remedy };
};

/** Median of a few. */
function syncedWriteMs(folder: string): number {
  const path = join(folder, `.orion-doctor-${process.pid}`);
  const file = fs.openSync(path, 'w', 0o600);
  try {
    const times = Array.from({ length: 15 }, () => {
      const startMs = performance.now();
      fs.writeSync(file, Buffer.alloc(4_096));
      fs.fdatasyncSync(file);
      return performance.now() - startMs;
    });
    return times.toSorted((a, b) => a - b)[7] ?? 0;
  } finally {
    fs.closeSync(file);
    fs.rmSync(path);
  }
}

const existing = (path: string): string => (fs.existsSync(path) ? path : existing(dirname(path)));

const permissions: Check = ({ box, folder }) => {
  if (box === undefined) return good('no keys and no data yet');
  const folders = box.role === 'agent' ? [agentFolder(folder)] : [peerFolder(folder), agentFolder(folder)];
  for (const own of folders) {
    const { uid } = fs.statSync(own);
    const keys = fs.statSync(join(own, 'credentials.json'));
    if ((keys.mode & 0o077) !== 0) {
      const found = `other users can read the keys in ${own}`;
      return { state: 'wrong', found, remedy: `\`chmod 600 ${own}/credentials.json\`` };
    }
    const strange = fs.readdirSync(own).find((name) => fs.statSync(join(own, name)).uid !== uid);
    if (strange === undefined) continue;
    const remedy = `\`chown -R --reference=${own} ${own}\``;
    return {
      state: 'wrong',
      found: `${join(own, strange)} belongs to another user than ${own}`,
      remedy,
    };
  }
  return good('keys and data belong to the user of the services alone');
};

const certificates: Check = ({ box, folder }) => {
  if (box === undefined) return good('none yet');
  const { certificates: [own = ''] = [] } = new CredentialFile(agentFolder(folder)).current ?? {};
  const endMs = Date.parse(new X509Certificate(own).validTo);
  const found = `that of this machine ends on ${new Date(endMs).toISOString().slice(0, 10)}`;
  if (endMs - Date.now() > 30 * dayMs) return good(found);
  const remedy = 'it is renewed as soon as the agent reaches a peer: see the other lines';
  return { state: 'warning', found, remedy };
};

const names: Check = async ({ neighbours }) => {
  const hosts = [...new Set(neighbours.map(({ url }) => apiAddress(url)?.host ?? ''))].filter(
    (host) => isIP(host) === 0,
  );
  for (const host of hosts) {
    const remedy = `give ${host} its address in the network, in /etc/hosts or at the name server`;
    try {
      const { address } = await lookup(host);
      if (isLoopback(address)) return { state: 'wrong', found: `${host} leads to ${address}`, remedy };
    } catch (error) {
      return { state: 'wrong', found: `${host} is not found: ${messageOf(error)}`, remedy };
    }
  }
  return good(hosts.length === 0 ? 'peers are known by their addresses' : `${hosts.join(', ')} are found`);
};

const checks: Readonly<Record<string, Check>> = {
  version: versions,
  services,
  ports,
  clock,
  disk,
  permissions,
  certificates,
  names,
};

export async function examine(examined: Examined): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const [check, judge] of Object.entries(checks)) {
    try {
      findings.push({ check, ...(await judge(examined)) });
    } catch (error) {
      const remedy = `see to it that this user can read and write ${examined.folder}`;
      findings.push({ check, state: 'wrong', found: messageOf(error), remedy });
    }
  }
  return findings;
}
