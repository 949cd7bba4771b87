// Computes how many replicas a load needs, and which metric determines that. Pure.
//
// N1. Each target of `scale` gives a number of replicas, and the highest counts. `warm` is added to it.
// N2. Within a tenth of a target nothing changes, so that the number does not swing.
// N3. CPU, requests and messages are shared among all replicas, so their sum is the load. Memory and lag are not: an idle replica has them,
//     too. Warm replicas do not count for these two, or the reserve would ask for a reserve of its own.

import type { Service } from '../../model/objects.ts';
import { scaleDefaults, type Scale, withinScale } from '../../model/services/scaling.ts';

/** The current load of a service. An absent metric is unknown. */
export interface Load {
  /** Cores that a started replica uses, on average. */
  readonly cpu?: number | undefined;
  /** Bytes, likewise. */
  readonly memory?: number | undefined;
  /** Of a started replica, on average. */
  readonly eventLoopLagMs?: number | undefined;
  /** Of all replicas together. */
  readonly requestsPerSecond?: number | undefined;
  /** Messages in `scale.queue` that wait or are being processed. */
  readonly queueLength?: number | undefined;
}

export interface Need {
  readonly replicas: number;
  /** Names the metric and its target. */
  readonly message: string;
}

interface Metric {
  readonly value: number | undefined;
  readonly target: number | undefined;
  /** The number of replicas that `value` is the average of. */
  readonly over: number;
  readonly describe: (value: number) => string;
}

const tolerance = 0.1;

/**
 * At least one replica: scale-to-zero.ts stops the last. Undefined if no metric is known. `started`: the number of replicas that
 * carry the load.
 */
export function needOf(service: Service, scale: Scale, load: Load, started: number): Need | undefined {
  if (started === 0) return undefined;
  const [highest] = metricsOf(service, scale, load, started)
    .flatMap(({ value, target, over, describe }) =>
      value === undefined || target === undefined
        ? []
        : [{ exact: (over * value) / target, message: describe(value) }],
    )
    .toSorted((a, b) => b.exact - a.exact); // N1
  if (highest === undefined) return undefined;
  const { exact, message } = highest;
  const { warm = 0 } = scale;
  const working = Math.max(0, started - warm);
  const needed = [0, working].find((count) => isNear(exact, count)) ?? Math.ceil(exact);
  return {
    replicas: Math.max(1, withinScale(scale, needed + warm)),
    message: warm === 0 ? message : `${message}; ${warm} in reserve`,
  };
}

/** Within a tenth of a target nothing changes, so that the number does not swing (N2). */
const isNear = (exact: number, replicas: number): boolean =>
  Math.abs(exact - replicas) <= tolerance * Math.max(1, replicas);

function metricsOf({ spec }: Service, scale: Scale, load: Load, started: number): readonly Metric[] {
  const { cpu, memory, eventLoopLagMs, requestsPerSecond, queueLength = scaleDefaults.queueLength } = scale;
  const working = Math.max(1, started - (scale.warm ?? 0)); // N3
  return [
    {
      value: divided(load.cpu, (spec.resources.cpu || 1) / 100),
      target: cpu,
      over: started,
      describe: (used) =>
        `its replicas use ${Math.round(used)} % of their cpu on average, and should use ${cpu} %`,
    },
    {
      value: divided(load.memory, spec.resources.memory / 100),
      target: memory,
      over: working,
      describe: (used) =>
        `its replicas use ${Math.round(used)} % of their memory on average, and should use ${memory} %`,
    },
    {
      value: load.eventLoopLagMs,
      target: eventLoopLagMs,
      over: working,
      describe: (lagMs) =>
        `the event loops of its replicas lag ${Math.round(lagMs)} ms on average, and may lag ${eventLoopLagMs} ms`,
    },
    {
      value: divided(load.requestsPerSecond, started),
      target: requestsPerSecond,
      over: started,
      describe: (each) =>
        `its replicas answer ${each.toFixed(1)} requests/s on average, and should answer ${requestsPerSecond}`,
    },
    {
      value: load.queueLength,
      target: queueLength,
      over: 1,
      describe: (length) =>
        `the queue ${scale.queue} has ${length} message(s), and should have ${queueLength} per replica`,
    },
  ];
}

const divided = (value: number | undefined, by: number): number | undefined =>
  value === undefined || by === 0 ? undefined : value / by;
