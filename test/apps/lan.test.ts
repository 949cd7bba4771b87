// Containers with their own addresses in the LAN, on a real engine.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { Assignment } from '../../src/model/objects.ts';
import type { Outcome } from '../cli/terminal.ts';
import { journey } from '../journey.ts';
import { AppLab, canRunApps, image } from './app-lab.ts';
import { isDocker } from './engine-name.ts';

const [alone, beside, visitor] = ['10.218.9.1', '10.218.9.2', '203.0.113.7'];

const serving = (text: string, more: object): object => ({
  image,
  stop_grace_period: '0s',
  command: ['sh', '-c', `echo ${text} > /www/index.html; exec httpd -f -p 80 -h /www`],
  ...more,
});

journey(
  'addresses in the LAN',
  (step) => {
    let lab: AppLab;
    beforeAll(async () => {
      lab = await AppLab.start({ nodes: 2, hasNames: true });
      await lab.stranger.run('ip', ['address', 'add', `${visitor}/32`, 'dev', 'eth0']);
    });
    afterAll(() => lab.close());

    function start(name: string, services: object): Promise<Outcome> {
      const ipam = { config: [{ subnet: '10.218.0.0/16', gateway: lab.stranger.address }] };
      // No node has an interface of that name. The name of the network makes a bridge the gateway.
      const lan = { name: 'wire', driver: 'macvlan', driver_opts: { parent: 'eno9' }, ipam };
      mkdirSync(join(lab.directory, name), { recursive: true });
      const file = join(lab.directory, name, 'compose.yaml');
      writeFileSync(file, JSON.stringify({ services, networks: { lan, back: {} } }));
      return lab.orion('start', file);
    }

    const get = async (host: string): Promise<string> =>
      (await lab.fetch(lab.stranger, `http://${host}/`)).trim();
    const expectText = (what: string, read: () => Promise<string>, text: string): Promise<unknown> =>
      lab.cluster.until(what, async () => (await read()).trim() === text);
    const getIn = (service: string, host: string) => async () =>
      (await lab.exec(service, `wget -qO- ${host}`)).stdout;

    step('a container has its address and its MAC address, and no other interface', async () => {
      await start('names', {
        web: serving('names', {
          container_name: 'resolver',
          mac_address: '02:11:22:33:44:55',
          networks: { lan: { ipv4_address: alone } },
        }),
      });
      await lab.replicaOf('names-web');
      await expectText('it answers', () => get(alone), 'names');
      const { stdout } = await lab.exec('names-web', 'ip -o link | grep ether');
      expect(stdout.trim().split('\n')).toEqual([expect.stringMatching(/eth0.*02:11:22:33:44:55/)]);
    });

    step('one that is also on a bridge answers other networks, and keeps its ports and names', async () => {
      await start('shop', {
        web: serving('shop', { ports: ['8081:80'], networks: { lan: { ipv4_address: beside }, back: {} } }),
        db: serving('db', { networks: ['back'] }),
      });
      const { status } = await lab.replicaOf('shop-web');
      expect(JSON.stringify(status)).not.toContain('arping');
      await expectText('it answers', () => get(beside), 'shop');
      const asVisitor = ['-sm5', '--interface', visitor, beside];
      expect((await lab.stranger.run('curl', asVisitor)).stdout).toBe('shop\n');
      for (const { box } of lab.nodes)
        await expectText('its port answers', () => get(`${box.address}:8081`), 'shop');
      await expectText('it reaches its app', getIn('shop-web', 'db'), 'db');
      await expectText('it reaches the other project', getIn('shop-web', 'resolver'), 'names');
    });

    step('the options that reach into the node are passed to the engine', async () => {
      const options = {
        device_cgroup_rules: ['c 189:* rwm'],
        runtime: 'runc',
        userns_mode: 'host',
        cgroup: 'host',
        uts: 'host',
      };
      await start('probe', { web: serving('probe', options) });
      const { node } = (await lab.replicaOf('probe-web')).spec;
      const { box, engine } = present(
        lab.nodes.find((one) => one.box.name === node),
        'it has a node',
      );
      const inside = await lab.exec(
        'probe-web',
        'for one in uts cgroup user; do readlink /proc/self/ns/$one; done',
      );
      const outside = await box.run(
        'readlink',
        ['uts', 'cgroup', 'user'].map((one) => `/proc/self/ns/${one}`),
      );
      expect(inside.stdout).toBe(outside.stdout);
      const format = '--format={{.HostConfig.Runtime}} {{.HostConfig.DeviceCgroupRules}}';
      if (isDocker) expect(engine.cli('inspect', format, 'probe-web-1').trim()).toBe('runc [c 189:* rwm]');
    });

    step('the address follows a drain, and the old node loses its network', async () => {
      const { node } = (await lab.replicaOf('names-web')).spec;
      expect(await lab.orion('node', 'drain', node)).toMatchObject({ exitCode: 0 });
      for (const name of ['names-web', 'shop-web'])
        await lab.cluster.until('it has moved', async () => (await lab.replicaOf(name)).spec.node !== node);
      await expectText('it answers', () => get(alone), 'names');
      await expectText('it answers', () => get(beside), 'shop');
      const { engine } = present(
        lab.nodes.find(({ box }) => box.name === node),
        'it had a node',
      );
      await lab.cluster.until('the network is gone', () => !engine.cli('network', 'ls').includes('macvlan'));
    });

    step('a container does not start while another device has its address', async () => {
      const taken = '10.218.9.3';
      await lab.stranger.run('ip', ['address', 'add', `${taken}/32`, 'dev', 'eth0']);
      await start('twin', { web: serving('twin', { networks: { lan: { ipv4_address: taken } } }) });
      await lab.cluster.until('it is refused', async () =>
        (await lab.cluster.list<Assignment>('assignments')).some(({ status }) =>
          status.message?.includes(`has its address ${taken}`),
        ),
      );
      await lab.stranger.run('ip', ['address', 'delete', `${taken}/32`, 'dev', 'eth0']);
      await expectText('it starts once the address is free', () => get(taken), 'twin');
    });
  },
  { skip: !canRunApps },
);
