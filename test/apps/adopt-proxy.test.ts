// `orion adopt` on a host with a real Traefik, Caddy, nginx and HAProxy: what each client gets from each site under Compose, and
// wherever the proxies and the apps run afterwards.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import type { Item } from '../../src/cli/commands/adopt/plan.ts';
import { OrionClient } from '../../src/client/index.ts';
import { mainFile, projectRoot } from '../e2e/program.ts';
import type { Box } from '../hosts/box.ts';
import { journey } from '../journey.ts';
import { AppLab, canRunApps, image, type LabNode } from './app-lab.ts';
import { isDocker } from './engine-name.ts';
import { caddyImage, haproxyImage, loadImage, nginxImage, type TestImage, traefikImage } from './images.ts';

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
const composeProgram = join(programs, 'compose/bin/docker-compose');
const hasPrograms =
  existsSync(composeProgram) &&
  [caddyImage, haproxyImage, nginxImage, traefikImage].every((one) => one.isAvailable);

/** It serves its argument at a port that only the image names, and the client's address at one that nothing names. */
const siteImage: TestImage = {
  isAvailable: true,
  user: { name: 'site', id: 999, home: '/tmp' },
  volumes: [],
  programs: {},
  entry: `printf %s "$1" > /tmp/index.html
mkdir -p /tmp/who/cgi-bin
printf '#!/bin/sh\\necho\\nprintf %%s "$REMOTE_ADDR"' > /tmp/who/cgi-bin/index.cgi
chmod +x /tmp/who/cgi-bin/index.cgi
httpd -p 0.0.0.0:3001 -h /tmp/who
exec httpd -f -p 3000 -h /tmp`,
  config: ['ENV PATH=/usr/local/bin:/bin', 'EXPOSE 3000'],
};

