// Reads the rules of ufw from its files, where profiles of applications are resolved, and words the commands that add to them.

import { existsSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { unreachable } from '../../../lib/assert.ts';
import { containerBridges, routedRange } from '../../../model/network/service-address.ts';
import { readOr } from '../../../platform/process/proc-files.ts';
import type { System } from '../system.ts';
import {
  type Admit,
  type CommandLine,
  decidingRule,
  type Link,
  type Need,
  type Rule,
  type Traffic,
  trafficOf,
} from './rules.ts';

export function isUfwActive(system: System): boolean {
  const { root, isRoot } = system;
  // A removed package leaves its configuration behind.
  if (!existsSync(`${root}/usr/sbin/ufw`) || !/^ENABLED="?yes/im.test(readOr(`${root}/etc/ufw/ufw.conf`)))
    return false;
  // After a flush of nftables, it blocks nothing, and fails to add rules.
  return (
    !isRoot || !system.run('env', 'LC_ALL=C', 'LANGUAGE=C', 'ufw', 'status').includes('Status: inactive')
  );
}

export const readUfw =
  (system: System, link: Link): Admit =>
  (need) =>
    openingsOf(need, link).flatMap((opening) => admit(system, opening, need.kind === 'forward'));

/** The commands that replace the rule of earlier releases, which admits the addresses of service names on all interfaces. */
export function narrowUfw({ root }: System): readonly CommandLine[] {
  const comment = Buffer.from('orion').toString('hex');
  const tuple = `### tuple ### allow any any ${routedRange} any 0.0.0.0/0 in comment=${comment}`;
  if (!readOr(`${root}/etc/ufw/user.rules`).split('\n').includes(tuple)) return [];
  // The new rules come first: a denial may follow the old one, and would now cut containers off.
  const added = namesOpenings.map(({ words }) => `prepend allow ${words} comment orion`);
  return [...added, `delete allow to ${routedRange}`].map(commandOf);
}

/** The words of one rule, and the traffic that it is for. */
interface Opening {
  readonly words: string;
  readonly traffic: readonly Traffic[];
}

function admit({ root }: System, { words, traffic }: Opening, isRouted: boolean): readonly CommandLine[] {
  const policy = new RegExp(`^DEFAULT_${isRouted ? 'FORWARD' : 'INPUT'}_POLICY="?ACCEPT`, 'm');
  const acceptsOthers = policy.test(readOr(`${root}/etc/default/ufw`));
  const file = isIPv6(traffic[0]?.to ?? '') ? 'user6.rules' : 'user.rules';
  const rules = parseRules(readOr(`${root}/etc/ufw/${file}`), isRouted);
  const obstacles = traffic
    .map((one) => decidingRule(rules, one))
    .filter((rule) => !(rule?.accepts ?? acceptsOthers));
  if (obstacles.length === 0) return [];
  // A new rule comes last, so that bans of addresses still hold. ufw replaces a rule that differs only in its action.
  const mustPrecede = obstacles.some(
    (rule) => rule !== undefined && rule.from === undefined && wordsOf(rule) !== words,
  );
  const allow = `allow ${words} comment orion`;
  // It would not prepend a rule that it has further down.
  const steps = mustPrecede ? [`delete allow ${words}`, `prepend ${allow}`] : [allow];
  return steps.map((step) => commandOf(isRouted ? `route ${step}` : step));
}

const commandOf = (words: string): CommandLine => ['ufw', ...words.split(' ')];

/**
 * ufw admits the loopback interface itself. Docker before 28 may route a container through the `br-ID` of a network that it has joined.
 * The agent's own rules tell those from other bridges with such a name.
 */
const namesOpenings = [...containerBridges, 'br-*'].map((pattern): Opening => {
  const device = pattern.replace('*', '+');
  return { words: `in on ${device} to ${routedRange}`, traffic: [{ device, to: routedRange }] };
});

function openingsOf(need: Need, link: Link): readonly Opening[] {
  switch (need.kind) {
    case 'port':
      return [{ words: `${need.port}/${need.protocol}`, traffic: trafficOf(need, link) }];
    case 'names':
      return namesOpenings;
    case 'dns':
      return [
        {
          words: `in on ${need.bridges} to any port 53`,
          traffic: [{ device: need.bridges, protocol: 'udp', port: 53 }],
        },
      ];
    case 'forward':
      return [{ words: `in on ${need.bridges}`, traffic: [{ device: need.bridges }] }];
    default:
      return unreachable(need);
  }
}

/** Undefined unless the rule has only ports and a protocol. */
const wordsOf = ({ ports, protocol, from, to, device }: Rule): string | undefined =>
  (from ?? to ?? device) === undefined ? `${ports}/${protocol}` : undefined;

/** Each rule has a line `### tuple ### ACTION PROTOCOL PORTS TO SOURCE-PORTS FROM [APP APP] DIRECTION[_DEVICE] [comment=HEX]`. */
function parseRules(text: string, isRouted: boolean): readonly Rule[] {
  return [...text.matchAll(/^### tuple ### (route:)?(.*?)( comment=\w*)?$/gm)].flatMap(
    ([, route, tuple = '']) => {
      const fields = tuple
        .split(' ')
        .map((field) => (['any', '0.0.0.0/0', '::/0'].includes(field) ? undefined : field));
      const [action = '', protocol, ports, to, sourcePorts, from] = fields;
      const incoming = /^in(?:_([^!]+).*)?$/.exec(fields.at(-1) ?? '');
      if (incoming === null || sourcePorts !== undefined || (route !== undefined) !== isRouted) return [];
      // `limit` admits five connections in 30 s, which is too few.
      return { accepts: action.startsWith('allow'), protocol, ports, to, from, device: incoming[1] };
    },
  );
}
