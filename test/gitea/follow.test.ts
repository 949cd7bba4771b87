// A secure cluster follows a private repository of a real Gitea.

import { writeFileSync } from 'node:fs';
import http from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, expect } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { orion } from '../cli/terminal.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { startLocked, tokenFor } from '../e2e/locked.ts';
import { freePorts } from '../e2e/ports.ts';
import { journey } from '../journey.ts';
import { Gitea, hasGitea } from './gitea.ts';
import type { GiteaRepository } from './repository.ts';

// A service's loopback address follows from its name, and other tests' clusters share the loopback. So `followed-db` must be unique.
const manifest = `apiVersion: orion/v1
kind: Config
metadata: { name: shop }
spec:
  secrets: [{ name: session, random: 32 }]
  services:
    - name: web
      source: web
      entry: main.cjs
      ports: [{ name: http }]
      dependsOn: [followed-db]
      env: { SESSION: "\${secrets.session}", STRIPE: "\${secrets.stripe}", MAIL: "\${secrets.mail}" }
      health: { ready: { tcp: http } }
      rollout: { healthySeconds: 0 }
    - name: followed-db
      source: db
      entry: main.cjs
      ports: [{ name: http }]
      mounts: [{ volume: data }]
      rollout: { healthySeconds: 0 }
  jobs: [{ name: report, source: db, command: [printenv, ORION_COMMIT] }]
  routes: [{ host: shop.test, service: web, tls: "off" }]
`;

/** Records the services that have used it in its volume, and responds with all of them. */
const db = `const fs = require('fs'), { PORT, ORION_VOLUME_DATA: data } = process.env;
require('http').createServer((request, response) => {
  fs.writeFileSync(data + request.url, '');
  response.end(fs.readdirSync(data).join());
}).listen(PORT, '127.0.0.1');`;

/** Listens once the file `gate` exists. */
const web = (gate = '/'): string => `const { env } = process;
const server = require('http').createServer(async (_, response) => {
  const users = await fetch(env.ORION_URL_FOLLOWED_DB + '/' + env.ORION_SERVICE_NAME).then((rows) => rows.text(), () => undefined);
  response.end(JSON.stringify({ users, commit: env.ORION_COMMIT, session: env.SESSION, stripe: env.STRIPE, mail: env.MAIL }));
});
const start = () => require('fs').existsSync('${gate}') ? server.listen(env.PORT, '127.0.0.1') : setTimeout(start, 50);
start();`;

type Page = Partial<Record<'users' | 'commit' | 'session' | 'stripe' | 'mail', string>>;

