// The built-in alerts that only repeat what the status of one object shows. Each is a row: its kind, its delay, and the text of its problem.

import type { BuiltInName } from '../../model/alerts/names.ts';
import { queuesOf } from '../../model/jobs/triggers.ts';
import type { RowOf, TableName } from '../../model/kinds.ts';
import type { Condition } from '../../model/metadata.ts';
import {
  addressText,
  conflictOf,
  isKeptAddress,
  lacksHolder,
  lacksStandby,
} from '../../model/network/kept-address.ts';
import type { Node } from '../../model/objects.ts';
import { isOfPreview } from '../../model/preview-mark.ts';
import {
  blockedPorts,
  blockedReason,
  diskProblem,
  drainedType,
  proxyType,
  runningOriginals,
} from '../../model/scheduling/node.ts';
import { spreadType } from '../../model/scheduling/spread.ts';
import { isWitness, workersOf } from '../../model/scheduling/witness.ts';
import type { View } from '../../server/state/view.ts';
import { missingTarget } from '../../views/explain/route-state.ts';
import { isResting } from './find-services.ts';
import {
  downNodes,
  type Facts,
  type Finding,
  openIncidents,
  type Problem,
  withoutOutput,
} from './finding.ts';
import { builtInDelayMs } from './limits.ts';

/** Default: a warning. */
type Details = Pick<Problem, 'summary'> & Partial<Pick<Problem, 'severity' | 'forMs' | 'causes' | 'node'>>;
type Finder = (facts: Facts) => Iterable<Finding>;

/** `problemOf` returns a summary, or something falsy for a healthy object. */
const ofEach = <Table extends TableName>(
  table: Table,
  alert: BuiltInName,
  forMs: number,
  problemOf: (row: RowOf[Table], view: View) => Details | string | false | undefined,
): Finder =>
  function* ({ view }) {
    for (const row of view.table(table).values()) {
      const problem = problemOf(row, view);
      if (!problem) continue;
      const details = typeof problem === 'string' ? { summary: problem } : problem;
      yield { kind: 'problem', alert, subject: row.metadata.name, severity: 'warning', forMs, ...details };
    }
  };

/** The status of a node that is down is outdated. */
const ofNodes = (
  alert: BuiltInName,
  problemOf: (node: Node, view: View) => string | undefined,
  causesOf: (node: string, view: View) => readonly string[] = () => [],
): Finder =>
  ofEach('node', alert, builtInDelayMs.status, (node, view) => {
    const { name } = node.metadata;
    const problem = node.status.state === 'down' ? undefined : problemOf(node, view);
    return problem && { summary: `Node ${name}: ${problem}`, node: name, causes: causesOf(name, view) };
  });

const failing = (conditions: readonly Condition[], type: string): Condition | undefined =>
  conditions.find((one) => one.type === type && one.status === 'False');

const hasContainers = (view: View): boolean =>
  [...view.services.values(), ...view.table('job').values()].some(({ spec }) => spec.runtime === 'container');

/** The alerts of services that are on the node, or on none, already name the problem of its engine. */
const usersOfEngine = (node: string, view: View): readonly string[] =>
  [...view.services.values()]
    .filter(({ spec }) => spec.runtime === 'container')
    .filter(({ metadata }) =>
      view.assignmentsOfService(metadata.name).every(({ spec }) => spec.node === node),
    )
    .map(({ metadata }) => `service/${metadata.name}`);

