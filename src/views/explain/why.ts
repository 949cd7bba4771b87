// The explanation of a service or replica: conditions, failures, events, and the result of each scheduling filter on each node.
// Pure: it is computed from objects of the API, so that CLI and terminal UI need no route of their own.
//
// W1. The filters are those of the scheduler (fit.ts). Two facts are missing, since only the leader knows them: whether a ready node has
//     a session at this moment, and which commands are planned but not applied yet.

import { isLoopback } from '../../lib/address.ts';
import type { Condition } from '../../model/metadata.ts';
import { sharesLoopback } from '../../model/network/client-source.ts';
import { servicePorts } from '../../model/network/published-ports.ts';
import { namesProblemPrefix } from '../../model/network/service-address.ts';
import type { Assignment, Event, Node, Service, Volume } from '../../model/objects.ts';
import { avoidedNodes, failuresOfNodes } from '../../model/scheduling/avoidance.ts';
import { indexesOf } from '../../model/scheduling/every-node.ts';
import {
  type Asking,
  checkFit,
  freeCapacityOf,
  freeWithout,
  type NodeVerdict,
} from '../../model/scheduling/fit.ts';
import { blockedPorts, diskProblem, proxyType } from '../../model/scheduling/node.ts';
import { bindingLines, boundNode, returnHint, splitData, unbindHint } from '../../model/services/binding.ts';
import { dependenciesOf } from '../../model/services/dependencies.ts';
import {
  holdsSlot,
  isLive,
  isReady,
  messageOfReplica,
  shownState,
  type ShownState,
} from '../../model/services/replica.ts';
import { isFailedTrial, trialFailure } from '../../model/services/trials.ts';
import { placeProblem } from '../../model/volumes/places.ts';
import { type ShownHold, shownHoldOn } from './hold-text.ts';
import { appLines, type AppObjects, withApp } from './why-app.ts';
import { volumeLines, volumesOf } from './why-volumes.ts';

/** The reason of the event that a peer lacks uploaded files. */
export const filesMissingReason = 'FilesMissing';

export interface ReplicaState {
  readonly assignment: string;
  readonly index: number;
  readonly revision: number;
  readonly node: string;
  readonly desired: Assignment['spec']['desired'];
  readonly state: ShownState;
  readonly ready: boolean;
  readonly restarts: number;
  readonly exitCode: number | null;
  readonly reason: string;
  /** The failure and the last lines of output. */
  readonly message: string;
}

export interface Why {
  readonly kind: 'Service' | 'Assignment';
  readonly name: string;
  /** Of the service. */
  readonly conditions: readonly Condition[];
  /** Indexes without a live assignment of the current revision. Empty when a replica is explained. */
  readonly missing: readonly number[];
  /** One line for each replica that is bound to a node by its data, and for each problem of its volumes. */
  readonly bindings: readonly string[];
  /** The procedure that holds its app, if any. */
  readonly hold?: ShownHold;
  /** Lines about its app, if it is in one. */
  readonly app: readonly string[];
  /** In the order of indexes. */
  readonly replicas: readonly ReplicaState[];
  /** Whether one more replica fits each node; for an assignment, whether it would fit if placed again. */
  readonly nodes: readonly NodeVerdict[];
  /** The events of the service, its assignments and their nodes, newest first. */
  readonly events: readonly Event[];
}

/** The input of an explanation. */
export interface WhyObjects extends AppObjects {
  /** Milliseconds since 1970. */
  readonly wallMs: number;
  readonly events: readonly Event[];
  /** With their live status. Default: none. */
  readonly volumes?: readonly Volume[];
}

/** Explains the service called `name`, or else the assignment. Undefined if neither exists. */
export function whyOf(name: string, objects: WhyObjects): Why | undefined {
  const service = objects.services.find((one) => one.metadata.name === name);
  if (service !== undefined) return whyService(service, objects);
  const assignment = objects.assignments.find((one) => one.metadata.name === name);
  return assignment === undefined ? undefined : whyAssignment(assignment, objects);
}

export function whyService(service: Service, objects: WhyObjects): Why {
  const { assignments, events } = objects;
  const { name } = service.metadata;
  const own = assignments.filter((one) => one.spec.service === name);
  const volumes = volumesOf(service, objects.services, objects.volumes);
  const hold = shownHoldOn(service, objects);
  return {
    kind: 'Service',
    name,
    conditions: [
      ...service.status.conditions,
      ...unserved(name, objects.nodes),
      ...unreachable(service, volumes, objects),
      ...sourceWarnings(service, own),
      ...unnamed(service, own, objects.nodes),
      ...unprepared(service, assignments),
    ],
    missing: missingReplicas(service, assignments),
    bindings: [...bindingLines(service), ...volumeLines(volumes, hold?.id)],
    ...(hold && { hold }),
    app: appLines(service, objects),
    replicas: own.map(stateOf).toSorted((a, b) => a.index - b.index || b.revision - a.revision),
    nodes: validatePlaces(service, objects),
    events: eventsOn([service, ...own, ...volumes], events, service.spec.source !== undefined),
  };
}

