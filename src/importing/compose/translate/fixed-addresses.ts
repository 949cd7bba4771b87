// The fixed addresses that a container does not have on every node: those of IPv6, and those on a network whose subnet is unknown.
// Each service has a fixed one in the cluster, which can replace them.

import { routedAddressOf } from '../../../model/network/service-address.ts';
import { levelIn } from '../../../model/network/stack-facts.ts';
import { siteLevel } from '../../../model/services/site-schema.ts';
import { costOfSearch } from '../load/budget.ts';
import { type App, imageNameOf, type Member } from './app.ts';
import { knownSubnetOf } from './known-subnets.ts';
import { addressesOn, isBridge, type JoinedNetwork, joinedNetworksOf, nodesWith } from './shared-networks.ts';

interface Reference {
  /** Undefined: the top level of the file. */
  readonly title: string | undefined;
  readonly key: string;
}

const dnsImages = /^(?:pi-?hole|adguardhome|blocky|unbound|dnsmasq|bind9?|coredns|dns-server|pdns-.*)/;
const dnsPorts = new Set(['53/udp', '853/tcp']);
const vpnImages = /wireguard|wg-easy|openvpn|dnscrypt|cloudflared/;

/** The clients of these often have their address in a configuration that the file does not show. */
const isDnsOrVpn = (member: Member): boolean =>
  [dnsImages, vpnImages].some((images) => images.test(imageNameOf(member))) ||
  member.ports.some(({ target, protocol = 'tcp' }) => dnsPorts.has(`${target}/${protocol}`));

/** Every node gives a network of the engine the subnet that it has on the first. An adopted project has run on such a network. */
const hasSubnet = (network: JoinedNetwork, app: App): boolean =>
  addressesOn(network, app, false).subnet !== undefined ||
  (levelIn(app.cluster?.stacks) >= siteLevel &&
    network.kind === 'external' &&
    app.cluster?.stacks?.isAdmin !== false &&
    (app.adapts || nodesWith(app, network).length > 0 || knownSubnetOf(network, app) !== undefined));

/** Call once the variables of all members are known. */
export function checkFixedAddresses(app: App): void {
  const fixed = [...app.members.values()]
    .filter(({ container }) => container['network'] === undefined)
    .flatMap((member) =>
      joinedNetworksOf(member, app)
        .filter(isBridge)
        .flatMap((network) => {
          const isKept = hasSubnet(network, app);
          const keys = isKept ? ['ipv6_address'] : ['ipv4_address', 'ipv6_address'];
          return keys.flatMap((key) => network.options.get(key)?.text() || []);
        })
        .map((address) => ({ member, address })),
    );
  if (fixed.length === 0) return;
  const references = referencesIn(app);
  for (const { member, address } of fixed) {
    const own = references.get(address.toLowerCase()) ?? [];
    member.service.spend(costOfSearch(own.length));
    const hints = [...new Set(own.map((reference) => hintFor(member, reference)))];
    const lost = `Left out: its fixed address ${address}.`;
    if (hints.length > 0) member.draft.todo([lost, ...hints].join(' '));
    else if (address.includes(':')) member.draft.say(`${lost} The networks of an app have only IPv4.`);
    else if (isDnsOrVpn(member)) {
      // Whether it has such clients is not known, so an app that already runs needs no confirmation.
      const runs = app.cluster?.stacks?.ports.some((one) => one.app === app.name);
      member.draft.add(
        runs === true ? 'check' : 'todo',
        `${lost} Give its clients the address of a node with a published port, or, in containers, ${routedAddressOf(member.draft.name)} with its ports in expose.`,
      );
    } else member.draft.say(`${lost} Other containers must use its name, ${member.title}.`);
  }
}

function hintFor({ title: name, draft }: Member, { title, key }: Reference): string {
  const place = title === undefined ? `In ${key}` : `In ${key} of ${title}`;
  const address = routedAddressOf(draft.name);
  if (key === 'dns') return `${place}, write ${address}, and give ${name} expose: ["53", "53/udp"].`;
  if (key === 'extra_hosts') return `${place}, remove it, and add that host to the aliases of ${name}.`;
  return `${place}, write ${name}; if it must be an address, ${address}, with its port in expose of ${name}.`;
}

/** By address, in lower case. */
function referencesIn({ project, members }: App): ReadonlyMap<string, readonly Reference[]> {
  const references = new Map<string, Reference[]>();
  const add = (reference: Reference, value: unknown): void => {
    const text = (JSON.stringify(value) ?? '').toLowerCase();
    const words = [...(text.match(/\d[\d.]*/g) ?? []), ...(text.match(/[\da-f:]+/g) ?? [])];
    for (const word of new Set(
      words.map((one) => one.replace(/\.$/, '')).filter((one) => /[.:]/.test(one)),
    )) {
      const known = references.get(word) ?? [];
      known.push(reference);
      references.set(word, known);
    }
  };
  for (const { title, service, env } of members.values()) {
    for (const [key, field] of service.entries())
      if (key !== 'networks' && key !== 'environment') add({ title, key }, field);
    add({ title, key: 'environment' }, [...env.values()]);
  }
  add({ title: undefined, key: 'configs' }, project.model.get('configs'));
  return references;
}
