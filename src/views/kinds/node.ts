// The view of nodes: their capacity, reservations and actual usage.

import type { Assignment, Node } from '../../model/objects.ts';
import { blockedPorts, diskProblem, runningOriginals } from '../../model/scheduling/node.ts';
import { shownState, isReserving } from '../../model/services/replica.ts';
import { runtimesText } from '../../model/services/runtime-versions.ts';
import { placeHint, placeNamesOf, placeOf, placeProblem } from '../../model/volumes/places.ts';
import { gpuModels, gpuLoads } from '../gpu-text.ts';
import { span, type Line } from '../model/cells.ts';
import { drainText } from '../model/drain-text.ts';
import { bar, loadTone, sparkline } from '../model/glyphs.ts';
import { valueOf } from '../model/response.ts';
import { stateSpan, nodeSpan } from '../model/states.ts';
import type { ViewContext } from '../model/view.ts';
import { age, pairs, cores, sizes } from '../model/wording.ts';
import { replicaName } from '../model/world.ts';
import { nodeUsageLines } from '../pages/usage-lines.ts';
import { formatBytes } from '../text.ts';
import { timeText } from '../time.ts';
import { nameColumn, ageColumn, labelsColumn } from './columns.ts';
import { field, heading } from './facts.ts';
import type { KindView, Fact, KindContext, LiveContext } from './kind-view.ts';

const barWidth = 5;
const sparkWidth = 6;

export const nodeView: KindView<Node> = {
  page: {
    id: 'nodes',
    title: 'Nodes',
    digit: '3',
    aliases: ['node', 'no'],
    description: 'nodes with capacity and usage; Enter lists their replicas',
  },
  area: 'Machines',
  empty: 'no nodes: `orion agent start` adds one',
  columns: [
    nameColumn,
    {
      title: 'STATE',
      cell: (one) => nodeSpan(one).text,
      tone: (one) => nodeSpan(one).tone,
      ui: { rigid: true },
    },
    {
      title: 'REPL',
      ui: { cell: (one, context) => String(replicaCount(one, context)), sort: replicaCount, align: 'right' },
    },
    {
      title: 'CPU',
      cell: ({ status }) => `${status.allocated.cpu}/${status.capacity.cpu}`,
      leaves: 1,
      ui: { cell: cpuCell, sort: (one) => cpuShare(one), rigid: true, from: 60 },
    },
    {
      title: 'MEMORY',
      cell: ({ status }) => sizes(status.allocated.memory, status.capacity.memory),
      leaves: 2,
      ui: {
        cell: memoryCell,
        sort: (one) => memoryShare(one),
        rigid: true,
        fromIn: (context) => (isDraining(context) ? 100 : 76),
      },
    },
    {
      title: 'CPU USED',
      ui: {
        cell: (one, context) => loadCell(one, context, 'cpu'),
        sort: (one, context) => loadOf(one, context, 'cpu'),
        rigid: true,
      },
    },
    {
      title: 'MEM USED',
      ui: {
        cell: (one, context) => loadCell(one, context, 'memory'),
        sort: (one, context) => loadOf(one, context, 'memory'),
        rigid: true,
        from: 100,
      },
    },
    { title: 'RUNTIMES', cell: (one) => one.status.runtimes.join(','), leaves: 4, ui: { from: 130 } },
    { title: 'ADDRESS', cell: (one) => one.status.address, leaves: 3, ui: { from: 120 } },
    { title: 'ARCH', cell: (one) => one.status.arch ?? '', isWide: true, ui: false },
    { title: 'GPUS', cell: (one) => gpuModels(one.status.capacity.gpus), isWide: true, ui: false },
    { title: 'DNS', cell: (one) => one.status.proxy?.dns ?? '', isWide: true, ui: false },
    { ...ageColumn(90), isWide: true },
    {
      title: 'DRAIN',
      ui: {
        cell: (one, { now }) => drainCell(one, now.wallMs),
        fromIn: (context) => (isDraining(context) ? 0 : Infinity),
      },
    },
    {
      ...labelsColumn,
      ui: {
        cell: (one) => [span(pairs(one.metadata.labels), 'dim')],
        fromIn: (context) => (isDraining(context) ? 130 : 60),
      },
    },
    {
      title: 'REASON',
      cell: (one) => faultOf(one) ?? one.status.proxy?.problems?.[0] ?? '',
      tone: () => 'warn',
      isMessage: true,
      ui: { from: 130 },
    },
  ],
  state: nodeSpan,
  facts: nodeFacts,
  liveFacts: (one, context) => [
    ...usedLines(one, context),
    ...nodeUsageLines(one, context),
    ...gpuLines(one, context),
  ],
  sections: (one, { world }) => [
    ...heading('Replicas'),
    ...world.assignmentsOfNode(one.metadata.name).map(replicaLine),
  ],
  opens: 'assignments',
  problem(one, _, nowMs) {
    const isReady = one.status.state === 'ready';
    const why = isReady
      ? (faultOf(one) ?? drainText(one, nowMs)?.obstacles[0])
      : `changed ${age(one.metadata.updatedAt, nowMs)} ago`;
    return why === undefined ? undefined : { tone: isReady ? 'warn' : 'bad', state: [nodeSpan(one)], why };
  },
  related: ({ metadata }) => [{ kind: 'Assignment', fieldSelector: `spec.node=${metadata.name}` }],
};