/** Ports of a service that proxies cannot listen on: one condition, if there are any. */
const unserved = (service: string, nodes: readonly Node[]): readonly Condition[] =>
  proxyCondition('Published', `service ${service} `, nodes);

/**
 * The blocked ports of the nodes with its replicas, its dependencies and the copies of its volumes. One that keeps clients from
 * its replicas counts as a port that is not served.
 */
function unreachable(
  { metadata, spec }: Service,
  volumes: readonly Volume[],
  { nodes, assignments }: WhyObjects,
): readonly Condition[] {
  return nodes.flatMap((node) => {
    const blocked = blockedPorts(node);
    if (blocked === undefined) return [];
    const runs = ({ name }: { readonly name: string }): boolean =>
      assignments.some(
        (one) => isLive(one) && one.spec.service === name && one.spec.node === node.metadata.name,
      );
    if (blocked.reason === 'RelayBlocked' && spec.ports.length > 0 && runs(metadata))
      return { ...blocked, type: 'Published' };
    const holdsCopy = volumes.some(({ status }) => status.holders?.includes(node.metadata.name));
    return holdsCopy || [metadata, ...dependenciesOf(spec)].some(runs) ? blocked : [];
  });
}

/** The failed trials for which a move of the service or its app waits. */
const unprepared = (
  { metadata, spec: { app } }: Service,
  assignments: readonly Assignment[],
): readonly Condition[] =>
  assignments
    .filter(isFailedTrial)
    .filter(({ spec }) => spec.service === metadata.name || (app !== undefined && spec.workload.app === app))
    .map((trial) => ({
      type: 'Prepared',
      status: 'False',
      reason: 'MoveWaits',
      message: trialFailure(trial),
      lastTransitionTime: trial.metadata.createdAt,
    }));

/** Nodes on which its replicas cannot find their dependencies by name. */
function unnamed(
  { spec }: Service,
  own: readonly Assignment[],
  nodes: readonly Node[],
): readonly Condition[] {
  if (spec.dependsOn === undefined) return [];
  const used = nodes.filter(({ metadata }) => own.some((one) => one.spec.node === metadata.name));
  return proxyCondition('Names', namesProblemPrefix, used);
}

function proxyCondition(type: string, prefix: string, nodes: readonly Node[]): readonly Condition[] {
  const found = nodes.flatMap(({ metadata: { name }, status }) => {
    const message = status.proxy?.problems?.find((problem) => problem.startsWith(prefix));
    const condition = status.conditions.find(({ type }) => type === proxyType);
    return message === undefined || condition === undefined ? [] : [{ name, message, condition }];
  });
  const [first] = found;
  if (first === undefined) return [];
  const message = `on ${found.map(({ name }) => name).join(', ')}: ${first.message}`;
  return [{ ...first.condition, type, message }];
}

export function whyAssignment(assignment: Assignment, objects: WhyObjects): Why {
  const { services, nodes, events } = objects;
  const { spec, metadata } = assignment;
  const service = services.find((one) => one.metadata.uid === spec.serviceUid);
  const node = nodes.filter((one) => one.metadata.name === spec.node);
  return {
    kind: 'Assignment',
    name: metadata.name,
    conditions: [...(service?.status.conditions ?? []), ...node.flatMap((one) => blockedPorts(one) ?? [])],
    missing: [],
    bindings: service === undefined ? [] : bindingLines(service),
    app: service === undefined ? [] : appLines(service, objects),
    replicas: [stateOf(assignment)],
    nodes: service === undefined ? [] : validatePlaces(service, objects, assignment),
    events: eventsOn([assignment, ...node], events),
  };
}

function stateOf(assignment: Assignment): ReplicaState {
  const { metadata, spec, status } = assignment;
  return {
    assignment: metadata.name,
    index: spec.index,
    revision: spec.revision,
    node: spec.node,
    desired: spec.desired,
    state: shownState(assignment),
    ready: isReady(assignment),
    restarts: status.restarts,
    exitCode: status.exitCode ?? null,
    reason: status.reason ?? '',
    message: messageOfReplica(assignment),
  };
}

/** `hasFiles`: also those of peers that lack files of services. */
function eventsOn(
  objects: readonly (Service | Assignment | Node | Volume)[],
  events: readonly Event[],
  hasFiles = false,
): Event[] {
  const uids = new Set(objects.map(({ metadata }) => metadata.uid));
  return events
    .filter(({ spec }) => uids.has(spec.regarding.uid) || (hasFiles && spec.reason === filesMissingReason))
    .toSorted((a, b) => (a.status.lastSeen < b.status.lastSeen ? 1 : -1));
}

