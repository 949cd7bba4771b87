// A ruleset that a user saves with `nft list ruleset`, while it has orion's tables: it loads at a boot, and its stale tables are corrected.
// Also the rules that are left after a flush.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { startFinishing, startForwarding } from '../../agent/address/handover.ts';
import { StandIn } from '../../agent/address/stand-in.ts';
import { bootTag } from '../../agent/boot.ts';
import { clientRulesOf } from '../../agent/network/clients/rules.ts';
import { machineRules } from '../../agent/network/names/ambassador-rules.ts';
import { rulesOf as nameRulesOf } from '../../agent/network/names/rules.ts';
import type { Carried } from '../../agent/network/published/plan.ts';
import { rulesOf as portRulesOf } from '../../agent/network/published/rules.ts';
import { HeldTable } from '../../agent/network/strict/held-table.ts';
import { strictRulesOf } from '../../agent/network/strict/rules.ts';
import { checkTables, correctTables, replaceTable, replaceTables } from '../../agent/network/tables.ts';
import {
  closeBridges,
  closeSharedBridge,
  sealBridge,
} from '../../agent/runtimes/containers/bridge-firewall.ts';
import { closeLoopback } from '../../agent/volumes/devices/drbd.ts';
import { routedAddressOf, routedRange } from '../../src/model/network/service-address.ts';
import { canHost } from '../hosts/hosts.ts';

const machine = vi.hoisted(() => ({
  directory: '',
  run: (_command: readonly string[], _input?: string): string => '',
}));

vi.mock('../../agent/network/tools.ts', () => ({
  ip: async () => {},
  toolOptions: () => ({
    env: { PATH: `${machine.directory}:${process.env['PATH']}` },
    timeoutMs: 10_000,
    outputBytesMax: 1_024,
  }),
  configure: async (program: string, args: string[], { input }: { input: string }) =>
    void machine.run([program, ...args], input),
  outputOf: async (...command: string[]) => machine.run(command),
}));

vi.mock('../../agent/address/link.ts', () => ({ macvlan: 'vip-orion', macOf: () => '02:00:0a:00:00:01' }));

/** All later commands run in a new network namespace. */
async function boot(): Promise<void> {
  // In a process that has loaded the real tools, the tests would change the firewall of this machine.
  const run = (machine.run = vi.fn<() => string>());
  await checkTables({});
  expect(run).toHaveBeenCalled();
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat']);
  onTestFinished(() => void holder.kill());
  await once(holder.stdout, 'data');
  // nft reads no socket, which Node's pipes are.
  machine.run = (command, input = '') =>
    execFileSync('nsenter', ['-t', String(holder.pid), '-n', 'sh', '-c', 'cat | "$@"', 'sh', ...command], {
      input,
      encoding: 'utf8',
      stdio: 'pipe',
    });
  const directory = (machine.directory = mkdtempSync(join(tmpdir(), 'orion-saved-rules-')));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // For the owner of a held table.
  const nft = `#!/bin/sh\nPATH='${process.env['PATH']}' exec nsenter -t ${holder.pid} -n nft "$@"\n`;
  writeFileSync(join(directory, 'nft'), nft, { mode: 0o755 });
}

const save = (): string => machine.run(['nft', 'list', 'ruleset']);
const restore = (text: string): string => machine.run(['nft', '-f', '-'], text);
const firewall = 'table inet filter { chain input { type filter hook input priority 0; policy drop; }; }';

const link = { device: 'bond0', address: '10.0.0.1', netmask: '255.255.255.0' };
const ways: readonly Carried['way'][] = [
  { kind: 'container', address: '172.16.128.2', port: 8_000, previous: '10.0.0.2' },
  { kind: 'node', address: '10.0.0.2', port: 9_000 },
  { kind: 'host', address: '10.0.0.1' },
];
const carried = ways.flatMap((way, at) =>
  (['tcp', 'udp'] as const).flatMap((protocol) =>
    [1, 3].map((count): Carried => {
      const port = 1_000 * (at + 1) + 10 * count;
      const denied = [[1, 9]] as const;
      const own = count === 1 ? 'all' : [link.address];
      const except = count === 1 ? [] : [port + 1];
      return { protocol, port, count, except, own, others: ['10.0.0.9'], denied, deniedOnLan: denied, way };
    }),
  ),
);

