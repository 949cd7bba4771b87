// One object as a list of facts, for `orion describe`: what was asked, and what is.

import { serviceSpecOf } from '../../model/jobs/jobs.ts';
import { servicePorts } from '../../model/network/published-ports.ts';
import type {
  Assignment,
  Certificate,
  Event,
  Metadata,
  Node,
  OrionObject,
  Service,
  ServiceSpec,
} from '../../model/objects.ts';
import { shownNodeState } from '../../model/scheduling/node.ts';
import { placementText } from '../../model/scheduling/placement.ts';
import { bindingLines } from '../../model/services/binding.ts';
import type { Health } from '../../model/services/health.ts';
import { messageOfReplica, shownState } from '../../model/services/replica.ts';
import { runtimesText, runtimeText } from '../../model/services/runtime-versions.ts';
import { usesImageSignal } from '../../model/services/stop-signal.ts';
import type { PeerView } from '../../protocol/api/api.ts';
import { checkText } from '../../views/explain/check-text.ts';
import { jobStatements, runStatements, shownRunState, type Statement } from '../../views/explain/job-text.ts';
import type { ServiceOf } from '../../views/explain/route-state.ts';
import { everyNodeText, limitsText, requestsOf } from '../../views/explain/service-text.ts';
import { gpuModels } from '../../views/gpu-text.ts';
import { ageOf, bytesOf, printable } from '../../views/text.ts';
import { objectName } from '../kinds.ts';
import type { Tone } from './colour.ts';
import { renderLabels, renderPorts, toneOf, toneOfReason } from './columns.ts';
import { runTones } from './job-columns.ts';
import { routeFacts } from './route-columns.ts';
import type { TableStyle } from './table.ts';

export interface Fact {
  readonly title: string;
  /** Several lines of text stand below each other; an empty value is left away. */
  readonly value: string;
  readonly tone?: Tone | undefined;
}

/** `Title:  value`, the values below each other. */
export function renderFacts(facts: readonly Fact[], { paint }: TableStyle): string {
  const shown = facts.filter(({ value }) => value !== '');
  const width = Math.max(...shown.map(({ title }) => title.length)) + 3;
  return shown
    .flatMap(({ title, value, tone }) =>
      value
        .trimEnd()
        .split('\n')
        .map((line, i) => {
          const label = i === 0 ? `${title}:` : '';
          return `${paint(label, 'faint')}${' '.repeat(width - label.length)}${paint(printable(line), tone)}\n`;
        }),
    )
    .join('');
}

/** `nowMs` is the wall clock, for ages; `serviceOf` knows what is behind a route. */
export function factsOf(object: OrionObject, nowMs: number, serviceOf: ServiceOf): readonly Fact[] {
  const own = object.kind === 'Route' ? routeFacts(object, serviceOf) : ownFacts(object, nowMs);
  return [...metadataFacts(object.kind, object.metadata, nowMs), ...own];
}

function ownFacts(object: OrionObject, nowMs: number): readonly Fact[] {
  switch (object.kind) {
    case 'Service':
      return serviceFacts(object);
    case 'Node':
      return nodeFacts(object);
    case 'Assignment':
      return assignmentFacts(object);
    case 'Setting':
      return [{ title: 'Size', value: bytesOf(Buffer.byteLength(object.spec.data)) }];
    case 'Certificate':
      return certificateFacts(object);
    case 'Job':
      return [
        ...jobStatements(object).map(factOf),
        placementFact(object.spec.placement),
        ...workloadFacts(serviceSpecOf(object.spec)).filter(({ title }) => title !== 'Restart'),
      ];
    case 'Run':
      return [
        { title: 'State', value: shownRunState(object), tone: runTones[object.status.state] },
        ...runStatements(object, nowMs).map(factOf),
      ];
    case 'Plugin':
      return [
        { title: 'State', value: `${object.status.state} on ${object.status.peer}` },
        { title: 'Reason', value: object.status.message ?? '', tone: 'bad' },
        { title: 'Role', value: object.spec.role ?? '' },
      ];
    case 'Event':
      return eventFacts(object);
    default:
      return []; // what every object has says enough; -o yaml shows all of it
  }
}

const factOf = ({ title, text }: Statement): Fact => ({ title, value: text });

