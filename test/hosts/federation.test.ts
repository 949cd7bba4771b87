// Two secure clusters of three peers: the hub `home`, and its member `cabin` behind a masquerading router.

import { randomBytes, X509Certificate } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import type { Hub, Cluster as Member } from '../../src/features/federation/schema.ts';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import type { SecurityResponse } from '../../src/protocol/api/machines.ts';
import type { Outcome } from '../cli/terminal.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { request } from '../e2e/http.ts';
import { tokenFor } from '../e2e/locked.ts';
import { mainFile } from '../e2e/program.ts';
import { federate } from '../federation/rig.ts';
import { journey } from '../journey.ts';
import { button, hasChromium, launchBrowser, openTab, see } from '../web/browser.ts';
import type { Box } from './box.ts';
import { startCluster } from './cluster.ts';
import { canHost, Hosts } from './hosts.ts';

interface Site {
  readonly cluster: Cluster;
  /** Where its admin `ann` types commands. */
  readonly desk: Box;
  readonly urls: readonly string[];
  token: string;
}

let hosts: Hosts;
let home: Site;
let cabin: Site;

/** Moves `boxes` to a subnet to which only `router` has a route. */
function putBehind(router: Box, boxes: readonly Box[]): void {
  const gateway = '198.19.0.254';
  router.inside.do('ip', 'address', 'add', `${gateway}/16`, 'dev', 'eth0');
  router.inside.do(
    'sh',
    '-ec',
    'cd /proc/sys/net/ipv4; echo 1 > ip_forward; echo 0 | tee conf/*/send_redirects',
  );
  router.inside.do(
    'nft',
    'table ip router { chain out { type nat hook postrouting priority 100; ip saddr 198.19.0.0/16 masquerade; }; }',
  );
  for (const [i, box] of boxes.entries()) {
    box.readdress(`198.19.0.${i + 1}`);
    box.inside.do('ip', 'route', 'add', 'default', 'via', gateway);
  }
}

async function startSite(name: string, nodes: readonly Box[]): Promise<Site> {
  const peers = [1, 2, 3].map((n) => hosts.box(`${name}-${n}`));
  const cluster = await startCluster(hosts, { name, isSecure: true, peers, nodes });
  await cluster.atHighestLevel();
  const urls = peers.map(({ address }) => `https://${address}:6060`);
  return { cluster, desk: hosts.box(`${name}-desk`), urls, token: await tokenFor(cluster, 'ann') };
}

const attempt = ({ desk, urls, token }: Site, line: string): Promise<Outcome> =>
  desk.run('env', [
    `ORION_PEERS=${urls.join(',')}`,
    `ORION_TOKEN=${token}`,
    process.execPath,
    mainFile,
    ...line.split(' '),
  ]);

async function run(site: Site, line: string): Promise<string> {
  const { exitCode, stdout, stderr } = await attempt(site, line);
  if (exitCode !== 0) throw new Error(`orion ${line}: ${stdout}${stderr}`);
  return stdout;
}

const hubOfCabin = async (): Promise<Hub> => (await cabin.cluster.get<Hub>('/api/hubs/home')).body;

async function untilEveryPeerRelays(): Promise<void> {
  const { cluster } = home;
  for (const { id, api } of cluster.peers.filter(({ running }) => running)) {
    await cluster.until(`${id} reaches the member`, async () => {
      const { status, body } = await request(`${api}/clusters/cabin/api/services`, {
        security: cluster.security,
      });
      if (status !== 200) throw new Error(JSON.stringify(body));
      return true;
    });
  }
}

/** Deploys a program that prints `greeting`, waits for its log, and reads its source with `exec`. */
async function operate(greeting: string): Promise<string> {
  const directory = join(home.desk.directory, 'app');
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'main.mjs'), `console.log('${greeting}'); setInterval(() => {}, 1000);`);
  writeFileSync(
    join(directory, 'orion.yaml'),
    `apiVersion: orion/v1
kind: Config
metadata: { name: sauna }
spec:
  services:
    - { name: sauna, runtime: node, source: ., entry: main.mjs }
`,
  );
  await run(home, 'apply -f app/orion.yaml --cluster cabin --wait');
  await cabin.cluster.until('the log has the greeting', async () =>
    (await run(home, 'logs sauna --cluster cabin')).includes(greeting),
  );
  return run(home, 'exec sauna --cluster cabin -- cat main.mjs');
}

