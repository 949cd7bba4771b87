// Predicates on alerts, incidents and silences, shared by apply, the leader and the views.

import { alertLimits } from '../../features/alerts/limits.ts';
import type { Alert, Incident, SentState, Silence } from '../../features/alerts/schema.ts';
import type { Channel } from '../objects.ts';

/** `status.noData` of a new or changed rule. */
export const notEvaluated = 'no data yet';

const ranks = { info: 0, warning: 1, critical: 2 };

export const acceptsSeverity = ({ spec }: Channel, severity: keyof typeof ranks): boolean =>
  spec.heartbeat === undefined && ranks[severity] >= ranks[spec.minSeverity ?? 'info'];

export const hasRule = ({ spec }: Alert): boolean => Object.keys(spec).length > 0;

export const isOpen = ({ state }: Incident): boolean => state !== 'resolved';

/** The next message for `channel`. A resolution follows every firing message but that of a notice, even during a silence, and is never sent alone. */
export function dueState(
  { state, severity, silenced, explanation, isNotice, sent = {} }: Incident,
  channel: Channel,
): SentState | undefined {
  const { name } = channel.metadata;
  if (channel.spec.heartbeat !== undefined) return undefined;
  if (Object.hasOwn(sent, name)) {
    if (isNotice === true) return undefined;
    if (state === 'resolved') return sent[name] === 'resolved' ? undefined : 'resolved';
    return sent[name] === 'firing' && explanation !== undefined && silenced !== true
      ? 'explained'
      : undefined;
  }
  return state !== 'pending' && silenced !== true && acceptsSeverity(channel, severity)
    ? 'firing'
    : undefined;
}

export const isAbandoned = ({ resolvedAt }: Incident, nowMs: number): boolean =>
  resolvedAt !== undefined && nowMs - Date.parse(resolvedAt) >= alertLimits.undeliveredMs;

export const isExpired = ({ spec }: Silence, nowMs: number): boolean => Date.parse(spec.until) <= nowMs;

export const silenceName = (alert: string, subject?: string): string =>
  subject === undefined ? alert : `${alert}.${subject}`;
