// The engine's description of an image, and its STOPSIGNAL and HEALTHCHECK in the agent's terms. These two apply to revisions of level 3 and later.

import { constants } from 'node:os';
import type { Workload } from '../../../src/model/objects.ts';
import type { Check } from '../../../src/model/services/health.ts';
import { usesImageSignal } from '../../../src/model/services/stop-signal.ts';
import type { ImageCheck } from '../runtime.ts';

export interface ImageFacts {
  readonly Id: string;
  readonly RepoTags?: readonly string[] | null;
  readonly RepoDigests?: readonly string[] | null;
  readonly Architecture?: string;
  /** When it was built, in RFC 3339. */
  readonly Created?: string;
  readonly Config?: {
    readonly WorkingDir?: string;
    readonly Env?: readonly string[] | null;
    readonly Labels?: Readonly<Record<string, string>> | null;
    readonly User?: string;
    readonly Volumes?: Readonly<Record<string, unknown>> | null;
    readonly ExposedPorts?: Readonly<Record<string, unknown>> | null;
    readonly StopSignal?: string;
    readonly OnBuild?: readonly string[] | null;
    readonly Shell?: readonly string[] | null;
    readonly Healthcheck?: Healthcheck | null;
  } | null;
}

/** Durations are in nanoseconds. */
export interface Healthcheck {
  readonly Test?: readonly string[] | null;
  readonly Interval?: number;
  readonly Timeout?: number;
  readonly StartPeriod?: number;
  readonly Retries?: number;
}

/** Real-time signals as Docker and glibc number them. */
const realTime = { RTMIN: 34, RTMAX: 64 };

/** The number of the signal that replaces the default SIGTERM; undefined if none does. */
export function stopSignalOf(workload: Workload, { Config }: ImageFacts): number | undefined {
  if (workload.level === undefined || !usesImageSignal(workload)) return undefined;
  const name = (Config?.StopSignal ?? '').toUpperCase().replace(/^SIG/, '');
  const [, base, offset = 0] = /^(RTMIN|RTMAX)([+-]\d+)?$/.exec(name) ?? [];
  const number =
    base === 'RTMIN' || base === 'RTMAX'
      ? realTime[base] + Number(offset)
      : (constants.signals[`SIG${name}` as NodeJS.Signals] ?? Number(name));
  return Number.isInteger(number) && number >= 1 && number <= realTime.RTMAX ? number : undefined;
}

export const exposedPortsOf = ({ Config }: ImageFacts): readonly number[] =>
  Object.keys(Config?.ExposedPorts ?? {})
    .filter((port) => /^\d+(\/tcp)?$/.test(port))
    .map((port) => Number.parseInt(port, 10));

/** Docker's defaults. */
const defaults = { intervalSeconds: 30, timeoutSeconds: 30, retries: 3 };

export function imageCheckOf({ level, container }: Workload, { Config }: ImageFacts): ImageCheck | undefined {
  if (level === undefined || container?.healthcheck === false) return undefined;
  const { Test, Interval, Timeout, StartPeriod, Retries = 0 } = Config?.Healthcheck ?? {};
  const [kind, ...words] = Test ?? [];
  if ((kind !== 'CMD' && kind !== 'CMD-SHELL') || words.length === 0) return undefined;
  const check: Check = {
    command: kind === 'CMD' ? words : [...(Config?.Shell ?? ['/bin/sh', '-c']), words.join(' ')],
    everySeconds: secondsOf(Interval) ?? defaults.intervalSeconds,
    timeoutSeconds: secondsOf(Timeout) ?? defaults.timeoutSeconds,
    failures: Retries > 0 ? Retries : defaults.retries,
  };
  return { check, startSeconds: secondsOf(StartPeriod) ?? 0 };
}

/** 0 means the default. The result is between 0.1 s and a day. */
const secondsOf = (nanoseconds = 0): number | undefined =>
  nanoseconds > 0 ? Math.min(86_400, Math.max(0.1, nanoseconds / 1e9)) : undefined;
