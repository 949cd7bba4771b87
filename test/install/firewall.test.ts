// The rules that administrators have made themselves. test/machines runs the real firewalls.

import { expect, test } from 'vitest';
import { checkFirewall, offerRules } from '../../src/cli/install/firewall/firewall.ts';
import { readFirewalld } from '../../src/cli/install/firewall/firewalld.ts';
import { linkOf, needsOf } from '../../src/cli/install/firewall/needs.ts';
import { readUfw } from '../../src/cli/install/firewall/ufw.ts';
import { fakeSystem, put } from './fake-system.ts';

const link = { address: '10.0.0.1', device: 'eth0', sources: ['10.0.0.2', '10.0.0.3'] };
const relay = { kind: 'port', protocol: 'tcp', port: 8_060 } as const;
const allow = 'ufw allow 8060/tcp comment orion';
const bridges = ['docker0', 'podman+', 'cni-podman+', 'orion+', 'br-+'];
const namesOn = (bridge: string): string => `in on ${bridge} to 247.0.0.0/8`;

test.each([
  ['allow tcp 22 0.0.0.0/0 any 0.0.0.0/0 OpenSSH - in', [allow]],
  ['allow tcp 22,8000:8100 0.0.0.0/0 any 0.0.0.0/0 in comment=6f', []],
  ['allow udp 8060 0.0.0.0/0 any 0.0.0.0/0 in', [allow]],
  ['allow any any 0.0.0.0/0 any 10.0.0.0/24 in', []],
  ['allow any any 0.0.0.0/0 any 10.0.0.2 in', [allow]],
  ['allow any any 0.0.0.0/0 any 0.0.0.0/0 in_eth0', []],
  ['allow any any 0.0.0.0/0 any 0.0.0.0/0 in_wg0', [allow]],
  ['allow any any 247.0.0.0/8 any 0.0.0.0/0 in', [allow]],
  ['allow tcp 8060 0.0.0.0/0 any 0.0.0.0/0 out', [allow]],
  ['route:allow tcp 8060 0.0.0.0/0 any 0.0.0.0/0 in', [allow]],
  ['limit tcp 8060 0.0.0.0/0 any 0.0.0.0/0 in', [allow]],
  ['deny any any 0.0.0.0/0 any 192.0.2.7 in', [allow]],
  ['deny any any 0.0.0.0/0 any 10.0.0.0/24 in', [allow]],
  [
    'deny any 8060 0.0.0.0/0 any 0.0.0.0/0 in',
    ['ufw delete allow 8060/tcp', 'ufw prepend allow 8060/tcp comment orion'],
  ],
])('ufw with the rule "%s" needs %j', async (tuple, commands) => {
  const system = await fakeSystem();
  put(`${system.root}/etc/ufw/user.rules`, `### tuple ### ${tuple}\n`);
  expect(readUfw(system, link)(relay).map((words) => words.join(' '))).toEqual(commands);
});

test.each([
  ['  interfaces: wlan0\n  target: ACCEPT', 'public'],
  ['  interfaces: eth0\n  ports: 8060/udp', 'home'],
  ['  interfaces: eth0\n  ports: 22/tcp 8000-8100/tcp', undefined],
  ['  interfaces: eth0\n  services: mine', undefined],
  ['  sources: 10.0.0.0/24\n  target: ACCEPT', undefined],
  ['  interfaces: eth0\n  rich rules: \n\trule family="ipv4" source address="10.0.0.0/24" accept', undefined],
])('firewalld with the zone home %j needs the port in %s', async (home, zone) => {
  const outputs: Record<string, string> = {
    '--get-default-zone': 'public\n',
    '--list-all-zones': `home (active)\n${home}\n\npublic\n  target: default\n  ports: \n`,
    '--info-service=mine': 'mine\n  ports: 8060/tcp\n',
  };
  const system = await fakeSystem((...words) => outputs[words.at(-1) ?? ''] ?? '');
  const commands = readFirewalld(system, { ...link, sources: ['10.0.0.2'] })(relay);
  const scopes = zone === undefined ? [] : [[], ['--permanent']];
  expect(commands).toEqual(
    scopes.map((scope) => ['firewall-cmd', scope, `--zone=${zone}`, '--add-port=8060/tcp'].flat()),
  );
});