journey(
  'a followed repository',
  (step) => {
    let gitea: Gitea;
    let shop: GiteaRepository;
    let cluster: Cluster;
    let client: OrionClient;
    let env: Record<string, string>;
    let httpPort: number;
    let production: string;

    async function run(words: string, input = ''): Promise<string> {
      const outcome = await orion(
        [...words.split(' '), '--peers', cluster.peerUrls().join(',')],
        env,
        {},
        { input },
      );
      if (outcome.exitCode !== 0) throw new Error(`orion ${words}: ${outcome.stderr}`);
      return outcome.stdout;
    }

    const untilServed = (host: string, commit: string): Promise<Page> =>
      cluster.until(`${host} serves ${commit}`, async () => {
        const page = (await new Promise<unknown>((resolve, reject) => {
          http
            .get(`http://127.0.0.1:${httpPort}/`, { headers: { host }, agent: false }, (response) =>
              resolve(json(response)),
            )
            .on('error', reject);
        })) as Page;
        return page.commit === commit && page.users !== undefined && page;
      });

    const untilStatus = (commit: string, wanted: string): Promise<boolean> =>
      cluster.until(`Gitea shows ${wanted} for ${commit}`, async () => {
        if ((await shop.statusesOf(commit)).at(-1)?.status === wanted) return true;
        throw new Error(JSON.stringify((await client.get('repositories', 'shop')).status));
      });

    async function objects(): Promise<readonly string[]> {
      const lists = await Promise.all(
        ['services', 'jobs', 'routes', 'volumes', 'secrets'].map((resource) => cluster.list(resource)),
      );
      return lists
        .flat()
        .map(({ kind, metadata }) => `${kind} ${metadata.name} ${metadata.uid} ${metadata.generation}`);
    }

    beforeAll(async () => {
      const [plain = 0, https = 0, dns = 0] = await freePorts(3);
      httpPort = plain;
      const locked = await startLocked({
        agentArgs: ['--http-port', `${plain}`, '--https-port', `${https}`, '--dns-port', `${dns}`],
      });
      ({ cluster } = locked);
      gitea = await Gitea.start(locked.signer.certificate);
      await cluster.atHighestLevel();
      const [token, ca] = [await tokenFor(cluster, 'ada'), locked.signer.certificate];
      env = { ORION_TOKEN: token, ORION_CA: ca };
      client = new OrionClient({ peers: cluster.peerUrls(), ca, token });
      for (const { metadata } of (await client.listAll('nodes')).items) await client.trust(metadata.name);
      shop = await gitea.createRepository('shop');
      const secrets = {
        gitea: `${gitea.user}:${gitea.token}`,
        stripe: 'live',
        mail: 'live',
        'shop-preview-stripe': 'test',
      };
      for (const [name, value] of Object.entries(secrets)) await run(`secret set ${name} -f -`, value);
    });

    afterAll(async () => {
      try {
        await cluster.stop();
      } finally {
        await gitea.stop();
      }
    });

    step('deploys its branch, and reports that to Gitea', async () => {
      production = await shop.push(
        'main',
        { 'orion.yaml': manifest, 'web/main.cjs': web(), 'db/main.cjs': db },
        'Open the shop',
      );
      // With this interval, only webhooks can deploy the later commits.
      await run(`git follow shop ${shop.httpUrl} --credentials gitea --every 1h --previews feat/*`);
      await untilStatus(production, 'success');
      expect(await untilServed('shop.test', production)).toMatchObject({ stripe: 'live', users: 'web' });
      expect(await run('describe service/web')).toContain(
        `${production.slice(0, 7)} Open the shop (Ada Lovelace)`,
      );
      expect(await run('run report --follow')).toContain(production);
    });

    step('a webhook to a follower brings a preview, which goes with its branch', async () => {
      const [follower] = await cluster.followers();
      await shop.addWebhook(`${follower?.api.replace('http:', 'https:')}/hooks/git/shop`);
      const before = await objects();
      const sleepy = manifest.replace(
        'dependsOn:',
        'scale: { min: 1, max: 3, cpu: 80, downSeconds: 1 }\n      dependsOn:',
      );
      const commit = await shop.push('feat/X_1', { 'orion.yaml': sleepy });
      await untilStatus(commit, 'success');
      await cluster.until(
        'the preview sleeps',
        async () => (await cluster.running('web--feat-x-1')).length === 0,
      );
      const preview = await untilServed('feat-x-1.shop.test', commit);
      expect(preview).toEqual({
        commit,
        users: 'web--feat-x-1',
        stripe: 'test',
        session: expect.any(String),
      });
      const page = await untilServed('shop.test', production);
      expect(page.users).toBe('web');
      expect(page.session).not.toBe(preview.session);

      await shop.git('push', 'origin', '--delete', 'feat/X_1');
      await cluster.until('the preview is gone', async () => !(await objects()).join().includes('feat'));
      expect(await objects()).toEqual(before);
    });

    step('an invalid commit fails, and production keeps running', async () => {
      await untilStatus(await shop.push('main', { 'orion.yaml': `${manifest}  typo: 1\n` }), 'failure');
      expect(await untilServed('shop.test', production)).toMatchObject({ users: 'web' });
    });

    step('a new leader finishes a deployment, without applying it again', async () => {
      const gate = join(cluster.directory, 'gate');
      const commit = await shop.push(
        'main',
        { 'orion.yaml': manifest, 'web/main.cjs': web(gate) },
        'Add a cart',
      );
      await untilStatus(commit, 'pending');
      const { startedAt } = await cluster.until('the commit is applied', async () => {
        const { status } = await client.get('repositories', 'shop');
        return status.deployments.find((one) => one.commit.id === commit && one.state === 'deploying');
      });
      await (await cluster.leader()).kill();
      writeFileSync(gate, '');
      await untilStatus(commit, 'success');
      await untilServed('shop.test', commit);
      expect((await client.get('repositories', 'shop')).status.deployments).toMatchObject([
        { state: 'deployed', startedAt },
      ]);
      expect(await run('rollout history web')).toMatch(
        /^REVISION.*\n2 .*Ada Lovelace +Add a cart.*\n1 .*Open the shop.*\n$/,
      );
      expect((await client.get('services', 'followed-db')).status.revision).toBe(1);
    });
  },
  { skip: !hasGitea },
);
