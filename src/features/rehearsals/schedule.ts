// Which app the setting `orion-rehearsals` asks for next. One rehearsal makes up for any number of missed ticks. Pure.

import { groupBy } from '../../lib/group-by.ts';
import { type AppMembers, appNameOf } from '../../model/apps.ts';
import { scheduleProblem, withZone } from '../../model/jobs/schedule.ts';
import type { Setting } from '../../model/objects.ts';
import { isOfPreview } from '../../model/preview-mark.ts';
import { rehearsalSetting } from '../../model/rehearsal-schedule.ts';
import type { View } from '../../server/state/view.ts';
import { backupLimits } from '../volume-backups/limits.ts';
import { tickAfter } from '../volume-backups/schedules.ts';
import { otherWorkOn } from './control/other-work.ts';
import { rehearsalsOf } from './state/records.ts';

/** An earlier release has accepted any text under this name. */
const validities = new WeakMap<Setting, boolean>();

function isValid(setting: Setting): boolean {
  const known = validities.get(setting) ?? scheduleProblem(setting.spec.data.trim()) === undefined;
  validities.set(setting, known);
  return known;
}

/** The one that has waited longest, among those without other work. Previews and stopped apps are left out. */
export function dueApp(view: View, nowMs: number): string | undefined {
  const setting = view.settings.get(rehearsalSetting);
  if (setting === undefined || !isValid(setting)) return undefined;
  // A time in the future, from a leader whose clock was ahead, must not suspend the schedule.
  const sinceMsOf = (app: AppMembers): number =>
    Math.max(
      0,
      ...[setting.metadata.updatedAt, rehearsalsOf(app).last?.at ?? app.services[0]?.metadata.createdAt]
        .map((time) => Date.parse(time ?? ''))
        .filter((ms) => ms < nowMs + backupLimits.futureMs),
    );
  const schedule = withZone(setting.spec.data.trim(), setting.status.timeZones?.['rehearsal']);
  const byApp = groupBy([...view.services.values()], appNameOf);
  return Array.from(byApp, ([name, services]) => ({ name, services, jobs: [] }))
    .filter(({ services }) => services.some((one) => one.spec.stopped !== true && !isOfPreview(one)))
    .filter((app) => tickAfter(schedule, sinceMsOf(app)) <= nowMs)
    .sort((a, b) => sinceMsOf(a) - sinceMsOf(b))
    .find((app) => otherWorkOn(view, app) === undefined)?.name;
}
