// Turns new images and the results of updates into notices: one message for each, without a resolution.

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf } from '../../model/apps.ts';
import { shortImage } from '../../model/services/updates.ts';
import { updateLimits } from '../updates/limits.ts';
import type { Facts, Finding } from './finding.ts';

const notice = { kind: 'problem', isNotice: true, forMs: 0 } as const;

export function* findUpdates({ view, nowMs }: Facts): Generator<Finding> {
  const isRecent = (time: string): boolean => Math.abs(nowMs - Date.parse(time)) < updateLimits.noticeMs;
  const services = [...view.services.values()].filter(({ status }) => status.update !== undefined);
  for (const [subject, members] of groupBy(services, appNameOf)) {
    // An automatic update that is due at once reports only its result.
    const news = members.flatMap(({ spec, status: { update } }) => {
      const { image = '', since = '', obstacle } = update?.available ?? {};
      const isApplied = spec.update?.mode === 'auto' && (spec.update.schedule ?? obstacle) === undefined;
      return isRecent(since) && !isApplied ? `${shortImage(image)}${obstacle ? ` (${obstacle})` : ''}` : [];
    });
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