async function loadAll(): Promise<void> {
  const ports = (['tcp', 'udp'] as const).map((protocol) => ({
    name: protocol,
    protocol,
    port: 20_000,
    aliases: [53],
  }));
  const services = new Map(['db', 'pr-db'].map((name) => [name, { ports, replicas: [] }]));
  const segments = [{ app: 'shop', segment: 'a', isInternal: true as const, links: ['b'], reaches: ['db'] }];
  const sharedBridges = [{ bridge: 'orion0000000004', isInternal: false }];
  const strict = strictRulesOf(
    { closed: ['db'], segments, relayKey: '' },
    { agentId: 'a', servesNames: true, sharedBridges },
  );
  const client = {
    isPreview: true,
    bridges: ['orion0000000001'],
    reaches: ['pr-db'],
    renamed: { db: 'pr-db' },
  };
  const named = [{ address: '247.0.0.5', container: '172.16.128.2', ports: [{ port: 80, target: 8_080 }] }];
  const lan = { ...link, router: '10.0.0.254', neighbours: ['10.0.0.2'], answers: true };
  await replaceTables({
    'inet orion_isolation_a': strict.bodyAt(-2),
    'inet orion_clients_a': clientRulesOf(
      [
        { ...client, uid: 61_234 },
        { ...client, uid: undefined },
      ],
      {
        services,
        closed: ['db'],
        local: [{ service: 'db', ports: [30_000] }],
        hasContainers: true,
        nodes: ['10.0.0.2'],
      },
    ),
    'ip orion_1': nameRulesOf(new Map([['db', ports]]), ['br-0123456789ab']),
    'ip orion_ambassadors_a': machineRules(
      [{ source: '172.16.0.2', destination: '247.0.0.5' }],
      ['db'],
      'orion0000000005',
    ),
    'ip orion_ports_a': portRulesOf(
      { carried, named },
      { lan, bridges: ['orion*'], separatesBridges: false, standalone: ['172.17.0.2'] },
    ),
  });
  await (
    Reflect.construct(StandIn, [{ address: '10.0.0.3', alias: '192.88.99.1' }, link]) as StandIn
  ).standBy();
  await startForwarding({ address: '10.0.0.9', device: link.device, previous: '10.0.0.2' });
  await startFinishing(link, '10.0.0.9');
  expect([await closeBridges(['orion0000000001']), await closeSharedBridge('orion0000000002')]).toEqual([
    undefined,
    undefined,
  ]);
  await sealBridge('orion0000000003', true);
  machine.run(['sh', '-c', closeLoopback]);
  machine.run(['nft', 'add element arp orion_kept_10_0_0_3 lease { 10.0.0.3 }']);
  machine.run(['nft', 'add element inet orion_isolation_a refused { 172.16.0.2 . 247.0.0.5 }']);
  machine.run(['nft', 'add element ip orion_address_10_0_0_9 own { 10.0.0.7 . 40000 . 80 }']);
}

/** Those of `addresses` at which a program of the machine gets a datagram from the interface eth0. It must get the last one. */
function reachedAmong(addresses: readonly string[]): readonly string[] {
  const client = `ip link add name lan type veth peer name eth0 netns $1
    ip address add 10.0.0.2/24 dev lan; ip link set lan up; ip route add default via 10.0.0.1
    nsenter -t $1 -n sh -c 'ip address add 10.0.0.1/24 dev eth0; ip link set eth0 up'
    for to in ${addresses.join(' ')}; do echo $to > /dev/udp/$to/5000; done; exec cat`;
  const server = `const socket = require('dgram').createSocket('udp4').bind(5000, () =>
      require('child_process').spawn('unshare', ['--net', 'bash', '-ec', process.argv[1], 'bash', process.pid]));
    socket.on('message', (text) => { process.stdout.write(text); if (text.includes('${addresses.at(-1)}')) process.exit(); });`;
  return machine.run(['timeout', '20', process.execPath, '-e', server, client]).trim().split('\n');
}

