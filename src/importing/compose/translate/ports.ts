// `ports` and `expose`. Their names never begin with `http`, so the proxy passes their bytes on unchanged.

import { isLoopback } from '../../../lib/address.ts';
import { type KeptPort, movedPortsOf } from '../../../model/network/hosts.ts';
import type { Lan } from '../../../model/network/lan-schema.ts';
import { lansOf } from '../../../model/network/lan.ts';
import { canonicalAddress } from '../../../model/network/listening-address.ts';
import {
  includesPort,
  lastOf,
  type Listening,
  portsCollide,
  rangeLevel,
  rangeObstacle,
  singlePortsMax,
  type Span,
} from '../../../model/network/port-ranges.ts';
import { listeningOf, publishedNumbers } from '../../../model/network/published-ports.ts';
import { levelIn } from '../../../model/network/stack-facts.ts';
import { costOfSearch } from '../load/budget.ts';
import type { Field } from '../load/field.ts';
import { type App, hostsOf, isOnHost, type Member, payForPortSearch, type Port } from './app.ts';
import { setDefaultAddress } from './default-address.ts';

/** Of one service. Each port can cost a socket on every node, and a range counts as one. */
const portsMax = 512;

/** The item of `ports` that each published port comes from. */
export const itemOfPort = new WeakMap<Port, Field>();

export function setPorts(member: Member, app: App): void {
  const { service, draft, container, ports } = member;
  const [published, exposed] = [service.get('ports'), service.get('expose')];
  if (container['network'] !== undefined) {
    const all = [published, exposed].flatMap((list) => list?.items() ?? []);
    if (all.length > 0) draft.note('Left out: its ports, because it has no network of its own.');
    return all.forEach((item) => item.accept());
  }
  const usual = setDefaultAddress(member, app);
  for (const item of published?.items() ?? []) addPublished(member, app, item, usual);
  for (const item of exposed?.items() ?? []) {
    const [range = '', protocol = 'tcp'] = item.text().split('/');
    const targets = spanOf(item.part(range));
    if (ports.length + targets.count <= portsMax && isProtocol(protocol))
      for (const target of numbersIn(targets)) portAt(member, target, protocol);
    else draft.note(`Left out: expose: ${item.text()}. The containers of this app reach every port anyway.`);
  }
}

const isProtocol = (text: string): text is 'tcp' | 'udp' => text === 'tcp' || text === 'udp';

/** A port or a range before it has a name. */
type Unnamed = Omit<Port, 'name'> & { readonly publish: number };

/** `usual`: the address of a port that names none. */
function addPublished(member: Member, app: App, item: Field, usual: string | undefined): void {
  const { draft } = member;
  const target = item.get('target');
  if (target === undefined) throw item.error('it needs a "target": the port in the container');
  const targets = spanOf(target);
  const outer = item.get('published');
  const numbers = outer === undefined || /^0?$/.test(outer.text()) ? undefined : spanOf(outer);
  if (targets.count > 1 && numbers !== undefined && numbers.count !== targets.count) {
    throw item.error('its two ranges of ports differ in length');
  }
  const protocol = item.get('protocol')?.text().toLowerCase() ?? 'tcp';
  const named = addressOf(item.get('host_ip'));
  const address = named ?? usual;
  const written = `${target.text()}/${protocol}`;
  const leaveOut = (why: string): void => draft.todo(`Left out: the ports ${written}. ${why}.`);
  const tooMany = `A service has at most ${portsMax} single ports`;
  const fits = (count: number): boolean => member.ports.length + count <= portsMax;
  if (!isProtocol(protocol)) return leaveOut('orion publishes TCP and UDP: use network_mode: host');
  if (numbers === undefined) {
    if (!fits(targets.count)) return leaveOut(`${tooMany}: name the ports of the host, too`);
    draft.say(
      `Compose publishes ${written} on a random port. Here only the cluster reaches it: add publish to open it.`,
      'ports',
    );
    return numbersIn(targets).forEach((one) => portAt(member, one, protocol));
  }
  if (
    lansOf<Lan>(member).some(({ defaultRoute }) => defaultRoute) &&
    !isLoopback(address ?? '') &&
    fits(targets.count)
  ) {
    draft.note(
      `It does not publish ${written}: neither does Docker for a container whose gateway is in a LAN.`,
      'ports',
    );
    return numbersIn(targets).forEach((one) => portAt(member, one, protocol));
  }
  const portOf = (offset: number): Unnamed => ({
    target: targets.port + offset,
    publish: numbers.port + offset,
    ...(address !== undefined && { address }),
    ...protocolOf(protocol),
  });
  const range = { ...portOf(0), count: targets.count };
  const obstacle = range.count > singlePortsMax ? obstacleToRange(member, app, range) : '';
  if (!fits(obstacle === undefined ? 1 : range.count))
    return leaveOut(obstacle ? `${tooMany}, and ${obstacle}` : `${tooMany}: use network_mode: host`);
  if (numbers.count > targets.count) draft.note(`Of ${outer?.text()}, it gets the first port.`, 'ports');
  if (address !== named)
    draft.say(
      `Its ports without an address are open only at ${address}, the default address that Docker has for them. To open one, write 0.0.0.0: before it.`,
      'ports',
    );
  if (address !== undefined && !/^(?:127\.|::1?$|0\.0\.0\.0$)/.test(address)) {
    draft.note(`Only the node that has the address ${address} serves ${written}.`, 'ports');
  }
  const wanted =
    obstacle === undefined ? [range] : Array.from({ length: range.count }, (_, at) => portOf(at));
  for (const port of wanted) addPort(member, app, item, withMove(member, app, port));
}

