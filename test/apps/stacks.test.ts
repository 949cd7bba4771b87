// Several Compose projects on two nodes with real engines: shared networks, and proxies that Compose or orion runs.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { routedAddressOf, routedRange } from '../../src/model/network/service-address.ts';
import type { Node } from '../../src/model/objects.ts';
import { Engine } from '../../src/platform/engine/engine.ts';
import { projectRoot } from '../e2e/program.ts';
import { journey } from '../journey.ts';
import { AppLab, canRunApps, image, type LabNode } from './app-lab.ts';
import { isDocker } from './engine-name.ts';
import { caddyImage, loadImage, type TestImage, traefikImage } from './images.ts';

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
const composeProgram = join(programs, 'compose/bin/docker-compose');
const hasPrograms = existsSync(composeProgram) && caddyImage.isAvailable && traefikImage.isAvailable;

/** It serves its argument on port 5432, and answers datagrams on port 5353. Only the image names these. */
const storeImage: TestImage = {
  isAvailable: true,
  user: { name: 'store', id: 999, home: '/tmp' },
  volumes: [],
  programs: { '/usr/local/bin/perl': '/usr/bin/perl' },
  entry: `echo "$1" > /tmp/index.html
perl -e 'socket S, 2, 2, 0; bind S, pack "S n x12", 2, 5353; send S, $ARGV[0], 0, $a while $a = recv S, $_, 9, 0' "$1" &
httpd -p 5433 -h /tmp
exec httpd -f -p 5432 -h /tmp`,
  config: ['ENV PATH=/usr/local/bin:/bin', 'EXPOSE 5432', 'EXPOSE 5353/udp'],
};

const askUdp = `timeout 10 perl -e 'socket S, 2, 2, 0; send S, "?", 0, pack "S n a4 x8", 2, 5353, scalar gethostbyname "db"; recv S, $_, 9, 0; print'`;

const quick = { stop_grace_period: '0s', restart: 'always' };
const store = (text: string, more: object = {}): object => ({
  image: 'localhost/store:1',
  command: [text],
  ...quick,
  ...more,
});
const client = (more: object): object => ({ image, ...quick, ...more });
const external = (...names: readonly string[]): object =>
  Object.fromEntries(names.map((name) => [name, { external: true }]));

