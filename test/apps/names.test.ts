// NAME.orion and the addresses of published ports, on two nodes with real engines.

import { afterAll, beforeAll, expect } from 'vitest';
import { previewOf } from '../../src/features/git/preview-plan.ts';
import { present } from '../../src/lib/assert.ts';
import { documentOf, parseManifests } from '../../src/model/manifest/manifest.ts';
import { routedAddressOf, routedRange } from '../../src/model/network/service-address.ts';
import type { Node } from '../../src/model/objects.ts';
import type { Box } from '../hosts/box.ts';
import { journey } from '../journey.ts';
import { newState } from '../state/lab.ts';
import { AppLab, canRunApps, image, type LabNode } from './app-lab.ts';

/** The first process of a container ignores SIGTERM. */
const on = (node: string): object => ({ placement: { labels: { box: node } }, stop: { graceSeconds: 0 } });

const server = (text: string, port: number): readonly string[] => [
  'sh',
  '-c',
  `echo ${text} > /tmp/index.html; exec httpd -f -p ${port} -h /tmp`,
];

/** A process that answers with its argument on all addresses, over HTTP and UDP. */
const answering = `
const [text] = process.argv.slice(1), { PORT, PORT_UDP } = process.env;
require('http').createServer((_, response) => response.end(text + '\\n')).listen(PORT);
const udp = require('dgram').createSocket('udp4');
udp.on('message', (_, from) => udp.send(text, from.port, from.address)).bind(PORT_UDP);`;

/** Prints the response to one datagram. */
const askingUdp = `
const [host, port] = process.argv.slice(1), udp = require('dgram').createSocket(host.includes(':') ? 'udp6' : 'udp4');
udp.on('message', (text) => process.stdout.write(text, () => process.exit()));
udp.connect(port, host, () => udp.send('?'));
setTimeout(() => process.exit(1), 3000);`;

const processService = (name: string, ports: readonly object[], node: string): object => ({
  name,
  path: '/',
  command: [process.execPath, '-e', answering, name],
  ports,
  ...on(node),
});

const udpPort = { name: 'udp', protocol: 'udp' };

const services = [
  {
    name: 'db',
    image,
    command: server('rows', 5_432),
    ports: [{ name: 'sql', target: 5_432 }],
    ...on('pi-1'),
  },
  // It has the number of `db` on all addresses of the clients' node.
  processService(
    'rival',
    [
      { name: 'tcp', port: 5_432 },
      { ...udpPort, port: 5_433 },
    ],
    'pi-2',
  ),
  {
    name: 'own',
    image,
    ports: [{ name: 'web', target: 80, publish: 8_080 }],
    dependsOn: ['db'],
    ...on('pi-2'),
  },
  {
    name: 'shared',
    image,
    command: ['sleep', '1000'],
    container: { network: 'host' },
    dependsOn: ['db'],
    ...on('pi-2'),
  },
  { name: 'plain', path: '/', command: ['sleep', '1000'], dependsOn: ['db'], ...on('pi-2') },
  {
    name: 'portless',
    image,
    command: server('private', 6_379),
    health: { ready: { http: '/', port: 6_379, everySeconds: 1 } },
    dependsOn: ['db'],
    ...on('pi-2'),
  },
];