const faultOf = (node: Node): string | undefined =>
  placeNamesOf(node)
    .map((name) => placeProblem(node, name))
    .find(Boolean) ??
  diskProblem(node) ??
  runningOriginals(node) ??
  blockedPorts(node)?.message ??
  node.status.proxy?.problems?.[0];

function isDraining({ world }: ViewContext): boolean {
  return [...world.nodes.values()].some(({ spec }) => spec.drain !== undefined);
}

function replicaCount({ metadata }: Node, { world }: ViewContext): number {
  return world.assignmentsOfNode(metadata.name).filter(isReserving).length;
}

function usedLines({ metadata, status: { capacity } }: Node, { world }: LiveContext): readonly Line[] {
  const used = world.stats?.nodes[metadata.name];
  return used === undefined
    ? []
    : [field('Used', `cpu ${cores(used.cpu, capacity.cpu)}, memory ${sizes(used.memory, capacity.memory)}`)];
}

function replicaLine(one: Assignment): Line {
  const { text, tone } = stateSpan(shownState(one));
  return [
    span(`  ${replicaName(one).padEnd(24)} `),
    span(text.padEnd(9), tone),
    span(` r${one.spec.revision}`, 'dim'),
  ];
}

/** The first obstacle of the drain, or else its remaining replicas. */
function drainCell(one: Node, wallMs: number): Line {
  const drain = drainText(one, wallMs);
  if (drain === undefined) return [];
  const [obstacle] = drain.obstacles;
  return [obstacle === undefined ? span(drain.left) : span(obstacle, 'bad')];
}

const cpuShare = ({ status }: Node): number =>
  status.capacity.cpu === 0 ? 0 : status.allocated.cpu / status.capacity.cpu;

const memoryShare = ({ status }: Node): number =>
  status.capacity.memory === 0 ? 0 : status.allocated.memory / status.capacity.memory;

function cpuCell(one: Node, { glyphs }: ViewContext): Line {
  const { allocated, capacity } = one.status;
  const text = `${Number(allocated.cpu.toFixed(1))}/${Number(capacity.cpu.toFixed(1))}`;
  return [...bar(glyphs, allocated.cpu, capacity.cpu, barWidth, loadTone(cpuShare(one))), span(` ${text}`)];
}

function memoryCell(one: Node, { glyphs }: ViewContext): Line {
  const { allocated, capacity } = one.status;
  const text = `${formatBytes(allocated.memory)}/${formatBytes(capacity.memory)}`;
  return [
    ...bar(glyphs, allocated.memory, capacity.memory, barWidth, loadTone(memoryShare(one))),
    span(` ${text}`),
  ];
}

type Resource = 'cpu' | 'memory';

function loadOf(one: Node, { world }: ViewContext, resource: Resource): number {
  const ring = world.load(one.metadata.name)[resource];
  return ring.at(ring.length - 1) ?? 0;
}

function loadCell(one: Node, context: ViewContext, resource: Resource): Line {
  const ring = context.world.load(one.metadata.name)[resource];
  if (ring.length === 0) return [span('-', 'dim')];
  const last = loadOf(one, context, resource);
  const tone = loadTone(last);
  return [
    span(sparkline(context.glyphs, ring.toArray(), 1, sparkWidth), tone),
    span(`${Math.round(last * 100)}%`.padStart(5), tone),
  ];
}

