// Decides which services a restore test starts, and describes them for the agent (agent/trials/). The trials
// of updates and rehearsals use the same functions.

import { appNameOf } from '../../model/apps.ts';
import { commitVariables } from '../../model/commit.ts';
import type { Service, Volume } from '../../model/objects.ts';
import { mayEntrust, trustHint } from '../../model/security/node-trust.ts';
import { secretsOf } from '../../model/security/secret-references.ts';
import { dependenciesOf, isStep } from '../../model/services/dependencies.ts';
import { keptSecret, keptSetting } from '../../model/services/kept-values.ts';
import { isEngineSocket, isTun } from '../../model/services/node-mounts.ts';
import { workloadWith } from '../../model/services/references.ts';
import { rolloutRules } from '../../model/services/rollout-policy.ts';
import { mountsVolume, sharesVolume, volumeNamesOf, writesVolume } from '../../model/services/volumes.ts';
import { skipTestLabel, trialPortOf } from '../../model/volumes/backups.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import type { TrialService } from '../../protocol/agent/backup-orders.ts';
import { assignedSet } from '../../server/dispatcher/assigned.ts';
import { identitiesIn } from '../../server/state/app-users.ts';
import { builtImageName, withBuiltImage } from '../../server/state/apply/built-images.ts';
import { mountRulesFor } from '../../server/state/apply/privileges.ts';
import { rowsOf } from '../../server/state/rows.ts';
import type { View } from '../../server/state/view.ts';
import { wantsNoReplicas } from '../volumes/versions/describe.ts';

/**
 * The services that the restore test of a volume starts, dependencies first. Empty if no service mounts the
 * volume. If its service is a container, related containers start with it: the members of an app with
 * `together`, and otherwise those of its manifest that `dependsOn` or a volume connects with it. Services
 * that a user has stopped or scaled to 0 are left out, unless the volume's own service is stopped, too.
 */
export function testedServices(view: View, volume: Volume): readonly Service[] {
  const users = volume.status.usedBy.flatMap((name) => view.services.get(name) ?? []);
  const lasting = users.filter(({ spec }) => !isStep(spec));
  const own = primaryUser(volume, lasting) ?? primaryUser(volume, users);
  if (own?.spec.runtime !== 'container') return [own ?? []].flat();
  const members = [...view.services.values()]
    .filter((one) => one.spec.runtime === 'container' && appNameOf(one) === appNameOf(own))
    .filter((one) => one === own || !wantsNoReplicas(one) || wantsNoReplicas(own));
  const candidates = isolatableServices(members, own);
  const tested = new Set([own]);
  for (const member of tested) for (const other of candidates) if (areTied(member, other)) tested.add(other);
  return inStartOrder([...tested]);
}

/**
 * Leaves out the services that cannot work in isolation, and those that depend on them: they have the
 * engine's socket, or a required device other than /dev/net/tun. One with `skipTestLabel` is left out alone,
 * and a service that would join its namespace gets its own. `own` always stays.
 */
export function isolatableServices(members: readonly Service[], own?: Service): readonly Service[] {
  const others = members.filter((one) => one !== own);
  const excluded = new Set(others.filter(needsNode));
  for (const one of excluded) for (const other of others) if (dependsOn(other, one)) excluded.add(other);
  return members.filter((one) => one === own || !(excluded.has(one) || isSkipped(one)));
}

/** The first by name that writes to the volume, else the first that reads it. */
const primaryUser = ({ metadata: { name } }: Volume, services: readonly Service[]): Service | undefined =>
  services.find(({ spec }) => writesVolume(spec, name)) ??
  services.find(({ spec }) => mountsVolume(spec, name));

export const needsDevice = ({ spec: { devices = [] } }: Service): boolean =>
  devices.some((one) => one.optional !== true && !isTun(one));

const needsNode = (service: Service): boolean =>
  needsDevice(service) || service.spec.mounts?.some(isEngineSocket) === true;

const isSkipped = ({ metadata }: Service): boolean => Object.hasOwn(metadata.labels, skipTestLabel);

const dependsOn = ({ spec }: Service, other: Service): boolean =>
  dependenciesOf(spec).some(({ name }) => name === other.metadata.name);

const areTied = (a: Service, b: Service): boolean =>
  (a.spec.app !== undefined && a.spec.app === b.spec.app) ||
  dependsOn(a, b) ||
  dependsOn(b, a) ||
  sharesVolume(a.spec, b.spec);

export function inStartOrder(services: readonly Service[]): readonly Service[] {
  const byName = services.toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  const seen = new Set<Service>();
  const withDependencies = (service: Service): readonly Service[] => {
    if (seen.has(service)) return [];
    seen.add(service);
    return [...byName.filter((other) => dependsOn(service, other)).flatMap(withDependencies), service];
  };
  return byName.flatMap(withDependencies);
}

export const volumesOfServices = (view: View, services: readonly Service[]): readonly Volume[] =>
  [...new Set(services.flatMap(({ spec }) => volumeNamesOf(spec)))].flatMap(
    (name) => view.table('volume').get(name) ?? [],
  );

