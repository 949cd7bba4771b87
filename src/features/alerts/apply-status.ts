// Stores an alert with the parts of its status that derive from other rows: silences, drains and channels.

import { dueState, hasRule, isAbandoned, isOpen, silenceName } from '../../model/alerts/incident.ts';
import { isInMaintenance } from '../../model/scheduling/node.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { byCodeUnits } from '../../server/state/row.ts';
import { alertLimits } from './limits.ts';
import type { Alert, Incident } from './schema.ts';

export function storeAlert(
  overlay: Overlay,
  { metadata, spec }: Pick<Alert, 'metadata' | 'spec'>,
  { incidents: all, noData }: Omit<Alert['status'], 'state'>,
): void {
  const undelivered = new Set(
    all
      .filter((one) => !isOpen(one) && isAwaited(overlay, one))
      .toSorted((a, b) => byCodeUnits(a.resolvedAt ?? '', b.resolvedAt ?? ''))
      .slice(-alertLimits.incidentsMax),
  );
  const incidents = all
    .filter((one) => isOpen(one) || undelivered.has(one))
    .map((one) => withoutDeletedChannels(overlay, one))
    .map((one) => (isOpen(one) ? withSilence(overlay, metadata.name, one) : one));
  const state = stateOf(incidents) ?? (noData === undefined ? 'ok' : 'unknown');
  const status = { state, incidents, ...(noData !== undefined && { noData }) };
  const alert: Alert = { kind: 'Alert', metadata, spec, status };
  if (hasRule(alert) || incidents.length > 0) overlay.put('alert', alert);
  else overlay.delete(alert);
}

/** A firing incident is resolved, and a pending one is dropped. */
export function ended(overlay: Overlay, incident: Incident): readonly Incident[] {
  if (incident.state === 'pending') return [];
  return [{ ...incident, state: 'resolved', resolvedAt: incident.resolvedAt ?? overlay.time }];
}

const isAwaited = (overlay: Overlay, incident: Incident): boolean =>
  !isAbandoned(incident, overlay.timeMs) &&
  overlay.all('channel').some((one) => dueState(incident, one) !== undefined);

/** Otherwise a new channel of the same name would get a resolution without its firing message. */
function withoutDeletedChannels(overlay: Overlay, { sent = {}, ...incident }: Incident): Incident {
  const kept = Object.entries(sent).filter(([name]) => overlay.get('channel', name) !== undefined);
  return kept.length === 0 ? incident : { ...incident, sent: Object.fromEntries(kept) };
}

function withSilence(
  overlay: Overlay,
  alert: string,
  { silenced: _silenced, ...incident }: Incident,
): Incident {
  const { subject, node } = incident;
  const silence = overlay.get('silence', alert) ?? overlay.get('silence', silenceName(alert, subject));
  const isMaintained = node !== undefined && isInMaintenance(overlay.get('node', node));
  return silence !== undefined || isMaintained ? { ...incident, silenced: true } : incident;
}

function stateOf(incidents: readonly Incident[]): Alert['status']['state'] | undefined {
  const firing = incidents.filter(({ state }) => state === 'firing');
  if (firing.length > 0) return firing.every(({ silenced }) => silenced) ? 'silenced' : 'firing';
  return incidents.some(isOpen) ? 'pending' : undefined;
}
