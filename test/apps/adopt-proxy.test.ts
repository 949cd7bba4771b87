// `orion adopt` on a second host with a real Traefik, Caddy and HAProxy: what each client gets from each site, before and after.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import type { Item } from '../../src/cli/commands/adopt/plan.ts';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { mainFile, projectRoot } from '../e2e/program.ts';
import type { Box } from '../hosts/box.ts';
import { journey } from '../journey.ts';
import { AppLab, canRunApps, image, type LabNode } from './app-lab.ts';
import { isDocker } from './engine-name.ts';
import { caddyImage, haproxyImage, loadImage, type TestImage, traefikImage } from './images.ts';

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
const composeProgram = join(programs, 'compose/bin/docker-compose');
const hasPrograms =
  existsSync(composeProgram) && [caddyImage, haproxyImage, traefikImage].every((one) => one.isAvailable);

/** It serves its argument at a port that only the image names. */
const siteImage: TestImage = {
  isAvailable: true,
  user: { name: 'site', id: 999, home: '/tmp' },
  volumes: [],
  programs: {},
  entry: 'printf %s "$1" > /tmp/index.html\nexec httpd -f -p 3000 -h /tmp',
  config: ['ENV PATH=/usr/local/bin:/bin', 'EXPOSE 3000'],
};

const quick = { stop_grace_period: '0s', restart: 'always' };
const site = (text: string, more: object = {}): object => ({
  image: 'localhost/site:1',
  command: [text],
  ...quick,
  ...more,
});
const behindTraefik = (name: string, middlewares: string): object => ({
  services: {
    web: site(name, {
      networks: ['edge'],
      labels: {
        'traefik.enable': 'true',
        [`traefik.http.routers.${name}.rule`]: `Host(\`${name}.test\`)`,
        [`traefik.http.routers.${name}.middlewares`]: middlewares,
      },
    }),
  },
  networks: { edge: { external: true } },
});