test('rules are added only with consent, and for the ports that this machine uses', async () => {
  const ran: string[] = [];
  const system = await fakeSystem((...words) => {
    if (words[0] === 'ufw') ran.push(words.slice(2, -2).join(' '));
    return '';
  });
  const place = { api: { host: '', port: 6_070 }, raft: { host: '', port: 7_070 } };
  const host = { system, directory: system.root, place, members: [] };
  for (const program of ['sbin/ufw', 'bin/docker']) put(`${system.root}/usr/${program}`, '');
  put(`${system.root}/agent/relay-port`, '8061');
  expect(checkFirewall(host).state).toBe('good');
  put(`${system.root}/etc/ufw/ufw.conf`, 'ENABLED=yes\n');
  expect(checkFirewall(host).state).toBe('wrong');
  expect(checkFirewall({ ...host, system: { ...system, isRoot: false } }).state).toBe('warning');
  for (const agrees of [false, true])
    expect(await offerRules(host, { say: () => {}, agrees: async () => agrees })).toBe(agrees);
  expect(ran).toEqual([
    '6070/tcp',
    '7070/tcp',
    '8061/tcp',
    '9060/tcp',
    '9160/tcp',
    '9260/tcp',
    '7060/udp',
    ...bridges.map(namesOn),
  ]);
  put(`${system.root}/etc/default/ufw`, 'DEFAULT_INPUT_POLICY="ACCEPT"\n');
  expect(checkFirewall(host).state).toBe('good');
});

test.each([
  ["orion's", ' comment=6f72696f6e', true],
  ["an administrator's", '', false],
])('%s rule that admits service names on all interfaces', async (_, comment, isReplaced) => {
  const ran: string[] = [];
  const system = await fakeSystem((...words) => {
    if (words[0] === 'ufw') ran.push(words.slice(1).join(' '));
    return '';
  });
  const host = { system, directory: system.root, place: undefined, members: [] };
  for (const program of ['sbin/ufw', 'bin/docker']) put(`${system.root}/usr/${program}`, '');
  put(`${system.root}/etc/ufw/ufw.conf`, 'ENABLED=yes\n');
  const tuples = [
    'allow tcp 6000:9999 0.0.0.0/0 any 0.0.0.0/0 in',
    'allow udp 7060 0.0.0.0/0 any 0.0.0.0/0 in',
    `allow any any 247.0.0.0/8 any 0.0.0.0/0 in${comment}`,
  ];
  put(`${system.root}/etc/ufw/user.rules`, tuples.map((tuple) => `### tuple ### ${tuple}\n`).join(''));
  expect(checkFirewall(host).state).toBe(isReplaced ? 'warning' : 'good');
  for (const agrees of [false, true])
    expect(await offerRules(host, { say: () => {}, agrees: async () => agrees })).toBe(true);
  const replacement = [
    ...bridges.map((bridge) => `prepend allow ${namesOn(bridge)} comment orion`),
    'delete allow to 247.0.0.0/8',
  ];
  expect(ran).toEqual(isReplaced ? replacement : []);
});

test('only peers need the port of Raft', async () => {
  const system = await fakeSystem();
  const place = { api: { host: '', port: 6_060 }, raft: { host: '', port: 7_060 } };
  const host = {
    system,
    directory: system.root,
    place,
    members: ['192.0.2.2', '192.0.2.9'],
    peers: ['192.0.2.2'],
  };
  const rules = [6_060, 7_060].map((port) => `### tuple ### allow tcp ${port} 0.0.0.0/0 any 192.0.2.2 in\n`);
  put(`${system.root}/etc/ufw/user.rules`, rules.join(''));
  const commands = needsOf(host)
    .flatMap(readUfw(system, linkOf(host)))
    .flat();
  expect(commands.filter((word) => /^[67]060.tcp/.test(word))).toEqual(['6060/tcp']);
});
