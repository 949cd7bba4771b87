// Pure functions from the state to the rows that proxies need (src/model/network/network-rows.ts).

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf } from '../../model/apps.ts';
import { validOrUndefined } from '../../model/documents/yaml-setting.ts';
import { jobNameOf } from '../../model/jobs/jobs.ts';
import { hasOneContainer } from '../../model/network/client-source.ts';
import { dnsSetting, localZones } from '../../model/network/dns-zones.ts';
import { hostsIn, keptPortsOf } from '../../model/network/hosts.ts';
import type { NetworkKey, NetworkKind, NetworkRowOf } from '../../model/network/network-rows.ts';
import {
  ambassadorsKey,
  composeKey,
  keptAddressesKey,
  keptPortsKey,
  membersKey,
  namesKey,
  networksKey,
  parseNetworkKey,
  portsKey,
  segmentsKey,
} from '../../model/network/network-rows.ts';
import { isPrivateRoute, privateClients } from '../../model/network/private-hosts.ts';
import { parseProxyOptions } from '../../model/network/proxy-options.ts';
import { proxyProtocolPorts, type ServicePort, servicePorts } from '../../model/network/published-ports.ts';
import { firewallFieldOf, reportedFacts } from '../../model/network/restrictions.ts';
import { isOnlyInternal } from '../../model/network/segments.ts';
import { portOnAddress, urlOfService } from '../../model/network/service-address.ts';
import { hostsSetting, proxySetting } from '../../model/network/setting-names.ts';
import { addressName, sharedAddressIn, specIdOf } from '../../model/network/shared-address.ts';
import { exposedPortsOf, foundPortOf, isFoundPort, memberOf } from '../../model/network/shared-networks.ts';
import type { Assignment, Service } from '../../model/objects.ts';
import { isWitness, workersOf } from '../../model/scheduling/witness.ts';
import { restrictsNodes } from '../../model/security/node-trust.ts';
import { oidcSetting } from '../../model/security/oidc-options.ts';
import { mountsSetting } from '../../model/security/privileges.ts';
import { isReserving } from '../../model/security/secret-uses.ts';
import { wakeSecondsOf } from '../../model/services/models.ts';
import { resultOf } from '../../model/services/progress.ts';
import { isLive, isReady } from '../../model/services/replica.ts';
import { isAsleep, isOnDemand } from '../../model/services/sleep.ts';
import { activeUpdate, isHeldByUpdate } from '../../model/services/updates.ts';
import { adoptedLabel, mayComeFrom } from '../../model/volumes/conversion.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import { ambassadorsIn, isUnlisted } from '../state/ambassadors.ts';
import { same } from '../state/same.ts';
import { secretUsesOf } from '../state/secret-users.ts';
import { isStrict, segmentsRowOf } from '../state/segments.ts';
import { sharingIn } from '../state/shared-networks.ts';
import type { RowChange, View } from '../state/view.ts';
import { changesSegments } from './attachments.ts';
import { composeKeys, composeRow, composeServiceOf } from './compose-row.ts';
import { keptAddressesRow } from './kept-addresses.ts';

type Row = NetworkRowOf[NetworkKind];

/** Builds a row with which the model gateways of proxies verify and limit their clients. */
export type GatewayRow = (kind: 'keys' | 'usage') => Row | undefined;

/** The keys of everything that may have a row. */
export function networkKeys(view: View): readonly NetworkKey[] {
  return [
    ...keysIn('service', view.services.values()),
    ...[...view.services.values()].flatMap(modelKeys),
    ...keysIn('route', view.table('route').values()),
    ...keysIn('certificate', view.table('certificate').values()),
    `address/${addressName}`,
    keptAddressesKey,
    ...keysIn('node', view.nodes.values()),
    ...keysIn('witness', view.nodes.values()),
    ...zoneKeys(view.settings.get(dnsSetting)),
    ...memberKeys(view),
    namesKey,
    networksKey,
    ambassadorsKey,
    keptPortsKey,
    portsKey,
    segmentsKey,
    composeKey,
    'trust/proxies',
    'api/peers',
    'keys/all',
    'usage/today',
  ];
}

