// `ports` and `expose`. Their names never begin with `http`, so the proxy passes their bytes on unchanged.

import { movedPortsOf } from '../../../model/network/hosts.ts';
import { addressesOverlap, canonicalAddress } from '../../../model/network/listening-address.ts';
import { costOfSearch } from '../load/budget.ts';
import type { Field } from '../load/field.ts';
import { type App, hostsOf, type Member, payForPortSearch, type Port } from './app.ts';

/** Of one service. Each port costs a socket on every node. */
const portsMax = 512;

/** The item of `ports` that each published port comes from. */
export const itemOfPort = new WeakMap<Port, Field>();

export function setPorts(member: Member, app: App): void {
  const { service, draft, container } = member;
  const [published, exposed] = [service.get('ports'), service.get('expose')];
  if (container['network'] !== undefined) {
    const all = [published, exposed].flatMap((list) => list?.items() ?? []);
    if (all.length > 0) draft.note('Left out: its ports, because it has no network of its own.');
    return all.forEach((item) => item.accept());
  }
  for (const item of published?.items() ?? []) addPublished(member, app, item);
  for (const item of exposed?.items() ?? []) {
    const [range = '', protocol = 'tcp'] = item.text().split('/');
    const targets = numbersOf(item.part(range));
    if (member.ports.length + targets.length <= portsMax && isProtocol(protocol))
      for (const target of targets) portAt(member, target, protocol);
    else draft.note(`Left out: expose: ${item.text()}. The containers of this app reach every port anyway.`);
  }
}

const isProtocol = (text: string): text is 'tcp' | 'udp' => text === 'tcp' || text === 'udp';

function addPublished(member: Member, app: App, item: Field): void {
  const { draft, ports } = member;
  const target = item.get('target');
  if (target === undefined) throw item.error('it needs a "target": the port in the container');
  const targets = numbersOf(target);
  const outer = item.get('published');
  const numbers = outer === undefined || /^0?$/.test(outer.text()) ? [] : numbersOf(outer);
  if (targets.length > 1 && numbers.length > 0 && numbers.length !== targets.length) {
    throw item.error('its two ranges of ports differ in length');
  }
  const protocol = item.get('protocol')?.text().toLowerCase() ?? 'tcp';
  const address = addressOf(item.get('host_ip'));
  const written = `${target.text()}/${protocol}`;
  if (ports.length + targets.length > portsMax || !isProtocol(protocol)) {
    return draft.todo(
      `Left out: the ports ${written}. orion publishes TCP and UDP, up to ${portsMax} ports for a service: use container.network: host.`,
    );
  }
  if (numbers.length === 0) {
    draft.say(
      `Compose publishes ${written} on a random port. Here only the cluster reaches it: add publish to open it.`,
      'ports',
    );
    return targets.forEach((one) => portAt(member, one, protocol));
  }
  if (numbers.length > targets.length) draft.note(`Of ${outer?.text()}, it gets the first port.`, 'ports');
  if (address !== undefined && !/^(?:127\.|::1?$|0\.0\.0\.0$)/.test(address)) {
    draft.note(`Only the node that has the address ${address} serves ${written}.`, 'ports');
  }
  const moves = movedPortsOf(hostsOf(app), app.name).filter((one) => (one.protocol ?? 'tcp') === protocol);
  for (const [at, inner] of targets.entries()) {
    const moved = moves.find(({ port }) => port === numbers[at]);
    if (moved !== undefined)
      draft.note(
        `Port ${moved.port} was taken, so the setting orion-hosts gives it ${moved.publish}.`,
        'ports',
      );
    const port = {
      target: inner,
      publish: moved?.publish ?? numbers[at] ?? 0,
      ...(address !== undefined && { address }),
      ...protocolOf(protocol),
    };
    const clashes = (other: Port): boolean =>
      other.publish === port.publish &&
      other.protocol === port.protocol &&
      addressesOverlap(other.address, address);
    payForPortSearch(app);
    const owner = [...app.members.values()].find((other) => other.ports.some(clashes));
    if (owner === undefined) {
      const named = { name: nameFor(ports, `${protocol}-${port.publish}`), ...port };
      ports.push(named);
      itemOfPort.set(named, item);
    } else if (
      owner !== member ||
      !ports.some((other) => clashes(other) && other.target === inner && other.address === address)
    ) {
      draft.todo(
        `Left out: port ${port.publish}/${protocol}, which ${owner.title} already publishes.`,
        'ports',
      );
    }
  }
}

/** The name of a port of `member` that leads to `target`. Adds an unpublished one if there is none. */
export function portAt({ ports, service }: Member, target: number, protocol: 'tcp' | 'udp' = 'tcp'): string {
  service.spend(costOfSearch(2 * ports.length)); // For the target, and for a free name.
  const known = ports.find((port) => port.target === target && (port.protocol ?? 'tcp') === protocol);
  const name = known?.name ?? nameFor(ports, `${protocol}-${target}`);
  if (known === undefined) ports.push({ name, target, ...protocolOf(protocol) });
  return name;
}

const protocolOf = (protocol: 'tcp' | 'udp'): Pick<Port, 'protocol'> =>
  protocol === 'udp' ? { protocol } : {};

function nameFor(ports: readonly Port[], wanted: string): string {
  const alike = ports.filter(({ name }) => name.startsWith(wanted));
  const taken = new Set(alike.map(({ name }) => name));
  let name = wanted;
  for (let next = 2; taken.has(name); next += 1) name = `${wanted}-${next}`;
  return name;
}

/** Of `80` or `8000-8010`. */
function numbersOf(field: Field): readonly number[] {
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(field.text()) ?? [];
  const [first, last] = [Number(from), Number(to)];
  if (!(first >= 1 && last >= first && last <= 65_535))
    throw field.error(`"${field.text()}" is not a port from 1 to 65535, or a range of them`);
  field.spend({ values: last - first + 1, chars: 0 });
  return Array.from({ length: last - first + 1 }, (_, at) => first + at);
}

function addressOf(field: Field | undefined): string | undefined {
  const text = field?.text().replace(/^\[(.*)\]$/, '$1') ?? '';
  if (field === undefined || text === '') return undefined;
  const address = canonicalAddress(text);
  if (address === undefined) throw field.error(`"${text}" is not an IP address`);
  return address;
}
