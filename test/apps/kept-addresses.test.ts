// A machine's address outlives it, on three nodes with real engines. The laptop is also their router, with a visitor from the internet
// behind it. pi-1 is the machine that fails.

import { afterAll, beforeAll, expect } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { standInFor } from '../../src/model/network/stand-ins.ts';
import type { Node, SharedAddress } from '../../src/model/objects.ts';
import type { AppView } from '../../src/protocol/api/apps.ts';
import type { Box } from '../hosts/box.ts';
import { Namespace } from '../hosts/namespace.ts';
import { journey } from '../journey.ts';
import { AppLab, canRunApps } from './app-lab.ts';
import { addVisitor, loadMirror, mirrorProgram, seenFrom, serving, visitorAddress } from './mirror.ts';

journey(
  'kept addresses',
  (step) => {
    let lab: AppLab;
    let visitor: Namespace;
    let home: Box;
    let others: readonly Box[];
    /** That of pi-1. */
    let address: string;
    const laptop = () => lab.stranger.inside;
    const until = (what: string, check: () => unknown) =>
      lab.cluster.until(what, async () => (await check(), true), 90_000);

    beforeAll(async () => {
      lab = await AppLab.start({ nodes: 3, hasNames: true });
      home = lab.node.box;
      others = lab.nodes.slice(1).map(({ box }) => box);
      address = home.address;
      visitor = await addVisitor(lab);
      for (const { engine } of lab.nodes) loadMirror(engine);
      for (const { box } of lab.nodes) await orion(`node label ${box.name} box=${box.name}`);
    });
    afterAll(async () => {
      await visitor?.close();
      await lab?.close();
    });

    async function orion(line: string): Promise<string> {
      const { exitCode, stdout, stderr } = await lab.orion(...line.split(' '));
      if (exitCode !== 0) throw new Error(`orion ${line}: ${stdout}${stderr}`);
      return stdout;
    }

    const kept = async () => (await lab.cluster.get<SharedAddress>('/api/addresses/pi-1')).body.status;
    const untilKept = (status: object) =>
      until('its status', async () => expect(await kept()).toMatchObject(status));
    const holder = async () => {
      await untilKept({ state: 'active' });
      const { holder: name } = await kept();
      return present(
        others.find((box) => box.name === name),
        'another node holds it',
      );
    };
    const agentOf = (box: Box) =>
      present(
        lab.nodes.find((one) => one.box === box),
        'it is a node',
      ).agent;
    const macOf = (inside: Namespace, device = 'eth0') =>
      /ether (\S+)/.exec(inside.do('ip', 'link', 'show', device))?.[1];
    const repliers = () =>
      new Set(
        laptop()
          .do('sh', '-c', `arping -b -c 2 -w 2 -I eth0 ${address} || true`)
          .toLowerCase()
          .match(/(\w\w:){5}\w\w/g),
      );

    /** Another device has the address meanwhile. It shares the cable of pi-2. */
    async function withTelevision(action: (television: Namespace) => Promise<unknown>) {
      const television = await Namespace.start();
      try {
        others[0]?.inside.do(
          'ip',
          'link',
          'add',
          'tv',
          'link',
          'eth0',
          'netns',
          television.netns,
          'type',
          'macvlan',
        );
        television.do('sh', '-c', `ip address add ${address}/16 dev tv && ip link set tv up`);
        await action(television);
      } finally {
        await television.close();
      }
    }

    const both = (port: number, at = address) =>
      ['tcp', 'udp'].map((protocol) => `${protocol}:${at}:${port}`);
    const portsOf = (publish: number, more: object = {}) =>
      ['tcp', 'udp'].map((protocol) => Object.assign({ name: protocol, protocol, publish }, more));
    const [open, bound, onHost, ofProcess, boundProcess] = [8_101, 8_102, 8_123, 8_103, 8_104];
    const ofContainers = () => [open, bound, onHost].flatMap((port) => both(port));

    async function runOn(box: Box | undefined) {
      const placement = { labels: { box: box?.name } };
      const plain = (name: string, ports: readonly object[]) => ({
        name,
        path: '/',
        command: [process.execPath, mirrorProgram, 'serve', 'PORT_TCP', 'PORT_UDP'],
        ports,
        placement,
      });
      const services = [
        { name: 'open', ...serving(80), placement, ports: portsOf(open, { target: 80 }) },
        { name: 'bound', ...serving(80), placement, ports: portsOf(bound, { target: 80, address }) },
        { name: 'house', ...serving(onHost), placement, container: { network: 'host' } },
        plain('plain', portsOf(ofProcess)),
        plain('narrow', portsOf(boundProcess, { address })),
      ];
      await lab.apply('apps', { services });
      for (const { name } of services)
        await until(`${name} has moved`, async () =>
          expect((await lab.replicaOf(name)).spec.node).toBe(box?.name),
        );
    }

    /** The visitor and the nodes that are up reach every port, and the bound ones only at the address. */
    const untilServed = () =>
      until('the address serves all ports', () => {
        expect(seenFrom(visitor, ...ofContainers())).toEqual(ofContainers().map(() => visitorAddress));
        const proxied = [ofProcess, boundProcess].flatMap((port) => both(port));
        expect(seenFrom(visitor, ...proxied)).toEqual(proxied.map(() => standInFor(visitorAddress)));
        for (const { inside } of others)
          expect(seenFrom(inside, ...ofContainers(), ...proxied)).not.toContain('-');
        const elsewhere = others.flatMap((box) =>
          [bound, boundProcess].flatMap((port) => both(port, box.address)),
        );
        expect(new Set(seenFrom(laptop(), ...elsewhere))).toEqual(new Set(['-']));
      });

    step(
      'a port that names the address keeps it, and follows its service while the machine is up',
      async () => {
        await runOn(home);
        await untilKept({ state: 'home', standby: ['pi-2', 'pi-3'], services: ['house'] });
        await runOn(others[1]);
        await untilServed();
      },
    );

    step('a machine whose agent is down keeps its address', async () => {
      home.inside.do(
        'sh',
        '-c',
        `iptables -A INPUT -s ${lab.stranger.address} -p tcp --dport ${onHost} -j DROP`,
      );
      await until('it has reported its firewall', async () =>
        expect((await lab.cluster.get<Node>('/api/nodes/pi-1')).body.status.proxy).toHaveProperty('input'),
      );
      agentOf(home).pause();
      await untilKept({ state: 'pending', holder: 'pi-2' });
      for (let round = 0; round < 3; round += 1) expect(repliers()).toEqual(new Set([macOf(home.inside)]));
      expect(await kept()).not.toHaveProperty('rival');
    });

    step('without the machine, another node serves its ports, also to nodes and containers', async () => {
      home.cut();
      expect((await holder()).name).toBe('pi-2');
      await untilServed();
      await lab.apply('client', {
        services: [{ name: 'client', ...serving(), placement: { labels: { box: 'pi-2' } } }],
      });
      await lab.replicaOf('client');
      // As under Compose, a UDP server on all addresses responds to a container of its own machine from the bridge's address.
      const targets = ofContainers().slice(0, -1);
      for (const service of ['client', 'open']) {
        const { stdout } = await lab.exec(service, `node ${mirrorProgram} ask ${targets.join(' ')}`);
        expect(stdout).toMatch(/^(?:[\d.]+\n){5}$/);
      }
      expect(await orion('get addresses')).toContain('pi-2 answers in place of pi-1');
    });

    step("the machine's firewall still refuses a client at the port of a program", () => {
      expect(seenFrom(laptop(), ...both(onHost))).toEqual(['-', lab.stranger.address]);
    });

    step('the holder serves routes there, and none of its own ports', async () => {
      const box = await holder();
      const server =
        "require('http').createServer((_, response) => response.end('site')).listen(process.env.PORT)";
      const site = {
        name: 'site',
        path: '/',
        command: [process.execPath, '-e', server],
        ports: [{ name: 'http' }],
      };
      await lab.apply('site', { services: [site], routes: [{ name: 'site', service: 'site', tls: 'off' }] });
      await until('the route answers', async () =>
        expect(await lab.fetch(lab.stranger, `http://${address}/`)).toBe('site'),
      );
      const own = box.inside.do(
        'sh',
        '-c',
        `'${process.execPath}' ${mirrorProgram} serve 2222 > /dev/null 2>&1 & echo $!`,
      );
      await until('it listens', () =>
        expect(seenFrom(laptop(), ...both(2_222, box.address))).not.toContain('-'),
      );
      expect(seenFrom(laptop(), ...both(2_222))).toEqual(['-', '-']);
      process.kill(Number(own));
      // A DHCP client must find no duplicate.
      expect((await lab.stranger.run('arping', ['-D', '-c', '2', '-I', 'eth0', address])).exitCode).toBe(0);
    });

    step('it continues behind firewalls, with `arp_ignore`, and through a restart of its agent', async () => {
      const box = await holder();
      for (const { inside } of others) inside.do('iptables', '-P', 'FORWARD', 'DROP');
      box.inside.do('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/conf/eth0/arp_ignore');
      await agentOf(box).kill();
      agentOf(box).start();
      await until('it replies', () => expect(repliers()).toEqual(new Set([macOf(box.inside)])));
      await untilServed();
      box.inside.do('sh', '-c', 'echo 0 > /proc/sys/net/ipv4/conf/eth0/arp_ignore');
      for (const { inside } of others) inside.do('iptables', '-P', 'FORWARD', 'ACCEPT');
    });

    step(
      'the next node takes over from a holder that is cut off, which gives way when it returns',
      async () => {
        const [first, second] = others;
        first?.cut();
        await untilKept({ state: 'active', holder: 'pi-3' });
        await until('it serves', () => expect(seenFrom(visitor, ...ofContainers())).not.toContain('-'));
        first?.mend();
        await untilKept({ state: 'active', holder: 'pi-3', standby: ['pi-2'] });
        await until('only one replies', () =>
          expect(repliers()).toEqual(new Set([second && macOf(second.inside)])),
        );
        await untilServed();
      },
    );

    step('it gives way to a silent device, also for a client whose ARP cache is outdated', async () => {
      const box = await holder();
      const pin = ['neighbour', 'replace', address, 'dev', 'eth0', 'lladdr', String(macOf(box.inside))];
      laptop().do('ip', ...pin);
      await withTelevision(async (television) => {
        await untilKept({ state: 'pending', rival: macOf(television, 'tv') });
        expect(new Set(seenFrom(laptop(), ...ofContainers()))).toEqual(new Set(['-']));
        expect(laptop().do('busybox', 'ping', '-c', '1', address)).toContain('1 packets received');
      });
      laptop().do('ip', 'neighbour', 'delete', address, 'dev', 'eth0');
      await untilServed();
    });

    step('its kernel gives way to the machine, even if both agents are frozen', async () => {
      const box = await holder();
      agentOf(box).pause();
      home.mend();
      home.inside.do('arping', '-f', '-w', '5', '-I', 'eth0', lab.stranger.address);
      expect(repliers()).toEqual(new Set([macOf(home.inside)]));
      for (const one of [box, home]) agentOf(one).resume();
      await untilKept({ state: 'home' });
      await untilServed();
    });

    step('a device that takes the address is reported, until it has gone', async () => {
      await withTelevision((television) =>
        until('the status names it', async () =>
          expect((await lab.orion('status')).stdout.replaceAll(/\s+/g, ' ')).toContain(
            `${macOf(television, 'tv')} has taken the address ${address} of pi-1`,
          ),
        ),
      );
      await until('it is over', async () => expect(await kept()).not.toHaveProperty('rival'));
    });

    step('turned off, it leaves nothing on the machines, and a bound port does not survive', async () => {
      await orion('address keep pi-1 --off');
      const traces =
        'nft list tables; ip rule; ip route show table all; ip neighbour show proxy; grep -H . /proc/sys/net/ipv4/ip_nonlocal_bind';
      for (const { inside } of others)
        await until('it is clean', () =>
          expect(inside.do('sh', '-c', traces)).not.toMatch(/orion_kept|28530|192\.88\.99\.1 |proxy|bind:1/),
        );
      const { status } = (await lab.cluster.get<AppView>('/api/apps/apps')).body;
      expect(status.obstacles).toContainEqual(
        expect.objectContaining({ kind: 'address', hint: 'run `orion address keep pi-1`' }),
      );
    });

    step(
      "in a cluster on another network, such as a VPN, it is the LAN's address, also after the node's removal",
      async () => {
        await lab.apply('apps', { services: [] });
        await orion('delete address pi-1');
        laptop().do(
          'sh',
          '-c',
          'ip link add house up type bridge && ip address add 192.168.7.100/24 dev house',
        );
        for (const [at, { box }] of lab.nodes.entries()) {
          const cable = `ip link add cable-${at} up master house type veth peer name lan0 netns ${box.inside.netns}`;
          laptop().do('sh', '-c', cable);
          const setUp = `ip address add 192.168.7.${at + 1}/24 dev lan0 && ip link set lan0 up`;
          box.inside.do('sh', '-c', `${setUp} && ip route replace default via 192.168.7.100`);
        }
        address = '192.168.7.1';
        await runOn(home);
        await untilKept({ state: 'home', standby: ['pi-2', 'pi-3'], services: ['house'] });
        await runOn(others[1]);
        await untilServed();
        laptop().do('ip', 'link', 'set', 'cable-0', 'down');
        home.cut();
        await holder();
        await orion('node remove pi-1 --force --yes');
        await untilServed();
        await orion('address keep pi-1 --off');
        await until('it has ended', () =>
          expect(new Set(seenFrom(visitor, ...ofContainers()))).toEqual(new Set(['-'])),
        );
      },
    );
  },
  { skip: !canRunApps },
);
