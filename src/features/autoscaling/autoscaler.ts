// The leader's controller that scales services with `scale` by their load.
// Owns: the recent needs of each service. Does not own: the arithmetic (replica-need.ts), scaling from and to zero
// (scale-to-zero.ts).
//
// A1. A service gets the replicas that it needed for all of `upSeconds`, at most twice as many in one step.
// A2. It keeps the replicas that it needed at any time within `downSeconds`.
// A3. A window counts only if this leader knew the load throughout.
// A4. No replicas are added while new ones are starting.
// A5. A replica that fails its ready check after its startup counts with its load: it may be overloaded. No replicas are removed
//     meanwhile, because it gets no requests, and may look idle.

import type { CommandBody } from '../../model/command.ts';
import type { Service } from '../../model/objects.ts';
import { isPastStartup } from '../../model/services/replica.ts';
import { scaleDefaults, type Scale } from '../../model/services/scaling.ts';
import { isStopped } from '../../model/services/updates.ts';
import { autoscalingLimitOf } from '../../model/volumes/writers.ts';
import { LeaderLoop, type Propose } from '../../server/control/leader-loop.ts';
import type { View } from '../../server/state/view.ts';
import { scalingLimits } from './limits.ts';
import { type Load, type Need, needOf } from './replica-need.ts';

export interface AutoscalerOptions {
  readonly view: Pick<View, 'services' | 'nodes' | 'assignmentsOfService' | 'table'>;
  readonly loadOf: (service: string, scale: Scale) => Load;
  readonly propose: Propose;
  readonly nowMs: () => number;
  readonly onError: (error: unknown) => void;
}

interface Sample extends Need {
  readonly atMs: number;
}

export class Autoscaler extends LeaderLoop {
  readonly #options: AutoscalerOptions;
  /** By service, oldest first: as far back as its longer window. */
  readonly #samples = new Map<string, readonly Sample[]>();
  #sampledMs = Number.NEGATIVE_INFINITY;

  constructor(options: AutoscalerOptions) {
    super(options.onError);
    this.#options = options;
  }

  override start(term: number): void {
    this.#samples.clear(); // A3
    super.start(term);
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { view, nowMs } = this.#options;
    const atMs = nowMs();
    if (atMs - this.#sampledMs < scalingLimits.scaleEveryMs) return undefined;
    this.#sampledMs = atMs;
    const scaled = [...view.services.values()].filter(
      (one) => one.spec.scale !== undefined && !isStopped(one),
    );
    const names = new Set(scaled.map(({ metadata }) => metadata.name));
    for (const name of this.#samples.keys()) if (!names.has(name)) this.#samples.delete(name);
    const commands = scaled.flatMap((service) => {
      const need = this.#decide(service, atMs);
      return need === undefined ? [] : [scaling(service, need, term)];
    });
    if (commands.length === 0) return undefined;
    return async () => {
      for (const command of commands) await this.attempt(() => this.#options.propose(term, command));
    };
  }

  /** Undefined: the number stays. */
  #decide(service: Service, atMs: number): Need | undefined {
    const { scale, replicas: current } = service.spec;
    const { name } = service.metadata;
    const started = this.#startedOf(service);
    const need = scale && needOf(service, scale, this.#options.loadOf(name, scale), started);
    if (scale === undefined || need === undefined || current === 0) {
      this.#samples.delete(name); // A3
      return undefined;
    }
    const { upSeconds = 0, downSeconds = scaleDefaults.downSeconds } = scale;
    const replicas = Math.max(need.replicas, service.status.ready < started ? current : 0); // A5
    const samples = [...(this.#samples.get(name) ?? []), { ...need, replicas, atMs }];
    const windowOf = (seconds: number): readonly Sample[] | undefined => {
      const first = samples.findLastIndex((one) => atMs - one.atMs >= seconds * 1_000);
      return first === -1 ? undefined : samples.slice(first); // A3
    };
    this.#samples.set(name, windowOf(Math.max(upSeconds, downSeconds)) ?? samples);
    const lowest = windowOf(upSeconds)?.reduce((a, b) => (a.replicas < b.replicas ? a : b));
    if (lowest !== undefined && lowest.replicas > current) {
      if (started < current) return undefined; // A4
      const { view } = this.#options;
      if (current >= autoscalingLimitOf(service, (one) => view.table('volume').get(one))) return undefined;
      return { ...lowest, replicas: Math.min(lowest.replicas, current * 2) }; // A1
    }
    const highest = windowOf(downSeconds)?.reduce((a, b) => (a.replicas > b.replicas ? a : b));
    return highest !== undefined && highest.replicas < current ? highest : undefined; // A2
  }

  /** A5. Counts like `status.ready`. */
  #startedOf({ metadata, status }: Service): number {
    const { view } = this.#options;
    const started = view
      .assignmentsOfService(metadata.name)
      .filter((one) => isPastStartup(one) && one.spec.revision === status.revision)
      .filter(({ spec }) => view.nodes.get(spec.node)?.status.state === 'ready');
    return new Set(started.map(({ spec }) => spec.index)).size;
  }
}

/** The command that gives a service the replicas that it needs, and records the reason as an event. */
export function scaling({ metadata }: Service, { replicas, message }: Need, term: number): CommandBody {
  const { name: service, uid: serviceUid, generation } = metadata;
  return { kind: 'service.autoscale', fence: { term }, service, serviceUid, generation, replicas, message };
}
