// Samples the resource usage of replicas and the node every few seconds, reports it to the leader, and keeps a history for
// graphs.
//
// G1. The history is kept in memory, and saved to a file only for an orderly restart. A sample never causes a disk write.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import type { GpuUsage } from '../../src/model/scheduling/machine-facts.ts';
import { readDiskSpace } from '../../src/platform/fs/disk-space.ts';
import type { BodyOf, ResultOf } from '../../src/protocol/agent/declare.ts';
import { type Disk, type MeasuredReplica, readUsage } from '../../src/protocol/agent/usage.ts';
import { createLoadMeter } from '../fingerprint/node-facts.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { ModuleHost } from '../module.ts';
import type { RunningReplica } from '../replicas/supervisor.ts';
import { isSameHandle } from '../runtimes/runtime.ts';
import type { VolumeReconciler } from '../volumes/orders/reconciler.ts';
import { usageOf } from '../volumes/space.ts';
import { History, type Series } from './history.ts';
import { type SavedTrends, Trends } from './trends.ts';

const replicaNames = ['cpu', 'memory', 'eventLoopLagMs'] as const;
const nodeNames = ['cpu', 'memory', 'disk'] as const;
type ReplicaName = (typeof replicaNames)[number];
type NodeName = (typeof nodeNames)[number];

const stepMs = limits.usageSampleMs * limits.usageStepSamples;

interface UsageMeterOptions extends ModuleHost {
  readonly reconciler: VolumeReconciler;
}

interface Last {
  readonly process: RunningReplica['process'];
  readonly cpuSeconds: number;
  readonly atMs: number;
}

interface Saved {
  readonly format: 1;
  /** In milliseconds since 1970. */
  readonly at: number;
  readonly node: Series<NodeName>;
  readonly replicas: Readonly<Record<string, Series<ReplicaName>>>;
  readonly trends?: SavedTrends;
}

export class UsageMeter implements Lifecycle {
  readonly #options: UsageMeterOptions;
  readonly #file: string;
  readonly #measureNode = createLoadMeter();
  /** By assignment. */
  readonly #last = new Map<string, Last>();
  readonly #histories = new Map<string, History<ReplicaName>>();
  #node = new History(nodeNames);
  #trends = new Trends();
  #disk: Disk | undefined;
  #spareBytes: number | undefined;
  #volumeDisks: Disk[] = [];
  #gpus: readonly GpuUsage[] | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: UsageMeterOptions) {
    this.#options = options;
    this.#file = join(options.directory, 'usage.json');
    options.serve(readUsage, (request) => this.#readHistory(request));
  }

  start(): void {
    this.#restore();
    this.#measureNode();
    this.#readDisk();
    this.#sample();
    this.#timer = setInterval(() => this.#sample(), this.#options.timing.usageSampleMs);
  }

