// Bindings: a replica that keeps data on its node starts only there. Apply, the controllers and the clients share these functions.
//
// B1. Data is a writable mount that is neither `shared` nor optional, or a VOLUME of the image that no mount or tmpfs covers. Sockets and devices are not data.
//     A process without a volume also has the data that it writes next to its source.
// B2. A binding outlives its replica, and the revisions that do not use the data: a scale-up or an undo finds it again. So an index
//     may have bindings on several nodes, of which one applies to each revision.
// B3. A released binding is only a preference, until the next replica binds again.
// B4. A replica that may use the same data as its successor, such as the only writer of a share, ends before the successor starts.
// B5. A volume binds every replica of each service and job that mounts it, and `orion unbind` does not release it.

import type { Assignment, Node, Service, ServiceSpec } from '../objects.ts';
import { placeProblem } from '../volumes/places.ts';
import { optionTargetsOf } from './container-options.ts';
import type { Mount } from './container-schema.ts';
import type { Binding, ReplicaData } from './data-schema.ts';
import { isHeld, isReady } from './replica.ts';
import { sharesVolume } from './volumes.ts';

type Storage = Pick<
  ServiceSpec,
  'mounts' | 'volumes' | 'mountedFiles' | 'image' | 'dockerfile' | 'container' | 'source'
>;
type Bindable = Pick<Service, 'spec' | 'status'>;

/** Only the agent can see what a path is. Until it has reported, these paths count as sockets or devices. */
const specialPath = /^\/(dev|proc|sys)(\/|$)|\.sock(et)?$/;

/** Data is a writable mount that is not `shared`, optional, a socket or a device (B1). */
export const isDataMount = ({ source, readOnly, shared, optional }: Mount): boolean =>
  readOnly !== true && shared !== true && optional !== true && !specialPath.test(source);

/** Returns `path` as seen from the root, without repeated slashes, `/./` and a slash at the end. */
export const normalPath = (path = ''): string =>
  `/${path
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/')}`;

export const dataMountsOf = ({ mounts = [] }: Storage): string[] =>
  mounts.filter(isDataMount).map(({ source }) => normalPath(source));

/** The directories that it writes to and that every node has, or that it can do without. They bind no replica. */
export const sharedMountsOf = ({ mounts = [] }: Storage): string[] =>
  dataMountsOf({
    mounts: mounts.flatMap(({ shared, optional, ...mount }) => ((shared ?? optional) ? mount : [])),
  });

/** The image volumes in `data` that replicas of `spec` still use. */
export function keptVolumesOf(
  { container, image, dockerfile, mounts = [], volumes = [], mountedFiles = [] }: Storage,
  { imageVolumes }: ReplicaData,
): string[] {
  if ((image ?? dockerfile) === undefined) return [];
  const targets = new Set(
    [...mounts, ...volumes, ...mountedFiles].map(({ target = '' }) => normalPath(target)),
  );
  for (const path of optionTargetsOf({ container })) targets.add(normalPath(path));
  return imageVolumes.filter((path) => !targets.has(normalPath(path)));
}

export const sharesMount = (spec: Storage, { mounts }: Pick<ReplicaData, 'mounts'>): boolean =>
  dataMountsOf(spec).some((source) => mounts.includes(source));

/** Whether replicas of `spec` get the files that `data` has next to its source. */
export const usesWritten = ({ source, dockerfile, volumes }: Storage, { written }: ReplicaData): boolean =>
  written === true && source !== undefined && (dockerfile ?? volumes) === undefined;

/** A changed mount source counts as the same data: the user has moved it on that node, for example. */
export const usesData = (spec: Storage, data: ReplicaData): boolean =>
  (data.mounts.length + data.imageVolumes.length > 0 && dataMountsOf(spec).length > 0) ||
  keptVolumesOf(spec, data).length > 0 ||
  usesWritten(spec, data);

/** The binding of replica `index`, if the current revision uses its data (B2). It may be released. */
export function bindingOf({ spec, status }: Bindable, index: number): Binding | undefined {
  const used = status.bindings?.filter((one) => one.index === index && usesData(spec, one));
  return (
    used?.find((one) => sharesMount(spec, one)) ??
    used?.find((one) => keptVolumesOf(spec, one).length > 0) ??
    used?.[0]
  );
}

/** The node of that binding, unless it is released. With `everyNode`, each index has its node anyway. */
function bindingNode(service: Bindable, index: number): string | undefined {
  const binding = bindingOf(service, index);
  return binding?.released === true || service.spec.everyNode === true ? undefined : binding?.node;
}

/** The only node on which replica `index` may start, because of a volume (B5) or a binding. */
export const boundNode = (service: Bindable, index: number): string | undefined =>
  service.status.volumes?.[0]?.node ?? bindingNode(service, index);