export const statusFinders: readonly Finder[] = [
  ofNodes('disk-full', diskProblem, (node) => [`disk-filling/${node}`]),
  ofNodes('proxy-failing', ({ status }) => failing(status.conditions, proxyType)?.message),
  ofNodes(
    'engine-failing',
    (node, view) =>
      node.status.engineProblem && !isWitness(node) && hasContainers(view)
        ? node.status.engineProblem
        : undefined,
    usersOfEngine,
  ),
  ofNodes('path-unresponsive', ({ status }) => {
    const hung = status.paths?.find(({ state }) => state === 'unresponsive');
    return hung && `the file system of ${hung.path} does not respond`;
  }),
  // The probes have already confirmed it.
  ofEach('node', 'port-blocked', builtInDelayMs.brief, (node) => {
    const { name } = node.metadata;
    const blocked = node.status.state !== 'down' && blockedPorts(node);
    return blocked && { summary: `Node ${name}: ${blocked.message}`, node: name };
  }),
  ofEach('node', 'original-running', builtInDelayMs.brief, (node) => {
    const { name } = node.metadata;
    const running = node.status.state !== 'down' && runningOriginals(node);
    return running && { summary: `Node ${name}: ${running}`, severity: 'critical', node: name };
  }),
  ofEach('node', 'drain-blocked', builtInDelayMs.planned, ({ metadata: { name }, spec, status }) => {
    const drained = spec.drain && failing(status.conditions, drainedType);
    if (drained === undefined) return undefined;
    const summary = `The drain of node ${name} does not finish: ${drained.message}`;
    const forMs = drained.reason === blockedReason ? builtInDelayMs.planned : builtInDelayMs.catchUp;
    return { summary, forMs, causes: [`node-down/${name}`] };
  }),
  ofEach('service', 'service-not-spread', builtInDelayMs.planned, (service) => {
    const { name } = service.metadata;
    const spread = failing(service.status.conditions, spreadType);
    if (spread === undefined || spread.reason === 'Pending' || isResting(service) || isOfPreview(service))
      return undefined;
    return `Service ${name}: ${spread.message}`;
  }),
  ofEach('route', 'route-broken', builtInDelayMs.status, (route, view) => {
    if (route.spec.maintenance === true || isOfPreview(route)) return undefined;
    const problem = missingTarget(route.spec, (name) => view.services.get(name));
    return problem && `Route ${route.metadata.name} cannot be served: ${problem}`;
  }),
  ofEach('certificate', 'certificate-failing', builtInDelayMs.planned, ({ metadata: { name }, status }) => {
    const failure = status.conditions.findLast((one) => one.status === 'False');
    if (failure === undefined || status.unusedSince !== undefined) return undefined;
    const summary = `Certificate ${name}: ${failure.message}`;
    const causes = [`certificate-expiring/${name}`];
    if (failure.reason === 'Pending') return { summary, causes };
    const isValid = failing(status.conditions, 'Ready') === undefined;
    return { summary, causes, forMs: isValid ? builtInDelayMs.catchUp : builtInDelayMs.status };
  }),
  ofEach('address', 'address-unavailable', builtInDelayMs.service, (address, view) => {
    const { spec, status } = address;
    if (isKeptAddress(address) ? !lacksHolder(address) : status.state === 'active') return undefined;
    const reasons = Object.entries(status.problems).map(([node, problem]) => ` ${node}: ${problem}.`);
    const summary = `No node holds ${addressText(address)}.${reasons.join('')}`;
    const isExplained = reasons.length === 0 || isKeptAddress(address);
    return {
      summary,
      severity: spec.node === undefined ? 'critical' : 'warning',
      causes: isExplained ? downNodes(view) : [],
    };
  }),
  ofEach('address', 'address-no-standby', builtInDelayMs.planned, (address, view) => {
    const { state, standby } = address.status;
    const inService = workersOf(view.nodes.values()).filter((node) => node.spec.schedulable !== false);
    const isAlone = state === 'active' && standby.length === 0 && inService.length > 1;
    if (!(isKeptAddress(address) ? lacksStandby(address) : isAlone)) return undefined;
    const summary = `No other node can take over ${addressText(address)}: see \`orion get addresses -o yaml\`.`;
    return { summary, causes: downNodes(view) };
  }),
  ofEach('address', 'address-conflict', builtInDelayMs.brief, (address) => {
    const conflict = conflictOf(address);
    return conflict && { summary: `${conflict.replace(/^t/, 'T')}.`, severity: 'critical' };
  }),
  ofEach(
    'plugin',
    'plugin-failing',
    builtInDelayMs.status,
    ({ metadata, status: { state, message = '' } }) =>
      state !== 'running' && `Plugin ${metadata.name} is ${state}: ${withoutOutput(message)}`,
  ),
  ofEach(
    'hub',
    'hub-disconnected',
    builtInDelayMs.member,
    ({ status: { state, error = state } }) =>
      state !== 'connected' && `The link to the hub is down: ${error}`,
  ),
  ofEach(
    'upgrade',
    'upgrade-failed',
    builtInDelayMs.brief,
    ({ metadata, status: { state, message = '' } }) =>
      state === 'failed' &&
      `The upgrade has failed: ${withoutOutput(message)}. Repeat it, or give it up with \`orion delete upgrade ${metadata.name}\`.`,
  ),
  findDeadMessages,
  findDnsProblems,
];

function findDeadMessages({ view }: Facts): readonly Problem[] {
  return view.queues.names().flatMap((queue): Problem | [] => {
    const { dead } = view.queues.counts(queue);
    if (dead === 0) return [];
    const consumers = [...view.table('job').values()].filter((job) => queuesOf(job).includes(queue));
    return {
      kind: 'problem',
      alert: 'queue-dead-messages',
      subject: queue,
      causes: consumers.map(({ metadata }) => `run-failed/${metadata.name}`),
      severity: 'warning',
      summary: `Queue ${queue} has ${dead} dead ${dead === 1 ? 'message' : 'messages'}.`,
      forMs: builtInDelayMs.status,
    };
  });
}

function findDnsProblems({ view, dnsProblems }: Facts): readonly Finding[] {
  const alert = 'dns-records-failing';
  const zones =
    dnsProblems() ?? new Map(openIncidents(view, alert).map(({ subject }) => [subject, undefined]));
  return [...zones].flatMap(([subject, problems]): Finding | [] => {
    if (problems === undefined) return { kind: 'unknown', alert, subject };
    if (problems.length === 0) return [];
    const summary = `DNS zone ${subject}: ${problems.join('; ')}`;
    return { kind: 'problem', alert, subject, severity: 'warning', summary, forMs: builtInDelayMs.planned };
  });
}
