// The checks of `orion doctor` for every machine, with or without systemd.

import { X509Certificate } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import * as fs from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { apiAddress, isLoopback } from '../../lib/address.ts';
import { messageOf } from '../../lib/errors.ts';
import { version } from '../../model/version.ts';
import { buildOf } from '../../platform/build.ts';
import { readDiskSpaceSync } from '../../platform/fs/disk-space.ts';
import { CredentialFile } from '../../platform/pki/credentials.ts';
import { dataDiskHint, dataDiskProblem, existing } from './data-disk.ts';
import { type Check, type Examined, type Finding, good, runChecks, warning, wrong } from './finding.ts';
import { openPortsHint } from './firewall/firewall.ts';
import { agentDirectory, peerDirectory } from './machine.ts';
import { ownPlace } from './own-name.ts';
import { directoryOfServices } from './services.ts';
import { daemonsOf, startedUnits } from './units.ts';

/** Thresholds for the latency of a synced write. */
const slowMs = 20;
const tooSlowMs = 200;
/** Peers and agents tolerate clock skew, but it affects token expiry and the comparison of logs. */
const clockMs = 5_000;
const freeBytesMin = 1024 ** 3;
const dayMs = 86_400_000;

const versions: Check<Examined> = () => good(`orion ${buildOf(version)}, node ${process.versions.node}`);

const services: Check<Examined> = ({ machine, directory, system }) => {
  if (machine === undefined)
    return good('nothing is set up here yet: `orion cluster init` or `orion cluster join`');
  if (directoryOfServices(system) !== directory) {
    return good(`${machine.name} in cluster ${machine.cluster} runs in a terminal, and not as a service`);
  }
  const units = startedUnits(daemonsOf(machine, directory));
  const ended = units.filter((unit) => {
    try {
      system.run('systemctl', 'is-active', unit);
      return false;
    } catch {
      return true;
    }
  });
  if (ended.length === 0) return good(`${machine.name} in cluster ${machine.cluster}: ${units.join(', ')}`);
  const remedy = `\`systemctl restart ${ended.join(' ')}\`; \`journalctl -u ${ended[0]}\` shows why it exited`;
  return wrong(`not running: ${ended.join(', ')}`, remedy);
};

/** Before setup, the ports must be free; afterwards, the peers must respond. */
const ports: Check<Examined> = async ({ machine, neighbours }) => {
  if (machine === undefined) {
    try {
      const { api, raft } = await ownPlace(undefined);
      return good(`${api.port} and ${raft.port} at ${api.host} are free`);
    } catch (error) {
      return wrong(messageOf(error), 'see `orion cluster init --help`');
    }
  }
  const silent = neighbours.filter(({ problem, aheadMs }) => aheadMs === undefined && problem !== '');
  if (silent.length === 0) return good(`${neighbours.length} of ${neighbours.length} peers answer`);
  const found = silent.map(({ url, problem }) => `${url} does not answer (${problem})`).join('; ');
  const remedy = `start these machines, and ${openPortsHint}`;
  return { state: silent.length === neighbours.length ? 'wrong' : 'warning', found, remedy };
};

const clock: Check<Examined> = ({ neighbours }) => {
  const [worst] = neighbours
    .flatMap(({ url, aheadMs }) => (aheadMs === undefined ? [] : [{ url, offMs: Math.abs(aheadMs) }]))
    .toSorted((a, b) => b.offMs - a.offMs);
  const now = new Date().toISOString().slice(0, 16);
  if (worst === undefined || worst.offMs <= clockMs) return good(`${now} UTC, no skew detected`);
  const found = `${now} UTC: ${Math.round(worst.offMs / 1_000)} s away from ${worst.url}`;
  return warning(found, '`timedatectl set-ntp true`, here or there');
};

const disk: Check<Examined> = ({ directory }) => {
  const place = existing(directory);
  const { freeBytes } = readDiskSpaceSync(place);
  const free = `${(freeBytes / 1024 ** 3).toFixed(1)} GiB free in ${place}`;
  const ms = syncedWriteMs(place);
  const found = `${free}, ${ms.toFixed(1)} ms for a synced write`;
  const problem = dataDiskProblem(place);
  if (problem !== undefined && ms < tooSlowMs) return warning(`${found}; ${problem}`, dataDiskHint);
  if (freeBytes < freeBytesMin) return warning(found, 'free up space: a full disk stops writes');
  if (ms < slowMs) return good(found);
  const remedy = 'keep the data on an SSD (--data-dir): each change of the cluster waits for such a write';
  return { state: ms < tooSlowMs ? 'warning' : 'wrong', found, remedy };
};

/** Median of a few. */
function syncedWriteMs(directory: string): number {
  const path = join(directory, `.orion-doctor-${process.pid}`);
  const file = fs.openSync(path, 'wx', 0o600);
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

const permissions: Check<Examined> = ({ machine, directory }) => {
  if (machine === undefined) return good('no keys and no data yet');
  const directories =
    machine.role === 'agent'
      ? [agentDirectory(directory)]
      : [peerDirectory(directory), agentDirectory(directory)];
  for (const own of directories) {
    const { uid } = fs.statSync(own);
    const keys = fs.statSync(join(own, 'credentials.json'));
    if ((keys.mode & 0o077) !== 0) {
      const found = `other users can read the keys in ${own}`;
      return wrong(found, `\`chmod 600 ${own}/credentials.json\``);
    }
    if (uid === 0) continue; // A root agent gives some entries to services.
    const strange = fs.readdirSync(own).find((name) => fs.lstatSync(join(own, name)).uid !== uid);
    if (strange === undefined) continue;
    const remedy = `\`chown -R --reference=${own} ${own}\``;
    return wrong(`${join(own, strange)} belongs to another user than ${own}`, remedy);
  }
  return good('only their owners can read the keys');
};

const certificates: Check<Examined> = ({ machine, directory }) => {
  if (machine === undefined) return good('none yet');
  const { certificates: [own = ''] = [] } = new CredentialFile(agentDirectory(directory)).current ?? {};
  const endMs = Date.parse(new X509Certificate(own).validTo);
  const found = `the certificate of this machine expires on ${new Date(endMs).toISOString().slice(0, 10)}`;
  if (endMs - Date.now() > 30 * dayMs) return good(found);
  const remedy = 'it is renewed as soon as the agent reaches a peer: see the other lines';
  return warning(found, remedy);
};

const names: Check<Examined> = async ({ neighbours }) => {
  const hosts = [...new Set(neighbours.map(({ url }) => apiAddress(url)?.host ?? ''))].filter(
    (host) => isIP(host) === 0,
  );
  for (const host of hosts) {
    const remedy = `give ${host} its address in the network, in /etc/hosts or in DNS`;
    try {
      const { address } = await lookup(host);
      if (isLoopback(address)) return wrong(`${host} leads to ${address}`, remedy);
    } catch (error) {
      return wrong(`${host} is not found: ${messageOf(error)}`, remedy);
    }
  }
  return good(hosts.length === 0 ? 'peers are known by their addresses' : `${hosts.join(', ')} are found`);
};

const checks: Readonly<Record<string, Check<Examined>>> = {
  version: versions,
  services,
  ports,
  clock,
  disk,
  permissions,
  certificates,
  names,
};

export const examine = (examined: Examined): Promise<readonly Finding[]> =>
  runChecks(checks, examined, `make sure that this user can read and write ${examined.directory}`);
