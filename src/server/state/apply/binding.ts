// Creates and releases the bindings of services and jobs (src/model/services/binding.ts).
//
// D1. A replica binds when its agent reports a start, or when its node goes down and it may have started.
// D2. A report never moves a binding that is in use: only `orion unbind` does.
// D3. A new revision binds the running replicas whose mounts it turns into data.
// D4. The bindings of a deleted service stay with their nodes. A new service takes them over if it has the same mount source, or the
//     same name and image volumes or written files.
// D5. If some replicas are stranded, `orion unbind` applies only to those: the others keep their bindings.
// D6. For a member of an app, `orion unbind` applies to all members.
// D7. `orion unbind` never releases a `ready` volume. Any other has no data yet, and follows the bindings. The
//     directories of a service with a volume go first, and the volume follows by a move, a failover or a restore.
// D8. `orion unbind` also lets the only writer of a share start, although its former node may still run it.
// D9. If a service waits only for the lease of a deleted one, `orion unbind` ends that wait, and leaves the service with its own data.

import { limits } from '../../../lib/limits.ts';
import type { ApplyResult } from '../../../model/command.ts';
import { asService, isAttempt, jobNameOf } from '../../../model/jobs/jobs.ts';
import type { Assignment, Job, Node, Service } from '../../../model/objects.ts';
import { indexesOf } from '../../../model/scheduling/every-node.ts';
import {
  bindingOf,
  dataMountsOf,
  isBoundElsewhere,
  isDataMount,
  keptVolumesOf,
  normalPath,
  sharesMount,
  usesData,
  usesWritten,
} from '../../../model/services/binding.ts';
import type { Binding, ReplicaData } from '../../../model/services/data-schema.ts';
import type { OpenLease } from '../../../model/services/leases.ts';
import { isReady } from '../../../model/services/replica.ts';
import { isAlive } from '../../../model/volumes/operations.ts';
import { inheritsLease } from '../lease-successors.ts';
import { stateLimits } from '../limits.ts';
import type { Overlay } from '../overlay.ts';
import { byCodeUnits } from '../row.ts';
import { same } from '../same.ts';
import { withField } from '../with-field.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from './validate.ts';

type LeftData = NonNullable<Node['status']['leftData']>;

/** `name`: a service name or `job/NAME`. */
function rowOf(overlay: Overlay, name: string): Service | Job | undefined {
  const jobName = jobNameOf(name);
  return jobName === undefined ? overlay.get('service', name) : overlay.get('job', jobName);
}

export function ownerOf(overlay: Overlay, name: string): Service | undefined {
  const row = rowOf(overlay, name);
  return row?.kind === 'Job' ? asService(row) : row;
}

/** Adds bindings to the owner `name`. They replace those with the same index and node, and those that are `obsolete`. */
export function putBindings(
  overlay: Overlay,
  name: string,
  added: readonly Binding[],
  obsolete: (binding: Binding) => boolean = () => false,
): void {
  const row = rowOf(overlay, name);
  if (row === undefined) return;
  const before = row.status.bindings ?? [];
  const isReplaced = ({ index, node }: Binding): boolean =>
    added.some((one) => one.index === index && one.node === node);
  const bindings = [...before.filter((one) => !isReplaced(one) && !obsolete(one)), ...added];
  bindings.sort((a, b) => a.index - b.index || byCodeUnits(a.node, b.node));
  if (same(before, bindings)) return;
  if (row.kind === 'Job') overlay.put('job', { ...row, status: withField(row.status, 'bindings', bindings) });
  else overlay.put('service', { ...row, status: withField(row.status, 'bindings', bindings) });
}

const union = (a: readonly string[] = [], b: readonly string[]): string[] =>
  [...new Set([...a, ...b])].slice(-limits.dataPathsMax).sort();

