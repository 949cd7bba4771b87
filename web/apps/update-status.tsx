// The hold on an app, such as an update or a move. Without one, the result of its last update, that one is available, or that its check fails.

import type { VNode } from 'preact';
import type { AppMembers } from '../../src/model/apps.ts';
import { listHigherVersions } from '../../src/model/services/higher-versions.ts';
import type { UpdateResult } from '../../src/model/services/update-schema.ts';
import { listUpdates } from '../../src/model/services/updates.ts';
import { listFailedChecks } from '../../src/views/apps/failed-checks.ts';
import { type ShownHold, shownHoldIn } from '../../src/views/explain/hold-text.ts';
import { printable } from '../../src/views/text.ts';
import { store } from '../live/store.ts';
import { may } from '../session/session.ts';
import { Ago, capitalized, withCode } from '../ui/text.tsx';
import { changeText, openUpdate } from './update.tsx';

/** How long the page shows a result. Its event stays. */
const shownMs = { good: 3_600_000, warn: 86_400_000, bad: 7 * 86_400_000 };

const outcomes = {
  updated: ['good', 'The app was updated'],
  undone: ['good', 'The app is back at its earlier version and data'],
  rejected: ['warn', 'The app keeps its version'],
  unchanged: ['warn', 'The change could not be made'],
  reverted: ['warn', 'The new version failed, so the app went back with its data'],
  failed: ['bad', 'The update has failed'],
} as const satisfies Record<UpdateResult['outcome'], readonly [keyof typeof shownMs, string]>;

const holdLabels: Readonly<Record<ShownHold['kind'], string>> = {
  update: 'Updating',
  undo: 'Going back',
  move: 'Moving',
  restore: 'Restoring',
  import: 'Importing',
};

/** `isBrief`: it shows only a hold. */
export function UpdateStatus({
  app,
  isBrief,
}: {
  readonly app: AppMembers;
  readonly isBrief: boolean;
}): VNode | null {
  const hold = shownHoldIn(store.world, app);
  if (hold !== undefined)
    return (
      <p class="notice accent" role="status">
        <strong>{holdLabels[hold.kind]}:</strong> {hold.activity}.{' '}
        {hold.waitsFor !== undefined && `It waits for ${hold.waitsFor}. `}You can leave this page.
      </p>
    );
  if (isBrief) return null;
  const result = app.services.map(({ status }) => status.update?.result).find(Boolean);
  const updates = listUpdates(
    app.services.filter(({ status: { update } }) => update?.rejected !== update?.available?.image),
  );
  const higher = listHigherVersions(app.services);
  return (
    <>
      {result && <Result key={result.id} {...result} />}
      {listFailedChecks(app.services).map((text) => (
        <p class="notice warn">{withCode(`${capitalized(text)}.`)}</p>
      ))}
      {updates.length + higher.length > 0 && (
        <div class="notice accent row spread">
          <p>
            <strong>{updates.length > 0 ? 'An update is available.' : 'There is a higher version.'}</strong>{' '}
            {(updates.length > 0 ? updates : higher)
              .map((one) => `${one.service}: ${changeText(one)}`)
              .join(', ')}
          </p>
          {may('developer') && (
            <button class="primary" onClick={() => openUpdate(app)}>
              Review the update
            </button>
          )}
        </div>
      )}
    </>
  );
}

function Result({ outcome, message, time }: UpdateResult): VNode | null {
  const [tone, headline] = outcomes[outcome];
  const [text = '', ...output] = message.split('\n');
  if (store.wallMs - Date.parse(time) > shownMs[tone]) return null;
  return (
    <details class={`notice result ${tone}`} open={tone !== 'good'}>
      <summary>
        <strong>{headline}</strong> · <Ago at={time} />
      </summary>
      <p>{withCode(text.replace(/^[a-z]+ /, capitalized))}</p>
      {output.length > 0 && <pre class="listing">{output.map(printable).join('\n')}</pre>}
    </details>
  );
}