/** Why the ports of `range` are listed one by one. */
function obstacleToRange(
  { service, draft }: Member,
  app: App,
  range: Unnamed & { readonly count: number },
): string | undefined {
  const facts = app.cluster?.stacks;
  if (levelIn(facts) < rangeLevel)
    return `a range needs feature level ${rangeLevel}: complete the upgrade of the cluster`;
  const span = { port: range.publish, count: range.count };
  // An earlier import has listed them, and another form would be a new revision.
  service.spend(costOfSearch(facts?.ports.length ?? 0));
  const listed = (facts?.ports ?? []).filter(
    (one) =>
      one.service === draft.name &&
      one.protocol === (range.protocol ?? 'tcp') &&
      includesPort(span, one.port),
  );
  if (listed.length >= range.count) return 'it already has these as single ones';
  const moved = movesOf(app, range).find((one) => one.count !== range.count && includesPort(span, one.port));
  if (moved !== undefined) return `the setting orion-hosts gives port ${moved.port} another number`;
  const replicas = (service.get('deploy')?.get('replicas') ?? service.get('scale'))?.number();
  return rangeObstacle({ runtime: 'container', replicas, everyNode: draft.get('everyNode') }, range);
}

const movesOf = (app: App, { protocol }: Unnamed): readonly KeptPort[] =>
  movedPortsOf(hostsOf(app), app.name).filter((one) => one.protocol === protocol);

function withMove({ draft }: Member, app: App, port: Unnamed): Unnamed {
  const moved = movesOf(app, port).find((one) => includesPort(one, port.publish));
  if (moved?.publish === undefined) return port;
  const publish = moved.publish + port.publish - moved.port;
  draft.note(`Port ${port.publish} was taken, so the setting orion-hosts gives it ${publish}.`, 'ports');
  return { ...port, publish };
}

/** The ports of the nodes that `port` takes. */
export const listeningAt = ({ publish, count, protocol, address }: Unnamed): Listening => ({
  port: publish,
  count,
  protocol,
  address,
});

function addPort(member: Member, app: App, item: Field, port: Unnamed): void {
  const { draft, ports } = member;
  const protocol = port.protocol ?? 'tcp';
  const wanted = listeningAt(port);
  const clashes = (other: Port): boolean => listeningOf([other]).some((one) => portsCollide(one, wanted));
  /** Whether `other` already leads all these ports to the same ones of the container. */
  const covers = ({ publish = 0, count, target, address }: Port): boolean =>
    address === port.address &&
    target - publish === port.target - port.publish &&
    [wanted.port, lastOf(wanted)].every((number) => includesPort({ port: publish, count }, number));
  payForPortSearch(app);
  const owner = [...app.members.values()].find((other) => other.ports.some(clashes));
  if (owner === undefined) {
    const named = { name: nameFor(ports, `${protocol}-${port.publish}`), ...port };
    ports.push(named);
    itemOfPort.set(named, item);
  } else if (owner !== member || !ports.some((other) => clashes(other) && covers(other))) {
    draft.todo(
      `Left out: port ${publishedNumbers(port)}/${protocol}, which ${owner.title} already publishes.`,
      'ports',
    );
  }
}

/** The name of a port of `member` that leads to `target`. Adds an unpublished one if there is none. */
export function portAt(member: Member, target: number, protocol: 'tcp' | 'udp' = 'tcp'): string {
  const { ports, service } = member;
  service.spend(costOfSearch(2 * ports.length)); // For the target, and for a free name.
  const known = ports.find((port) => port.target === target && (port.protocol ?? 'tcp') === protocol);
  const name = known?.name ?? nameFor(ports, `${protocol}-${target}`);
  if (known === undefined)
    ports.push({ name, target, ...(isOnHost(member) && { port: target }), ...protocolOf(protocol) });
  return name;
}

/** The TCP ports that the file names for its program, without ranges. On the network of the host, only a route declares one. */
export function listedTargetsOf(member: Member): readonly number[] {
  const { service, ports } = member;
  if (!isOnHost(member)) {
    const single = ports.filter(({ protocol, count }) => protocol === undefined && count === undefined);
    return [...new Set(single.map(({ target }) => target))];
  }
  const written = [
    ...(service.get('ports')?.items() ?? []).map(
      (item) => `${item.get('target')?.text()}/${item.get('protocol')?.text() ?? 'tcp'}`,
    ),
    ...(service.get('expose')?.texts() ?? []),
  ];
  return [...new Set(written.flatMap((text) => /^([1-9]\d*)(?:\/tcp)?$/i.exec(text)?.[1] ?? []).map(Number))];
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
function spanOf(field: Field): Span & { readonly count: number } {
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(field.text()) ?? [];
  const [first, last] = [Number(from), Number(to)];
  if (!(first >= 1 && last >= first && last <= 65_535))
    throw field.error(`"${field.text()}" is not a port from 1 to 65535, or a range of them`);
  return { port: first, count: last - first + 1 };
}

const numbersIn = ({ port, count = 1 }: Span): readonly number[] =>
  Array.from({ length: count }, (_, at) => port + at);

function addressOf(field: Field | undefined): string | undefined {
  const text = field?.text().replace(/^\[(.*)\]$/, '$1') ?? '';
  if (field === undefined || text === '') return undefined;
  const address = canonicalAddress(text);
  if (address === undefined) throw field.error(`"${text}" is not an IP address`);
  return address;
}
