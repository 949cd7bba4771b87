// Which clients the rules of a machine refuse at a published port.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  complement,
  includesAddress,
  intersection,
  spansOf,
  union,
  without,
} from '../../src/model/network/address-spans.ts';
import { addressText } from '../../src/model/network/app-ranges.ts';
import { type Destination, restrictionOf } from '../../src/model/network/firewall-rules.ts';
import { firewallOf, forwardChainOf, parseIptables } from '../../src/platform/net/iptables.ts';

const clients = { laptop: '192.168.1.20', visitor: '203.0.113.7', banned: '198.51.100.9' };
const links = [
  { device: 'tailscale0', address: '100.64.0.5', clients: '100.64.0.0/10' },
  { device: 'eth0', address: '192.168.1.5', clients: '0.0.0.0/0' },
];
const web: Destination = { protocol: 'tcp', port: 8_101, target: 80 };

/** The clients that are refused, or the unknown rule. */
function verdictOf(saved: string, destination = web, hasPolicy = false) {
  const tables = parseIptables(`*filter\n${saved.replaceAll(/^ +/gm, '')}\nCOMMIT\n`);
  const firewall = firewallOf(tables, forwardChainOf(tables), links);
  const { denied = [], unknownRules = [] } =
    (firewall && restrictionOf(firewall, destination, hasPolicy)) ?? {};
  if (unknownRules.length > 0) return unknownRules.join('; ');
  return Object.entries(clients).flatMap(([name, address]) => (includesAddress(denied, address) ? name : []));
}

const ofDocker = (...rules: readonly string[]) =>
  [
    '-A FORWARD -j DOCKER-USER',
    ...rules.map((rule) => (rule.startsWith('-A') ? rule : `-A DOCKER-USER ${rule}`)),
  ].join('\n');

test.each([
  [['-j RETURN'], []],
  [['! -s 192.168.1.0/24 -i eth0 -j DROP'], ['visitor', 'banned']],
  [['-i wg0 -j DROP'], []],
  [
    ['-i e+ -m iprange --src-range 203.0.113.1-203.0.113.9 -j REJECT --reject-with icmp-port-unreachable'],
    ['visitor'],
  ],
  [
    ['-m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT', '-s 192.168.0.0/16 -j RETURN', '-j DROP'],
    ['visitor', 'banned'],
  ],
  [['-p tcp -m conntrack --ctorigdstport 8101 --ctdir ORIGINAL -j DROP'], ['laptop', 'visitor', 'banned']],
  [['-p tcp -m conntrack --ctorigdstport 8102 -m set --match-set foreign src -j DROP'], []],
  [['-p tcp -m tcp --dport 8101 -j DROP', '-p udp -m udp --dport 80 -j DROP'], []],
  [['-s 203.0.113.0/24 -m comment --comment "no -j ACCEPT here" -j DROP'], ['visitor']],
  [['-m limit --limit 3/min -j LOG --log-prefix "a -j DROP "', '-s 203.0.113.7/32 -j DROP'], ['visitor']],
  // As fail2ban writes them.
  [
    ['-p tcp -m multiport --dports 80,443 -j f2b', '-A f2b -s 198.51.100.9/32 -j REJECT', '-A f2b -j RETURN'],
    ['banned'],
  ],
  [
    ['-s 203.0.113.0/24 -g other', '-j DROP', '-A other -j RETURN'],
    ['laptop', 'banned'],
  ],
  [['-m set --match-set foreign src -j DROP'], '-A DOCKER-USER -m set --match-set foreign src -j DROP'],
  [
    ['-m set --match-set friends src -j RETURN', '-j DROP'],
    '-A DOCKER-USER -m set --match-set friends src -j RETURN; -A DOCKER-USER -j DROP',
  ],
  [
    ['-m set --match-set foreign src -j other', '-A other -j DROP'],
    '-A DOCKER-USER -m set --match-set foreign src -j other; -A other -j DROP',
  ],
  [['-m set --match-set friends src -j RETURN', '-i wg0 -j DROP'], []],
])('the rules %j refuse %j', (rules, expected) => {
  expect(verdictOf(ofDocker(...rules))).toEqual(expected);
});

test("a rule for the address or the bridge of a container does not hold for orion's", () => {
  for (const match of ['-d 172.18.0.2/32', '-o br-0123456789ab']) {
    const rules = ofDocker(`-s 203.0.113.0/24 ${match} -j DROP`);
    expect(
      verdictOf(rules, { ...web, container: { address: '172.18.0.2', bridge: 'br-0123456789ab' } }),
    ).toEqual(['visitor']);
    expect(verdictOf(rules)).toEqual([]);
  }
});

test('a client arrives on the interface of its network', () => {
  const filter = ['-A DOCKER-USER -i eth0 -j DROP'];
  const firewall = firewallOf({ filter }, 'DOCKER-USER', links);
  expect(firewall && restrictionOf(firewall, web, false)?.denied).toEqual(
    complement(spansOf('100.64.0.0/10')),
  );
});

test('a rule for a part of a range is unknown', () => {
  const range = { protocol: 'udp', port: 10_000, target: 10_000, count: 100 } as const;
  expect(verdictOf(ofDocker('-p udp -m udp --dport 9000:11000 -j DROP'), range)).toHaveLength(3);
  expect(verdictOf(ofDocker('-p udp -m udp --dport 10050 -j DROP'), range)).toMatch('--dport 10050');
});

test('without Docker, the policy counts only where it is asked for', () => {
  const ufw = `:FORWARD DROP [0:0]
    -A FORWARD -m comment --comment "netavark firewall plugin rules" -j NETAVARK_FORWARD
    -A FORWARD -j ts-forward
    -A FORWARD -j ufw-user-forward
    -A ts-forward -m mark --mark 0x40000/0xff0000 -j ACCEPT
    -A ufw-user-forward -s 198.51.100.9/32 -j DROP
    -A ufw-user-forward -s 192.168.1.0/24 -p tcp -m tcp --dport 80 -j ACCEPT`;
  expect(verdictOf(ufw)).toEqual(['banned']);
  expect(verdictOf(ufw, web, true)).toEqual(['visitor', 'banned']);
});

test('too many rules, and rules that loop, are unknown', () => {
  const bans = Array.from({ length: 600 }, (_, at) => `-s ${addressText(at + 1)}/32 -j DROP`);
  expect(verdictOf(ofDocker(...bans))).toMatch('--too-many-rules');
  expect(verdictOf(ofDocker('-j a', '-A a -j a', '-A a -s 10.0.0.0/8 -j DROP'))).toMatch('-A a -j a');
});

test('sets of addresses agree with a test of each address', () => {
  const number = fc.oneof(fc.nat(40), fc.constant(2 ** 32 - 1));
  const span = fc
    .tuple(number, number)
    .map(([a, b]) => spansOf(`${addressText(Math.min(a, b))}-${addressText(Math.max(a, b))}`));
  const spans = fc.array(span, { maxLength: 4 }).map((all) => union(...all));
  fc.assert(
    fc.property(spans, spans, number.map(addressText), (a, b, address) => {
      const [isInA, isInB] = [includesAddress(a, address), includesAddress(b, address)];
      const results = [union(a, b), intersection(a, b), without(a, b), complement(a)];
      expect(results.map((one) => includesAddress(one, address))).toEqual([
        isInA || isInB,
        isInA && isInB,
        isInA && !isInB,
        !isInA,
      ]);
    }),
  );
});