const placementFact = (placement: ServiceSpec['placement']): Fact => ({
  title: 'Placement',
  value: [placementText(placement), renderLabels(placement.labels)].join(' '),
});

function metadataFacts(kind: string, metadata: Metadata, nowMs: number): readonly Fact[] {
  const when = (time: string): string => `${time} (${ageOf(time, nowMs)} ago)`;
  return [
    { title: 'Name', value: metadata.name },
    { title: 'Kind', value: kind },
    { title: 'Owner', value: metadata.owner ?? '' },
    { title: 'Labels', value: renderLabels(metadata.labels) },
    { title: 'Annotations', value: renderLabels(metadata.annotations) },
    { title: 'Created', value: when(metadata.createdAt) },
    { title: 'Changed', value: when(metadata.updatedAt) },
    { title: 'Version', value: `${metadata.resourceVersion} (generation ${metadata.generation})` },
  ];
}

function serviceFacts(service: Service): readonly Fact[] {
  const { metadata, spec, status } = service;
  const { desired, running, ready, revision, observedGeneration } = status;
  const isSeen = observedGeneration === metadata.generation;
  return [
    {
      title: 'Replicas',
      value: `${desired} desired, ${running} running, ${ready} ready${isSeen ? '' : ' (not yet of this generation)'}`,
      tone: isSeen && ready >= desired ? 'good' : 'warning',
    },
    { title: 'Nodes', value: everyNodeText({ spec, status }) ?? '' },
    { title: 'Revision', value: String(revision) },
    placementFact(spec.placement),
    { title: 'Data', value: bindingLines(service).join('\n') },
    ...workloadFacts(spec),
    { title: 'Published', value: publishedText(spec) },
    ...healthFacts(spec.health),
    ...requestsOf(spec).map(factOf),
  ];
}

/** `http on port 3000 of every node`. */
const publishedText = (spec: ServiceSpec): string =>
  servicePorts(spec)
    .filter(({ publish }) => publish !== undefined)
    .map(({ name, publish, protocol }) => {
      const kind = protocol === 'udp' ? 'UDP port' : 'port';
      return `${name} on ${kind} ${publish} of every node`;
    })
    .join('\n');

const healthFacts = (health: Health | undefined): readonly Fact[] => [
  { title: 'Ready check', value: health?.ready ? checkText(health.ready) : '' },
  { title: 'Live check', value: health?.live ? checkText(health.live) : '' },
];

type Workload = Omit<ServiceSpec, 'replicas' | 'placement' | 'files' | 'publish'>;

function workloadFacts(spec: Workload): readonly Fact[] {
  const command = [...(spec.entry === undefined ? (spec.command ?? []) : [spec.entry]), ...spec.args];
  const ports = spec.ports.map(({ name, port }) => `${name}=${port ?? 'chosen by the agent'}`);
  const { cpu, memory, limits } = spec.resources;
  return [
    { title: 'Runtime', value: runtimeText(spec) },
    { title: 'Image', value: spec.image ?? '' },
    { title: 'Command', value: command.map(quoted).join(' ') },
    { title: 'Path', value: spec.path },
    { title: 'Ports', value: ports.join(', ') },
    {
      title: 'Environment',
      value: Object.entries({ ...spec.env, ...spec.secrets?.env })
        .map(([name, value]) => `${name}=${value}`)
        .join('\n'),
    },
    { title: 'Reserves', value: cpu + memory === 0 ? '' : `cpu ${cpu}, memory ${bytesOf(memory)}` },
    { title: 'Limits', value: limitsText(limits) },
    { title: 'Restart', value: spec.restart },
    {
      title: 'Stop',
      value: `${usesImageSignal(spec) ? "the image's signal or " : ''}${spec.stop.signal}, SIGKILL after ${spec.stop.graceSeconds}s`,
    },
  ];
}

