// Reads the metrics that rules compare with their thresholds.

import { groupBy } from '../../lib/group-by.ts';
import type { MetricName } from '../../model/alerts/names.ts';
import type { MessageState } from '../../model/jobs/queue-records.ts';
import type { Service, Volume } from '../../model/objects.ts';
import { isReady } from '../../model/services/replica.ts';
import { secondsSince } from '../../model/volumes/ages.ts';
import { latencyBoundsMs } from '../../protocol/agent/traffic.ts';
import type { NodeUsage } from '../../protocol/agent/usage.ts';
import type { ObjectRow } from '../../server/state/row.ts';
import type { TableView } from '../../server/state/view.ts';
import { copiesOf } from '../volumes/control/live-status.ts';
import { directoryIn } from '../volumes/control/states.ts';
import { isResting, reachableReplicas } from './find-services.ts';
import type { Facts } from './finding.ts';
import { alertLimits } from './limits.ts';
import type { RecentTraffic } from './traffic-window.ts';

export interface Reading {
  readonly subject: string;
  /** One for each GPU or replica, otherwise one. Empty while data is missing. NaN is a share of no requests. */
  readonly values: readonly number[];
  /** It covers too short a time to prove a low value. */
  readonly isPartial?: boolean;
}

/** Reads the subject `only`, or all subjects that the metric applies to. */
type Reader = (facts: Facts, only: string | undefined) => readonly Reading[];
type Value = number | undefined;

const reading = ({ metadata }: ObjectRow, values: readonly Value[]): Reading => ({
  subject: metadata.name,
  values: values.filter((value) => value !== undefined),
});

const select = <T extends ObjectRow>(table: TableView<T>, only: string | undefined): readonly T[] =>
  only === undefined ? [...table.values()] : [table.get(only)].filter((row) => row !== undefined);

const awake = ({ view }: Facts, only: string | undefined): readonly Service[] =>
  select(view.services, only).filter((one) => !isResting(one));

const percent = (part: Value, whole: Value = 0): Value =>
  part === undefined || whole === 0 ? undefined : (100 * part) / whole;

const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0);

const ageOf = (time: string | undefined, { nowMs }: Facts): Value =>
  time === undefined ? undefined : secondsSince(time, nowMs);

const ofNodes =
  (read: (usage: NodeUsage) => Value | readonly Value[]): Reader =>
  ({ view, usage }, only) => {
    const byNode = groupBy(usage.nodes, ({ node }) => node);
    return select(view.nodes, only).map((node) =>
      reading(node, byNode.get(node.metadata.name)?.flatMap(read) ?? []),
    );
  };

const ofGpus =
  (read: (gpu: NonNullable<NodeUsage['gpus']>[number], memory: Value) => Value): Reader =>
  (facts, only) =>
    ofNodes(({ gpus, capacity }) =>
      gpus?.map((gpu) => read(gpu, capacity.gpus?.find(({ id }) => id === gpu.id)?.memory)),
    )(facts, only).filter(({ subject }) => facts.view.nodes.get(subject)?.status.capacity.gpus);

const ofReplicas =
  (field: 'cpu' | 'memory' | 'eventLoopLagMs'): Reader =>
  (facts, only) => {
    const replicas = facts.usage.replicas.filter(({ service }) => only === undefined || service === only);
    const byService = groupBy(replicas, ({ service }) => service);
    return awake(facts, only)
      .filter(({ status }) => status.desired > 0)
      .map((one) => reading(one, byService.get(one.metadata.name)?.map((replica) => replica[field]) ?? []));
  };

const ofRequests =
  (read: (traffic: RecentTraffic) => number): Reader =>
  (facts, only) =>
    awake(facts, only)
      .filter(({ spec }) => spec.ports.length > 0)
      .map(({ metadata: { name: subject } }) => {
        const traffic = facts.traffic.of(subject);
        return traffic
          ? { subject, values: [read(traffic)], isPartial: traffic.isPartial }
          : { subject, values: [] };
      });

const ofVolumes =
  (
    read: (volume: Volume, facts: Facts) => Value,
    applies: (volume: Volume) => boolean = () => true,
  ): Reader =>
  (facts, only) =>
    select(facts.view.table('volume'), only)
      .filter(applies)
      .map((one) => reading(one, [read(one, facts)]));

const ofQueues =
  (state: MessageState): Reader =>
  ({ view: { queues } }, only) =>
    (only === undefined ? queues.names() : [only]).map((subject) => ({
      subject,
      values: [queues.counts(subject)[state]],
    }));

/** Interpolates within a class of the histogram. The last class has no upper bound, and counts as its lower one. */
function percentile95({ latencies }: RecentTraffic): number {
  let rank = 0.95 * sum(latencies);
  for (const [at, count] of latencies.entries()) {
    const from = latencyBoundsMs[at - 1] ?? 0;
    if (count > 0 && rank <= count) return from + (((latencyBoundsMs[at] ?? from) - from) * rank) / count;
    rank -= count;
  }
  return Number.NaN;
}

export const readers: Readonly<Record<MetricName, Reader>> = {
  'node.cpuPercent': ofNodes(({ cpu, capacity }) => percent(cpu, capacity.cpu)),
  'node.memoryPercent': ofNodes(({ memory, capacity }) => percent(memory, capacity.memory)),
  'node.diskPercent': ofNodes(({ disk, capacity, volumeDisks = [] }) => {
    const all = [percent(disk, capacity.disk), ...volumeDisks.map(({ used, size }) => percent(used, size))];
    const known = all.filter((one) => one !== undefined);
    return known.length === 0 ? undefined : Math.max(...known);
  }),
  'gpu.celsius': ofGpus(({ celsius }) => celsius),
  'gpu.loadPercent': ofGpus(({ load }) => percent(load, 1)),
  'gpu.memoryPercent': ofGpus(({ memory }, capacity) => percent(memory, capacity)),
  'service.readyReplicas': (facts, only) =>
    awake(facts, only).map((one) =>
      reading(one, [reachableReplicas(facts.view, one).filter(isReady).length]),
    ),
  'service.cpuCores': ofReplicas('cpu'),
  'service.memoryBytes': ofReplicas('memory'),
  'service.eventLoopLagMs': ofReplicas('eventLoopLagMs'),
  'requests.perSecond': ofRequests(({ answers }) => (1_000 * sum(answers)) / alertLimits.trafficWindowMs),
  'requests.failedPercent': ofRequests(({ answers }) => percent(answers.at(-1), sum(answers)) ?? Number.NaN),
  'requests.p95Ms': ofRequests(percentile95),
  'volume.sizeBytes': ofVolumes(
    ({ metadata, status }, { states }) =>
      directoryIn(states.current.get(status.node ?? ''), metadata)?.sizeBytes,
  ),
  'volume.copyAgeSeconds': ofVolumes(
    (volume, facts) => ageOf(copiesOf(volume, facts)[0]?.time, facts),
    ({ status }) => status.holders !== undefined,
  ),
  'volume.backupAgeSeconds': ofVolumes(
    ({ metadata, status }, facts) => ageOf(status.backup?.time ?? metadata.createdAt, facts),
    ({ spec }) => spec.backup !== undefined,
  ),
  'queue.ready': ofQueues('ready'),
  'queue.dead': ofQueues('dead'),
};
