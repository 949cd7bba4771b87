// The last 15 minutes of a service, a replica or a node.

import type { VNode } from 'preact';
import { closest } from '../../src/views/kinds/owners.ts';
import { combined, newestOf } from '../../src/views/model/graph.ts';
import { type Ref } from '../../src/views/model/refs.ts';
import { duration } from '../../src/views/model/wording.ts';
import { latestFirst } from '../../src/views/pages/events.ts';
import { bytesOf, coresOf, printable } from '../../src/views/text.ts';
import { useResponse } from '../live/responses.ts';
import { store } from '../live/store.ts';
import { client } from '../session/session.ts';
import type { Graph, Mark } from '../ui/chart.tsx';
import { lazy } from '../ui/lazy.tsx';
import { isDeployment } from './events.tsx';
import type { About } from './lists.tsx';
import { ReplicaHistories } from './replica-histories.ts';

interface Usage {
  readonly graphs: readonly Graph[];
  readonly marks: readonly Mark[];
  readonly stepSeconds: number;
  readonly endMs: number;
}

const Chart = lazy(async () => (await import('../ui/chart.tsx')).Chart);

const histories = new ReplicaHistories();

const sum = (a: number, b: number): number => a + b;

async function ofNode({ name }: Ref): Promise<Usage> {
  const { cpu, memory, disk, stepSeconds } = await client.nodeUsage(name);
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
      { title: 'Memory', series: memory, format: bytesOf, isBytes: true },
      { title: 'Disk', series: disk, format: bytesOf, isBytes: true },
    ],
  };
}

async function ofReplicas(subject: Ref): Promise<Usage> {
  const service = closest(store.world, subject, 'Service')?.name ?? '';
  const [usage, revisions] = await Promise.all([client.serviceUsage(service), client.revisions(service)]);
  const endMs = store.wallMs;
  histories.add(service, usage, endMs);
  const only = subject.kind === 'Assignment' ? subject.name : undefined;
  const lag = combined(histories.series('eventLoopLagMs', only), Math.max);
  return {
    stepSeconds: usage.stepSeconds,
    endMs,
    marks: revisions.items.map(({ time, revision }) => ({ wallMs: Date.parse(time), label: `r${revision}` })),
    graphs: [
      { title: 'CPU cores', series: combined(histories.series('cpu', only), sum), format: coresOf },
      {
        title: 'Memory',
        series: combined(histories.series('memory', only), sum),
        format: bytesOf,
        isBytes: true,
      },
      ...(newestOf(lag) === undefined ? [] : [{ title: 'Event loop lag', series: lag, format: duration }]),
    ],
  };
}

export function Graphs({ subject }: About): VNode {
  const response = useResponse(() => (subject.kind === 'Node' ? ofNode(subject) : ofReplicas(subject)));
  if (response === undefined) return <div class="card chart" aria-busy="true" />;
  if ('error' in response) return <p class="notice dim">No graphs: {printable(response.error)}</p>;
  const { graphs, stepSeconds, ...shared } = response.value;
  return (
    <div class="cards">
      {graphs.map((graph) => (
        <div key={graph.title} class="card tile chart">
          <Chart {...graph} {...shared} stepMs={stepSeconds * 1_000} />
        </div>
      ))}
    </div>
  );
}