/** Gives each volume the id of its test. Volumes whose tests would start the same app share one. */
export function withTestIds(
  view: View,
  volumes: readonly Volume[],
  newId: () => string,
): readonly { readonly name: string; readonly id: string }[] {
  const ids = new Map<string, string>();
  return volumes.map((volume) => {
    const { name } = volume.metadata;
    const services = testedServices(view, volume);
    const key = services.length > 1 ? services.map(({ metadata }) => metadata.name).join() : `volume/${name}`;
    const id = ids.get(key) ?? newId();
    ids.set(key, id);
    return { name, id };
  });
}

const hasPrivateParts = ({ spec }: Service): boolean =>
  secretsOf(spec).size > 0 ||
  (spec.volumes ?? spec.source ?? spec.mountedFiles ?? spec.dockerfile) !== undefined;

/**
 * Why `node` may not test these services, with a hint. Only a trusted node gets the secrets and the data of
 * services that run elsewhere.
 */
export function obstacleInTrust(view: View, services: readonly Service[], node: string): string | undefined {
  if (mayEntrust(view, node)) return undefined;
  const isHere = ({ metadata, status }: Service): boolean =>
    status.appNode?.name === node ||
    status.volumes?.some((one) => one.node === node) === true ||
    view.assignmentsOfService(metadata.name).some(({ spec }) => spec.node === node);
  const foreign = services.find((one) => !isHere(one) && hasPrivateParts(one));
  return (
    foreign &&
    `it would send the secrets or the data of ${foreign.metadata.name} to ${node}, which is not trusted: ${trustHint([node])}`
  );
}

/** Describes the services for the agent, without their secrets. Each `test.command` runs in a service that mounts its volume. */
export function describeTrial(
  view: View,
  services: readonly Service[],
  node: string,
): readonly TrialService[] {
  const lasting = services.filter(({ spec }) => !isStep(spec));
  const volumes = volumesOfServices(view, services);
  return services.map((service) => {
    const { spec } = service;
    const after = services.filter((other) => dependsOn(service, other));
    const udpPorts = Object.entries(spec.publish ?? {}).flatMap(([name, { protocol }]) =>
      protocol === 'udp' ? name : [],
    );
    return {
      service: { ...replicaOf(view, service, node), urls: Object.fromEntries(after.flatMap(isolatedUrl)) },
      ...trialDeadline(service),
      after: after.map(({ metadata }) => metadata.name),
      ...(isStep(spec) && { isStep: true }),
      commands: volumes
        .filter((volume) => primaryUser(volume, lasting) === service)
        .map((volume) => volume.spec.backup?.test?.command)
        .filter((command) => command !== undefined),
      ...(udpPorts.length > 0 && { udpPorts }),
    };
  });
}

export const trialDeadline = ({ spec }: Service): Pick<TrialService, 'deadlineSeconds'> => ({
  deadlineSeconds: rolloutRules(spec).deadlineSeconds,
});

/** The value of ORION_URL_<SERVICE> on the isolated network. */
function isolatedUrl({ metadata: { name }, spec }: Service): readonly (readonly [string, string])[] {
  const [first] = spec.ports;
  return first === undefined ? [] : [[name, `http://${name}:${trialPortOf(first, 0)}`]];
}

/**
 * Describes the service as a replica. A running one is preferred, since it has the pinned image and the
 * revision that wrote the data.
 */
export function replicaOf(view: View, service: Service, node: string): Assigned {
  const { metadata, spec, status } = service;
  const { name } = metadata;
  const running = view
    .assignmentsOfService(name)
    .filter((one) => one.status.state === 'running' && one.spec.node === node);
  const replica = assignedSet(running).find(({ desired }) => desired === 'running');
  const identity = identitiesIn(view).get(name);
  if (replica !== undefined) return { ...replica, ...identity };
  const { pushed, kept, level } = view.revisionsOf(name).at(-1) ?? {};
  const workload = workloadWith(
    spec,
    (setting) => keptSetting(kept, setting) ?? view.settings.get(setting)?.spec.data,
    (secret) => keptSecret(kept, secret) ?? view.table('secret').get(secret)?.spec,
  );
  const env = { ...workload.env, ...commitVariables(status.commit) };
  const { health } = spec;
  const built = view.table('image').get(builtImageName(spec) ?? '')?.spec.variants;
  const storedImage = (pushed ?? built)?.find(({ arch }) => arch === view.nodes.get(node)?.status.arch);
  return {
    assignmentId: name,
    service: name,
    index: 0,
    revision: status.revision,
    desired: 'running',
    // The level of its revision decides whether the HEALTHCHECK and the STOPSIGNAL of its image apply.
    workload: { ...withBuiltImage(workload), env, ...(level !== undefined && { level }) },
    ...(health && { health }),
    ...(storedImage && { storedImage }),
    ...mountRulesFor(rowsOf(view), service),
    ...identity,
  };
}
