// Which firewall rules of an engine count as lost, and which of Docker's return. test/machines has the real programs.

import { expect, test } from 'vitest';
import type { BridgePort } from '../../../agent/network/data-path/bridge-ports.ts';
import {
  filledChainsOf,
  restorationOf,
  rulesOfDocker,
} from '../../../agent/network/data-path/docker-rules.ts';
import { PodmanRules, withoutRules } from '../../../agent/network/data-path/podman-rules.ts';
import { type Engine, EngineError } from '../../../src/platform/engine/engine.ts';
import { parseIptables, type Tables } from '../../../src/platform/net/iptables.ts';

const saved = `# A comment
*filter
:FORWARD DROP [3:180]
:DOCKER - [0:0]
:DOCKER-USER - [0:0]
:ufw-user-forward - [0:0]
-A INPUT -i docker0 -j ACCEPT
-A FORWARD -j DOCKER-USER
-A FORWARD -o docker0 -j DOCKER
-A FORWARD -i eth1 -o docker0 -j ACCEPT
-A FORWARD -j ufw-user-forward
-A DOCKER -d 172.17.0.2/32 -o docker0 -j ACCEPT
-A DOCKER -d 172.17.0.20/32 -o docker0 -j ACCEPT
-A DOCKER -o docker0 -j DROP
-A DOCKER-USER -j ufw-user-forward
-A DOCKER-USER -i eth1 -j DROP
COMMIT
`;
const owners = { docker0: 'network', '172.17.0.2': 'a', '172.17.0.20': 'b' };
const copy = { owners, tables: rulesOfDocker(parseIptables(saved), ['docker0']) };
const without = (line: RegExp): Tables => parseIptables(saved.replace(line, ''));

test("after a flush, only Docker's rules return, and none of a container that was replaced", () => {
  const plain = { owners, tables: rulesOfDocker(without(/.*USER -j ufw.*/), ['docker0']) };
  expect(restorationOf(plain, {}, { ...owners, '172.17.0.2': 'c' })).toBe(`*filter
:DOCKER -
:DOCKER-USER -
-I DOCKER 1 -d 172.17.0.20/32 -o docker0 -j ACCEPT
-I DOCKER 2 -o docker0 -j DROP
-I DOCKER-USER 1 -i eth1 -j DROP
-I FORWARD 1 -j DOCKER-USER
-I FORWARD 2 -o docker0 -j DOCKER
COMMIT
`);
});

test('a single rule returns to its position, unless it is one that the user has deleted', () => {
  expect(restorationOf(copy, without(/.*0\.20.*/), owners)).toBe(
    '*filter\n-I DOCKER 2 -d 172.17.0.20/32 -o docker0 -j ACCEPT\nCOMMIT\n',
  );
  expect(restorationOf(copy, without(/.*eth1.*/), owners)).toBe('');
});

test("`iptables -F` leaves the chains, and the user's rules return with Docker's", () => {
  expect(restorationOf(copy, without(/^-A .*/gm), owners)).toContain('-I DOCKER-USER 2 -i eth1 -j DROP');
});

test("a port for other machines stays closed while the user's rules are incomplete", () => {
  const rules = ['-d 127.0.0.1/32 -p tcp', '-p tcp'].map(
    (match) => `-A DOCKER ${match} -j DNAT --to-destination 172.17.0.2:80`,
  );
  const restored = (current: Tables) =>
    restorationOf({ owners, tables: { ...copy.tables, nat: rules } }, current, owners).match(/.*DNAT/g);
  expect(restored({})).toEqual([expect.stringContaining('127.0.0.1')]);
  expect(restored(parseIptables(saved))).toHaveLength(2);
});

test.each([
  ['deleted', /^(-A |:ufw).*/gm],
  ['emptied', /^-A .*/gm],
])("no port opens if only the table filter was flushed, and the user's chain %s", (_, lost) => {
  const filled = filledChainsOf(
    parseIptables(saved.replace('COMMIT', '-A ufw-user-forward -j DROP\nCOMMIT')),
  );
  expect(restorationOf({ ...copy, filled }, without(lost), owners).match(/^-I DOCKER .*/gm)).toEqual([
    '-I DOCKER 1 -o docker0 -j DROP',
  ]);
});