journey(
  'several stacks',
  (step) => {
    let lab: AppLab;
    let first: LabNode;
    let second: LabNode;

    function write(name: string, project: object): string {
      const directory = join(lab.directory, name);
      mkdirSync(directory, { recursive: true });
      writeFileSync(join(directory, 'compose.yaml'), JSON.stringify(project));
      return directory;
    }

    async function start(name: string, project: object): Promise<string> {
      const { exitCode, stdout, stderr } = await lab.orionIn(write(name, project), 'start', 'compose.yaml');
      if (exitCode !== 0) throw new Error(`${name} does not start: ${stdout}${stderr}`);
      return stdout + stderr;
    }

    async function compose(name: string, ...args: readonly string[]): Promise<string> {
      const variables = [`DOCKER_HOST=unix://${second.engine.socket}`, `HOME=${lab.directory}`];
      const command = ['-C', join(lab.directory, name), ...variables, composeProgram, ...args];
      const { exitCode, stdout, stderr } = await second.box.run('env', command);
      if (exitCode !== 0) throw new Error(`docker-compose ${args.join(' ')}: ${stderr}`);
      return stdout;
    }

    const wget = async (service: string, url: string): Promise<string> => {
      const { stdout, stderr } = await lab.exec(service, `timeout 5 wget -qO- ${url} 2>&1`);
      return (stdout + stderr).trim();
    };
    const untilSeen = (service: string, url: string, text: string): Promise<unknown> =>
      lab.cluster.until(`${service} gets ${text} from ${url}`, async () => {
        expect(await wget(service, url)).toBe(text);
        return true;
      });
    /** Resolves with the response of the second node, once it matches. */
    const untilServed = (port: number, host: string, pattern: RegExp): Promise<string> =>
      lab.cluster.until(`${host}:${port} has ${pattern}`, async () => {
        const url = `http://${second.box.address}:${port}/`;
        const options = ['-si', '-m', '5', '--noproxy', '*', '-H', `Host: ${host}`, url];
        const { stdout } = await lab.stranger.run('curl', options);
        expect(stdout).toMatch(pattern);
        return stdout;
      });

    const traefik = (ports: readonly string[]): object => ({
      image: 'localhost/traefik:3',
      command: [
        '--providers.docker',
        '--providers.docker.exposedbydefault=false',
        '--entrypoints.web.address=:80',
      ],
      ports,
      volumes: [`${second.engine.socket}:/var/run/docker.sock`],
      networks: ['edge'],
      ...quick,
    });
    const wiki = {
      services: {
        app: store('pages', {
          container_name: 'pages',
          networks: ['edge', 'default'],
          labels: [
            'traefik.enable=true',
            'traefik.http.routers.wiki.rule=Host(`wiki.example.org`)',
            'traefik.http.services.wiki.loadbalancer.server.port=5432',
          ],
        }),
        cache: store('own cache'),
      },
      networks: external('edge'),
    };

    beforeAll(async () => {
      lab = await AppLab.start({ nodes: 2, hasNames: true });
      [first, second] = lab.nodes as [LabNode, LabNode];
      for (const { engine } of lab.nodes) loadImage(engine, storeImage, 'localhost/store:1');
      loadImage(second.engine, caddyImage, 'localhost/caddy:2');
      loadImage(second.engine, traefikImage, 'localhost/traefik:3');
      write('old', {
        services: {
          traefik: traefik(['80:80']),
          caddy: {
            image: 'localhost/caddy:2',
            command: 'caddy reverse-proxy --from :80 --to pages:5432',
            ports: ['81:80'],
            networks: ['edge'],
            ...quick,
          },
          legacy: store('not moved', { networks: { edge: { aliases: ['cache'] } } }),
        },
        networks: { edge: { name: 'edge' } },
      });
      await compose('old', 'up', '-d');
    });
    afterAll(() => lab.close());

    step(
      'a client that started first reaches another project at the ports that only its image exposes',
      async () => {
        await start('shop', {
          services: { web: store('web', { networks: ['data', 'default'] }), cache: store('own cache') },
          networks: external('data'),
        });
        await start('base', {
          services: {
            db: store('rows', {
              container_name: 'postgres',
              'x-orion': { reachable: 'cluster' },
              networks: { data: { aliases: ['cache', 'sql'] } },
            }),
            hidden: store('hidden'),
          },
          networks: { data: { name: 'data' } },
        });
        const nodes = await Promise.all(['shop-web', 'base-db'].map((name) => lab.replicaOf(name)));
        expect(nodes[0]?.spec.node).not.toBe(nodes[1]?.spec.node);
        for (const name of ['db', 'postgres', 'sql']) await untilSeen('shop-web', `${name}:5432`, 'rows');
        expect((await lab.exec('shop-web', askUdp)).stdout).toBe('rows');
      },
    );

    step('a program that only asks DNS servers finds it, also at a port that nothing names', async () => {
      const address = `$(busybox nslookup -type=a postgres | sed -n '/^Name:/,$s/^Address: //p' | head -1)`;
      await untilSeen('shop-web', `${address}:5433`, 'rows');
    });

    step('its own names win, and other services, ports and machines stay out', async () => {
      expect(await wget('shop-web', 'cache:5432')).toBe('own cache');
      expect(await wget('shop-web', 'db:5434')).toMatch(/refused/);
      for (const [service, name] of [
        ['shop-web', 'hidden'],
        ['shop-cache', 'postgres'],
      ] as const)
        expect((await lab.exec(service, 'cat /etc/hosts')).stdout).not.toContain(name);
      await lab.stranger.run('ip', ['route', 'add', routedRange, 'via', first.box.address]);
      for (const host of [first.box.address, second.box.address, routedAddressOf('base-db')])
        await expect(
          lab.fetch(lab.stranger, `http://${host}:${host.startsWith('247') ? 5_432 : 18_001}/`),
        ).rejects.toThrow(host);
    });

    step(
      "a project joins another's default network, and has its names from the first instruction",
      async () => {
        const command = ['sh', '-c', 'grep -w hidden /etc/hosts > /www/index.html; exec httpd -f -h /www'];
        await start('tool', {
          services: { ui: client({ command, networks: ['base_default'] }) },
          networks: external('base_default'),
        });
        expect(await wget('tool-ui', '127.0.0.1')).toContain(routedAddressOf('base-hidden'));
        await untilSeen('tool-ui', 'hidden:5432', 'hidden');
      },
    );

    step('the names work after the server has moved', async () => {
      const { node } = (await lab.replicaOf('base-db')).spec;
      await lab.orion('node', 'drain', node);
      await lab.cluster.until(
        'it has moved',
        async () => (await lab.replicaOf('base-db')).spec.node !== node,
      );
      await lab.orion('node', 'uncordon', node);
      await lab.replicaOf('shop-web');
      await untilSeen('shop-web', 'db:5432', 'rows');
    });

    step(
      "an app moves over behind Compose's Traefik and Caddy, and reaches the containers that stay",
      async () => {
        await lab.cluster.until('the node reports its network', async () =>
          (await lab.cluster.list<Node>('nodes')).some(({ status }) =>
            status.engineNetworks?.includes('edge'),
          ),
        );
        await start('wiki', wiki);
        expect((await lab.replicaOf('wiki-app')).spec.node).toBe('pi-2');
        await untilServed(80, 'wiki.example.org', /pages/);
        await untilServed(81, 'wiki.example.org', /Server: Caddy[^]*pages/);
        expect(await wget('wiki-app', 'legacy:5433')).toBe('not moved');
        // Podman's DNS server has no order among the networks of a container.
        expect(await wget('wiki-app', isDocker ? 'cache:5432' : 'wiki-cache:5432')).toBe('own cache');
        expect(await wget('wiki-app', 'base-db.orion:5432')).toBe('rows');
        expect(await start('wiki', wiki)).toMatch(/wiki-app\s+unchanged/);
      },
    );

    step("orion's route takes over once its entry point is defined, and that proxy is gone", async () => {
      const [, definition = ''] = /add "(.*?)" to the setting/.exec(await start('wiki', wiki)) ?? [];
      expect(await lab.cluster.list('routes')).toEqual([]);
      await lab.orion('setting', 'set', 'orion-middlewares', definition);
      await start('wiki', wiki);
      await compose('old', 'rm', '--stop', '--force');
      await untilServed(80, 'wiki.example.org', /pages/);
    });

    step('a Traefik that orion runs gets the line that frees its port, and then finds the app', async () => {
      const container = second.engine.cli('ps', '-q', '--filter', 'label=orion.service=wiki-app').trim();
      // The agent connects the container again at its next scan, which may come between the two commands.
      await lab.cluster.until('the network is gone, so that the agent has to create it', () => {
        second.engine.cli('network', 'disconnect', 'edge', container);
        second.engine.cli('network', 'rm', 'edge');
        return true;
      });
      const project = { services: { traefik: traefik(['80:80']) }, networks: { edge: { name: 'edge' } } };
      const refusal = await start('gate', project).catch((error: Error) => error.message);
      const command = /free it with: orion (.*)/.exec(refusal)?.[1] ?? refusal;
      expect(command).toBe('delete route wiki-example-org');
      await lab.orion(...command.split(' '));
      await lab.orion('node', 'cordon', 'pi-1');
      await start('gate', project);
      await untilServed(80, 'wiki.example.org', /pages/);
      await start('wiki', wiki);
      expect(await lab.cluster.list('routes')).toEqual([]);
    });

    step('names work beside a bridge with a name of its own, which still does not reach them', async () => {
      const network = {
        Name: 'lan',
        Driver: 'bridge',
        Options: { 'com.docker.network.bridge.name': 'lan0' },
        IPAM: { Config: [{ Subnet: '10.199.0.0/24' }] },
      };
      await new Engine(() => second.engine.socket).perform({
        method: 'POST',
        path: '/networks/create',
        body: network,
      });
      await lab.cluster.until('the node reports its network', async () =>
        (await lab.cluster.list<Node>('nodes')).some(({ status }) => status.engineNetworks?.includes('lan')),
      );
      await start('media', {
        services: { ui: client({ networks: ['lan', 'default'] }) },
        networks: external('lan'),
      });
      const { pid } = (await lab.replicaOf('media-ui')).status;
      const route = async (words: string): Promise<void> => {
        const { stderr } = await second.box.run('sh', ['-c', `nsenter -n -t ${pid} ip route ${words}`]);
        expect(stderr).toBe('');
      };
      await route('replace default via 10.199.0.1'); // As Docker before 28 may do.
      await untilSeen('media-ui', 'base-db.orion:5432', 'rows');
      await route(`add ${routedAddressOf('base-db')} via 10.199.0.1`);
      expect(await wget('media-ui', 'base-db.orion:5432')).not.toContain('rows');
    });
  },
  { skip: !canRunApps || !hasPrograms },
);