const keysIn = (
  kind: NetworkKind,
  objects: Iterable<{ readonly metadata: { readonly name: string } }>,
): readonly NetworkKey[] => [...objects].map(({ metadata }): NetworkKey => `${kind}/${metadata.name}`);

const modelKeys = (service: RowChange['after']): readonly NetworkKey[] =>
  service?.kind === 'Service' && service.spec.model !== undefined ? [`model/${service.metadata.name}`] : [];

const zoneKeys = (setting: RowChange['after']): readonly NetworkKey[] =>
  setting?.kind === 'Setting' && setting.metadata.name === dnsSetting
    ? localZones(setting.spec.data).map(({ zone }): NetworkKey => `zone/${zone}`)
    : [];

/** Only a new revision or a deletion can affect {@link usesNames}, which may read every service. */
function namesKeys({ before, after }: RowChange): readonly NetworkKey[] {
  const isSame =
    (before?.kind === 'Service' &&
      after?.kind === 'Service' &&
      before.status.revision === after.status.revision) ||
    (before?.kind === 'Job' && after?.kind === 'Job' && before.status.level === after.status.level);
  return isSame && before.metadata.uid === after.metadata.uid ? [] : [namesKey];
}

/** The status of a service changes far more often than what the row of shared networks has of it. */
function networksKeys({ before, after }: RowChange): readonly NetworkKey[] {
  if (before?.kind !== 'Service' || after?.kind !== 'Service') return [networksKey];
  const isSame = before.spec === after.spec && before.status.networkNames === after.status.networkNames;
  return isSame ? [] : [networksKey];
}

const subnetsOf = (node: RowChange['after']): unknown => node?.kind === 'Node' && node.status.proxy?.subnets;

/** The row reads every service, and most changes of a node do not concern it. */
function portsKeys({ before, after }: RowChange): readonly NetworkKey[] {
  if (before?.kind !== 'Node' || after?.kind !== 'Node' || isWitness(before) !== isWitness(after))
    return [portsKey];
  const fields = ['proxy', 'address', 'state', 'removing'] as const;
  return fields.every((field) => before.status[field] === after.status[field]) ? [] : [portsKey];
}

/** Names change the machines, so an upgrade alone must not turn them on. A service or job of level 3 does. */
function usesNames(view: View): boolean {
  for (const { metadata } of view.services.values()) {
    if (view.revisionsOf(metadata.name).some(({ level }) => level !== undefined)) return true;
  }
  return [...view.table('job').values()].some(({ status }) => status.level !== undefined);
}

/** The keys of the rows that a change of an object may affect. */
export const keysOfChange = (change: RowChange): readonly NetworkKey[] =>
  ownKeysOf(change).concat(
    composeKeys(change),
    changesPrivileges(change) ? networksKey : [],
    changesSegments(change) ? [segmentsKey, networksKey, keptPortsKey] : [],
  );

/** Besides its services, jobs, reserved secrets and `orion-oidc` decide whether an app is privileged. */
function changesPrivileges({ before, after }: RowChange): boolean {
  if ((after ?? before)?.kind === 'Job') return before?.spec !== after?.spec;
  if ((after ?? before)?.kind === 'Service') return false;
  if ((after ?? before)?.metadata.name === oidcSetting) return true;
  return !same(secretUsesOf(before).filter(isReserving), secretUsesOf(after).filter(isReserving));
}