const quick = { stop_grace_period: '0s', restart: 'always' };
const site = (text: string, more: object = {}): object => ({
  image: 'localhost/site:1',
  command: [text],
  ...quick,
  ...more,
});
const behindTraefik = (name: string, middlewares: string, more: object = {}): object => ({
  services: {
    web: site(name, {
      networks: ['edge'],
      labels: {
        'traefik.enable': 'true',
        [`traefik.http.routers.${name}.rule`]: `Host(\`${name}.test\`)`,
        [`traefik.http.routers.${name}.middlewares`]: middlewares,
        ...more,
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
      // The app sees an address of the shared network.
      resolvedEachTime: [(await ask(lab.stranger, node, 84)).replace(/\d+$/, '')],
    });
    const asUnderCompose = {
      lan: ['lan', '403'],
      sso: ['sso', '401'],
      basic: ['basic', '401'],
      blog: ['blog', '403'],
      resolvedOnce: ['blog'],
      resolvedEachTime: ['172.30.5.'],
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
      loadImage(host.engine, traefikImage, 'localhost/traefik:3');
      for (const { engine } of lab.nodes) {
        loadImage(engine, caddyImage, 'localhost/caddy:2');
        loadImage(engine, haproxyImage, 'localhost/haproxy:2');
        loadImage(engine, nginxImage, 'localhost/nginx-proxy-manager:2');
      }
      host.engine.cli('network', 'create', '--subnet', '172.30.5.0/24', 'edge');
      const login = `http://${host.box.address}:82/`;
      const middlewares = {
        lan: { ipAllowList: { sourceRange: [lab.stranger.address] } },
        sso: { forwardAuth: { address: login } },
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
        { services: { traefik }, networks: { edge: { external: true } } },
        { 'dynamic.yml': JSON.stringify({ http: { middlewares } }) },
      );
      await up('lan', behindTraefik('lan', 'lan@file'));
      const basic = {
        'traefik.http.middlewares.basic.basicauth.users': 'me:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=',
      };
      await up('sso', behindTraefik('sso', 'sso@file', basic));
      await up('basic', behindTraefik('basic', 'basic'));
      const nginx = {
        image: 'localhost/nginx-proxy-manager:2',
        command: '-e stderr -c /nginx.conf',
        ports: ['84:80'],
        volumes: ['./nginx.conf:/nginx.conf:ro'],
        networks: ['edge'],
        ...quick,
      };
      const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
        (one) => `${one}_temp_path /tmp;`,
      );
      const server = 'listen 80; set $server lan-web-1; location / { proxy_pass http://$server:3001; }';
      const http = `access_log off; ${paths.join(' ')} resolver 127.0.0.11 valid=1s; server { ${server} }`;
      await up(
        'nginx',
        { services: { nginx }, networks: { edge: { external: true } } },
        { 'nginx.conf': `user root; daemon off; pid /tmp/pid; events {} http { ${http} }` },
      );
      // The address of `gap` becomes free, so the app gets another one than its original.
      await up('blog', { services: { gap: site('gap', { profiles: ['gap'] }), web: site('blog') } });
      await compose('blog', 'stop');
      for (const service of ['gap', 'web']) await compose('blog', 'up', '-d', service);
      const caddy = {
        image: 'localhost/caddy:2',
        command: 'caddy run --config /Caddyfile',
        environment: { HOME: '/tmp' },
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
      await until(() => sitesAt(host), asUnderCompose);
    });
    afterAll(() => lab.close());

    const portsAt = (node: LabNode): Promise<readonly string[]> =>
      Promise.all([8080, 8081, 8090].map((port) => ask(lab.stranger, node, port)));
    async function move(node: string, ...services: readonly string[]): Promise<void> {
      for (const service of services) {
        await new OrionClient({ peers: [(await lab.cluster.leader()).api] }).move(service, 0, node);
        await lab.cluster.until(
          `${service} is on ${node}`,
          async () => (await lab.replicaOf(service)).spec.node === node,
        );
      }
    }

    step('while Traefik stays, its apps get no routes, and do not survive', async () => {
      const output = await orion('adopt', '--yes', '--skip=kept', '--skip=traefik', '-o', 'json');
      const { items } = JSON.parse(output) as { items: Item[] };
      expect(items.map(({ project, action, survives }) => `${project} ${action} ${survives}`)).toEqual([
        'basic adopt no',
        'blog adopt yes',
        'caddy adopt yes',
        'haproxy adopt yes',
        'kept leave no',
        'lan adopt no',
        'nginx adopt yes',
        'sso adopt no',
        'traefik leave no',
        'wiki adopt yes',
      ]);
      await until(() => sitesAt(host), asUnderCompose);
      expect(await lab.cluster.list('routes')).toEqual([]);
      expect(await orion('plan', '--lose', 'pi-2')).toMatch(/basic.*only through traefik/);
      for (const name of ['blog', 'lan', 'wiki'])
        expect(await orion('start', fileOf(name))).toMatch(/-web\s+unchanged/);
    });

    step('a port that the cluster had stays with its project on this node', async () => {
      await until(() => portsAt(host), ['wiki', 'wiki', 'kept']);
      await until(() => portsAt(other), ['first', 'wiki', 'first']);
    });

    step(
      'the proxies reach apps on the other node, with a middleware from the labels of one of them',
      async () => {
        await move('pi-1', 'lan-web', 'sso-web', 'blog-web');
        await until(() => sitesAt(host), asUnderCompose);
      },
    );

    step('a second adoption takes Traefik, and the other proxies serve from the other node', async () => {
      await orion('adopt', '--yes', '--skip=kept');
      await until(() => sitesAt(host), asUnderCompose);
      await move('pi-1', 'caddy', 'nginx', 'haproxy');
      await until(() => sitesAt(host), asUnderCompose);
    });

    step('an app that starts later is served, and one that is deleted leaves no ambassador', async () => {
      mkdirSync(join(lab.directory, 'late'));
      writeFileSync(fileOf('late'), JSON.stringify(behindTraefik('late', 'lan@file')));
      await orion('node', 'cordon', 'pi-2');
      await orion('start', fileOf('late'));
      await until(() => ask(lab.stranger, host, 80, 'late'), 'late');
      await orion('delete', 'app', 'late', '--yes');
      await until(
        async () => host.engine.cli('ps', '-aq', '--filter', 'label=orion.ambassador=late-web'),
        '',
      );
    });
  },
  { skip: !canRunApps || !isDocker || !hasPrograms },
);
