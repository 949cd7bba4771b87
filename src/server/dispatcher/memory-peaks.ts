// The recent peak of memory of each service that declares none, for the choice of nodes. It is never written to the log.
// A peak outlasts its replica and its node, since it is needed when they are gone. It fades slowly, so a program that has just
// restarted does not seem small.

import type { MeasuredReplica } from '../../protocol/agent/usage.ts';
import type { MeasuredMemory } from '../control/scheduler/load.ts';
import type { View } from '../state/view.ts';

const halfLifeMs = 600_000;

interface Peak {
  readonly serviceUid: string;
  readonly revision: number;
  readonly bytes: number;
  readonly atMs: number;
}

export class MemoryPeaks implements MeasuredMemory {
  readonly #view: View;
  /** By service. */
  readonly #peaks = new Map<string, Peak>();
  /** Computed on the first read after a report. */
  #averageBytes: number | undefined;

  constructor(view: View) {
    this.#view = view;
  }

  onReport(node: string, replicas: readonly MeasuredReplica[], atMs: number): void {
    const { assignments, services } = this.#view;
    for (const { assignmentId, memory } of replicas) {
      const spec = assignments.get(assignmentId)?.spec;
      if (spec?.node !== node || !this.#isNeeded(spec.service, spec)) continue;
      const { service, serviceUid, revision } = spec;
      const last = this.#peaks.get(service);
      const isSame = last?.serviceUid === serviceUid && last.revision === revision;
      const faded = isSame ? last.bytes * 0.5 ** (Math.max(0, atMs - last.atMs) / halfLifeMs) : 0;
      this.#peaks.set(service, { serviceUid, revision, bytes: Math.max(memory, Math.floor(faded)), atMs });
    }
    this.#averageBytes = undefined;
    if (this.#peaks.size > services.size) this.#prune();
  }

  bytesOf(service: string): number | undefined {
    const peak = this.#peaks.get(service);
    return peak !== undefined && this.#isNeeded(service, peak) ? peak.bytes : undefined;
  }

  get averageBytes(): number {
    if (this.#averageBytes === undefined) {
      this.#prune();
      const total = [...this.#peaks.values()].reduce((sum, { bytes }) => sum + bytes, 0);
      this.#averageBytes = Math.ceil(total / Math.max(1, this.#peaks.size));
    }
    return this.#averageBytes;
  }

  #isNeeded(name: string, { serviceUid }: Pick<Peak, 'serviceUid'>): boolean {
    const service = this.#view.services.get(name);
    return service?.metadata.uid === serviceUid && service.spec.resources.memory === 0;
  }

  #prune(): void {
    for (const [service, peak] of this.#peaks)
      if (!this.#isNeeded(service, peak)) this.#peaks.delete(service);
  }
}