function ownKeysOf({ before, after }: RowChange): readonly NetworkKey[] {
  const object = after ?? before;
  switch (object?.kind) {
    case 'Service':
      return [
        `service/${object.metadata.name}`,
        ...[before, after].flatMap(modelKeys),
        ...namesKeys({ before, after }),
        ...networksKeys({ before, after }),
        ...(object.status.homeFirewall === undefined ? [] : ([portsKey] as const)),
        ...(before?.spec === after?.spec ? [] : ([keptPortsKey] as const)),
      ];
    case 'Job':
      return namesKeys({ before, after });
    case 'Assignment':
      return [before, after].some((one) => isLost(one) || isRunning(one))
        ? [`service/${object.spec.service}`]
        : [];
    case 'Route':
      return [`route/${object.metadata.name}`, 'api/peers', 'keys/all'];
    case 'Token':
      return ['keys/all'];
    case 'ModelUsage':
      return ['usage/today'];
    case 'Certificate':
      return [`certificate/${object.metadata.name}`];
    case 'Address':
      return object.spec.node === undefined ? [`address/${addressName}`, 'api/peers'] : [keptAddressesKey];
    case 'Node':
      return [
        `node/${object.metadata.name}`,
        `witness/${object.metadata.name}`,
        keptAddressesKey,
        ...portsKeys({ before, after }),
        ...(same(subnetsOf(before), subnetsOf(after)) ? [] : ([networksKey] as const)),
      ];
    case 'Setting':
      if (object.metadata.name === proxySetting) return ['trust/proxies'];
      if (object.metadata.name === hostsSetting) return [keptPortsKey, networksKey];
      if (object.metadata.name === mountsSetting) return [networksKey]; // It decides which apps are privileged.
      return [...zoneKeys(before), ...zoneKeys(after)];
    default:
      return [];
  }
}

/** Undefined: there is none. */
export function networkRow(
  key: NetworkKey,
  view: View,
  peerApis: readonly string[] = [],
  gatewayRow?: GatewayRow,
): Row | undefined {
  const { kind, name } = parseNetworkKey(key) ?? {};
  switch (kind) {
    case 'service':
      return serviceRow(name ?? '', view);
    case 'networks':
      return sharingIn(view)?.row;
    case 'ambassadors':
      return ambassadorsIn(view, sharingIn(view)?.row);
    case 'kept':
      return keptRow(view);
    case 'ports':
      return portsRow(view);
    case 'segments':
      return segmentsRowOf(view);
    case 'compose':
      return composeRow(view);
    case 'model':
      return modelRow(view.services.get(name ?? ''));
    case 'route':
      return routeRow(name ?? '', view);
    case 'trust':
      return trustRow(view);
    case 'api':
      return apiRow(view, peerApis);
    case 'keys':
    case 'usage':
      return gatewayRow?.(kind);
    case 'certificate':
      return certificateRow(name ?? '', view);
    case 'address':
      return addressRow(view);
    case 'addresses':
      return keptAddressesRow(view);
    case 'node':
      return nodeRow(name ?? '', view);
    case 'witness':
      return isWitness(view.nodes.get(name ?? '')) ? {} : undefined;
    case 'member':
      return memberRow(name ?? '', view);
    case 'members':
      return restrictsNodes(view) ? {} : undefined;
    case 'feature':
      return key === namesKey && usesNames(view) ? {} : undefined;
    case 'zone':
      return zoneRow(name ?? '', view);
    default:
      return undefined;
  }
}

/** Adds the URLs of the services that a replica depends on, whether it is on a shared network, and its name under Compose. */
export function withNetworking(plain: Assigned, view: View): Assigned {
  const { services } = view;
  const shared = plain.workload.app === undefined ? undefined : sharingIn(view)?.row;
  const compose = composeServiceOf(services.get(plain.service), view);
  const assigned: Assigned = {
    ...plain,
    ...(shared && memberOf(shared, plain.service) && { isShared: true }),
    ...(compose && { compose }),
    ...(plain.workload.runtime === 'container' && isUnlisted(plain.service, view) && { isUnlisted: true }),
  };
  const owner = services.get(assigned.service) ?? view.table('job').get(jobNameOf(assigned.service) ?? '');
  const { dependsOn } = owner?.spec ?? {};
  if (dependsOn === undefined || assigned.desired === 'stopped') return assigned;
  const urls = dependsOn.flatMap((name) => {
    const [port] = portsOf(services.get(name));
    return port === undefined ? [] : [[name, urlOfService(name, port)] as const];
  });
  return { ...assigned, urls: Object.fromEntries(urls) };
}

type PortRow = NetworkRowOf['service']['ports'][number];

