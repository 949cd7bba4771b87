// Words what strict isolation does to the services (src/model/network/segments.ts): for the list before it takes effect, the
// warnings of an apply, and `orion why`.

import { groupBy } from '../../../lib/group-by.ts';
import type { Manifest } from '../../../model/command.ts';
import { asService, serviceNameOf } from '../../../model/jobs/jobs.ts';
import { sharesLoopback } from '../../../model/network/client-source.ts';
import { clusterNamesOf, composeNamesOf, placesNaming } from '../../../model/network/mentions.ts';
import { publishedNumbers, servicePorts } from '../../../model/network/published-ports.ts';
import {
  isClosed,
  isLeftOpen,
  isolationSetting,
  isOnlyInternal,
  isRewired,
  keepsOneNetwork,
  refusalPrefixOf,
  segmentsOf,
  withOwnNetworks,
} from '../../../model/network/segments.ts';
import { canShare } from '../../../model/network/shared-networks.ts';
import type { Node, Service } from '../../../model/objects.ts';
import {
  needsFirewall,
  obstacleToIsolation,
  reliesOnEngine,
  withoutIsolationHint,
} from '../../../model/scheduling/isolation.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { joinedServiceOf } from '../../../model/services/container-options.ts';
import { isLive } from '../../../model/services/replica.ts';
import type { IsolationNotice as Notice } from '../../../protocol/api/isolation.ts';
import { type AppSegment, isStrict, segmentsIn } from '../../state/segments.ts';
import type { View } from '../../state/view.ts';

/** A service or job, and a service that it cannot reach. */
interface Barrier {
  readonly client: Service;
  readonly target: Service;
  /** With the fix. */
  readonly reason: string;
}

export function isolationNotices(view: View): readonly Notice[] {
  const services = [...view.services.values()];
  const segments = segmentsIn(view);
  const barriers = barriersIn(view);
  return [
    ...restartsOf(view, segments),
    ...openApps(services),
    ...undividedApps(services),
    ...services.flatMap(unpublishedPorts),
    ...namesBehind(barriers, view),
    ...workersOf(view.nodes.values()).flatMap(unableNode),
    ...refusalsAt(barriers, view),
    ...segments.flatMap((segment) => separationsOf(segment, segments)),
  ];
}

/** `view` is the state after the apply of `manifests`. Also other apps may name a service that it has closed. */
export function isolationWarnings(view: View, manifests: readonly Manifest[]): readonly string[] {
  if (!isStrict(view)) return [];
  const applied = new Set(
    manifests.flatMap(({ services, jobs = [] }) => [
      ...services.map(({ name }) => name),
      ...jobs.map(({ name }) => serviceNameOf(name)),
    ]),
  );
  const names = namesBehind(barriersIn(view), view)
    .filter(({ services }) => services.some((name) => applied.has(name)))
    .map(({ message }) => message);
  const services = [...applied].flatMap((name) => view.services.get(name) ?? []);
  return [...byApp(services).flatMap(([app, members]) => withoutNode(app, members, view)), ...names];
}

/** The warning for an app that no node with an engine can isolate. */
function withoutNode(app: string | undefined, members: readonly Service[], view: View): readonly string[] {
  const nodes = workersOf(view.nodes.values()).filter(({ status }) => status.runtimes.includes('container'));
  const hints = nodes.flatMap((node) => {
    const obstacle = members.some((one) => needsFirewall(one, node)) ? obstacleToIsolation(node) : undefined;
    return obstacle === undefined ? [] : `on ${node.metadata.name}, ${obstacle}`;
  });
  if (hints.length === 0 || hints.length < nodes.length) return [];
  return [`app/${app} waits for a node that can isolate it: ${[...hints, withoutIsolationHint].join('; ')}`];
}

const nameOf = ({ metadata }: Service): string => metadata.name;

const listOf = (services: readonly Service[]): string => services.map(nameOf).join(', ');

const notice = (kind: Notice['kind'], services: readonly Service[], message: string): Notice => ({
  kind,
  services: services.map(nameOf),
  message,
});

const byApp = (
  services: readonly Service[],
): readonly (readonly [string | undefined, readonly Service[]])[] => [
  ...groupBy(services, ({ spec }) => spec.app),
];

function restartsOf(view: View, segments: readonly AppSegment[]): readonly Notice[] {
  const running = segments
    .flatMap((segment) => (isRewired(segment) ? segment.members : []))
    .filter((one) => view.assignmentsOfService(nameOf(one)).some(isLive));
  return byApp(running).map(([app, members]) =>
    notice('restart', members, `app/${app} restarts, because its networks change: ${listOf(members)}`),
  );
}

const openApps = (services: readonly Service[]): readonly Notice[] =>
  byApp(services.filter(isLeftOpen)).map(([app, members]) =>
    notice(
      'open',
      members,
      `app/${app} stays open to all containers until it is started again from its Compose file: run \`orion start\` on that file, or deploy it again`,
    ),
  );

const undividedApps = (services: readonly Service[]): readonly Notice[] =>
  byApp(services.filter(keepsOneNetwork))
    .filter(([, members]) => segmentsOf(members.map(withOwnNetworks)).some(isRewired))
    .map(([app, members]) =>
      notice(
        'open',
        members,
        `app/${app} is still on one network that is not internal, as before the upgrade: \`orion setting set ${isolationSetting} strict\` restarts it on those of its file`,
      ),
    );