const port: BridgePort = {
  container: 'a',
  assignmentId: 'a',
  network: 'podman',
  address: '10.88.0.2',
  subnet: '10.88.0.0/16',
  gateway: '10.88.0.1',
  isPublished: true,
};
const nat = (address: string): Tables => ({
  nat: [
    '-A POSTROUTING -s 10.88.0.0/16 -j NETAVARK-1D',
    `-A NETAVARK-DN-1D -j DNAT --to-destination ${address}:80`,
  ],
});

test.each<[string, Tables, Tables, boolean]>([
  ['in iptables', nat('10.88.0.2'), {}, false],
  [
    'in nftables',
    {},
    { 'inet netavark': ['ip saddr 10.88.0.0/16 jump nv_2f', 'dnat ip to 10.88.0.2:80'] },
    false,
  ],
  ['flushed', {}, {}, true],
  ['only those of a later container', nat('10.88.0.20'), {}, true],
  [
    'known to firewalld',
    nat('10.88.0.2'),
    { 'inet firewalld': ['ip saddr 10.88.0.0/16 goto trusted'] },
    false,
  ],
  ['forgotten by firewalld', nat('10.88.0.2'), { 'inet firewalld': [] }, true],
])("Podman's rules are %s", (_, iptables, nftables, isLost) => {
  expect(withoutRules({ iptables, nftables, own: [] }, [port])).toEqual(isLost ? [port] : []);
});

test('Podman 6 connects a container to each of its bridges again, with the same names and addresses', async () => {
  const container = '0123456789abcdef';
  const own = { ...port, container, network: 'orion-shop-0123456789' };
  const shared = { ...own, network: 'edge', address: '10.89.0.9' };
  const Networks = {
    [own.network]: { Aliases: ['db', '0123456789ab'], MacAddress: '02:00:00:00:00:01' },
    edge: { Aliases: null, MacAddress: '02:00:00:00:00:02' },
  };
  const requests: unknown[] = [];
  const engine = {
    kind: () => Promise.resolve({ podman: '6.1.1' }),
    ask: () => Promise.resolve({ NetworkSettings: { Networks } }),
    perform: ({ path, body }: { path: string; body: object }) => Promise.resolve(requests.push([path, body])),
  } as unknown as Engine;
  const foreign = { ...port, assignmentId: undefined };
  const flushed = { iptables: {}, nftables: {}, own: [] };
  const loss = await new PodmanRules(engine).findLoss(flushed, [own, shared, foreign]);
  await loss?.restore();
  const reconnection = ({ network, address }: BridgePort, endpoint: object): unknown[] => [
    [`/networks/${network}/disconnect`, { Container: container }],
    [
      `/networks/${network}/connect`,
      { Container: container, EndpointConfig: { ...endpoint, IPAMConfig: { IPv4Address: address } } },
    ],
  ];
  expect(requests).toEqual([
    ...reconnection(own, { Aliases: ['db'], MacAddress: '02:00:00:00:00:01' }),
    ...reconnection(shared, { MacAddress: '02:00:00:00:00:02' }),
  ]);
  expect(loss?.hint).not.toContain('reload');
});

test.for([
  ['is connected by the next repair', undefined],
  ['is forgotten once it is removed', new EngineError(404, 'no such container')],
] as const)(
  'on Podman 6, a container that has lost its network in a failed repair %s',
  async ([, second]) => {
    const own = { ...port, network: 'orion-shop-0123456789' };
    const failures = [new EngineError(500, 'netavark has failed'), second];
    const actions: unknown[] = [];
    const engine = {
      kind: () => Promise.resolve({ podman: '6.1.1' }),
      ask: () => Promise.resolve({ NetworkSettings: { Networks: {} } }),
      perform: ({ path }: { path: string }) => {
        actions.push(path.split('/').at(-1));
        const failure = path.endsWith('/connect') ? failures.shift() : undefined;
        return failure === undefined ? Promise.resolve() : Promise.reject(failure);
      },
    } as unknown as Engine;
    const rules = new PodmanRules(engine);
    const flushed = { iptables: {}, nftables: {}, own: [] };
    await expect((await rules.findLoss(flushed, [own]))?.restore()).rejects.toThrow('netavark');

    const loss = await rules.findLoss(flushed, []);
    expect(loss?.ports).toEqual([own]);
    await loss?.restore();
    expect(actions).toEqual(['disconnect', 'connect', 'connect']);
    expect(await rules.findLoss(flushed, [])).toBeUndefined();
  },
);