function portsOf(service: Service | undefined): PortRow[] {
  const taken = new Set<string>();
  return (service === undefined ? [] : servicePorts(service.spec)).map((asked, position) => {
    // Ports may share a published number at different addresses.
    const key = `${asked.protocol} ${asked.publish}`;
    const port = portOnAddress(taken.has(key) ? {} : asked, position);
    taken.add(key);
    return portRow(asked, port);
  });
}

/** A listener on the address of the service would also keep other programs from that port. Routes still find it by name. */
const released = ({ name, protocol }: PortRow, position: number): PortRow => ({
  name,
  protocol,
  port: portOnAddress({}, position),
});

/** Compose publishes no port of a container whose networks are all internal. */
const isSealed = (service: Service, view: View): boolean => isStrict(view) && isOnlyInternal(service);

const unpublished = ({ publish: _publish, only: _only, count: _count, ...port }: PortRow): PortRow => port;

function portRow(
  { name, protocol, target, port: fixed, publish, address, count }: ServicePort,
  port: number,
): PortRow {
  const aliases = [...new Set([target, fixed])]
    .filter((one) => one !== undefined)
    .filter((one) => one !== port);
  return {
    name,
    protocol,
    port,
    ...(publish !== undefined &&
      (address === undefined ? { publish } : { only: { address, port: publish } })),
    ...(publish !== undefined && target !== undefined && { target }),
    ...(count !== undefined && { count }),
    ...(aliases.length > 0 && { aliases }),
  };
}

/** Their positions among the ports of a service. */
const foundPorts = { first: 256, count: 701 } as const;

/** The `declared` ports, and the further ones that `replicas` report. */
function withExposed(declared: readonly PortRow[], replicas: readonly Assignment[]): PortRow[] {
  const ports = [...declared];
  const has = (protocol: string, number: number): boolean =>
    ports.some((one) => one.protocol === protocol && [one.port, ...(one.aliases ?? [])].includes(number));
  const names = replicas.flatMap(({ status }) => status.exposed ?? []).toSorted();
  const exposed = exposedPortsOf([
    ...names.filter((name) => !isFoundPort(name)),
    ...names.filter(isFoundPort),
  ]);
  const isInner = (protocol: string, number: number): boolean =>
    Object.hasOwn(exposed, `${number}/${protocol}`) || Object.hasOwn(exposed, foundPortOf(number));
  for (const [name, target] of Object.entries(exposed)) {
    const protocol = name.endsWith('udp') ? 'udp' : 'tcp';
    if (has(protocol, target)) continue;
    // One that is found later must not change the numbers of the others while clients use them.
    let port = portOnAddress(
      {},
      isFoundPort(name) ? foundPorts.first + (target % foundPorts.count) : ports.length,
    );
    while (has(protocol, port) || isInner(protocol, port)) port += 1;
    ports.push({ name, protocol, port, aliases: [target] });
  }
  return ports;
}

function serviceRow(name: string, view: View): NetworkRowOf['service'] | undefined {
  const service = view.services.get(name);
  if (service === undefined) return undefined;
  const isSeen = service.spec.app !== undefined && sharingIn(view)?.offered.has(name) === true;
  const home = service.metadata.labels[adoptedLabel];
  const hasHomeRules = home !== undefined && firewallFieldOf(service) === 'input';
  if (service.spec.ports.length === 0 && !isSeen && !hasHomeRules) return undefined;
  const { uid, generation } = service.metadata;
  const onDemand = onDemandOf(service, view);
  const { drainSeconds } = service.spec.rollout ?? {};
  const replicas = view.assignmentsOfService(name).filter((one) => one.spec.serviceUid === uid);
  // As under Compose, another program can take the ports of a stopped service.
  const isReleased = service.spec.stopped === true;
  const isRecovering =
    !replicas.some(isOffered) &&
    replicas.some((one) => isLost(one) && one.spec.revision === service.status.revision);
  const ports = isSealed(service, view) ? portsOf(service).map(unpublished) : portsOf(service);
  return {
    ports: withExposed(isReleased ? ports.map(released) : ports, isSeen ? replicas : []),
    ...(isRecovering && { recovering: true }),
    ...(onDemand !== undefined && { onDemand }),
    ...(onDemand !== undefined && service.spec.model !== undefined && { modelGeneration: generation }),
    ...(drainSeconds !== undefined && { drainSeconds }),
    replicas: replicas
      .filter(isOffered)
      .toSorted((a, b) => a.spec.index - b.spec.index)
      .map(replicaRow),
    ...(hasOneContainer(service.spec) && singleFields(service, replicas, view)),
    ...(home !== undefined && { home }),
  };
}