test.runIf(canHost).each([
  ['admit a container', 'list tables', [routedAddressOf('dns'), '10.0.0.1']],
  ['admit no other interface after a flush', 'flush ruleset', ['10.0.0.1']],
])('the addresses of services %s', async (_, command, expected) => {
  await boot();
  const strict = strictRulesOf(
    { closed: [], segments: [], relayKey: '' },
    { agentId: 'a', servesNames: false },
  );
  const held = new HeldTable('orion_held', join(machine.directory, 'held'), () => {}, []);
  onTestFinished(() => held.remove());
  await held.load(strict.bodyAt(-3));
  const ports = [{ name: 'dns', protocol: 'udp', port: 5_000 } as const];
  await replaceTable('ip orion_1', nameRulesOf(new Map([['dns', ports]]), ['eth0']));
  machine.run(['sh', '-ec', `ip link set lo up; ip route add local ${routedRange} dev lo; nft ${command}`]);
  expect(reachedAmong([routedAddressOf('dns'), '10.0.0.1'])).toEqual(expected);
});

describe.runIf(canHost)('a saved ruleset', () => {
  test("loads with all of orion's tables on a machine without their interfaces and users", async () => {
    await boot();
    machine.run(['ip', 'link', 'add', link.device, 'type', 'bridge']);
    restore(firewall);
    await loadAll();
    const saved = save();
    await boot();
    restore(saved);
    const withoutTimes = (text: string): string => text.replaceAll(/ expires \w+/g, '');
    expect(withoutTimes(save())).toBe(withoutTimes(saved));
  });

  test("loses orion's tables of an earlier boot, and keeps the user's", async () => {
    await boot();
    restore(firewall);
    const own = save();
    await replaceTable('ip orion_ports_b', 'chain old {}');
    const saved = save().replace(bootTag(), '00000000').replace('orion_ports_b', 'orion_ports_c');
    await boot();
    restore(saved);
    await correctTables();
    expect(save()).toBe(own);
  });

  test.each([
    ['nftables.conf', 'nftables.conf'],
    ['nftables.d/all.nft', 'nftables.d'],
  ])(
    'loads from %s at a reload and at a boot, although it has a table that belongs to a process',
    async (name, watched) => {
      await boot();
      const file = join(machine.directory, name);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, '');
      const renamed = vi.fn<() => void>();
      const held = new HeldTable('orion_held', join(machine.directory, 'held'), renamed, [
        join(machine.directory, watched),
      ]);
      onTestFinished(() => held.remove());
      await held.load('chain rules {}');
      restore(firewall);
      const saved = `flush ruleset\n${save()}`;
      expect(() => restore(saved)).toThrow('not permitted');
      writeFileSync(file, saved);
      await expect.poll(() => renamed).toHaveBeenCalled();
      await held.load('chain rules {}');
      restore(saved);
      const tables = (): string => machine.run(['nft', 'list', 'tables']);
      expect(tables()).toBe(`table inet ${held.name}\ntable inet filter\n`);
      await boot();
      restore(saved);
      expect(tables()).toBe('table inet filter\n');
    },
  );

  test.each(['flush ruleset', ''])('does not keep outdated rules after a reload with "%s"', async (head) => {
    await boot();
    await replaceTables({ 'ip orion_changed': 'chain old {}', 'ip orion_deleted': 'chain old {}' });
    const saved = save();
    await replaceTables({ 'ip orion_changed': 'chain new {}', 'ip orion_deleted': undefined });
    const current = save();
    restore(`${head}\n${saved}`);
    await correctTables();
    expect(save()).toBe(current);
  });
});