function unpublishedPorts(service: Service): Notice | readonly [] {
  const ports = servicePorts(service.spec).flatMap((port) => publishedNumbers(port) ?? []);
  if (ports.length === 0 || !isOnlyInternal(service)) return [];
  return notice(
    'unpublished',
    [service],
    `${nameOf(service)} does not publish ${ports.join(', ')}, because all its networks are internal: add it to one that is not`,
  );
}

function unableNode(node: Node): Notice | readonly [] {
  const obstacle = obstacleToIsolation(node);
  if (obstacle === undefined || !node.status.runtimes.includes('container')) return [];
  const apps = reliesOnEngine(node) ? 'no app with an internal network' : 'no isolated app';
  return notice('node', [], `node/${node.metadata.name} gets ${apps}, because ${obstacle}`);
}

/** Before isolation is strict, they are those that will exist once every app has been started again. */
function barriersIn(view: View): readonly Barrier[] {
  const expected = (one: Service): Service =>
    !isStrict(view) && isLeftOpen(one) ? { ...one, spec: { ...one.spec, reachable: 'networks' } } : one;
  const segments = segmentsIn(view, (app) => view.membersOf(app).map(expected));
  const segmentOf = new Map(segments.flatMap((one) => one.members.map((member) => [nameOf(member), one])));
  const targets = [...view.services.values()].map(expected);
  return [...targets, ...[...view.table('job').values()].map(asService)].flatMap((client) => {
    const owner = view.services.get(joinedServiceOf(client.spec.container?.network) ?? '') ?? client;
    if (sharesLoopback(owner.spec) || owner.spec.container?.network === 'none') return [];
    const segment = segmentOf.get(nameOf(owner));
    return targets.flatMap((target) => {
      const reason = target === owner || target === client ? undefined : reasonBetween(segment, target);
      return reason === undefined ? [] : { client, target, reason };
    });
  });
}

/** `segment` is undefined for a container outside any app. Returns undefined if it reaches `target`. */
function reasonBetween(segment: AppSegment | undefined, target: Service): string | undefined {
  const name = nameOf(target);
  if (segment?.neighbours.has(joinedServiceOf(target.spec.container?.network) ?? name) === true)
    return undefined;
  if (segment !== undefined && segment.app === target.spec.app && canShare(target.spec))
    return 'they share no network: put both on one';
  const connect = 'put both on a network with the same "name"';
  const open = `give ${name} "x-orion: { reachable: cluster }"`;
  if (segment?.isInternal === true)
    return isClosed(target.spec)
      ? `they share no network: ${connect}`
      : 'the former has only internal networks: add it to one that is not';
  if (!isClosed(target.spec)) return undefined;
  return `they share no network: ${segment === undefined ? open : `${connect}, or ${open}`}`;
}

function namesBehind(barriers: readonly Barrier[], view: View): readonly Notice[] {
  return [...groupBy(barriers, ({ client }) => client)].flatMap(([client, own]) => {
    const placeOf = placesNaming(client.spec, (name) => view.settings.get(name)?.spec.data);
    const barred = new Set(own.map(({ target }) => nameOf(target)));
    const siblings = client.spec.app === undefined ? [] : view.membersOf(client.spec.app);
    const working = new Set([
      ...siblings.filter((one) => !barred.has(nameOf(one))).flatMap(composeNamesOf),
      // A service that is open answers at these, also to a sibling on another network.
      ...siblings.filter((one) => !isClosed(one.spec) && !isOnlyInternal(client)).flatMap(clusterNamesOf),
    ]);
    return own.flatMap(({ target, reason }) => {
      const place = placeOf(target, working);
      if (place === undefined) return [];
      const reach = isStrict(view) ? 'cannot reach' : 'will not reach';
      const message = `${nameOf(client)} names ${nameOf(target)} in ${place}, but ${reach} it, because ${reason}`;
      return notice('name', [client, target], message);
    });
  });
}

/** The agent of the client reports them in the message of its replica. */
const refusalsAt = (barriers: readonly Barrier[], view: View): readonly Notice[] =>
  barriers
    .filter(({ client, target }) =>
      view
        .assignmentsOfService(nameOf(client))
        .some((one) => isLive(one) && one.status.message?.includes(refusalPrefixOf(nameOf(target)))),
    )
    .map(({ client, target, reason }) =>
      notice(
        'refusal',
        [client, target],
        `a connection from ${nameOf(client)} to ${nameOf(target)} was refused, because ${reason}`,
      ),
    );

/** No firewall records these: a name does not resolve, or there is no route. */
function separationsOf(segment: AppSegment, all: readonly AppSegment[]): readonly Notice[] {
  const { app, members, neighbours, isInternal } = segment;
  const apart = all
    .slice(all.indexOf(segment) + 1)
    .flatMap((other) => (other.app === app ? other.members : []))
    .filter((one) => !neighbours.has(nameOf(one)));
  const notices = [
    apart.length > 0 &&
      notice(
        'apart',
        [...members, ...apart],
        `no network connects ${listOf(members)} with ${listOf(apart)}, so they do not find each other by name: to connect two, put both on one network`,
      ),
    isInternal === true &&
      notice(
        'internal',
        members,
        `all networks of ${listOf(members)} are internal, and lead neither to the internet nor to other services: to get there, add a network that is not`,
      ),
  ];
  return notices.filter((one) => one !== false);
}