/** As one would type it. */
const quoted = (word: string): string =>
  /^[\w./:=@%+,-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;

const disksText = (disks: Node['status']['disks'] = []): string =>
  disks
    .map(({ path, bytes, kind }) => `${path} ${bytesOf(bytes)}${kind === 'other' ? '' : ` (${kind})`}`)
    .join(', ');

function nodeFacts(node: Node): readonly Fact[] {
  const { spec, status } = node;
  const { capacity, allocated } = status;
  const state = shownNodeState(node);
  return [
    { title: 'State', value: state, tone: toneOf(state) },
    { title: 'Deadline', value: spec.drain?.deadline ?? '' },
    { title: 'Address', value: status.address },
    { title: 'Name server', value: status.proxy?.dns ?? '' },
    { title: 'Runtimes', value: runtimesText(status) },
    { title: 'Engine', value: status.engineProblem ?? '', tone: 'bad' },
    { title: 'Lacks', value: status.lacks?.join('\n') ?? '', tone: 'warning' },
    { title: 'Processor', value: status.arch ?? '' },
    { title: 'GPUs', value: gpuModels(capacity.gpus) },
    { title: 'Disks', value: disksText(status.disks) },
    { title: 'CPU', value: `${allocated.cpu} of ${capacity.cpu} reserved` },
    { title: 'Memory', value: `${bytesOf(allocated.memory)} of ${bytesOf(capacity.memory)} reserved` },
  ];
}

function assignmentFacts(assignment: Assignment): readonly Fact[] {
  const { spec, status } = assignment;
  const state = shownState(assignment);
  return [
    { title: 'Service', value: `${spec.service}, replica ${spec.index}, revision ${spec.revision}` },
    { title: 'Node', value: spec.node },
    { title: 'State', value: `${state} (${spec.desired} is asked)`, tone: toneOf(state) },
    { title: 'Ready', value: status.readySince === undefined ? '' : `since ${status.readySince}` },
    { title: 'Reason', value: status.reason ?? '', tone: toneOfReason(status) },
    { title: 'Message', value: messageOfReplica(assignment) },
    { title: 'Pid', value: String(status.pid ?? '') },
    { title: 'Started', value: status.startedAt ?? '' },
    { title: 'Listens', value: renderPorts(status.ports) },
    { title: 'Restarts', value: String(status.restarts) },
    { title: 'Exit code', value: String(status.exitCode ?? '') },
    ...workloadFacts(spec.workload),
    { title: 'Image version', value: status.image?.digests[0] ?? status.image?.id ?? '' },
    ...healthFacts(spec.health),
  ];
}

function certificateFacts({ spec, status }: Certificate): readonly Fact[] {
  return [
    { title: 'Hosts', value: spec.hosts.join(', ') },
    { title: 'Issuer', value: spec.issuer },
    {
      title: 'Valid',
      value: status.notAfter === undefined ? '' : `${status.notBefore} to ${status.notAfter}`,
    },
    { title: 'Failed', value: status.attempts === undefined ? '' : `${status.attempts} times in a row` },
    { title: 'Next order', value: status.retryAt ?? '' },
    { title: 'Unused since', value: status.unusedSince ?? '' },
  ];
}

function eventFacts({ spec, status }: Event): readonly Fact[] {
  return [
    { title: 'Object', value: objectName(spec.regarding.kind, spec.regarding.name) },
    { title: 'Type', value: spec.type, tone: spec.type === 'Warning' ? 'warning' : undefined },
    { title: 'Reason', value: spec.reason },
    { title: 'Message', value: spec.message },
    { title: 'Source', value: spec.source },
    { title: 'Seen', value: `${status.count} times, from ${status.firstSeen} to ${status.lastSeen}` },
  ];
}

export function peerFacts(peer: PeerView): readonly Fact[] {
  return [
    { title: 'Name', value: peer.id },
    { title: 'Kind', value: 'Peer' },
    { title: 'Role', value: peer.role, tone: toneOf(peer.role) },
    { title: 'Votes', value: peer.voter ? 'yes' : 'no' },
    { title: 'API', value: peer.api },
    { title: 'Raft', value: peer.raft },
    { title: 'Version', value: peer.version ?? 'unknown' },
    { title: 'Store', value: peer.storeId ?? 'not heard of' },
    { title: 'Holds', value: peer.match === null ? '' : `entries up to ${peer.match}` },
    { title: 'Kept up by', value: peer.replication ?? '' },
    {
      title: 'Last heard',
      value: peer.lastContactMs === null ? '' : `${Math.round(peer.lastContactMs)} ms ago`,
    },
  ];
}
