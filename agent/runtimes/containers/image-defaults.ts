// The STOPSIGNAL and HEALTHCHECK of an image, in the agent's terms. They apply to revisions of level 3 and later.

import { constants } from 'node:os';
import type { Workload } from '../../../src/model/objects.ts';
import type { Check } from '../../../src/model/services/health.ts';
import { usesImageSignal } from '../../../src/model/services/stop-signal.ts';
import type { ImageCheck } from '../runtime.ts';
import type { ImageFacts } from './images.ts';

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