/** D2. `isConfirmed`: the replica has started with `data`. */
export function bind(overlay: Overlay, { spec }: Assignment, data: ReplicaData, isConfirmed: boolean): void {
  const { service: name, index, node } = spec;
  const owner = ownerOf(overlay, name);
  if (owner === undefined || spec.unbound === true || isBoundElsewhere(owner, spec)) return;
  const before = owner.status.bindings?.find((one) => one.index === index && one.node === node);
  const known = before?.unconfirmed === true || before?.released === true ? undefined : before;
  if (known !== undefined && !isConfirmed) return;
  // A mount that counted as data before the agent's report may be a socket.
  const candidates = dataMountsOf(spec.workload);
  const mounts = union(
    known?.mounts.filter((source) => !candidates.includes(source)),
    data.mounts,
  );
  const imageVolumes = union(known?.imageVolumes, data.imageVolumes);
  // An app with volumes has said where its data is, and must be able to fail over with it.
  const members = owner.spec.app === undefined ? [owner] : overlay.membersOf(owner.spec.app);
  const written = members.some((one) => one.spec.volumes) ? undefined : (known?.written ?? data.written);
  const binding: Binding = {
    index,
    node,
    mounts,
    imageVolumes,
    ...(written && { written }),
    ...(!isConfirmed && { unconfirmed: true }),
  };
  if (mounts.length + imageVolumes.length === 0 && !written)
    putBindings(overlay, name, [], (one) => one === before);
  else putBindings(overlay, name, [binding], (one) => one.index === index && one.released === true);
}

export const hasStarted = ({ status }: Assignment): boolean =>
  (status.startedAt ?? status.exitCode) !== undefined;

/** For replicas whose agents have not reported their data. */
export const assumedData = ({ spec }: Assignment): ReplicaData => ({
  mounts: dataMountsOf(spec.workload),
  imageVolumes: [],
});

/** D1. The status of `replica` already includes the report. */
export function bindReported(overlay: Overlay, replica: Assignment): void {
  const { data } = replica.status;
  if (data !== undefined) bind(overlay, replica, data, true);
  else if (hasStarted(replica)) bindAssumed(overlay, replica);
}

/** Binds a replica whose node went down, since it may have started (D1). */
export function bindAssumed(overlay: Overlay, replica: Assignment): void {
  if (replica.status.data !== undefined || replica.spec.held === true) return;
  const data = assumedData(replica);
  if (data.mounts.length > 0) bind(overlay, replica, data, hasStarted(replica));
}

/** Among replicas with the same index, the serving one owns the data, or else the oldest revision. */
export const byClaim = (a: Assignment, b: Assignment): number =>
  Number(isReady(b)) - Number(isReady(a)) || a.spec.revision - b.spec.revision;

/** D3. `service` must be the row that was just written. */
export function bindRunning(overlay: Overlay, service: Service): void {
  const sources = dataMountsOf(service.spec);
  if (sources.length === 0) return;
  for (const replica of overlay.assignmentsOfService(service.metadata.name).toSorted(byClaim)) {
    const mounts = (replica.spec.workload.mounts ?? [])
      .filter((mount) => !isDataMount(mount))
      .map(({ source }) => normalPath(source))
      .filter((source) => sources.includes(source));
    if (mounts.length === 0 || !hasStarted(replica)) continue;
    const { mounts: reported, imageVolumes } = replica.status.data ?? assumedData(replica);
    bind(overlay, replica, { mounts: [...reported, ...mounts], imageVolumes }, true);
  }
}

/** The data that the agent must find on `node` before it starts replica `index`. */
export function knownDataFor(
  service: Service,
  { index, node }: Pick<Binding, 'index' | 'node'>,
): Pick<Assignment['spec'], 'knownData'> {
  const binding = bindingOf(service, index);
  if (binding?.node !== node || binding.unconfirmed === true || binding.released === true) return {};
  return { knownData: { mounts: binding.mounts, imageVolumes: binding.imageVolumes } };
}

