// Records the requests, the progress and the results of rehearsals.

import { eventLimits } from '../../lib/limits.ts';
import { type AppMembers, membersOf, volumesOfApp } from '../../model/apps.ts';
import type { ApplyResult } from '../../model/command.ts';
import type { RehearsalStatus } from '../../model/services/rehearsal-schema.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, refused, stale } from '../../server/state/apply/validate.ts';
import type { Rule } from '../../server/state/command-roles.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { firstOf } from '../../server/state/privileged.ts';
import { appIn } from '../updates/state/facts.ts';
import { rehearsalLimits } from './limits.ts';
import type { RehearsalCommand } from './schema.ts';
import { causeOf, failedRehearsalOf, rehearsalsOf, revisionsOf } from './state/records.ts';

/** As for a restore test of its volumes. Without any, its members decide. */
const roleOfApp: Rule<{ readonly name: string }> = ({ name }, privileges) => {
  const app = appIn(privileges.rows, name);
  if (app === undefined) return undefined;
  const volumes = volumesOfApp(app);
  return volumes.length > 0
    ? privileges.protectionOfVolumes(volumes)
    : firstOf(membersOf(app), (one) => privileges.protectionOf(one));
};

export const rehearsalState = {
  appliers: { 'rehearsal.start': start, 'rehearsal.note': note, 'rehearsal.end': end },
  roles: { 'rehearsal.start': { name: roleOfApp, id: 'developer' } },
} satisfies FeatureState<RehearsalCommand>;

function start(overlay: Overlay, { name, id }: CommandOf<'rehearsal.start'>): ApplyResult {
  const app = appIn(overlay, name);
  if (app === undefined) return refused('NOT_FOUND', ['no-such-app', name]);
  if (app.services.length === 0) return refused('CONFLICT', ['nothing-to-rehearse', name]);
  return put(overlay, app, { ...rehearsalsOf(app), run: { id } });
}

function note(overlay: Overlay, { name, id, activity }: CommandOf<'rehearsal.note'>): ApplyResult {
  const app = appIn(overlay, name);
  if (app === undefined || rehearsalsOf(app).run?.id !== id) return stale('that rehearsal has ended');
  return put(overlay, app, { ...rehearsalsOf(app), run: { id, activity } });
}

const events = {
  passed: { type: 'Normal', reason: 'RehearsalPassed' },
  failed: { type: 'Warning', reason: 'RehearsalFailed' },
  impossible: { type: 'Normal', reason: 'RehearsalImpossible' },
} as const;

function end(overlay: Overlay, { name, id, revisions, verdict }: CommandOf<'rehearsal.end'>): ApplyResult {
  const app = appIn(overlay, name);
  const first = app?.services[0];
  if (app === undefined || first === undefined || rehearsalsOf(app).run?.id !== id)
    return stale('that rehearsal has ended');
  if (revisionsOf(app) !== revisions) return stale(`the app "${name}" has changed`);
  const message = verdict.message.slice(0, rehearsalLimits.messageCharsMax);
  const last = { ...verdict, message, id, revisions, at: overlay.time };
  const failure = last.result === 'impossible' ? failedRehearsalOf(app) : undefined; // R3
  const where = last.node === undefined ? '' : ` on ${last.node}`;
  recordEvent(overlay, {
    regarding: { kind: 'Service', name: first.metadata.name, uid: first.metadata.uid },
    ...events[last.result],
    message: `app/${name}${where}: ${causeOf(last)}`.slice(0, eventLimits.messageChars),
    source: 'scheduler',
  });
  return put(overlay, app, { last, ...(failure && { failure }) });
}

function put(overlay: Overlay, { services }: AppMembers, rehearsal: RehearsalStatus): ApplyResult {
  for (const one of services) overlay.put('service', { ...one, status: { ...one.status, rehearsal } });
  return { kind: 'done' };
}
