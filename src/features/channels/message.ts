// The messages that a channel needs, in the order of delivery.

import { dueState } from '../../model/alerts/incident.ts';
import type { Channel } from '../../model/objects.ts';
import type { Incident, SentState } from '../alerts/schema.ts';

export interface NamedIncident {
  readonly alert: string;
  readonly incident: Incident;
}

/** Also the body for a `webhook` channel. `id` and `state` together identify it. */
export interface Message extends Pick<
  Incident,
  'id' | 'subject' | 'severity' | 'summary' | 'since' | 'resolvedAt' | 'explanation'
> {
  readonly alert: string;
  readonly state: SentState;
  readonly affected: readonly string[];
  readonly test?: true;
}

export const isSameMessage = (a: Message, b: Message): boolean => a.id === b.id && a.state === b.state;

function messageFor({ alert, incident }: NamedIncident, state: SentState): Message {
  const { id, subject, severity, summary, affected = [], since, resolvedAt, explanation } = incident;
  return {
    id,
    alert,
    subject,
    state,
    severity,
    summary,
    affected,
    since,
    ...(state === 'explained' && { explanation }),
    ...(state === 'resolved' && { resolvedAt }),
  };
}

/** The messages that `channel` has not accepted yet, oldest first. */
export function dueMessages(channel: Channel, incidents: readonly NamedIncident[]): readonly Message[] {
  const due = incidents.flatMap((one) => {
    const next = dueState(one.incident, channel);
    if (next === undefined) return [];
    const hasMissedBoth = next === 'firing' && one.incident.state === 'resolved' && !one.incident.isNotice;
    return [messageFor(one, next), ...(hasMissedBoth ? [messageFor(one, 'resolved')] : [])];
  });
  // The times come from several clocks, so they must not reorder the messages about one subject.
  const latestMs = new Map<string, number>();
  const timed = due.map((message) => {
    const key = `${message.alert}/${message.subject}`;
    const atMs = Math.max(latestMs.get(key) ?? 0, Date.parse(message.resolvedAt ?? message.since));
    latestMs.set(key, atMs);
    return { message, atMs };
  });
  return timed.toSorted((a, b) => a.atMs - b.atMs).map(({ message }) => message);
}

/** The messages that `channel` has accepted about incidents that still fire. */
export const activeMessages = (channel: Channel, incidents: readonly NamedIncident[]): readonly Message[] =>
  incidents
    .filter(
      ({ incident }) =>
        incident.state === 'firing' && Object.hasOwn(incident.sent ?? {}, channel.metadata.name),
    )
    .map((one) => messageFor(one, one.incident.explanation === undefined ? 'firing' : 'explained'));

export const testMessage = (channel: string, wallMs: number): Message => ({
  id: `test-${wallMs}`,
  alert: 'test',
  subject: channel,
  state: 'firing',
  severity: 'info',
  summary: `This is a test of the channel ${channel}. No action is needed.`,
  affected: [],
  since: new Date(wallMs).toISOString(),
  test: true,
});