/** True for every node if its data is on several. */
export const isBoundElsewhere = (
  service: Bindable,
  { index, node }: Pick<Binding, 'index' | 'node'>,
): boolean =>
  (bindingNode(service, index) ?? node) !== node ||
  service.status.volumes?.some((one) => one.node !== node) === true;

/** Why replica `index` can start on no node, with a hint, if its data is on several. */
export function splitData(service: Bindable & Pick<Service, 'metadata'>, index: number): string | undefined {
  const { volumes: [first, ...others] = [] } = service.status;
  if (first === undefined || !isBoundElsewhere(service, { index, node: first.node })) return undefined;
  const other = others.find(({ node }) => node !== first.node);
  const rest =
    other === undefined
      ? `its other data is on ${bindingNode(service, index)}`
      : `its volume ${other.name} is on ${other.node}`;
  return `its volume ${first.name} is on ${first.node}, but ${rest}: \`orion why ${service.metadata.name}\` shows how to bring them together`;
}

/** The bindings that restrict placement now. */
export const activeBindings = (service: Bindable): readonly Binding[] =>
  (service.status.bindings ?? []).filter(({ index, node }) => bindingNode(service, index) === node);

/** B4: whether `replica` must end before another replica of `service` with its index starts. */
export function sharesData(service: Bindable, replica: Assignment): boolean {
  const { spec, status } = replica;
  if (isHeld(replica)) return false;
  if (spec.shareLease !== undefined || spec.workload.container?.lan !== undefined) return true;
  if (bindingOf(service, spec.index) !== undefined || sharesVolume(service.spec, spec.workload)) return true;
  if (status.data !== undefined) return usesData(service.spec, status.data);
  if (usesData(service.spec, { mounts: dataMountsOf(spec.workload), imageVolumes: [] })) return true;
  // Its agent has not yet reported whether the image has volumes. It is not serving, so stopping it first
  // costs nothing.
  return spec.workload.image !== undefined && service.spec.runtime === 'container' && !isReady(replica);
}

/**
 * A hint on how to keep using the data on `node`, if that node takes no replicas. `unbindHint` continues the
 * sentence.
 */
export function returnHint(node: Node | undefined, service?: Service): string {
  if (node === undefined) return '';
  const { metadata, spec, status } = node;
  const failover = service?.status.volumes?.[0] === undefined ? '' : ', or after a failover';
  if (status.state !== 'ready' || status.leaving === true)
    return `it runs again when ${metadata.name} is back${failover}; `;
  return spec.schedulable === false ? `\`orion node uncordon ${metadata.name}\` lets it run there; ` : '';
}

/** How `service` leaves `node`, which has its data. Undefined: that node is gone. */
export function unbindHint(service: Service, node: Node | undefined): string {
  const { metadata, spec, status } = service;
  const { name } = metadata;
  const volume = status.volumes?.[0]?.name;
  if (volume !== undefined) {
    const hasDirectory = activeBindings(service).length > 0;
    if (node?.status.state !== 'ready' || placeProblem(node) !== undefined) {
      const first = hasDirectory ? `\`orion unbind ${name}\` gives up its directory there, and ` : '';
      return `${first}\`orion describe volume ${volume}\` shows how to continue without that node`;
    }
    return !hasDirectory
      ? `\`orion volume move ${volume} NODE\` takes it to another node with its volume`
      : `to move it, stop it, copy its directory, and run \`orion unbind ${name} --to NODE\` and then \`orion volume move ${volume} NODE\``;
  }
  return spec.app === undefined
    ? `to move it, stop it, copy its data and run \`orion unbind ${name} --to NODE\`, or run \`orion unbind ${name}\` to start without the data`
    : `to move the app, stop its services, copy the data of all of them and run \`orion unbind ${name} --to NODE\`, or run \`orion unbind ${name}\` to start all of them without data`;
}

/** One line for each volume and each bound replica, for `why` and `describe`. */
export function bindingLines(service: Service): readonly string[] {
  const volumes = (service.status.volumes ?? []).map(
    ({ name, node }) => `it is bound to ${node} by the volume ${name}`,
  );
  const bindings = activeBindings(service).map((binding) => {
    const causes = [
      ...dataMountsOf(service.spec).map((source) => `the writable mount ${source}`),
      ...keptVolumesOf(service.spec, binding).map((path) => `the image's VOLUME ${path}`),
      ...(usesWritten(service.spec, binding) ? ['the files that it has written next to its source'] : []),
    ];
    return `replica ${binding.index} is bound to ${binding.node} by ${causes.join(' and ')}`;
  });
  return [...volumes, ...bindings];
}
