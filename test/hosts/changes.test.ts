// One cluster on three boxes, and what may change while it works: addresses, its protection, and its authority. Nothing that was acknowledged
// is lost.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { caIn } from '../../src/cli/connection/credentials.ts';
import type { Setting } from '../../src/model/objects.ts';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import type { SecurityResponse } from '../../src/protocol/api/machines.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { WriteLoad } from '../e2e/load.ts';
import type { Peer } from '../e2e/peer.ts';
import { echoScript } from '../e2e/services.ts';
import { journey } from '../journey.ts';
import type { Box } from './box.ts';
import { startCluster } from './cluster.ts';
import { canHost, Hosts } from './hosts.ts';
import { BoxLoad } from './load.ts';
import { readdress, untilFound } from './moving.ts';

let hosts: Hosts;
let cluster: Cluster;
/** Where a user works. */
let first: Box;
/** Of a program. */
let token: string;
/** What was acknowledged: data by the names of settings. */
const written = new Map<string, string>();

const urls = (): readonly string[] => hosts.boxes.map(({ address }) => `http://${address}:6060`);

/** What the user types. */
async function orion(...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await first.orion(...args);
  if (exitCode === 0) return stdout;
  throw new Error(`orion ${args.join(' ')}: ${stderr}${stdout}`);
}

/** Requests of this process speak for an administrator, with the certificate that the first peer has now. */
function takeAccess(): void {
  cluster.security = new CredentialFile(cluster.peer(first.name).dataDir).current;
}

/** Writes settings until `change` is done and writes succeed again. */
async function whileWriting(
  name: string,
  peers: readonly Peer[],
  change: () => Promise<void>,
): Promise<void> {
  const load = new WriteLoad(peers, { name, security: cluster.security });
  await change();
  await cluster.until('writes succeed', () => load.ackedSince(20));
  for (const [setting, data] of (await load.stop()).acknowledged) written.set(setting, data);
}

/** Settings that are not as they were acknowledged. */
async function lost(): Promise<readonly string[]> {
  const settings = await cluster.list<Setting>('settings');
  const kept = new Map(settings.map(({ metadata, spec }) => [metadata.name, spec.data]));
  return [...written.keys()].filter((name) => kept.get(name) !== written.get(name));
}

/** A program uses the cluster and its service until `change` is done. Answers which of its requests failed. */
async function whileUsed(
  name: string,
  access: string | undefined,
  change: () => Promise<void>,
): Promise<readonly string[]> {
  const load = new BoxLoad(hosts, first, {
    peers: urls(),
    ...(access !== undefined && { access: { token: access, ca: caIn(access) } }),
    service: 'web',
    settings: name,
  });
  const untilGoesOn = (): Promise<unknown> => {
    const before = load.seen;
    const goesOn = (): boolean => load.seen.answered > before.answered && load.seen.written > before.written;
    return cluster.until('the program goes on', goesOn);
  };
  await untilGoesOn();
  await change();
  await untilGoesOn();
  const seen = await load.stop();
  if (seen.failures.length > 0) return seen.failures;
  for (let number = 0; number < seen.written; number += 1) written.set(`${name}-${number}`, `${number}`);
  return [];
}

journey(
  'under load',
  (step) => {
    beforeAll(async () => {
      hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3']);
      cluster = await startCluster(hosts);
      first = hosts.box('pi-1');
      await cluster.atHighestLevel();
    });

    afterAll(async () => {
      await hosts.close();
    });

    step('one box after the other gets another address', async () => {
      const leader = await cluster.leader();
      const [follower, ...rest] = cluster.peers.filter((peer) => peer !== leader) as [Peer, Peer];
      await whileWriting('one', rest, async () => {
        for (const [i, { id }] of [leader, follower].entries()) {
          await readdress(cluster, hosts.box(id), `10.218.7.${i + 1}`);
          await untilFound(hosts, cluster);
        }
      });
      expect(await lost()).toEqual([]);
    });

    step('an open cluster is locked, and no request of a program fails', async () => {
      await orion('context', 'add', 'home', urls().join(','));
      const service = { name: 'web', script: echoScript('a', '0.0.0.0'), replicas: 3, ports: ['http'] };
      writeFileSync(join(first.directory, 'orion.json'), JSON.stringify(cluster.manifest('web', [service])));
      await orion('apply', '-f', 'orion.json', '--wait');
      const plain = await whileUsed('plain', undefined, async () => {
        await orion('cluster', 'lock');
        token = (await orion('token', 'create', '--role', 'developer', '--name', 'program')).trim();
      });
      const encrypted = await whileUsed('encrypted', token, async () => {
        await orion('cluster', 'lock', '--finish');
      });
      takeAccess();
      expect([...plain, ...encrypted, ...(await lost())]).toEqual([]);
    });

    step('all boxes get other addresses at once', async () => {
      await whileWriting('all', cluster.peers, async () => {
        for (const [i, box] of hosts.boxes.entries()) await readdress(cluster, box, `10.218.8.${i + 1}`);
        await untilFound(hosts, cluster);
      });
      await orion('context', 'add', 'home', urls()[0] ?? '', '--replace');
      await cluster.untilRuns('web', 3);
      expect(await lost()).toEqual([]);
    });

    step('the authority is replaced, and no request of a program fails', async () => {
      const failures = await whileUsed('rotated', token, async () => {
        await orion('cert', 'rotate');
        await cluster.until('every machine has a certificate of the new authority', async () => {
          takeAccess();
          const { authorities, machines } = (await cluster.get<SecurityResponse>('/api/security')).body;
          if (authorities.length === 1 && machines.every(({ renewed }) => renewed)) return true;
          throw new Error(JSON.stringify({ authorities, machines }));
        });
        takeAccess();
        await cluster.until('no peer trusts the earlier one', () =>
          cluster.peers.every(({ dataDir }) => new CredentialFile(dataDir).current?.authorities.length === 1),
        );
        await cluster.ready();
      });
      expect([...failures, ...(await lost())]).toEqual([]);
    });
  },
  { skip: !canHost },
);