/** Whether its data may still be given up: by an update that fails, or by an adoption that returns to the original. */
function isOnProbation(service: Service, view: View): boolean {
  const { name, labels } = service.metadata;
  if (adoptedLabel in labels && view.revisionsOf(name).every(({ result }) => result !== 'complete'))
    return true;
  const { step, noReturn, isUndo } = activeUpdate(service) ?? {};
  return isHeldByUpdate(service) && noReturn === undefined && !(isUndo === true && step === 'starting');
}

function singleFields(
  service: Service,
  replicas: readonly Assignment[],
  view: View,
): Partial<NetworkRowOf['service']> {
  if (isOnProbation(service, view)) return { isSingle: true, waitsForReady: true };
  const [newest] = replicas.filter(isRunning).toSorted((a, b) => b.spec.revision - a.spec.revision);
  if (newest === undefined || replicas.some(isOffered)) return { isSingle: true };
  return { isSingle: true, unready: { ...replicaRow(newest), startedAt: newest.status.startedAt ?? '' } };
}

function modelRow(service: Service | undefined): NetworkRowOf['model'] | undefined {
  if (service?.spec.model === undefined) return undefined;
  const created = Math.floor(new Date(service.metadata.createdAt).getTime() / 1_000);
  return { ...service.spec.model, wakeSeconds: wakeSecondsOf(service.spec), created };
}

function replicaRow({ metadata, spec, status }: Assignment): NetworkRowOf['service']['replicas'][number] {
  const ports = { ...status.ports, ...exposedPortsOf(status.exposed) };
  const { index, revision, node, workload } = spec;
  const proxyProtocol = proxyProtocolPorts(workload);
  return { id: metadata.name, index, revision, node, ports, ...(proxyProtocol && { proxyProtocol }) };
}

function onDemandOf({ metadata, spec, status }: Service, view: View): NetworkRowOf['service']['onDemand'] {
  if (isAsleep(spec)) return 'asleep';
  if (!isOnDemand(spec) || resultOf(status.conditions) === 'failed') return undefined;
  const current = view.revisionsOf(metadata.name).find(({ revision }) => revision === status.revision);
  return status.ready === 0 && current?.result === 'complete' ? 'waking' : 'awake';
}

/** Clients wait for this change: the shared address moves, a token changes, or an on-demand service wakes or gets its first ready replica. */
export function isAwaited({ before, after }: RowChange): boolean {
  if (after?.kind === 'Address' || (after ?? before)?.kind === 'Token') return true;
  if (before?.kind !== 'Service' || after?.kind !== 'Service' || !isOnDemand(after.spec)) return false;
  return isAsleep(before.spec) ? !isAsleep(after.spec) : before.status.ready === 0 && after.status.ready > 0;
}

/** N2 of src/model/network/network-rows.ts. On a node that is down, every replica is lost. */
const isOffered = (object: RowChange['after']): object is Assignment =>
  object?.kind === 'Assignment' && isReady(object) && object.spec.evicted !== true;

const isRunning = (object: RowChange['after']): boolean =>
  object?.kind === 'Assignment' &&
  isLive(object) &&
  object.status.state === 'running' &&
  object.spec.evicted !== true;

const isLost = (object: RowChange['after']): boolean =>
  object?.kind === 'Assignment' && object.status.state === 'lost';

function certificateRow(name: string, view: View): NetworkRowOf['certificate'] | undefined {
  const certificate = view.table('certificate').get(name);
  if (certificate === undefined) return undefined;
  const { chain, challenges } = certificate.status;
  return {
    hosts: certificate.spec.hosts,
    ...(chain !== undefined && { chain }),
    ...(challenges !== undefined && { challenges }),
  };
}