/** Checks one more replica of `service` against each node, by name. Pass all `assignments`; `freed` is one that it would replace. */
export function checkNodes(
  service: Asking,
  nodes: Iterable<Node>,
  assignments: readonly Assignment[],
  freed?: Assignment,
): NodeVerdict[] {
  const ofNode = new Map<string, Assignment[]>();
  for (const one of assignments) {
    const others = ofNode.get(one.spec.node);
    if (others === undefined) ofNode.set(one.spec.node, [one]);
    else others.push(one);
  }
  const candidates = [...nodes];
  const hidden = new Set(
    Object.entries({ disk: diskProblem, volumes: placeProblem })
      .filter(([, problemOf]) => candidates.every((node) => problemOf(node) === undefined))
      .map(([filter]) => filter),
  );
  return candidates
    .toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))
    .map((node) => {
      const { name } = node.metadata;
      const all = freeCapacityOf(node, ofNode.get(name) ?? []);
      const free = freed?.spec.node === name ? freeWithout(all, freed) : all;
      const filters = checkFit(service, node, free).filter(({ filter }) => !hidden.has(filter));
      return { node: name, fits: filters.every(({ passed }) => passed), filters };
    });
}

/** Like {@link checkNodes}, and adds the start failures on each node and until when the node is avoided. */
function validatePlaces(
  service: Service,
  objects: Omit<WhyObjects, 'events'>,
  freed?: Assignment,
): NodeVerdict[] {
  const { nodes, assignments, wallMs } = objects;
  const index = freed?.spec.index ?? missingReplicas(service, assignments)[0] ?? indexesOf(service)[0];
  const own = withBinding(checkNodes(service, nodes, assignments, freed), { service, index, nodes });
  const verdicts = withApp(own, service, objects);
  const avoided = avoidedNodes(service, wallMs);
  const failing = failuresOfNodes(service, assignments);
  if (avoided.size + failing.size === 0) return verdicts;
  return verdicts.map(({ node, fits, filters }) => {
    const record = avoided.get(node);
    const until = record && `; avoided until ${new Date(record.untilMs).toISOString()}`;
    const failure = failing.get(node) ?? record?.failure;
    const passed = failure === undefined;
    const detail = passed ? 'nothing failed' : `${failure}${until ?? ''}`;
    return { node, fits: fits && passed, filters: [...filters, { filter: 'start', passed, detail }] };
  });
}

/** Adds a verdict to each node if replica `index` is bound. */
export function withBinding(
  verdicts: NodeVerdict[],
  {
    service,
    index,
    nodes,
  }: { readonly service: Service; readonly index: number | undefined; readonly nodes: readonly Node[] },
): NodeVerdict[] {
  if (index === undefined) return verdicts;
  const bound = boundNode(service, index);
  if (bound === undefined) return verdicts;
  const own = nodes.find(({ metadata }) => metadata.name === bound);
  const split = splitData(service, index);
  const remedy =
    split ??
    `replica ${index} starts only on ${bound}: ${returnHint(own, service)}${unbindHint(service, own)}`;
  return verdicts.map(({ node, fits, filters }) => {
    const passed = node === bound && split === undefined;
    const verdict = passed
      ? { filter: 'data', passed, detail: 'has its data' }
      : {
          filter: 'data',
          passed,
          detail: split === undefined ? `is on ${bound}` : 'is on several nodes',
          remedy,
        };
    return { node, fits: fits && passed, filters: [...filters, verdict] };
  });
}

/** Indexes that `service` asks for and that no assignment of its current revision holds. */
export function missingReplicas(service: Service, assignments: readonly Assignment[]): number[] {
  const held = new Set(
    assignments
      .filter((one) => holdsSlot(one) && one.spec.serviceUid === service.metadata.uid)
      .filter((one) => one.spec.revision === service.status.revision)
      .map((one) => one.spec.index),
  );
  return indexesOf(service).filter((index) => !held.has(index));
}

/** Warns of replicas to which the clients of a published port still look local. */
function sourceWarnings({ metadata, spec }: Service, own: readonly Assignment[]): readonly Condition[] {
  const isExposed = servicePorts(spec).some(
    ({ publish, address }) => publish !== undefined && (address === undefined || !isLoopback(address)),
  );
  if (!isExposed || spec.runtime === 'static') return [];
  const replicas = own.filter((one) => isLive(one) && sharesLoopback(one.spec.workload));
  if (replicas.every((one) => one.spec.workload.level !== undefined)) return [];
  return [
    {
      type: 'ClientSource',
      status: 'False',
      reason: 'LooksLocal',
      message: `run \`orion restart ${metadata.name}\`: clients of other machines come from 127.0.0.1, which may bypass a password`,
      lastTransitionTime: metadata.createdAt,
    },
  ];
}
