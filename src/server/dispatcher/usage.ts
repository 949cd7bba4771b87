// Resource usage of replicas and nodes, as reported by their agents: the newest sample in memory, history on
// request.
// Owns: the newest sample of each node. Samples are never written to the log.

import type { Assignment, Resources } from '../../model/objects.ts';
import { isPastStartup } from '../../model/services/replica.ts';
import type { AgentUp } from '../../protocol/agent/agent.ts';
import type { ResultOf } from '../../protocol/agent/declare.ts';
import {
  type Disk,
  type MeasuredReplica,
  type NodeHistory,
  type NodeUsage,
  readUsage,
  type ReplicaUsage,
  type ServiceTotal,
  type ServiceUsage,
  type Usage,
  type UsageRange,
  usageRanges,
  type UsageSource,
} from '../../protocol/agent/usage.ts';
import { totalOf } from '../../views/model/graph.ts';
import type { View } from '../state/view.ts';
import type { Agents } from './agents.ts';
import { MemoryPeaks } from './memory-peaks.ts';

type Report = Extract<AgentUp, { type: 'usage' }>;
type History = ResultOf<typeof readUsage>;

export interface FleetUsageOptions {
  readonly view: View;
  /** By name: each node with a session, and what the whole machine uses. */
  readonly nodes: () => Iterable<readonly [node: string, used: Resources]>;
  readonly agents: Agents;
  readonly wallMs: () => number;
}

export class FleetUsage implements UsageSource {
  readonly memory: MemoryPeaks;
  readonly #options: FleetUsageOptions;
  readonly #reports = new Map<
    string,
    Pick<Report, 'disk' | 'spareBytes' | 'volumeDisks' | 'gpus'> & {
      readonly replicas: ReadonlyMap<string, MeasuredReplica>;
    }
  >();
  #disksOf: (node: string) => NodeUsage['namedDisks'] = () => undefined;

  constructor(options: FleetUsageOptions) {
    this.#options = options;
    this.memory = new MemoryPeaks(options.view);
  }

  onReport(node: string, { disk, spareBytes, volumeDisks, gpus, replicas }: Report): void {
    this.memory.onReport(node, replicas, this.#options.wallMs());
    this.#reports.set(node, {
      disk,
      spareBytes,
      volumeDisks,
      gpus,
      replicas: new Map(replicas.map((one) => [one.assignmentId, one])),
    });
  }

  /** Agents report the space of named disks with their volumes. */
  readDisksFrom(source: (node: string) => NodeUsage['namedDisks']): void {
    this.#disksOf = source;
  }

  forget(node: string): void {
    this.#reports.delete(node);
  }

  diskOf(node: string): Disk | undefined {
    return this.#reports.get(node)?.disk;
  }

  /** What copies of volumes may still take; undefined if it has not been reported. */
  spareBytesOf(node: string): number | undefined {
    return this.#reports.get(node)?.spareBytes;
  }

  now(): Usage {
    const { view, nodes, wallMs } = this.#options;
    const used = [...nodes()].toSorted(([a], [b]) => (a < b ? -1 : 1));
    return {
      at: Math.floor(wallMs()),
      nodes: used.flatMap(([node, { cpu, memory }]) => this.#nodeUsage(node, { cpu, memory })),
      replicas: used
        .flatMap(([node]) => view.assignmentsOfNode(node).filter(hasProcess))
        .toSorted(byReplica)
        .map((assignment) => this.#replicaUsage(assignment)),
    };
  }

  /** The average over the replicas of `service` that are past their startup; undefined if no agent reports this metric. */
  averageOf(service: string, figure: 'cpu' | 'memory' | 'eventLoopLagMs'): number | undefined {
    const values = this.#options.view
      .assignmentsOfService(service)
      .filter(isPastStartup)
      .flatMap(
        ({ metadata, spec }) => this.#reports.get(spec.node)?.replicas.get(metadata.name)?.[figure] ?? [],
      );
    return values.length === 0 ? undefined : values.reduce((sum, value) => sum + value, 0) / values.length;
  }

  async ofService(service: string, range: UsageRange = '15m'): Promise<ServiceUsage> {
    const { view, agents } = this.#options;
    const running = view.assignmentsOfService(service).filter(hasProcess).toSorted(byReplica);
    const nodes = [...new Set(running.map(({ spec }) => spec.node))];
    // The state does not record where earlier replicas ran.
    const others = [...this.#reports.keys()].filter(
      (node) => !nodes.includes(node) && agents.isConnected(node),
    );
    const responses = await Promise.all(
      [...nodes, ...others].map((node) => this.#read(node, range, { service })),
    );
    const parts = responses.flatMap<Partial<ServiceTotal>>((one) => one?.total ?? one?.replicas ?? []);
    const histories = new Map(
      responses.flatMap((response) => response?.replicas ?? []).map((one) => [one.assignmentId, one]),
    );
    return {
      stepSeconds: usageRanges[range].stepMs / 1_000,
      replicas: running.flatMap(({ metadata, spec: { index, node } }) => {
        const history = histories.get(metadata.name);
        if (history === undefined) return [];
        const { assignmentId: assignment, ...series } = history;
        return [{ index, assignment, node, ...series }];
      }),
      ...(responses.some((one) => one?.total !== undefined) && { total: totalOf(parts) }),
      missing: nodes.filter((_, at) => responses[at] === undefined).toSorted(),
    };
  }

  async ofNode(node: string, range: UsageRange = '15m'): Promise<NodeHistory | undefined> {
    return (await this.#read(node, range, {}))?.node;
  }

  async #read(
    node: string,
    range: UsageRange,
    subject: { readonly service?: string },
  ): Promise<History | undefined> {
    const { agents } = this.#options;
    return agents.call(node, readUsage, range === '15m' ? subject : { ...subject, range });
  }

  #nodeUsage(node: string, used: Resources): readonly NodeUsage[] {
    const row = this.#options.view.nodes.get(node);
    if (row === undefined) return [];
    const { disk, volumeDisks, gpus } = this.#reports.get(node) ?? {};
    const namedDisks = this.#disksOf(node) ?? [];
    const { cpu, memory, gpus: all } = row.status.capacity;
    return [
      {
        node,
        ...used,
        ...(disk !== undefined && { disk: disk.used }),
        ...(volumeDisks !== undefined && {
          volumeDisks: volumeDisks.map(({ used, size }) => ({ used, size })),
        }),
        ...(namedDisks.length > 0 && { namedDisks }),
        ...(gpus !== undefined && { gpus }),
        capacity: {
          cpu,
          memory,
          ...(disk !== undefined && { disk: disk.size }),
          ...(all !== undefined && { gpus: all }),
        },
      },
    ];
  }

  #replicaUsage({ metadata, spec, status }: Assignment): ReplicaUsage {
    const { service, index, node } = spec;
    const { assignmentId: assignment = metadata.name, ...used } =
      this.#reports.get(node)?.replicas.get(metadata.name) ?? {};
    const { limits: most } = spec.workload.resources;
    return {
      service,
      index,
      assignment,
      node,
      restarts: status.restarts,
      ...used,
      ...(most !== undefined && { limits: most }),
    };
  }
}

const hasProcess = ({ status }: Assignment): boolean =>
  ['starting', 'running', 'stopping'].includes(status.state);

function byReplica(a: Assignment, b: Assignment): number {
  if (a.spec.service !== b.spec.service) return a.spec.service < b.spec.service ? -1 : 1;
  return a.spec.index - b.spec.index || (a.metadata.name < b.metadata.name ? -1 : 1);
}
