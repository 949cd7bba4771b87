// The shared address on real kernels, in an insecure cluster whose holders run no peer. test/chaos has its faults, and test/machines a
// secure cluster.

import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import type { SharedAddress } from '../../src/model/objects.ts';
import { openApiDocument } from '../../src/server/api/spec/openapi.ts';
import { routeTable } from '../../src/server/route-table.ts';
import { Contract } from '../contract/contract.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { request } from '../e2e/http.ts';
import { projectRoot } from '../e2e/program.ts';
import { journey } from '../journey.ts';
import type { Box } from './box.ts';
import { startCluster } from './cluster.ts';
import { canHost, Hosts } from './hosts.ts';
import { hasAddress, sharedAddress } from './router.ts';

const server = `
  require('http').createServer((request, response) => request.resume().on('end', () => response.end('hello'))).listen(process.env.PORT_HTTP);
  const udp = require('dgram').createSocket('udp4', (data, from) => udp.send(data, from.port, from.address));
  udp.bind(Number(process.env.PORT_ECHO));`;

journey(
  'the shared address',
  (step) => {
    const contract = new Contract(openApiDocument(routeTable), (tag) => tag === 'addresses');
    const api = `http://${sharedAddress}:6060`;
    let hosts: Hosts;
    let cluster: Cluster;
    let laptop: Box;
    let nodes: Box[];

    beforeAll(async () => {
      hosts = await Hosts.start(['peer', 'pi-1', 'pi-2', 'laptop']);
      laptop = hosts.box('laptop');
      nodes = hosts.boxes.slice(1, 3);
      cluster = await startCluster(hosts, { peers: [hosts.box('peer')], nodes });
      await laptop.orion('context', 'add', 'home', `http://${hosts.box('peer').address}:6060`);
      const ports = [
        { name: 'http', publish: 3_000 },
        { name: 'echo', publish: 3_001, protocol: 'udp' },
      ];
      const services = [
        { name: 'web', path: '/', command: [process.execPath, '-e', server], everyNode: true, ports },
      ];
      const body = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'web' }, spec: { services } };
      await request(`${cluster.peer('peer').api}/api/apply`, { method: 'POST', body });
      await cluster.untilRuns('web', 2);
    });
    afterAll(() => hosts.close());

    /** Returns the status, if the response matches the OpenAPI document. */
    async function call(operation: string, body?: object, name = 'shared') {
      const [method = '', path = ''] = operation.split(' ');
      const url = cluster.peer('peer').api + path.replace('{name}', name);
      const { status, ...response } = await request(url, {
        method: method.toUpperCase(),
        body,
        timeoutMs: 60_000,
      });
      const text = response.body === '' ? '' : JSON.stringify(response.body);
      return contract.judge(operation, { status, headers: Object.fromEntries(response.headers), text });
    }

    const settled = () =>
      cluster.until('one node holds it, and the other can take over', async () => {
        const { status } = (await cluster.get<SharedAddress>('/api/addresses/shared')).body;
        const isSettled =
          status.state === 'active' && status.standby.length === 1 && status.previous === undefined;
        return isSettled ? nodes.find((box) => box.name === status.holder && hasAddress(box)) : undefined;
      });

    const evaluate = async (box: Box, script: string) =>
      (await box.run(process.execPath, ['-e', script])).stdout.trim();

    const untilServed = () =>
      cluster.until('TCP and UDP are served', async () => {
        const script = `setTimeout(process.exit, 10_000);
        const udp = require('dgram').createSocket('udp4', (data) => { console.log(String(data)); process.exit(); });
        udp.connect(3001, '${sharedAddress}', () => require('http').get('http://${sharedAddress}:3000', (body) => body.on('data', (data) => udp.send(data))));`;
        return (await evaluate(laptop, script)) === 'hello';
      });

    step('is refused if it is in use or in another network', async () => {
      const refusalOf = async (address: string) => (await laptop.orion('address', 'set', address)).stderr;
      expect(await refusalOf(laptop.address)).toMatch(/already in use by the device [\da-f:]+/);
      expect(await refusalOf(hosts.box('pi-1').address)).toContain('in use by the node pi-1');
      expect(await refusalOf('198.19.7.7')).toMatch(/No node can hold.*pi-1: no interface/s);
      expect(await refusalOf(`${sharedAddress}/24`)).toContain('without a prefix length');
      expect(await call('get /api/addresses/{name}')).toMatch(/^404/);
    });

    step('serves published ports and the API, and is not the own address of its holder', async () => {
      expect(await call('put /api/addresses/{name}', { address: sharedAddress })).toBe('201');
      const holder = await settled();
      await untilServed();
      const { stdout } = await laptop.orion('cluster', 'status', '--peers', api);
      expect(stdout).toContain(`address ${sharedAddress} on pi-`);
      expect((await laptop.orion('ui', '--print')).stdout).toBe(`${api}/\n`);
      expect((await laptop.orion('context', 'ls', '-o', 'json')).stdout).toContain(api);
      const module = join(projectRoot, 'dist/src/platform/discovery/machine-addresses.js');
      const script = `import('${module}').then((m) => console.log(m.machineAddresses().join()))`;
      expect(await evaluate(holder, script)).toBe(holder.address);
      expect(await call('put /api/addresses/{name}', { address: sharedAddress })).toBe('200');
      expect([await call('get /api/addresses'), await call('get /api/addresses/{name}')]).toEqual([
        '200',
        '200',
      ]);
    });

    step.each([[[]], [['--own-mac']]])(
      'leaves a draining node with its connections intact: %j',
      async (flags) => {
        expect((await laptop.orion('address', 'set', sharedAddress, ...flags)).stdout).toContain(
          ' is on pi-',
        );
        const holder = await settled();
        await untilServed();
        const drain = `'${process.execPath}' '${join(projectRoot, 'dist/src/main.js')}' node drain ${holder.name} --wait`;
        const { stdout } = await laptop.run('bash', [
          '-ec',
          `exec 3<>/dev/tcp/${sharedAddress}/3000; printf 'POST / HTTP/1.0\\r\\nContent-Length: 2\\r\\n\\r\\na' >&3; ${drain}; printf b >&3; cat <&3`,
        ]);
        expect(stdout).toMatch(/hello$/);
        await laptop.orion('node', 'uncordon', holder.name);
        expect(await settled()).not.toBe(holder);
        expect(hasAddress(holder)).toBe(false);
      },
    );

    step('with its own MAC address, reaches a client that has pinned it after a pulled cable', async () => {
      laptop.inside.do('ip', 'neigh', 'replace', sharedAddress, 'dev', 'eth0', 'lladdr', '02:6f:0a:da:c8:0a');
      const holder = await settled();
      holder.cut();
      await untilServed();
      holder.mend();
      expect(await settled()).not.toBe(holder);
    });

    step('reports another device that has taken it, until that has gone', async () => {
      const rival = async () => (await cluster.get<SharedAddress>('/api/addresses/shared')).body.status.rival;
      laptop.inside.do('ip', 'address', 'add', `${sharedAddress}/32`, 'dev', 'eth0');
      const mac = await cluster.until('it is noticed', rival, 90_000);
      expect(laptop.inside.do('ip', 'link', 'show', 'eth0')).toContain(mac);
      laptop.inside.do('ip', 'address', 'delete', `${sharedAddress}/32`, 'dev', 'eth0');
      await cluster.until('it is over', async () => (await rival()) === undefined, 90_000);
    });

    step("is apart from a node's address, which says why no node can keep it", async () => {
      const keep = (name: string) => call('post /api/addresses/{name}/keep', {}, name);
      expect(await keep('pi-9')).toMatch(/^404/);
      expect(await keep('pi-1')).toBe('204');
      const { stdout, stderr } = await laptop.orion('address', 'keep', 'pi-1');
      expect(stdout).toBe(`${hosts.box('pi-1').address} is kept: no other node can answer at it yet\n`);
      expect(stderr).toMatch(/pi-2: .* may not change the network/);
      expect((await laptop.orion('address', 'keep', 'pi-1', '--off')).exitCode).toBe(0);
      expect((await laptop.orion('get', 'addresses')).stdout).toMatch(/pi-1 .* off /);
    });

    step('leaves nothing on the machines when it is unset', async () => {
      expect(await call('delete /api/addresses/{name}')).toBe('204');
      const traces =
        'ip address; ip route show table local; nft list tables; grep -H . /proc/sys/net/ipv4/conf/eth0/arp_*';
      await cluster.until('the nodes are clean', () =>
        nodes.every(({ inside }) => !/orion|10\.218\.200|arp_ignore:1/.test(inside.do('sh', '-c', traces))),
      );
      expect((await laptop.orion('address', 'unset')).stdout).toBe('no shared address is set\n');
      expect((await laptop.orion('context', 'ls', '-o', 'json')).stdout).not.toContain(api);
      expect(contract.failures).toEqual([]);
    });
  },
  { skip: !canHost },
);
