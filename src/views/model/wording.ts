// Formats ages, sizes and percentages for all views.

import type { Assignment } from '../../model/objects.ts';
import type { PlannedMove } from '../../protocol/api/rebalance.ts';
import { ageOf, formatBytes, coresOf } from '../text.ts';
import type { Span } from './cells.ts';

/** `18,233` */
export const grouped = (value: number): string => String(value).replaceAll(/\B(?=(?:\d{3})+$)/g, ',');

export const plural = (count: number, one: string, many = `${one}s`): string =>
  `${count} ${count === 1 ? one : many}`;

/** `web/0 from pi-1 to pi-2` */
export const moveText = ({ service, index, from, to, app }: Omit<PlannedMove, 'assignment'>): string =>
  `${app === undefined ? `${service}/${index}` : `the app ${app}`} from ${from} to ${to}`;

/** `34 %` */
export const percent = (share: number): string => `${Math.round(share * 100)} %`;

/** `4 ms`, `1.2 s`, or `-` if unknown. */
export function duration(ms: number | null | undefined): string {
  if (ms === null || ms === undefined) return '-';
  if (ms >= 10_000) return `${Math.round(ms / 1_000)} s`;
  if (ms >= 1_000) return `${(ms / 1_000).toFixed(1)} s`;
  return `${ms < 10 ? Number(ms.toFixed(1)) : Math.round(ms)} ms`;
}

export const age = (timestamp: string | undefined, nowMs: number): string =>
  timestamp === undefined ? '-' : ageOf(timestamp, nowMs);

export const ageSeconds = (timestamp: string | undefined, nowMs: number): number =>
  timestamp === undefined ? Number.MAX_SAFE_INTEGER : nowMs - Date.parse(timestamp);

/** `0.5/4` */
export const cores = (part: number, whole: number): string => `${coresOf(part)}/${coresOf(whole)}`;

export const sizes = (part: number, whole: number): string => `${formatBytes(part)}/${formatBytes(whole)}`;

export const pairs = (values: Readonly<Record<string, string | number>>): string =>
  Object.entries(values)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, value]) => `${key}=${value}`)
    .join(',');

/** Any restart is a warning. */
export const restartsSpan = ({ status }: Assignment): Span => ({
  text: String(status.restarts),
  tone: status.restarts > 0 ? 'warn' : 'plain',
});