/** Replaces the CA and all keys, and drops the old ones. Resolves to the new CA. */
async function rotate(site: Site): Promise<string> {
  const { cluster } = site;
  const { authorities } = JSON.parse(await run(site, 'cert rotate -o json')) as SecurityResponse;
  const ca = authorities.at(-1)!.certificate;
  const { publicKey } = new X509Certificate(ca);
  for (const { id, dataDir } of [...cluster.agents, ...cluster.peers]) {
    // The test continues with the identity of the last peer.
    cluster.security = await cluster.until(`${id} has a certificate of the new CA`, () => {
      const { current } = new CredentialFile(dataDir);
      return new X509Certificate(current!.certificates[0]!).verify(publicKey) && current;
    });
  }
  const finish = { method: 'POST', body: { finish: true }, security: cluster.security, timeoutMs: 60_000 };
  expect((await request(`${(await cluster.leader()).api}/api/security/rotate`, finish)).status).toBe(200);
  site.token = await tokenFor(cluster, 'bob');
  return ca;
}

journey(
  'a member behind NAT',
  (step) => {
    beforeAll(async () => {
      const names = ['home', 'cabin'].flatMap((site) => [1, 2, 3, 'desk'].map((one) => `${site}-${one}`));
      hosts = await Hosts.start(['router', ...names]);
      putBehind(
        hosts.box('router'),
        hosts.boxes.filter(({ name }) => name.startsWith('cabin')),
      );
      [home, cabin] = await Promise.all([
        startSite('home', []),
        startSite('cabin', [hosts.box('cabin-desk')]),
      ]);
    });
    afterAll(() => hosts.close());

    step('joins although the hub has no route to it', async () => {
      expect(() => hosts.box('home-1').inside.do('ip', 'route', 'get', hosts.box('cabin-1').address)).toThrow(
        /unreachable/,
      );
      const token = (await run(home, 'federation invite cabin -o name')).trim();
      await run(cabin, `federation join ${token} --allow developer`);
      await untilEveryPeerRelays();
      const { items } = (await home.cluster.get<{ items: object[] }>('/api/audit')).body;
      expect(items).toContainEqual(
        expect.objectContaining({ actor: 'cluster/cabin', from: hosts.box('router').address }),
      );
    });

    step('takes apply, logs, exec and cp from the hub, and audits hub and caller', async () => {
      expect(await operate('first')).toContain('first');
      const data = randomBytes(2_000_000);
      writeFileSync(join(home.desk.directory, 'sent'), data);
      const remote = `sauna:${join(cabin.desk.directory, 'copy')}`;
      await run(home, `cp sent ${remote} --cluster cabin`);
      await run(home, `cp ${remote} received --cluster cabin`);
      expect(readFileSync(join(home.desk.directory, 'received')).equals(data)).toBe(true);
      const { items } = (await cabin.cluster.get<{ items: object[] }>('/api/audit')).body;
      expect(items).toContainEqual(expect.objectContaining({ actor: 'hub/home/ann', from: 'hub/home' }));
      expect(await home.cluster.list('services')).toEqual([]);
    });

    step('trusts only the new CA after both clusters have rotated their keys', async () => {
      const [ca] = await Promise.all([rotate(home), rotate(cabin)]);
      await cabin.cluster.until(
        'the member knows the new CA',
        async () => (await hubOfCabin()).status.authorities.join() === ca,
      );
    });

    step('reconnects after the leader of the hub loses power, and after its own is killed', async () => {
      await hosts.box((await home.cluster.leader()).id).crash();
      await untilEveryPeerRelays();
      await (await cabin.cluster.leader()).kill();
      await untilEveryPeerRelays();
      expect(await operate('second')).toContain('second');
    });

    step.skipIf(!hasChromium)('appears in the dashboard of the hub', async () => {
      const browser = await launchBrowser(home.desk);
      onTestFinished(() => browser.close());
      const { page, errors } = await openTab(browser);
      const [follower] = await home.cluster.followers();
      await page.goto(`https://${hosts.box(follower!.id).address}:6060/services/sauna/logs?cluster=cabin`);
      await page.getByLabel('Access token').fill(home.token);
      await button(page, 'Log in').click();
      await see(page, /\bsecond$/);
      expect(errors).toEqual([]);
    });

    step('disappears from the hub when it leaves, and learns when it is removed', async () => {
      await run(cabin, 'federation leave');
      await home.cluster.until(
        'the hub has no member',
        async () => (await home.cluster.list<Member>('clusters')).length === 0,
      );
      await federate(home.cluster, cabin.cluster, 'readonly');
      expect((await attempt(home, 'scale sauna 2 --cluster cabin')).stderr).toContain(
        'hub/home/bob has the role readonly',
      );
      await run(home, 'federation remove cabin');
      await cabin.cluster.until('the member knows', async () =>
        (await hubOfCabin()).status.error?.includes('has removed this member'),
      );
    });
  },
  { skip: !canHost },
);
