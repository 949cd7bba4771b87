// Published ports in the kernel, on three nodes with real engines. The laptop is also their router, with a visitor from the internet
// behind a link of a small MTU.

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { standInFor } from '../../src/model/network/stand-ins.ts';
import type { Node } from '../../src/model/objects.ts';
import { adoptedLabel } from '../../src/model/volumes/conversion.ts';
import type { Namespace } from '../hosts/namespace.ts';
import { hasAddress, sharedAddress } from '../hosts/router.ts';
import { journey } from '../journey.ts';
import { AppLab, canRunApps, type LabNode } from './app-lab.ts';
import { isDocker } from './engine-name.ts';
import { addVisitor, loadMirror, mirrorProgram, seenFrom, serving, visitorAddress } from './mirror.ts';

journey(
  'published ports',
  (step) => {
    let lab: AppLab;
    let visitor: Namespace;
    let [one, two, three]: LabNode[] = [];
    const addresses = () => [...lab.nodes.map(({ box }) => box.address), sharedAddress];
    const laptop = () => lab.stranger.inside;
    const until = (what: string, check: () => unknown) =>
      lab.cluster.until(what, async () => (await check(), true), 90_000);

    beforeAll(async () => {
      lab = await AppLab.start({ nodes: 3, hasNames: true });
      [one, two, three] = lab.nodes;
      visitor = await addVisitor(lab);
      for (const { engine } of lab.nodes) loadMirror(engine);
      for (const { box } of lab.nodes) await orion(`node label ${box.name} box=${box.name}`);
      await orion(`address set ${sharedAddress}`);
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

    const seenFromContainer = async (service: string, ...targets: readonly string[]) =>
      (await lab.exec(service, `node ${mirrorProgram} ask ${targets.join(' ')}`)).stdout.trim().split('\n');
    const everywhere = (port: number, protocols = ['tcp', 'udp']) =>
      protocols.flatMap((protocol) => addresses().map((address) => `${protocol}:${address}:${port}`));
    const seenEverywhere = (client: Namespace, port = 8_101) =>
      new Set(seenFrom(client, ...everywhere(port)));
    const untilSeen = (client: Namespace, address: string, port = 8_101) =>
      until(`${address} is seen at ${port}`, () =>
        expect(seenEverywhere(client, port)).toEqual(new Set([address])),
      );

    /** Prints a line for each response. */
    function follow(client: Namespace, ...args: readonly string[]) {
      const [program = '', ...rest] = [...client.prefix, process.execPath, mirrorProgram, ...args];
      const child = spawn(program, rest, { stdio: ['ignore', 'pipe', 'inherit'] });
      onTestFinished(() => void child.kill());
      const lines: string[] = [];
      createInterface(child.stdout).on('line', (line) => lines.push(line));
      return lines;
    }

    const on = (node: LabNode | undefined) => ({ placement: { labels: { box: node?.box.name } } });
    const webOn = (node: LabNode | undefined, more: object = {}) =>
      lab.apply('web', {
        services: [
          {
            name: 'web',
            ...serving(80, 7_000, 7_050, 7_099),
            ...on(node),
            ports: [
              { name: 'tcp', target: 80, publish: 8_101 },
              { name: 'udp', target: 80, publish: 8_101, protocol: 'udp' },
              { name: 'media', target: 7_000, publish: 37_000, count: 20_000, protocol: 'udp' },
            ],
            health: { ready: { command: ['test', '!', '-e', '/tmp/ill'], everySeconds: 1 } },
            ...more,
          },
        ],
      });
    const untilWebOn = (node: LabNode | undefined) =>
      until('it has moved', async () => expect((await lab.replicaOf('web')).spec.node).toBe(node?.box.name));

    step('a container sees its clients at the address of each node, and at the shared one', async () => {
      await webOn(one);
      await lab.replicaOf('web');
      await untilSeen(visitor, visitorAddress);
      expect(seenEverywhere(laptop())).toEqual(new Set([lab.stranger.address]));
    });

    step('a node and its containers appear with its address', async () => {
      const client = (name: string, node: LabNode | undefined) =>
        lab.apply(name, { together: true, services: [{ name, ...serving(), ...on(node) }] });
      await Promise.all([client('near', one), client('far', two)]);
      for (const { box } of lab.nodes) expect(seenEverywhere(box.inside)).toEqual(new Set([box.address]));
      await Promise.all(['near', 'far'].map((name) => lab.replicaOf(name)));
      const seenBy = async (name: string) => new Set(await seenFromContainer(name, ...everywhere(8_101)));
      expect(await seenBy('far')).toEqual(new Set([two?.box.address]));
      // Podman separates its bridges from version 4.6 on, so the proxy serves a neighbour there.
      const near = await seenBy('near');
      expect(near).not.toContain('-');
      if (process.env['ORION_TEST_ENGINE'] !== 'podman-5') expect(near).toEqual(new Set([one?.box.address]));
      expect(await seenFromContainer('web', ...everywhere(8_101))).not.toContain('-');
      expect(await seenFromContainer('near', 'tcp:web.orion:80', 'udp:web.orion:80')).not.toContain('-');
    });

    step('large datagrams and responses pass another node, also over a link with a small MTU', () => {
      const other = two?.box.address;
      expect(seenFrom(laptop(), `udp:${other}:8101:4000`)).toEqual([lab.stranger.address]);
      expect(seenFrom(visitor, `tcp:${other}:8101:300000`)).toEqual([visitorAddress]);
    });

    step("a range is carried, and leaves a node's own traffic within it alone", async () => {
      for (const port of [37_000, 37_050, 37_099])
        expect(new Set(seenFrom(visitor, ...everywhere(port, ['udp'])))).toEqual(new Set([visitorAddress]));
      // Most of its source ports are in the range.
      const ready = follow(laptop(), 'serve', '5353');
      await until('the laptop listens', () => expect(ready).toHaveLength(1));
      const targets = Array.from({ length: 20 }, () => `udp:${lab.stranger.address}:5353`);
      for (const { box } of lab.nodes)
        expect(new Set(seenFrom(box.inside, ...targets))).toEqual(new Set([box.address]));
    });

    step('a failing check closes nothing, also on loopback', async () => {
      await lab.exec('web', 'echo > /tmp/ill');
      await until('it is not ready', async () =>
        expect((await lab.cluster.running('web'))[0]?.status.ready).toBe(false),
      );
      expect(seenEverywhere(visitor)).toEqual(new Set([visitorAddress]));
      for (const { box } of lab.nodes) expect(seenFrom(box.inside, 'tcp:127.0.0.1:8101')).not.toContain('-');
      await lab.exec('web', 'rm /tmp/ill');
      await lab.replicaOf('web');
    });

    step(
      'a UDP client that keeps its port follows a restart and a move, and an open connection ends well',
      async () => {
        const flows = addresses().map((address) => follow(visitor, 'repeat', `udp:${address}:8101`));
        const servers = () => flows.map((lines) => lines.at(-1));
        const untilAllAtNew = async (before: string | undefined) => {
          await until('all flows have the new container', () => {
            expect([...new Set(servers())]).toHaveLength(1);
            expect(servers()[0]).toMatch(visitorAddress);
            expect(servers()[0]).not.toBe(before);
          });
          return servers()[0];
        };
        const first = await untilAllAtNew(undefined);
        await orion('restart web');
        const second = await untilAllAtNew(first);
        await lab.replicaOf('web');
        const connections = addresses().map((address) => follow(visitor, 'hold', `tcp:${address}:8101`));
        await until('they are open', () =>
          expect(connections.map(({ length }) => length)).toEqual([1, 1, 1, 1]),
        );
        await webOn(two, { env: { AT: 'two' } });
        await untilAllAtNew(second);
        await untilWebOn(two);
        await until('they have ended', () => expect(connections.flat()).toHaveLength(8));
        expect(connections.map((lines) => lines[1])).toEqual(['bye', 'bye', 'bye', 'bye']);
      },
    );

    step('where the proxy serves a port, a visitor looks public', async () => {
      const ports = (publish: number, target?: number) =>
        ['tcp', 'udp'].map((protocol) => ({ name: protocol, protocol, publish, target }));
      await lab.apply('proxied', {
        services: [
          { name: 'pair', ...serving(80), replicas: 2, ports: ports(8_102, 80) },
          {
            name: 'plain',
            path: '/',
            command: [process.execPath, mirrorProgram, 'serve', 'PORT_TCP', 'PORT_UDP'],
            ports: ports(8_103),
          },
        ],
      });
      for (const port of [8_102, 8_103]) await untilSeen(visitor, standInFor(visitorAddress), port);
      await lab.apply('proxied', { services: [] });
    });

    step('a node that drops foreign addresses gets its clients through the proxy', async () => {
      const box = present(three, 'there are three nodes').box;
      const rule = `ip saddr != { ${box.address}, ${sharedAddress} } drop`;
      box.inside.do(
        'nft',
        `table netdev cloud { chain out { type filter hook egress device eth0 priority 0; ${rule}; }; }`,
      );
      const targets = ['tcp', 'udp'].map((protocol) => `${protocol}:${box.address}:8101`);
      await until('the proxy serves it', () =>
        expect(new Set(seenFrom(visitor, ...targets))).toEqual(new Set([standInFor(visitorAddress)])),
      );
      box.inside.do('nft', 'delete table netdev cloud');
      await untilSeen(visitor, visitorAddress);
    });

    step('the rules return after a flush, and a policy of the firewall closes nothing', async () => {
      for (const { box } of lab.nodes) box.inside.do('nft', 'flush ruleset');
      for (const { box } of isDocker ? lab.nodes : [])
        await until('Docker has its chains', () =>
          box.inside.do('iptables', '-C', 'FORWARD', '-j', 'DOCKER-USER'),
        );
      await untilSeen(visitor, visitorAddress);
      for (const { box } of lab.nodes) {
        box.inside.do('iptables', '-P', 'FORWARD', 'DROP');
        for (const protocol of ['tcp', 'udp'])
          box.inside.do('iptables', '-A', 'INPUT', '-p', protocol, '--dport', '8101', '-j', 'DROP');
      }
      await untilSeen(visitor, visitorAddress);
      for (const { box } of lab.nodes)
        box.inside.do('sh', '-c', 'iptables -P FORWARD ACCEPT && iptables -F INPUT');
    });

    const chain = isDocker ? 'DOCKER-USER' : 'FORWARD';
    const restrict = (node: LabNode | undefined, rule: string, verb = '-I') =>
      node?.box.inside.do('iptables', verb, chain, ...rule.split(' '));
    const problems = async () =>
      (await lab.cluster.list<Node>('nodes'))
        .flatMap(({ status }) => status.proxy?.problems ?? [])
        .join('\n');

    step("the rules of an app's first machine hold on every node, and through the proxy", async () => {
      const rule = `! -s ${lab.stranger.address} -i eth0 -m conntrack --ctorigdstport 8101 -j DROP`;
      restrict(one, rule);
      await webOn(two, { env: { AT: 'two' }, labels: { [adoptedLabel]: 'pi-1' } });
      await until('only the laptop is served', () =>
        expect([visitor, laptop()].map((client) => seenEverywhere(client))).toEqual([
          new Set(['-']),
          new Set([lab.stranger.address]),
        ]),
      );
      // A packet with a low TTL is not passed on.
      visitor.do('sh', '-c', 'echo 5 > /proc/sys/net/ipv4/ip_default_ttl');
      expect(seenEverywhere(visitor)).toEqual(new Set(['-']));
      restrict(one, rule, '-D');
      await until('the proxy serves the visitor', () =>
        expect(seenFrom(visitor, `tcp:${three?.box.address}:8101`)).toEqual([standInFor(visitorAddress)]),
      );
      visitor.do('sh', '-c', 'echo 64 > /proc/sys/net/ipv4/ip_default_ttl');
      await untilSeen(visitor, visitorAddress);
    });

    step(
      'a rule that orion cannot apply closes the port, until the node of the container has it',
      async () => {
        const rule = '-m conntrack --ctorigdstport 8101 -m mark --mark 0x7 -j DROP';
        restrict(one, rule);
        await untilSeen(laptop(), '-');
        await until('the nodes say why', async () =>
          expect(await problems()).toMatch(/firewall of pi-1 .* pi-2, .*--mark 0x7/),
        );
        restrict(two, rule);
        await untilSeen(laptop(), lab.stranger.address);
        for (const node of [one, two]) restrict(node, rule, '-D');
        await until('no rule and no problem is left', async () => {
          const nodes = await lab.cluster.list<Node>('nodes');
          expect(
            nodes.flatMap(({ status: { proxy } }) => proxy?.firewall?.rules ?? proxy?.problems ?? []),
          ).toEqual([]);
        });
      },
    );

    step('the rules of the node that a client calls hold, also for several replicas', async () => {
      const rule = `-s ${visitorAddress} -j DROP`;
      const ports = [{ name: 'tcp', target: 80, publish: 8_102 }];
      await lab.apply('pair', {
        services: [{ name: 'pair', ...serving(80), ...on(two), replicas: 2, ports }],
      });
      const at = (node: LabNode | undefined) =>
        [8_101, 8_102].map((port) => `tcp:${node?.box.address}:${port}`);
      const served = [visitorAddress, standInFor(visitorAddress)];
      await until('both are served', () => expect(seenFrom(visitor, ...at(three))).toEqual(served));
      restrict(three, rule);
      await until('it is refused', () => expect(seenFrom(visitor, ...at(three))).toEqual(['-', '-']));
      expect(seenFrom(visitor, ...at(one))).toEqual(served);
      restrict(three, rule, '-D');
      await lab.apply('pair', { services: [] });
      await untilSeen(visitor, visitorAddress);
    });

    step("the shared address follows a container on its node's network", async () => {
      const targets = ['tcp', 'udp'].map((protocol) => `${protocol}:${sharedAddress}:8123`);
      const holder = lab.nodes.find(({ box }) => hasAddress(box));
      for (const node of [lab.nodes.find((other) => other !== holder), holder]) {
        const service = { name: 'house', ...serving(8_123), ...on(node), container: { network: 'host' } };
        await lab.apply('house', { services: [service] });
        await until('it has moved', async () =>
          expect((await lab.replicaOf('house')).spec.node).toBe(node?.box.name),
        );
        await until('it is reached', () =>
          expect(seenFrom(visitor, ...targets)).toEqual([visitorAddress, visitorAddress]),
        );
      }
    });

    step('the port of another program stays its own', async () => {
      const { box } = present(three, 'there are three nodes');
      const ready = follow(box.inside, 'serve', '2222');
      await until('it listens', () => expect(ready).toHaveLength(1));
      const ports = [{ name: 'ssh', target: 80, publish: 2_222 }];
      await lab.apply('git', { services: [{ name: 'git', ...serving(80), ...on(one), ports }] });
      await until('the node names the conflict', async () =>
        expect(await problems()).toMatch(/git cannot listen on TCP port 2222/),
      );
      const serverAt = (client: Namespace, node: LabNode | undefined) =>
        client.do(process.execPath, mirrorProgram, 'who', `tcp:${node?.box.address}:2222`).trim();
      await lab.replicaOf('git');
      await until('each port leads to its program', () => {
        expect(serverAt(laptop(), two)).toMatch(/^[\da-f-]{36}$/);
        expect(serverAt(laptop(), two)).not.toBe(ready[0]);
        for (const client of [laptop(), present(one, 'there is a node').box.inside])
          expect(serverAt(client, three)).toBe(ready[0]);
      });
    });

    step('nothing stays on a machine without such services', async () => {
      for (const name of ['web', 'house', 'git', 'near', 'far']) await lab.apply(name, { services: [] });
      for (const { box } of lab.nodes)
        await until('the rules have gone', () =>
          expect(box.inside.do('sh', '-c', 'nft list ruleset 2>&1; ip route show table local')).not.toMatch(
            /orion_ports|connmark|CONNMARK|192\.88\.99/,
          ),
        );
    });
  },
  { skip: !canRunApps },
);
