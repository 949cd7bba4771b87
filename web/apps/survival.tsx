// Whether an app survives the loss of its machine, what prevents that, and the button that protects it.

import type { VNode } from 'preact';
import type { AppMembers } from '../../src/model/apps.ts';
import { lacksFailoverSetting } from '../../src/model/volumes/policy.ts';
import type { AppView, Obstacle } from '../../src/protocol/api/apps.ts';
import { rehearsalHead, rehearsalTones } from '../../src/views/apps/rehearsal.ts';
import { survivalLine } from '../../src/views/apps/survival-line.ts';
import { blockerAmong, survivalVerdict } from '../../src/views/apps/survival.ts';
import { activityText } from '../../src/views/explain/volume-text.ts';
import { store } from '../live/store.ts';
import { may } from '../session/session.ts';
import { Icon } from '../ui/icon.tsx';
import { lazy } from '../ui/lazy.tsx';
import { openDialog } from '../ui/modal.tsx';
import { Panel } from '../ui/parts.tsx';
import { Ago, capitalized, withCode } from '../ui/text.tsx';

const Protect = lazy(async () => (await import('./protect.tsx')).Protect);

const isUncopied = ({ kind }: Obstacle): boolean => kind === 'directory' || kind === 'image-volume';

export function Survival({
  app,
  view,
}: {
  readonly app: AppMembers;
  readonly view: AppView | undefined;
}): VNode {
  const title = 'If its machine fails';
  if (view === undefined)
    return (
      <Panel title={title}>
        <p class="dim">The leader has not reported yet.</p>
      </Panel>
    );
  const { obstacles, rehearsal } = view.status;
  const volumes = [...store.world.objects.Volume.values()];
  const filled = volumes.find(({ status }) => status.operation?.conversion?.app === app.name);
  const converts = obstacles.some(isUncopied) && app.services.some(({ spec }) => spec.app !== undefined);
  const isOnlyManual =
    blockerAmong(obstacles) === undefined &&
    obstacles.some(({ kind }) => kind === 'manual-failover') &&
    volumes.some(({ metadata, spec }) => metadata.owner === app.name && lacksFailoverSetting(spec));
  const isOffered = converts ? may('admin') : isOnlyManual && may('developer');
  const isFixed = (one: Obstacle): boolean =>
    isOffered && (isUncopied(one) || one.kind === 'manual-failover');
  const { text, tone } = survivalVerdict(view, store.world);
  return (
    <Panel title={title}>
      <p class={`strong ${tone}`}>
        <Icon name={tone === 'warn' || tone === 'bad' ? 'alert' : 'check'} /> {text}
      </p>
      {obstacles.length === 0 && (
        <p class="dim">{withCode(`It${survivalLine(view).slice(app.name.length)}`)}</p>
      )}
      {obstacles.map((one) => (
        <div key={one.message}>
          <p>{withCode(one.message.replace(/^(the|no|it) /, capitalized))}.</p>
          {one.hint !== undefined && !isFixed(one) && (
            <p class="dim small">{withCode(capitalized(one.hint))}.</p>
          )}
        </div>
      ))}
      {rehearsal && (
        <p class="dim small">
          Its last rehearsal <span class={rehearsalTones[rehearsal.result]}>{rehearsalHead(rehearsal)}</span>,{' '}
          <Ago at={rehearsal.at} />.
        </p>
      )}
      {filled && (
        <p class="notice accent" role="status">
          Protecting it: {withCode(activityText(filled))}
        </p>
      )}
      {isOffered && !filled && (
        <p>
          <button
            class="primary"
            onClick={() => openDialog(`Protect ${app.name}`, () => <Protect app={app} converts={converts} />)}
          >
            Protect
          </button>
        </p>
      )}
    </Panel>
  );
}
