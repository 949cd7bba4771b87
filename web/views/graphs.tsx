// The usage graphs of a service, a replica or a node.

import type { VNode } from 'preact';
import type { NodeHistory, UsageRange } from '../../src/protocol/agent/usage.ts';
import { closest } from '../../src/views/kinds/owners.ts';
import { newestOf, seriesOf } from '../../src/views/model/graph.ts';
import { type Ref } from '../../src/views/model/refs.ts';
import { duration } from '../../src/views/model/wording.ts';
import { latestFirst } from '../../src/views/pages/events.ts';
import { formatBytes, coresOf } from '../../src/views/text.ts';
import { useResponse } from '../live/responses.ts';
import { store } from '../live/store.ts';
import { useParam } from '../router.ts';
import { client } from '../session/session.ts';
import type { Graph, Mark } from '../ui/chart.tsx';
import { lazy } from '../ui/lazy.tsx';
import { withCode } from '../ui/text.tsx';
import { isDeployment } from './events.tsx';
import type { About } from './lists.tsx';

interface Usage {
  readonly graphs: readonly Graph[];
  readonly marks: readonly Mark[];
  readonly stepSeconds: number;
  readonly endMs: number;
}

const Chart = lazy(async () => (await import('../ui/chart.tsx')).Chart);

const hasValues = ({ series }: Graph): boolean => newestOf(series) !== undefined;

const gpuGraphs = (gpus: NodeHistory['gpus'] = []): readonly Graph[] =>
  gpus.flatMap(({ load, memory, celsius }, index): Graph[] => [
    { title: `GPU ${index} load`, series: load, format: (share) => `${Math.round(share * 100)}%` },
    { title: `GPU ${index} memory`, series: memory, format: formatBytes, isBytes: true },
    { title: `GPU ${index} temperature`, series: celsius, format: (value) => `${Math.round(value)} °C` },
  ]);

async function ofNode({ name }: Ref, range: UsageRange | undefined): Promise<Usage> {
  const { cpu, memory, disk, gpus, stepSeconds } = await client.nodeUsage(name, range);
  const { world, wallMs } = store;
  const services = new Set(world.assignmentsOfNode(name).map(({ spec }) => spec.service));
  const deployments = [...world.events.values()].filter(
    (one) => isDeployment(one) && services.has(one.spec.regarding.name),
  );
  return {
    stepSeconds,
    endMs: wallMs,
    marks: deployments
      .sort(latestFirst)
      .map(({ spec, status }) => ({ wallMs: Date.parse(status.lastSeen), label: spec.regarding.name })),
    graphs: [
      { title: 'CPU cores', series: cpu, format: coresOf },
      { title: 'Memory', series: memory, format: formatBytes, isBytes: true },
      { title: 'Disk', series: disk, format: formatBytes, isBytes: true },
      ...gpuGraphs(gpus),
    ],
  };
}

async function ofReplicas(subject: Ref, range: UsageRange | undefined): Promise<Usage> {
  const service = closest(store.world, subject, 'Service')?.name ?? '';
  const [usage, revisions] = await Promise.all([
    client.serviceUsage(service, range),
    client.revisions(service),
  ]);
  const { cpu, memory, eventLoopLagMs } = seriesOf(
    usage,
    subject.kind === 'Assignment' ? subject.name : undefined,
  );
  return {
    stepSeconds: usage.stepSeconds,
    endMs: store.wallMs,
    marks: revisions.items.map(({ time, revision }) => ({ wallMs: Date.parse(time), label: `r${revision}` })),
    graphs: [
      { title: 'CPU cores', series: cpu, format: coresOf },
      { title: 'Memory', series: memory, format: formatBytes, isBytes: true },
      { title: 'Event loop lag', series: eventLoopLagMs, format: duration },
    ],
  };
}

/** A graph without samples is left out, and so is the choice of range if there is nothing to show. */
export function Graphs({ subject }: About): VNode | null {
  const [choice, setChoice] = useParam('range');
  const hasRanges = subject.kind !== 'Assignment';
  const range = hasRanges && choice === '24h' ? choice : undefined;
  const response = useResponse(() => (subject.kind === 'Node' ? ofNode : ofReplicas)(subject, range), range);
  if (response === undefined) return null;
  if ('value' in response && range === undefined && !response.value.graphs.some(hasValues)) return null;
  return (
    <>
      {hasRanges && (
        <div class="row" role="group" aria-label="Range of the graphs">
          <button aria-pressed={range === undefined} onClick={() => setChoice('')}>
            15m
          </button>
          <button aria-pressed={range !== undefined} onClick={() => setChoice('24h')}>
            24h
          </button>
        </div>
      )}
      {'error' in response ? (
        <p class="notice dim">No graphs: {withCode(response.error)}</p>
      ) : (
        <Charts {...response.value} />
      )}
    </>
  );
}

const Charts = ({ graphs, stepSeconds, ...shared }: Usage): VNode => (
  <div class="cards">
    {graphs.filter(hasValues).map((graph) => (
      <div key={graph.title} class="card tile chart">
        <Chart {...graph} {...shared} stepMs={stepSeconds * 1_000} />
      </div>
    ))}
  </div>
);
