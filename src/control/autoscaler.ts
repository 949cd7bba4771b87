// Autoscaling: the number of replicas of a service with `scale` follows its load. On the leader alone.
// Owns: what each service needed lately. It decides how many replicas there are; where they run is the scheduler's to decide.
//
// A1. A service gets more replicas at once, at most twice as many in one step.
// A2. It gets fewer when fewer were enough for all of `downSeconds`. A new leader has seen nothing of that, and so waits for as long.
// A3. Within a tenth of what is asked for nothing changes, so that the number does not swing.
// A4. While new replicas are on their way, or nothing is known of the load, the number stays.

import { limits } from '../lib/limits.ts';
import { LeaderSteps } from '../lib/leader-steps.ts';
import { isOrionError, passingCodes } from '../lib/errors.ts';
import type { CommandBody, CommandResult } from '../protocol/command.ts';
import type { Service } from '../protocol/objects.ts';
import { downSecondsDefault, type Scale, withinScale } from '../protocol/scaling.ts';
import type { View } from '../state/view.ts';

/** What a service does now; undefined: nobody tells. */
export interface Load {
  /** Cores that one replica uses, on average. */
  readonly cpu: number | undefined;
  /** Of all replicas together. */
  readonly requestsPerSecond: number | undefined;
}

export interface AutoscalerOptions {
  readonly view: Pick<View, 'services' | 'level'>;
  readonly loadOf: (service: string) => Load;
  readonly propose: (term: number, body: CommandBody) => Promise<{ readonly result: CommandResult }>;
  readonly nowMs: () => number;
  readonly onError: (error: unknown) => void;
}

interface Need {
  readonly atMs: number;
  readonly replicas: number;
}

interface Decision {
  readonly service: Service;
  readonly replicas: number;
  readonly message: string;
}

export class Autoscaler extends LeaderSteps {
  readonly #options: AutoscalerOptions;
  /** By service, oldest first: as far back as its `downSeconds`. */
  readonly #needs = new Map<string, Need[]>();
  #lookedMs = Number.NEGATIVE_INFINITY;
  #sinceMs = 0;

  constructor(options: AutoscalerOptions) {
    super();
    this.#options = options;
  }

  override start(term: number): void {
    this.#needs.clear(); // A2
    this.#sinceMs = this.#options.nowMs();
    super.start(term);
  }

  protected next(term: number): (() => Promise<void>) | undefined {
    const { view, nowMs } = this.#options;
    const atMs = nowMs();
    if (view.level < 2 || atMs - this.#lookedMs < limits.scaleEveryMs) return undefined;
    this.#lookedMs = atMs;
    const scaled = [...view.services.values()].filter(
      ({ spec }) => spec.scale !== undefined && spec.stopped !== true,
    );
    const names = new Set(scaled.map(({ metadata }) => metadata.name));
    for (const name of this.#needs.keys()) if (!names.has(name)) this.#needs.delete(name);
    const decisions = scaled.flatMap((service) => this.#judge(service, atMs) ?? []);
    if (decisions.length === 0) return undefined;
    return async () => {
      for (const decision of decisions) await this.#propose(term, decision);
    };
  }

  #judge(service: Service, atMs: number): Decision | undefined {
    const { scale, replicas: current } = service.spec;
    const { ready } = service.status;
    const { name } = service.metadata;
    const need = scale && needOf(service, scale, this.#options.loadOf(name));
    if (scale === undefined || need === undefined) {
      this.#needs.delete(name); // A2: what was needed meanwhile is not known
      return undefined; // A4
    }
    const downMs = (scale.downSeconds ?? downSecondsDefault) * 1_000;
    const needs = [...(this.#needs.get(name) ?? []), { atMs, replicas: need.replicas }];
    this.#needs.set(
      name,
      needs.filter((one) => atMs - one.atMs <= downMs),
    );
    if (need.replicas > current) {
      if (ready < current) return undefined; // A4
      return { service, replicas: Math.min(need.replicas, current * 2), message: need.message }; // A1
    }
    if (atMs - Math.max(this.#sinceMs, needs[0]?.atMs ?? atMs) < downMs) return undefined; // A2
    const enough = Math.max(...needs.map((one) => one.replicas));
    return enough < current ? { service, replicas: enough, message: need.message } : undefined;
  }

  async #propose(term: number, { service, replicas, message }: Decision): Promise<void> {
    const { name, uid, generation } = service.metadata;
    try {
      await this.#options.propose(term, {
        kind: 'service.autoscale',
        fence: { term },
        service: name,
        serviceUid: uid,
        generation,
        replicas,
        message,
      });
    } catch (error) {
      if (!isOrionError(error, ...passingCodes)) this.#options.onError(error);
    }
  }
}

/** How many replicas the load needs, and why. */
function needOf(
  { spec, status }: Service,
  scale: Scale,
  load: Load,
): { readonly replicas: number; readonly message: string } | undefined {
  const { ready } = status;
  if (ready === 0) return undefined;
  const reserved = spec.resources.cpu === 0 ? 1 : spec.resources.cpu;
  const measures = [
    measure(load.cpu, ((scale.cpu ?? 0) / 100) * reserved, (used) => {
      const percent = Math.round((used / reserved) * 100);
      return `its replicas use ${percent} % of their cpu on average, and should use ${scale.cpu} %`;
    }),
    measure(
      load.requestsPerSecond === undefined ? undefined : load.requestsPerSecond / ready,
      scale.requestsPerSecond ?? 0,
      (each) =>
        `its replicas answer ${each.toFixed(1)} requests/s on average, and should answer ${scale.requestsPerSecond}`,
    ),
  ].filter((one) => one !== undefined);
  const [first] = measures.toSorted((a, b) => b.ratio - a.ratio);
  if (first === undefined) return undefined;
  const needed = Math.abs(first.ratio - 1) <= 0.1 ? ready : Math.ceil(ready * first.ratio); // A3
  return { replicas: withinScale(scale, needed), message: first.message };
}

function measure(
  value: number | undefined,
  target: number,
  words: (value: number) => string,
): { readonly ratio: number; readonly message: string } | undefined {
  if (value === undefined || target === 0) return undefined;
  return { ratio: value / target, message: words(value) };
}
