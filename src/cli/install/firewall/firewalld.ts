// Reads the zones of firewalld, and words the commands that add to them.
//
// Each change is made to the running and to the permanent configuration. A reload would drop the rules of Podman.

import { existsSync } from 'node:fs';
import { routedRange } from '../../../model/network/service-address.ts';
import type { System } from '../system.ts';
import {
  type Admit,
  type CommandLine,
  decidingRule,
  hasAddresses,
  hasDevice,
  type Link,
  type Rule,
  type Traffic,
  trafficOf,
} from './rules.ts';

/** The description of each zone, by its name. */
type Zones = ReadonlyMap<string, string>;

export function isFirewalldActive(system: System): boolean {
  if (!system.hasSystemd || !existsSync(`${system.root}/usr/bin/firewall-cmd`)) return false;
  return (
    system.run('systemctl', 'show', '--value', '--property=ActiveState', 'firewalld').trim() === 'active'
  );
}

export function readFirewalld(system: System, link: Link): Admit {
  const outputs = new Map<string, string>();
  /** Each call starts Python, which takes a second on a small machine. */
  const ask = (...args: readonly string[]): string => {
    const output = outputs.get(args.join()) ?? system.run('firewall-cmd', ...args).trim();
    outputs.set(args.join(), output);
    return output;
  };
  const portsOfService = (name: string): readonly string[] =>
    field(ask('--permanent', `--info-service=${name}`), 'ports');
  // Only the running configuration knows the zones that NetworkManager assigns.
  const running = parseZones(ask('--list-all-zones'));
  return (need) =>
    [[], ['--permanent']].flatMap((scope): readonly CommandLine[] => {
      const zones = parseZones(ask(...scope, '--list-all-zones'));
      if ('bridges' in need) {
        // Podman puts its subnets into this zone, too, but only until the next reload.
        const isAssigned = zoneOf(zones, { device: need.bridges }) !== undefined;
        return isAssigned
          ? []
          : [['firewall-cmd', ...scope, '--zone=trusted', `--add-interface=${need.bridges}`]];
      }
      const traffic: readonly Traffic[] =
        need.kind === 'port' ? trafficOf(need, link) : [{ to: routedRange }];
      return traffic.flatMap((one) => {
        const name = zoneOf(running, one) ?? ask('--get-default-zone');
        const zone = zones.get(name) ?? '';
        const rule = decidingRule(rulesOf(zone, portsOfService), one);
        if (rule?.accepts ?? field(zone, 'target').includes('ACCEPT')) return [];
        return [['firewall-cmd', ...scope, `--zone=${name}`, optionFor(one, rule !== undefined)] as const];
      });
    });
}

/** `isDenied`: by a rich rule, which takes precedence over the ports of its zone. */
function optionFor({ port, protocol, to }: Traffic, isDenied: boolean): string {
  if (port === undefined) return `--add-rich-rule=rule family=ipv4 destination address=${to} accept`;
  return isDenied
    ? `--add-rich-rule=rule priority=-1 port port=${port} protocol=${protocol} accept`
    : `--add-port=${port}/${protocol}`;
}

const parseZones = (text: string): Zones =>
  new Map(text.split(/^(?=\S)/m).map((zone) => [zone.split(/\s/, 1).join(''), zone]));

const field = (description: string, name: string): readonly string[] =>
  new RegExp(`^ +${name}:(.*)`, 'm').exec(description)?.[1]?.match(/\S+/g) ?? [];

/** The zone of a source takes precedence over that of an interface. */
function zoneOf(zones: Zones, { from, device }: Traffic): string | undefined {
  const find = (name: string, matches: (entry: string) => boolean): string | undefined =>
    [...zones].find(([, zone]) => field(zone, name).some(matches))?.[0];
  return (
    find('sources', (entry) => hasAddresses(entry, from)) ??
    find('interfaces', (entry) => hasDevice(entry, device))
  );
}

/** Rich rules of other forms are ignored. */
const richRule =
  /^[ \t]+rule(?: priority="(?<priority>\S+)")?(?: family="\w+")?(?: source address="(?<from>\S+)")?(?: destination address="(?<to>\S+)")?(?: port port="(?<ports>\S+)" protocol="(?<protocol>\w+)")?(?: log.*)? (?<action>accept|reject|drop)/gm;

/** In the order in which they apply: by priority, and denials first. */
function rulesOf(zone: string, portsOfService: (name: string) => readonly string[]): readonly Rule[] {
  const rich = [...zone.matchAll(richRule)].map(({ groups = {} }) => {
    const { action, priority = 0, from, to, ports, protocol } = groups;
    return { accepts: action === 'accept', priority: Number(priority), from, to, ports, protocol };
  });
  const plain = [...field(zone, 'ports'), ...field(zone, 'services').flatMap(portsOfService)].map((entry) => {
    const [ports, protocol] = entry.split('/');
    return { accepts: true, priority: 0, ports, protocol };
  });
  return [...rich, ...plain].sort((a, b) => a.priority - b.priority || Number(a.accepts) - Number(b.accepts));
}