journey(
  'a host with its own proxies on Docker',
  (step) => {
    let lab: AppLab;
    let other: LabNode;
    let host: LabNode;

    /** Runs a program on the host. Throws unless it succeeds. */
    async function run(...words: readonly string[]): Promise<string> {
      const variables = [
        ...['DOCKER_HOST', 'CONTAINER_HOST'].map((name) => `${name}=unix://${host.engine.socket}`),
        `HOME=${lab.directory}`,
        `XDG_CONFIG_HOME=${lab.directory}`,
        `ORION_PEERS=http://${lab.stranger.address}:6060`,
      ];
      const { exitCode, stdout, stderr } = await host.box.run('env', [...variables, ...words]);
      if (exitCode !== 0) throw new Error(`${words.join(' ')}: ${stdout}${stderr}`);
      return stdout;
    }
    const orion = (...args: readonly string[]): Promise<string> => run(process.execPath, mainFile, ...args);
    const fileOf = (name: string): string => join(lab.directory, name, 'compose.yaml');
    const compose = (name: string, ...args: readonly string[]): Promise<string> =>
      run(composeProgram, '-f', fileOf(name), ...args);

    async function up(
      name: string,
      project: object,
      files: Readonly<Record<string, string>> = {},
    ): Promise<void> {
      mkdirSync(join(lab.directory, name));
      for (const [file, text] of Object.entries({ ...files, 'compose.yaml': JSON.stringify(project) }))
        writeFileSync(join(lab.directory, name, file), text);
      await compose(name, 'up', '-d');
    }

    /** The text of a site, or else the status, which is 000 without a response. */
    async function ask(
      from: Box,
      { box }: LabNode,
      port: number,
      name = 'any',
      ...more: readonly string[]
    ): Promise<string> {
      const options = ['-s', '-m', '5', '--noproxy', '*', '-w', '\n%{http_code}', '-H', `Host: ${name}.test`];
      const { stdout } = await from.run('curl', [...options, ...more, `http://${box.address}:${port}/`]);
      return stdout.endsWith('\n200') ? stdout.slice(0, -4) : stdout.slice(-3);
    }

    /** The allow lists have only the stranger. */
    const sitesAt = async (node: LabNode): Promise<Record<string, readonly string[]>> => ({
      lan: [await ask(lab.stranger, node, 80, 'lan'), await ask(other.box, node, 80, 'lan')],
      sso: [
        await ask(lab.stranger, node, 80, 'sso', '-H', 'Ticket: 1'),
        await ask(lab.stranger, node, 80, 'sso'),
      ],
      basic: [
        await ask(lab.stranger, node, 80, 'basic', '-u', 'me:secret'),
        await ask(lab.stranger, node, 80, 'basic'),
      ],
      blog: [await ask(lab.stranger, node, 81), await ask(other.box, node, 81)],
      resolvedOnce: [await ask(lab.stranger, node, 83)],
      ports: [await ask(lab.stranger, node, 8080), await ask(lab.stranger, node, 8090)],
    });
    const asUnderCompose = {
      lan: ['lan', '403'],
      sso: ['sso', '401'],
      basic: ['basic', '401'],
      blog: ['blog', '403'],
      resolvedOnce: ['blog'],
      ports: ['wiki', 'kept'],
    };
    const until = (get: () => Promise<unknown>, expected: unknown): Promise<unknown> =>
      lab.cluster.until(JSON.stringify(expected), async () => {
        expect(await get()).toEqual(expected);
        return true;
      });

    beforeAll(async () => {
      lab = await AppLab.start({ nodes: 2, hasNames: true });
      [other, host] = lab.nodes as [LabNode, LabNode];
      for (const { engine } of lab.nodes) loadImage(engine, siteImage, 'localhost/site:1');
      loadImage(host.engine, caddyImage, 'localhost/caddy:2');
      loadImage(host.engine, traefikImage, 'localhost/traefik:3');
      const login = `http://${host.box.address}:82/`;
      const middlewares = {
        lan: { ipAllowList: { sourceRange: [lab.stranger.address] } },
        sso: { forwardAuth: { address: login } },
        basic: { basicAuth: { users: ['me:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ='] } },
      };
      const traefik = {
        image: 'localhost/traefik:3',
        command: [
          '--providers.docker.exposedbydefault=false',
          '--providers.file.filename=/dynamic.yml',
          '--entrypoints.web.address=:80',
        ],
        ports: ['80:80'],
        volumes: [`${host.engine.socket}:/var/run/docker.sock`, './dynamic.yml:/dynamic.yml:ro'],
        networks: ['edge'],
        ...quick,
      };
      await up(
        'traefik',
        { services: { traefik }, networks: { edge: { name: 'edge' } } },
        { 'dynamic.yml': JSON.stringify({ http: { middlewares } }) },
      );
      for (const name of Object.keys(middlewares)) await up(name, behindTraefik(name, `${name}@file`));
      // The address of `gap` becomes free, so the app gets another one than its original.
      await up('blog', { services: { gap: site('gap', { profiles: ['gap'] }), web: site('blog') } });
      await compose('blog', 'stop');
      for (const service of ['gap', 'web']) await compose('blog', 'up', '-d', service);
      const caddy = {
        image: 'localhost/caddy:2',
        command: 'caddy run --config /Caddyfile',
        ports: ['81:81', '82:82'],
        volumes: ['./Caddyfile:/Caddyfile:ro'],
        networks: ['blog_default'],
        ...quick,
      };
      const Caddyfile = [
        `:81 {\n@outside not remote_ip ${lab.stranger.address}\nrespond @outside 403\nreverse_proxy blog-web-1:3000\n}`,
        ':82 {\n@unknown not header Ticket 1\nrespond @unknown 401\nrespond 200\n}\n',
      ].join('\n');
      await up(
        'caddy',
        { services: { caddy }, networks: { blog_default: { external: true } } },
        { Caddyfile },
      );
      loadImage(host.engine, haproxyImage, 'localhost/haproxy:2');
      const haproxy = {
        ...caddy,
        image: 'localhost/haproxy:2',
        command: '-W -db -f /proxy.cfg',
        ports: ['83:83'],
        volumes: ['./proxy.cfg:/proxy.cfg:ro'],
      };
      await up(
        'haproxy',
        { services: { haproxy }, networks: { blog_default: { external: true } } },
        { 'proxy.cfg': 'listen blog\nbind :83\ntimeout connect 1s\nserver blog blog-web-1:3000\n' },
      );
      await compose('blog', 'rm', '--stop', '--force', 'gap');
      await up('wiki', { services: { web: site('wiki', { ports: ['8080:3000'] }) } });
      await up('kept', { services: { web: site('kept', { ports: ['8090:3000'] }) } });

      const command = ['sh', '-c', 'printf first > /tmp/index.html; exec httpd -f -p 80 -h /tmp'];
      const ports = [8080, 8090].map((publish) => ({ name: `tcp-${publish}`, target: 80, publish }));
      await lab.apply('first', {
        together: true,
        services: [{ name: 'first', image, command: command[0], args: command.slice(1), ports }],
      });
      await orion('setting', 'set', 'orion-middlewares', `sso@file: { forwardAuth: { url: "${login}" } }`);
      await until(() => sitesAt(host), asUnderCompose);
    });
    afterAll(() => lab.close());

    step('the proxies stay, and the host serves every site and port as before', async () => {
      const { items } = JSON.parse(await orion('adopt', '--yes', '--skip=kept', '-o', 'json')) as {
        items: Item[];
      };
      expect(items.map(({ project, action, survives }) => `${project} ${action} ${survives}`)).toEqual([
        'basic adopt no',
        'blog adopt no',
        'caddy leave no',
        'haproxy leave no',
        'kept leave no',
        'lan adopt yes',
        'sso adopt yes',
        'traefik leave no',
        'wiki adopt yes',
      ]);
      await until(() => sitesAt(host), asUnderCompose);
      for (const name of ['blog', 'lan', 'wiki'])
        expect(await orion('start', fileOf(name))).toMatch(/-web\s+unchanged/);
    });

    step('the other node serves the routes with the same restrictions, and its own ports', async () => {
      await until(() => sitesAt(other), {
        ...asUnderCompose,
        basic: ['404', '404'],
        blog: ['000', '000'],
        resolvedOnce: ['000'],
        ports: ['first', 'first'],
      });
      for (const node of lab.nodes) expect(await ask(lab.stranger, node, 8081)).toBe('wiki');
    });

    step('the cluster knows which apps are reached only through a proxy', async () => {
      const { items } = JSON.parse(await orion('get', 'apps', '-o', 'json')) as { items: AppView[] };
      const behind = items.filter(({ status }) => status.obstacles.some(({ kind }) => kind === 'proxy'));
      expect(behind.map(({ metadata, status }) => `${metadata.name} ${status.survives}`)).toEqual([
        'basic no',
        'blog no',
      ]);
      expect(await orion('plan', '--lose', 'pi-2')).toMatch(/blog.*only through caddy/);
    });

    step('orion leaves their ports to the containers that stay, also while these are down', async () => {
      // A port that the proxy waits for is a problem of its node, and one that it has taken keeps the engine from it.
      const { status } = JSON.parse(await orion('get', 'node', 'pi-2', '-o', 'json')) as {
        status: { proxy: object };
      };
      expect(JSON.stringify(status.proxy)).not.toMatch(/port (?:80|8090)\b/);
      for (const name of ['traefik', 'kept']) await compose(name, 'rm', '--stop', '--force');
      for (const name of ['traefik', 'kept']) await compose(name, 'up', '-d');
      await until(() => sitesAt(host), asUnderCompose);
    });

    step('once Traefik is removed, another adoption gives its port to the routes', async () => {
      await compose('traefik', 'rm', '--stop', '--force');
      await orion('adopt', '--yes', '--skip=kept');
      await until(() => sitesAt(host), { ...asUnderCompose, basic: ['404', '404'] });
    });
  },
  { skip: !canRunApps || !isDocker || !hasPrograms },
);