/** One line for each GPU, with its load if the node reports it. */
function gpuLines({ metadata, status }: Node, { world }: LiveContext): readonly Line[] {
  const usage = valueOf(world.usage.now)?.nodes.find(({ node }) => node === metadata.name)?.gpus;
  return (status.capacity.gpus ?? []).map((gpu, at) => {
    const load = gpuLoads([gpu], usage);
    return field(at === 0 ? 'GPU load' : '', gpu.model, span(load === '' ? '' : `  ${load}`, 'dim'));
  });
}

const disksText = (disks: Node['status']['disks'] = []): string =>
  disks
    .map(({ path, bytes, kind }) => `${path} ${formatBytes(bytes)}${kind === 'other' ? '' : ` (${kind})`}`)
    .join(', ');

function placeFact(node: Node): Fact {
  const title = 'Volume disk';
  const { id, problem } = placeOf(node) ?? {};
  if (problem === undefined)
    return { title, value: id === undefined ? '' : `present, with the identity ${id}` };
  const value = `${problem.kind} (${problem.message}): ${placeHint(node.metadata.name, problem)}`;
  return { title, value, tone: 'bad' };
}

function namedDiskFacts(node: Node, usage: KindContext['usage']): readonly Fact[] {
  const { metadata, spec } = node;
  const spaces = usage?.nodes.find((one) => one.node === metadata.name)?.namedDisks;
  return (spec.disks ?? []).map(({ name, path }): Fact => {
    const title = `Disk ${name}`;
    const problem = placeOf(node, name)?.problem;
    if (problem !== undefined) {
      const hint = placeHint(metadata.name, problem, name);
      return { title, value: `${path}, ${problem.kind} (${problem.message}): ${hint}`, tone: 'bad' };
    }
    const space = spaces?.find(({ disk }) => disk === name);
    const free = space ? `, ${formatBytes(space.freeBytes)} free of ${formatBytes(space.totalBytes)}` : '';
    return { title, value: path + free };
  });
}

function trustText({ spec, status }: Node): string {
  if (spec.trusted !== undefined) return `${spec.trusted ? 'yes' : 'no'}, set by an admin`;
  const texts = {
    voter: 'yes, as a voter',
    inherited: 'yes, since it is from before the upgrade or the lock',
    none: 'no',
  };
  return status.defaultTrust === undefined ? '' : texts[status.defaultTrust];
}

function syncText({ sync }: Node['status']): string {
  if (sync === undefined) return '';
  return sync.problem === undefined ? 'yes' : `no: ${sync.problem}`;
}

function nodeFacts(node: Node, { nowMs, usage }: KindContext): readonly Fact[] {
  const { spec, status } = node;
  const { capacity, allocated } = status;
  const state = nodeSpan(node);
  const drain = drainText(node, nowMs);
  return [
    { title: 'State', value: state.text, tone: state.tone },
    {
      title: 'Removal',
      value: status.removing ? 'it is deleted once its leases have ended' : '',
      tone: 'warn',
    },
    { title: 'Drain', value: [drain?.left, drain?.deadline].filter(Boolean).join('; ') },
    { title: 'Blocked by', value: drain?.obstacles.join('\n') ?? '', tone: 'bad' },
    { title: 'Deadline', value: timeText(spec.drain?.deadline) },
    { title: 'Trusted', value: trustText(node) },
    { title: 'Address', value: status.address },
    { title: 'DNS server', value: status.proxy?.dns ?? '' },
    { title: 'Runtimes', value: runtimesText(status) },
    { title: 'Engine', value: status.engineProblem ?? '', tone: 'bad' },
    { title: 'Git', value: status.git === false ? 'not installed' : '' },
    { title: 'Sync volumes', value: syncText(status) },
    { title: 'No isolation', value: (status.isStrict && status.isolationProblem) ?? '', tone: 'warn' },
    { title: 'Lacks', value: status.lacks?.join('\n') ?? '', tone: 'warn' },
    { title: 'Architecture', value: status.arch ?? '' },
    { title: 'GPUs', value: gpuModels(capacity.gpus) },
    { title: 'Disks', value: disksText(status.disks) },
    placeFact(node),
    ...namedDiskFacts(node, usage),
    { title: 'CPU', value: `${allocated.cpu} of ${capacity.cpu} reserved` },
    {
      title: 'Memory',
      value: `${formatBytes(allocated.memory)} of ${formatBytes(capacity.memory)} reserved`,
    },
  ];
}