export function unbind(overlay: Overlay, command: CommandOf<'service.unbind'>): ApplyResult {
  const { name, index, node } = command;
  const jobName = jobNameOf(name);
  const owner = ownerOf(overlay, name);
  const before = rowOf(overlay, name);
  if (owner === undefined || before === undefined)
    return notFound(jobName === undefined ? 'Service' : 'Job', jobName ?? name);
  const unmet = unmetPrecondition(command, before);
  if (unmet !== undefined) return unmet;
  if (node !== undefined && overlay.get('node', node) === undefined) return notFound('Node', node);
  if (node !== undefined && owner.spec.everyNode === true)
    return refused('CONFLICT', ['unbind-every-node', name]);
  const { app } = owner.spec;
  if (app !== undefined && index !== undefined) return refused('CONFLICT', ['unbind-app-member', name, app]);
  const owners = app === undefined ? [owner] : overlay.membersOf(app);
  const done = (): ApplyResult => ({
    kind: 'object',
    created: false,
    object: rowOf(overlay, name) ?? before,
  });
  const hasItsData = (one: Service): boolean =>
    strandedIndexes(overlay, one).length === 0 &&
    (one.status.volumes ?? []).every((volume) => isAlive(volume.node, overlay));
  if (node === undefined && owners.every(hasItsData)) {
    const inherited = owners.map((one) => endLeases(overlay, (lease) => inheritsLease(one, lease, overlay))); // D9
    if (inherited.includes(true)) return done();
  }
  const goesFirst = owners.some((one) => unboundBindings(one, node).length > 0); // D7
  for (const { metadata, status } of goesFirst ? [] : owners) {
    const volume = status.volumes?.find(
      (one) => one.node !== node && overlay.get('volume', one.name)?.status.phase === 'ready', // D7
    );
    if (volume === undefined) continue;
    if (!isAlive(volume.node, overlay))
      return refused('CONFLICT', ['bound-by-lost-volume', metadata.name, volume.name]);
    return refused('CONFLICT', ['bound-by-volume', metadata.name, volume.name, volume.node]);
  }
  const stranded = app === undefined ? strandedIndexes(overlay, owner) : []; // D5, D6
  const chosen = index === undefined ? stranded : [index];
  const changes = owners.flatMap((one) => [rebind(overlay, one, { chosen, node }), endWait(overlay, one)]);
  if (!changes.includes(true))
    return refused(
      'CONFLICT',
      index === undefined ? ['not-bound', name] : ['replica-not-bound', name, index],
    );
  return done();
}

/** Ends the leases for which `owner` waits (D8). False if there are none. */
const endWait = (overlay: Overlay, owner: Service): boolean =>
  endLeases(
    overlay,
    (lease) => lease.service === owner.metadata.name || inheritsLease(owner, lease, overlay),
  );

/** Ends those of the chosen leases that nothing else would end. False if there are none. */
function endLeases(overlay: Overlay, isChosen: (lease: OpenLease) => boolean): boolean {
  const isEndless = (lease: OpenLease): boolean => lease.seconds === undefined && isChosen(lease);
  const nodes = overlay.nodes().filter(({ status }) => status.leases?.some(isEndless));
  for (const node of nodes) {
    const leases = node.status.leases?.filter((one) => !isEndless(one));
    overlay.put('node', { ...node, status: withField(node.status, 'leases', leases) });
  }
  return nodes.length > 0;
}

/** Releases the bindings with the `chosen` indexes (none: all), or moves them to `node`. False if there are none. */
export function rebind(
  overlay: Overlay,
  owner: Service,
  { chosen, node }: { readonly chosen: readonly number[]; readonly node: string | undefined },
): boolean {
  const { name } = owner.metadata;
  const bindings = unboundBindings(owner, node).filter(
    (one) => chosen.length === 0 || chosen.includes(one.index),
  );
  const indexes = new Set(bindings.map((one) => one.index));
  putBindings(overlay, name, bindings, (one) => indexes.has(one.index) && usesData(owner.spec, one));
  for (const replica of overlay.assignmentsOfService(name)) {
    if (!indexes.has(replica.spec.index)) continue;
    const { unbound: _unbound, ...spec } = replica.spec;
    const stays = spec.node === node && !isAttempt(replica);
    overlay.put('assignment', { ...replica, spec: stays ? spec : { ...spec, unbound: true } });
  }
  return bindings.length > 0;
}