function addressRow(view: View): NetworkRowOf['address'] | undefined {
  const address = sharedAddressIn(view);
  if (address === undefined) return undefined;
  const { problems: _problems, rival: _rival, ...status } = address.status;
  return { ...address.spec, ...status, specId: specIdOf(address) };
}

function nodeRow(name: string, view: View): NetworkRowOf['node'] | undefined {
  const node = view.nodes.get(name);
  if (node === undefined || isWitness(node)) return undefined;
  const { address, proxy, state, removing } = node.status;
  if (proxy?.port === undefined || state === 'down' || removing) return undefined;
  return { address, port: proxy.port };
}

function portsRow(view: View): NetworkRowOf['ports'] | undefined {
  if (view.level < 6) return undefined;
  const addresses = workersOf(view.nodes.values()).flatMap(
    ({ metadata, status: { address, state, removing } }) =>
      state === 'down' || removing ? [] : [[metadata.name, address] as const],
  );
  const facts = [...reportedFacts(view.nodes.values(), view.services.values())];
  return {
    addresses: sortedRecord(addresses),
    nodes: sortedRecord(facts.filter(([, one]) => Object.values(one).some(Boolean))),
  };
}

const sortedRecord = <T>(entries: readonly (readonly [string, T])[]): Record<string, T> =>
  Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)));

function zoneRow(name: string, view: View): NetworkRowOf['zone'] | undefined {
  const text = view.settings.get(dnsSetting)?.spec.data ?? '';
  const found = localZones(text).find(({ zone }) => zone === name);
  return found === undefined ? undefined : { ttl: found.ttl };
}

/** A private route gets an `allow`. */
function routeRow(name: string, view: View): NetworkRowOf['route'] | undefined {
  const stored = view.table('route').get(name)?.spec;
  if (stored === undefined) return undefined;
  return isPrivateRoute(stored) ? { ...stored, allow: privateClients } : stored;
}

function trustRow(view: Pick<View, 'settings'>): NetworkRowOf['trust'] | undefined {
  const setting = view.settings.get(proxySetting);
  if (setting === undefined) return undefined;
  const options = validOrUndefined(parseProxyOptions, setting.spec.data);
  return options && { ranges: options.trustedProxies };
}

function keptRow(view: View): NetworkRowOf['kept'] | undefined {
  const kept = keptPortsOf(hostsIn(view.settings.get(hostsSetting)?.spec.data));
  if (kept.length === 0) return undefined;
  const apps = groupBy([...view.services.values()], appNameOf);
  const ports = kept.flatMap((entry) => {
    const { node, app, port, count, protocol = 'tcp' as const, address, publish = port } = entry;
    const served = (apps.get(app) ?? [])
      .filter(
        (one) => one.spec.stopped !== true && !isSealed(one, view) && mayComeFrom(node, one.metadata.labels),
      )
      .flatMap(({ metadata, spec }) =>
        servicePorts(spec)
          .filter((one) => one.publish === publish && one.protocol === protocol)
          .map((one) => ({ address: one.address, target: { service: metadata.name, port: one.name } })),
      );
    return (served.length > 0 ? served : [{ address }]).map((one) =>
      Object.assign({ node, protocol, port, count }, one),
    );
  });
  return { ports };
}

/** Sorted, so that the row does not change with the leader. */
function apiRow(view: Pick<View, 'table'>, peerApis: readonly string[]): NetworkRowOf['api'] | undefined {
  const isUsed =
    sharedAddressIn(view) !== undefined ||
    [...view.table('route').values()].some(({ spec }) => spec.dashboard);
  return isUsed ? { urls: peerApis.toSorted() } : undefined;
}

/** With these rows, nodes tell the current members from removed machines (src/platform/pki/members.ts). */
export const memberKeys = ({ security }: View): readonly NetworkKey[] => [
  membersKey,
  ...security
    .credentials()
    .flatMap(({ role, name }) => (role === 'agent' ? (`member/${name}` as const) : [])),
];

function memberRow(node: string, view: View): NetworkRowOf['member'] | undefined {
  const key = view.security.credential('agent', node)?.key;
  return key !== undefined && restrictsNodes(view) ? { key } : undefined;
}
