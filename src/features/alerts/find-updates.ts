// Turns new images and the results of updates into notices: one message for each, without a resolution. Checks that keep failing are a
// problem like any other.

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import { listHigherVersions } from '../../model/services/higher-versions.ts';
import { shortImage } from '../../model/services/updates.ts';
import { rowsOf } from '../../server/state/rows.ts';
import type { View } from '../../server/state/view.ts';
import { updateLimits } from '../updates/limits.ts';
import { isWatched } from '../updates/watch.ts';
import type { Facts, Finding } from './finding.ts';

const notice = { kind: 'problem', isNotice: true, forMs: 0 } as const;

export function* findUpdates({ view, nowMs }: Facts): Generator<Finding> {
  const isRecent = (time: string): boolean => Math.abs(nowMs - Date.parse(time)) < updateLimits.noticeMs;
  const services = [...view.services.values()].filter(({ status }) => status.update !== undefined);
  for (const [subject, members] of groupBy(services, appNameOf)) {
    yield* findFailingCheck(view, subject, members);
    // An automatic update that is due at once reports only its result.
    const news = members.flatMap(({ spec, status: { update } }) => {
      const { image = '', since = '', obstacle } = update?.available ?? {};
      const isApplied = spec.update?.mode === 'auto' && (spec.update.schedule ?? obstacle) === undefined;
      return isRecent(since) && !isApplied ? `${shortImage(image)}${obstacle ? ` (${obstacle})` : ''}` : [];
    });
    const higher = listHigherVersions(
      members.filter(({ status }) => isRecent(status.update?.higher?.since ?? '')),
    );
    news.push(...higher.map(({ available, note }) => `${available} (${note})`));
    if (news.length > 0) {
      const summary = `App ${subject} has an update: ${[...new Set(news)].join(', ')}. See \`orion get updates\`.`;
      yield { ...notice, alert: 'update-available', subject, severity: 'info', summary };
    }
    const result = members.find(({ status }) => status.update?.result)?.status.update?.result;
    if (result === undefined || !isRecent(result.time)) continue;
    // The further lines are the output of a program.
    const summary = `App ${subject}: ${result.message.split('\n')[0]?.replace(/(; it wrote last)?:$/, '')}.`;
    yield result.outcome === 'updated' || result.outcome === 'undone'
      ? { ...notice, alert: 'update-done', subject, severity: 'info', summary }
      : { ...notice, alert: 'update-failed', subject, severity: 'warning', summary };
  }
}

/** One incident for the app. Only a check that runs by itself can end it, so other services raise none. */
function* findFailingCheck(view: View, app: string, services: readonly Service[]): Generator<Finding> {
  const { failedChecksMax } = updateLimits;
  const failing = services.find(
    (one) => (one.status.update?.failedChecks ?? 0) >= failedChecksMax && isWatched(rowsOf(view), one),
  );
  if (failing === undefined) return;
  const problem = `the last ${failedChecksMax} checks of ${failing.metadata.name} have failed (${failing.status.update?.problem})`;
  const hint = `\`orion update app/${app} --check\` tries again, and \`update: off\` ends the checks`;
  yield {
    kind: 'problem',
    alert: 'update-check-failing',
    subject: app,
    severity: 'warning',
    summary: `App ${app} may miss updates: ${problem}. ${hint}.`,
    forMs: 0,
  };
}