/** Indexes of the replicas whose node is gone, down or drained. */
function strandedIndexes(overlay: Overlay, owner: Service): readonly number[] {
  const isStranded = ({ index, node: name }: Binding): boolean => {
    const node = overlay.get('node', name);
    const isUnusable = node?.status.state !== 'ready' || node.spec.drain !== undefined;
    return isUnusable && bindingOf(owner, index)?.node === name;
  };
  return (owner.status.bindings ?? []).filter(isStranded).map(({ index }) => index);
}

/** With `node`, replicas that have not run yet are bound to it, too. */
function unboundBindings(owner: Service, node: string | undefined): Binding[] {
  const used = (owner.status.bindings ?? []).filter((one) => one === bindingOf(owner, one.index));
  if (node === undefined) return used.map((one) => Object.assign({}, one, { released: true as const }));
  const mounts = dataMountsOf(owner.spec);
  const { stopped: _stopped, ...spec } = owner.spec;
  const asked = mounts.length === 0 ? [] : [0, ...indexesOf({ ...owner, spec })];
  return [...new Set([...used.map(({ index }) => index), ...asked])].map((index) => {
    const { imageVolumes = [], written } = bindingOf(owner, index) ?? {};
    const binding: Binding = { index, node, mounts, imageVolumes, unconfirmed: true };
    return written ? Object.assign(binding, { written }) : binding;
  });
}

function changeLeftData(overlay: Overlay, change: (left: LeftData, node: string) => LeftData): void {
  for (const node of overlay.nodes()) {
    const { leftData: before = [], ...status } = node.status;
    const leftData = change(before, node.metadata.name).slice(-stateLimits.leftDataMax);
    if (same(before, leftData)) continue;
    overlay.put('node', { ...node, status: leftData.length === 0 ? status : { ...status, leftData } });
  }
}

/** D4. `owner` is being deleted. */
export function leaveData(overlay: Overlay, { metadata: { name }, status }: Service): void {
  const bindings = status.bindings?.filter(({ released }) => released !== true) ?? [];
  if (bindings.length === 0) return;
  changeLeftData(overlay, (left, node) => [
    ...left.filter(
      (one) =>
        one.service !== name || !bindings.some((own) => own.node === node && own.index === one.binding.index),
    ),
    ...bindings.filter((one) => one.node === node).map((binding) => ({ service: name, binding })),
  ]);
}

/** D4. The owner `name` was just created. */
export function takeLeftData(overlay: Overlay, name: string): void {
  const spec = ownerOf(overlay, name)?.spec;
  if (spec === undefined || (spec.mounts ?? spec.image ?? spec.source) === undefined) return;
  const left = overlay.nodes().flatMap(({ status }) => status.leftData ?? []);
  const own = left.filter(
    ({ service, binding }) =>
      service === name &&
      (sharesMount(spec, binding) || keptVolumesOf(spec, binding).length > 0 || usesWritten(spec, binding)),
  );
  const renamed = left.findLast(({ binding }) => sharesMount(spec, binding))?.service;
  const taken =
    own.length > 0
      ? own
      : left.filter(({ service, binding }) => service === renamed && sharesMount(spec, binding));
  if (taken.length === 0) return;
  // Image volumes carry the name of their service.
  const bindings = taken.map(({ service, binding }) =>
    service === name ? binding : withoutVolumes(binding),
  );
  putBindings(overlay, name, bindings);
  const isSpent = (one: LeftData[number]): boolean =>
    taken.includes(one) && (one.service === name || one.binding.imageVolumes.length === 0);
  changeLeftData(overlay, (all) => all.filter((one) => !isSpent(one)));
}

const withoutVolumes = ({ written: _written, ...binding }: Binding): Binding => ({
  ...binding,
  imageVolumes: [],
});
