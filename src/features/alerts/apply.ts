// Records incidents and their delivery, and sets and deletes silences.

import { isExpired, isOpen, silenceName } from '../../model/alerts/incident.ts';
import type { ApplyResult } from '../../model/command.ts';
import { uidOf } from '../../model/uid.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { timestamp } from '../../server/state/timestamp.ts';
import { applyRules, deleteRule } from './apply-rules.ts';
import { ended, storeAlert } from './apply-status.ts';
import { alertLimits } from './limits.ts';
import type { AlertCommand, Silence } from './schema.ts';

export const alertState = {
  appliers: {
    'alert.delete': deleteRule,
    'alert.update': updateAlerts,
    'alert.sent': recordSent,
    'alert.explain': recordExplanation,
    'alert.expire': expire,
    'silence.put': putSilence,
    'silence.delete': deleteSilence,
  },
  sections: { alerts: applyRules },
  afterCommand: (overlay) => {
    if (overlay.sizeBefore('alert') === 0) return;
    const isAffected =
      overlay.changes('channel', ({ spec }) => spec) ||
      overlay.changes('silence', () => true) ||
      overlay.changes('node', ({ spec }) => spec.drain);
    if (isAffected) refreshAlerts(overlay);
  },
  roles: {
    'alert.delete': { name: 'developer' },
    'silence.put': { silence: 'developer' },
    'silence.delete': { name: 'developer' },
  },
} satisfies FeatureState<AlertCommand>;

function refreshAlerts(overlay: Overlay): void {
  for (const alert of overlay.all('alert')) storeAlert(overlay, alert, alert.status);
}

function updateAlerts(overlay: Overlay, { updates }: CommandOf<'alert.update'>): ApplyResult {
  let created = 0;
  for (const { name, spec, open, noData } of updates) {
    const alert = overlay.get('alert', name);
    if (!same(alert?.spec ?? {}, spec)) continue;
    const before = alert?.status.incidents ?? [];
    const kept = before.flatMap((one) => {
      const next = isOpen(one) ? open.find(({ subject }) => subject === one.subject) : undefined;
      if (next === undefined) return ended(overlay, one);
      const { id, sent, explanation } = one;
      return [{ ...next, id, ...(sent && { sent }), ...(explanation !== undefined && { explanation }) }];
    });
    const added = open
      .filter(({ subject }) => !before.some((one) => isOpen(one) && one.subject === subject))
      .map((one) => Object.assign({ id: uidOf(overlay.clusterId, overlay.index, ++created) }, one));
    const metadata = alert?.metadata ?? overlay.metadata({ name, labels: {} });
    storeAlert(overlay, { metadata, spec }, { incidents: [...kept, ...added], noData });
  }
  return { kind: 'done' };
}

function recordSent(overlay: Overlay, { channel, messages }: CommandOf<'alert.sent'>): ApplyResult {
  for (const { alert: name, id, state } of messages) {
    const alert = overlay.get('alert', name);
    if (alert === undefined) continue;
    const incidents = alert.status.incidents.map((one) =>
      one.id === id ? { ...one, sent: { ...one.sent, [channel]: state } } : one,
    );
    storeAlert(overlay, alert, { ...alert.status, incidents });
  }
  return { kind: 'done' };
}

function recordExplanation(
  overlay: Overlay,
  { alert: name, id, explanation }: CommandOf<'alert.explain'>,
): ApplyResult {
  const alert = overlay.get('alert', name);
  if (alert === undefined) return { kind: 'done' };
  const incidents = alert.status.incidents.map((one) => (one.id === id ? { ...one, explanation } : one));
  storeAlert(overlay, alert, { ...alert.status, incidents });
  return { kind: 'done' };
}

function expire(overlay: Overlay): ApplyResult {
  for (const silence of overlay.all('silence'))
    if (isExpired(silence, overlay.timeMs)) overlay.delete(silence);
  refreshAlerts(overlay);
  return { kind: 'done' };
}

function putSilence(overlay: Overlay, command: CommandOf<'silence.put'>): ApplyResult {
  const { forSeconds, ...fields } = command.silence;
  const name = silenceName(fields.alert, fields.subject);
  const existing = overlay.get('silence', name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  if (existing === undefined && overlay.sizeBefore('silence') >= alertLimits.silencesMax)
    return refused('CONFLICT', ['too-many-silences', alertLimits.silencesMax]);
  const silence: Silence = {
    kind: 'Silence',
    metadata: existing?.metadata ?? overlay.metadata({ name, labels: {} }),
    spec: { ...fields, until: timestamp(overlay.timeMs + forSeconds * 1_000), createdBy: overlay.actor },
    status: {},
  };
  overlay.put('silence', silence);
  return { kind: 'object', created: existing === undefined, object: silence };
}

function deleteSilence(overlay: Overlay, command: CommandOf<'silence.delete'>): ApplyResult {
  const silence = overlay.get('silence', command.name);
  if (silence === undefined) return notFound('Silence', command.name);
  const unmet = unmetPrecondition(command, silence);
  if (unmet !== undefined) return unmet;
  overlay.delete(silence);
  return { kind: 'deleted' };
}