  #readHistory({ service, range = '15m' }: BodyOf<typeof readUsage>): ResultOf<typeof readUsage> {
    if (service === undefined) {
      const node = { ...this.#trends.ofNode(range, Date.now()), ...(range === '15m' && this.#node.series) };
      return { node };
    }
    const replicas = this.#options.supervisor().running.flatMap(({ assigned }) => {
      const series = this.#histories.get(assigned.assignmentId)?.series;
      if (assigned.service !== service || series === undefined) return [];
      const { eventLoopLagMs, ...always } = series;
      const isMeasured = eventLoopLagMs.some((value) => value !== null);
      return [{ assignmentId: assigned.assignmentId, ...always, ...(isMeasured && { eventLoopLagMs }) }];
    });
    const total = this.#trends.ofService(service, range, Date.now());
    return { total, ...(range === '15m' && { replicas }) };
  }

  close(): void {
    clearInterval(this.#timer);
    this.#save();
  }

  #sample(): void {
    const running = this.#options.supervisor().running;
    const measured = running.flatMap((replica) =>
      this.#measure(replica).map((stats) => ({ assigned: replica.assigned, stats })),
    );
    const known = new Set(running.map(({ assigned }) => assigned.assignmentId));
    for (const [id, history] of this.#histories) {
      if (known.has(id)) continue;
      this.#last.delete(id);
      if (this.#options.supervisor().has(id)) history.add({});
      else this.#histories.delete(id);
    }
    const node = { ...this.#measureNode(), disk: this.#disk?.used };
    this.#node.add(node);
    this.#trends.add(Date.now(), {
      node,
      gpus: this.#gpus ?? [],
      replicas: measured
        .filter(({ assigned }) => assigned.workload.run === undefined)
        .map(({ assigned, stats }) => Object.assign({ service: assigned.service }, stats)),
    });
    this.#readDisk();
    this.#readGpus().catch(() => {});
    this.#options.send({
      type: 'usage',
      ...(this.#disk && { disk: this.#disk }),
      ...(this.#spareBytes !== undefined && { spareBytes: this.#spareBytes }),
      ...(this.#volumeDisks.length > 0 && { volumeDisks: this.#volumeDisks }),
      ...(this.#gpus && { gpus: [...this.#gpus] }),
      replicas: measured.map(({ stats }) => stats),
    });
  }

  #measure(replica: RunningReplica): readonly MeasuredReplica[] {
    const { assigned, process, runtime } = replica;
    const { assignmentId } = assigned;
    const measured = runtime.measure(assigned, process);
    if (measured === undefined) return [];
    const { cpuSeconds, memory, eventLoopLagMs } = measured;
    this.#options.supervisor().checkMemory(replica, memory);
    const atMs = performance.now();
    const last = this.#last.get(assignmentId);
    this.#last.set(assignmentId, { process, cpuSeconds, atMs });
    const cpu =
      last !== undefined && isSameHandle(last.process, process)
        ? coresOf(cpuSeconds - last.cpuSeconds, atMs - last.atMs)
        : undefined;
    const history = this.#histories.get(assignmentId) ?? new History(replicaNames);
    this.#histories.set(assignmentId, history);
    history.add({ cpu, memory, eventLoopLagMs });
    return [
      {
        assignmentId,
        memory,
        ...(cpu !== undefined && { cpu }),
        ...(eventLoopLagMs !== undefined && { eventLoopLagMs }),
      },
    ];
  }

  /** Reads in the background for the next sample, so a hanging disk blocks nothing. */
  #readDisk(): void {
    const { directory, reconciler, runtimes, assigned } = this.#options;
    const readOwn = async (): Promise<void> => {
      const { usedBytes, sizeBytes, freeBytes, inodes, freeInodes } = await readDiskSpace(directory);
      const hasInodes = freeInodes > 0 || inodes === 0;
      this.#disk = { used: usedBytes, size: sizeBytes, free: hasInodes ? freeBytes : 0 };
    };
    const readVolumes = async (): Promise<void> => {
      const hasContainers = assigned().some(({ workload }) => workload.runtime === 'container');
      const paths = [
        ...reconciler.disks(),
        ...(hasContainers ? await runtimes.container.imageDisk.directories() : []),
      ];
      this.#volumeDisks = await usageOf(paths);
    };
    const readSpare = async (): Promise<void> => {
      this.#spareBytes = await reconciler.spareBytes();
    };
    void Promise.allSettled([readOwn(), readVolumes(), readSpare()]);
  }

  /** Also reads for the next sample, since a driver may be slow. */
  async #readGpus(): Promise<void> {
    const { machine } = this.#options;
    this.#gpus = await machine.measureGpus();
  }

  /** Saves the history for an orderly restart (G1). */
  #save(): void {
    const saved: Saved = {
      format: 1,
      at: Date.now(),
      node: this.#node.series,
      replicas: Object.fromEntries([...this.#histories].map(([id, { series }]) => [id, series])),
      trends: this.#trends.save(),
    };
    try {
      fs.writeFileSync(this.#file, JSON.stringify(saved), { mode: 0o600 });
    } catch (error) {
      this.#options.log({ error: messageOf(error) }, 'cannot save the usage history');
    }
  }

  #restore(): void {
    let saved: Saved;
    try {
      saved = JSON.parse(fs.readFileSync(this.#file, 'utf8')) as Saved;
      fs.rmSync(this.#file);
      this.#trends = new Trends(saved.trends);
    } catch {
      return; // The previous agent did not stop cleanly, or there was none.
    }
    const steps = Math.round((Date.now() - saved.at) / stepMs);
    if (saved.format !== 1 || !(steps >= 0 && steps < limits.usageStepsMax)) return;
    this.#node = new History(nodeNames, saved.node);
    this.#node.skip(steps);
    for (const [id, series] of Object.entries(saved.replicas)) {
      const history = new History(replicaNames, series);
      history.skip(steps);
      this.#histories.set(id, history);
    }
  }
}

/** An orphaned process takes its CPU time with it when it exits, so the difference is clamped at zero. */
const coresOf = (cpuSeconds: number, elapsedMs: number): number =>
  Math.max(0, Math.round((cpuSeconds / elapsedMs) * 1_000_000) / 1_000);
