// What release 0.2.0 stores: services of all runtimes, routes, jobs, runs, queues, settings, secrets, certificates, tokens and a plugin.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { image } from '../../agent/containers/engine.ts';
import { projectRoot } from '../../e2e/program.ts';
import { type Build, currentBuild } from '../build.ts';
import { eventually, send } from '../installed.ts';
import type { Site } from '../site.ts';
import { apply, type Sample, sh } from './sample.ts';

const publishedPort = 18_060;
export const publishedUrl = `http://127.0.0.1:${publishedPort}`;
/** Of the service `web`: it shows that a setting, a secret and the build have reached it. */
const webResponse = 'hello hunter2 built';
const siteResponse = '<h1>site</h1>';
const routePassword = 'ann:sesame';
const hookKey = 'key-of-the-webhook';

const web = `import { readFileSync } from 'node:fs';
import http from 'node:http';
const text = () => [process.env.GREETING, readFileSync('password'), readFileSync('made')].join(' ');
http.createServer((_, response) => response.end(text())).listen(Number(process.env.PORT), '127.0.0.1');
`;

const specOf = (root: string): object => ({
  services: [
    {
      name: 'web',
      source: '.',
      build: 'printf built > made',
      entry: 'web.mjs',
      runtime: 'node',
      replicas: 2,
      ports: [{ name: 'http', publish: publishedPort }],
      env: { GREETING: '${settings.greeting}', PASSWORD: '${secrets.password}' },
      files: [{ secret: 'password', path: 'password' }],
      health: { ready: { http: '/' } },
      hooks: { afterDeploy: [{ command: sh('echo deployed') }] },
    },
    { name: 'worker', path: '/', runtime: 'command', command: ['sleep', '86400'], onIsolation: 'keep' },
    { name: 'site', source: '.', runtime: 'static' },
    {
      name: 'wasm',
      source: '.',
      runtime: 'wasm',
      entry: 'waiter.wasm',
      mounts: [{ source: join(root, 'data'), target: '/data' }],
    },
    {
      name: 'container',
      image,
      command: ['sleep', '86400'],
      mounts: [{ source: join(root, 'data'), target: '/data' }],
      stop: { graceSeconds: 1 },
    },
    // These need no such program on the machine.
    ...['bun', 'deno'].map((runtime) => ({
      name: runtime,
      source: '.',
      runtime,
      entry: 'web.mjs',
      replicas: 0,
    })),
  ],
  routes: [
    { host: 'shop.lan', service: 'web', tls: 'auto', auth: 'users' },
    { host: 'site.example.org', service: 'site', tls: 'own' },
  ],
  jobs: [
    { name: 'report', path: '/', command: sh('echo reported'), schedule: '0 3 29 2 *' },
    { name: 'failing', path: '/', command: sh('echo broken; exit 3'), after: ['report'] },
    { name: 'deploy', path: '/', command: ['cat'], triggers: [{ hook: 'deploy', secret: 'hook-key' }] },
    { name: 'mail', path: '/', command: ['cat'], triggers: [{ queue: 'mail' }] },
  ],
});

/** Resolves with the status of the response. The certificate of a stored peer may have expired, and is not verified. */
async function callWebhook({ first }: Site): Promise<number | undefined> {
  const options = { rejectUnauthorized: false, headers: { authorization: `Bearer ${hookKey}` } };
  return (await send(`${first.api}/hooks/deploy`, options, 'v1')).status;
}

export async function assertManifestUnchanged(site: Site, build: Build): Promise<void> {
  assert.match(
    await site.orion(build, 'apply', '-f', 'app/orion.json', '--no-wait'),
    /^(\S+ unchanged\n){13}$/,
  );
}

export const basics: Sample = {
  level: 2,

  async write(site, { build, client }) {
    mkdirSync(site.path('data'));
    site.write('app/web.mjs', web);
    site.write('app/index.html', siteResponse);
    copyFileSync(join(projectRoot, 'test/agent/wasm/program.wasm'), site.path('app/waiter.wasm'));
    await client.putSetting('greeting', 'hello');
    const secrets = { password: 'hunter2', users: routePassword, 'hook-key': hookKey };
    for (const [name, text] of Object.entries(secrets)) await client.putSecret(name, text);
    const selfSigned =
      'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 36500 -subj /CN=site -addext subjectAltName=DNS:site.example.org -keyout own.key -out own.pem';
    await promisify(execFile)('openssl', selfSigned.split(' '), { cwd: site.root });
    await site.orion(build, 'cert', 'set', 'own', '--chain', 'own.pem', '--key', 'own.key');
    await apply(site, build, 'app', specOf(site.root));
    await client.runJob('report');
    await client.queue('mail').push('consumed');
    await client.queue('waiting').push({ to: 'ada' }, { priority: 5 });
    await callWebhook(site);
    await eventually('the runs have ended', async () => {
      const { items } = await client.listAll('runs');
      return items.filter(({ status }) => ['succeeded', 'failed'].includes(status.state)).length === 4;
    });
    await eventually(
      'the plugin and the certificates exist',
      async () =>
        (await client.listAll('plugins')).items.length === 1 &&
        (await client.listAll('certificates')).items.length === 2,
    );
    site.routeAuthorities = [
      await eventually('the local CA exists', () => site.orion(build, 'cert', 'authority')),
      readFileSync(site.path('own.pem'), 'utf8'),
    ];
  },

  async probe(site) {
    await eventually('the routes and the published port are served', async () => {
      assert.equal(await site.askRoute('shop.lan', { auth: routePassword }), webResponse);
      assert.equal(await site.askRoute('site.example.org'), siteResponse);
      assert.equal(await (await fetch(publishedUrl)).text(), webResponse);
      return true;
    });
  },

  uses: {
    'the manifest is unchanged': (site) => assertManifestUnchanged(site, currentBuild),
    'the access log has a request': async (site) => {
      await site.askRoute('shop.lan', { auth: routePassword, path: '/afterwards' });
      await eventually('the request is logged', async () =>
        (await site.orion(currentBuild, 'logs', 'web', '--access')).includes('/afterwards'),
      );
    },
    'the webhook starts a run': async (site) => assert.equal(await callWebhook(site), 201),
    'the queue delivers its message': async ({ client }) =>
      assert.deepEqual((await client.queue('waiting').next())?.data, { to: 'ada' }),
    'the output of an old run is kept': async (site) =>
      assert.match(await site.orion(currentBuild, 'logs', 'run/report-1'), /reported/),
    'the plugin runs': async ({ client }) => {
      await eventually(
        'it runs',
        async () => (await client.get('plugins', 'sink')).status.state === 'running',
      );
    },
  },
};