journey(
  'names and addresses',
  (step) => {
    let lab: AppLab;
    let first: LabNode;
    let second: LabNode;

    const untilFetched = (from: Box, url: string): Promise<string> =>
      lab.cluster.until(`${url} responds`, () => lab.fetch(from, url));
    const wget = async (service: string, url: string): Promise<string> =>
      (await lab.exec(service, `busybox timeout 5 busybox wget -qO- ${url}`)).stdout;
    const shell = async (box: Box, script: string): Promise<string> => {
      const { exitCode, stdout, stderr } = await box.run('sh', ['-ec', script]);
      if (exitCode !== 0) throw new Error(`${script}: ${stderr}`);
      return stdout;
    };
    const askUdp = async (
      box: Box,
      host: string,
      port: number,
      prefix: readonly string[] = [],
    ): Promise<string> =>
      (await box.run('env', [...prefix, process.execPath, '-e', askingUdp, host, String(port)])).stdout;
    const untilAnswered = (...asked: Parameters<typeof askUdp>): Promise<string> =>
      lab.cluster.until('a datagram returns', async () => (await askUdp(...asked)) || false);
    /** What an agent may change on its machine. */
    const changes = (box: Box): Promise<string> =>
      shell(
        box,
        `cat /etc/hosts; ip route show table all root ${routedRange}; nft list tables | sed -n /orion_/p`,
      );
    let untouched: string;

    beforeAll(async () => {
      lab = await AppLab.start({ nodes: 2, hasNames: true });
      [first, second] = lab.nodes as [LabNode, LabNode];
      for (const { box } of lab.nodes) await lab.orion('node', 'label', box.name, `box=${box.name}`);
      untouched = await changes(second.box);
      await lab.apply('shop', { services });
      for (const name of ['db', 'rival', 'own', 'shared', 'plain', 'portless'])
        await lab.cluster.untilRuns(name, 1);
      for (const url of ['db.orion:5432', 'rival.orion:5432', 'own.orion']) {
        await untilFetched(second.box, `http://${url}/`);
      }
    });
    afterAll(() => lab.close());

    step('a machine is unchanged until a service has ports', () => {
      expect(untouched).toBe('127.0.0.1 localhost\n127.0.1.1 pi-2\n');
    });

    step.each(['own', 'shared', 'plain', 'portless'])(
      '%s reaches services by their names and URLs',
      async (client) => {
        const urls = 'db.orion:5432 db.orion:18000 rival.orion:5432 own.orion own.orion:8080';
        const script = `for url in $ORION_URL_DB ${urls.replaceAll(/\S+/g, 'http://$&')}; do busybox wget -qO- $url; done`;
        expect((await lab.exec(client, script)).stdout).toBe('rows\nrows\nrows\nrival\nhello\nhello\n');
      },
    );

    step(
      'a container without ports passes its check, and no other machine reaches it, even with a route',
      async () => {
        await lab.replicaOf('portless');
        const address = (await lab.exec('portless', 'busybox hostname -i')).stdout.trim();
        expect(await lab.fetch(second.box, `http://${address}:6379/`)).toBe('private\n');
        await shell(first.box, `ip route add ${address} via ${second.box.address}`);
        for (const host of [second.box.address, address])
          await expect(lab.fetch(first.box, `http://${host}:6379/`)).rejects.toThrow(Error);
        await shell(first.box, `ip route del ${address}`);
      },
    );

    step('in the containers of a preview, the names of production lead to the preview', async () => {
      const [db, , , shared] = services;
      const spec = { services: [{ ...db, command: server('empty', 5_432), ...on('pi-2') }, shared] };
      const text = JSON.stringify({
        apiVersion: 'orion/v1',
        kind: 'Config',
        metadata: { name: 'shop' },
        spec,
      });
      const { manifests } = previewOf(
        { manifests: parseManifests(text, 'json'), values: [] },
        { repository: 'shop', owner: 'shop-x', view: newState() },
      );
      for (const one of manifests) await lab.apply('shop-x', (documentOf(one) as { spec: object }).spec);
      await lab.cluster.untilRuns('shared--x', 1);
      for (const url of ['$ORION_URL_DB', 'http://db.orion:5432']) {
        expect(
          await lab.cluster.until(`${url} responds`, async () => (await wget('shared--x', url)) || false),
        ).toBe('empty\n');
      }
      await lab.apply('shop-x', { services: [] });
      await lab.cluster.until(
        'the preview is gone',
        async () => !JSON.stringify(await lab.cluster.list('assignments')).includes('--x'),
      );
    });

    step('UDP works from a container and from another node', async () => {
      const [own] = await lab.cluster.running('own');
      const inside = ['nsenter', '-n', '-t', String(present(own?.status.pid, 'it runs'))];
      expect(await untilAnswered(second.box, routedAddressOf('rival'), 5_433, inside)).toBe('rival');
      expect(await untilAnswered(first.box, 'rival.orion', 5_433)).toBe('rival');
    });

    step(
      "a port that the service does not declare is refused, and does not lead to the node's programs",
      async () => {
        await expect(lab.fetch(second.box, 'http://own.orion:5432/')).rejects.toThrow(/refused/);
        await expect(lab.fetch(second.box, 'http://db.orion:8080/')).rejects.toThrow(/refused/);
        expect((await lab.exec('own', 'wget -qO- http://own.orion:5432')).stderr).toMatch(/refused/);
      },
    );

    step('jobs, hooks and checks have the names from their first instruction', async () => {
      const command = ['busybox', 'wget', '-qO-', 'http://db.orion:5432'];
      const guarded = {
        health: { ready: { command } },
        hooks: { beforeStart: [{ command }] },
        ...on('pi-2'),
      };
      await lab.apply('tasks', {
        services: [
          { name: 'checked', image, ports: [{ name: 'web', target: 80 }], ...guarded },
          { name: 'checked-process', path: '/', command: ['sleep', '1000'], ...guarded },
        ],
        jobs: [
          { name: 'dump', image, command, ...on('pi-2') },
          { name: 'dump-process', path: '/', command, ...on('pi-2') },
        ],
      });
      for (const job of ['dump', 'dump-process']) {
        expect(await lab.orion('run', job, '-f')).toMatchObject({
          exitCode: 0,
          stdout: expect.stringContaining('rows'),
        });
      }
      for (const name of ['checked', 'checked-process']) {
        const waited = await lab.orion(
          'wait',
          'service',
          name,
          '--for',
          'condition=Available',
          '--timeout',
          '3m',
        );
        expect(waited.exitCode).toBe(0);
      }
    });

    step(
      "the containers and jobs of an app reach other services, and others reach the app's declared ports",
      async () => {
        const command = ['sh', '-c', 'wget -qO- $ORION_URL_DB http://db.orion:5432 http://member.orion'];
        await lab.apply('app', {
          together: true,
          services: [{ name: 'member', image, ports: [{ name: 'web', target: 80 }], ...on('pi-2') }],
          jobs: [{ name: 'report', image, command, dependsOn: ['db', 'member'], ...on('pi-2') }],
        });
        expect(await untilFetched(first.box, 'http://member.orion/')).toBe('hello\n');
        await untilFetched(second.box, 'http://member.orion/');
        expect(await wget('member', 'http://db.orion:5432')).toBe('rows\n');
        const { exitCode, stdout } = await lab.orion('run', 'report', '-f');
        expect([exitCode, stdout.match(/rows|hello/g)]).toEqual([0, ['rows', 'rows', 'hello']]);
      },
    );

    step(
      'a container that already runs gets the names of later services, and loses those of deleted ones',
      async () => {
        await lab.apply('tasks', {
          services: [processService('later', [{ name: 'tcp', port: 7_000 }, udpPort], 'pi-1')],
        });
        for (const client of ['own', 'shared']) {
          const reaches = async (): Promise<boolean> =>
            (await wget(client, 'http://later.orion:7000')) === 'later\n';
          await lab.cluster.until(`${client} reaches it`, reaches);
          expect((await lab.exec(client, 'cat /etc/hosts')).stdout).not.toContain('checked.orion');
        }
      },
    );

    step('a published port with an address is open only there, on the nodes that have it', async () => {
      await shell(first.box, 'ip address add fd00::1/64 dev eth0 nodad');
      await shell(lab.stranger, 'ip address add fd00::9/64 dev eth0 nodad');
      const at = (name: string, publish: number, address: string): object =>
        processService(
          name,
          [
            { name: 'tcp', publish, address },
            { ...udpPort, publish, address },
          ],
          'pi-2',
        );
      await lab.apply('tasks', {
        services: [
          at('local', 8_109, '127.0.0.1'),
          at('lan', 8_109, first.box.address),
          at('six', 8_109, 'FD00:0::1'),
          at('four', 8_110, '0.0.0.0'),
        ],
      });
      for (const [from, host, port, name] of [
        [first.box, '127.0.0.1', 8_109, 'local'],
        [second.box, '127.0.0.1', 8_109, 'local'],
        [lab.stranger, first.box.address, 8_109, 'lan'],
        [lab.stranger, 'fd00::1', 8_109, 'six'],
        [lab.stranger, first.box.address, 8_110, 'four'],
        [second.box, 'lan.orion', 8_109, 'lan'],
      ] as const) {
        expect(await untilFetched(from, `http://${host.includes(':') ? `[${host}]` : host}:${port}/`)).toBe(
          `${name}\n`,
        );
        expect(await untilAnswered(from, host, port)).toBe(name);
      }
      await expect(lab.fetch(lab.stranger, `http://${second.box.address}:8109/`)).rejects.toThrow(/refused/);
      await expect(lab.fetch(lab.stranger, 'http://[fd00::1]:8110/')).rejects.toThrow(/refused/);
      expect(await askUdp(lab.stranger, second.box.address, 8_109)).toBe('');
      const nodes = await lab.cluster.list<Node>('nodes');
      expect(nodes.map(({ status }) => status.proxy?.problems)).toEqual([undefined, undefined]);
    });

    step(
      'another machine is refused although it has a route, also after the rules were flushed',
      async () => {
        await shell(lab.stranger, `ip route add ${routedRange} via ${second.box.address}`);
        const address = routedAddressOf('db');
        const tries = (...ports: readonly number[]): Promise<readonly string[]> =>
          Promise.all(
            ports.map((port) => lab.fetch(lab.stranger, `http://${address}:${port}/`).catch(() => 'closed')),
          );
        expect(await lab.fetch(lab.stranger, `http://${second.box.address}:8080/`)).toBe('hello\n');
        expect(await tries(5_432, 18_000)).toEqual(['closed', 'closed']);
        expect(await askUdp(lab.stranger, routedAddressOf('rival'), 5_433)).toBe('');

        await second.agent.kill();
        expect(await lab.fetch(second.box, 'http://db.orion:5432/')).toBe('rows\n'); // Names outlive the agent.
        await shell(second.box, 'nft list tables | grep orion_ | sed "s/^/delete /" | nft -f -');
        expect(await tries(18_000)).toEqual(['closed']);
        expect(await lab.fetch(second.box, 'http://db.orion:18000/')).toBe('rows\n');
        expect(await askUdp(lab.stranger, routedAddressOf('rival'), 18_001)).toBe('');
        second.agent.start();
        await lab.cluster.until(
          'the next agent has restored them',
          async () => (await wget('own', 'http://db.orion:5432')) === 'rows\n',
        );
      },
    );

    step('names work again after the proxy was killed', async () => {
      const listener = await shell(second.box, `ss -Htlnp src ${routedAddressOf('db')}`);
      process.kill(Number(present(/pid=(\d+)/.exec(listener)?.[1], 'the proxy listens')), 'SIGKILL');
      await lab.cluster.until(
        'the next proxy serves',
        async () => (await wget('own', 'http://db.orion:5432')) === 'rows\n',
      );
    });

    step('an agent that stops with its services leaves its machine as it was', async () => {
      expect(await changes(second.box)).toMatch(/db\.orion[^]*local 247[^]*table ip orion/);
      await second.box.orion('agent', 'stop', '--services', '--data-dir', second.agent.dataDir);
      expect(await changes(second.box)).toBe(untouched);
    });
  },
  { skip: !canRunApps },
);
