// The moments of some data, newest first: the live data, its copies, kept data and backups.

import type { VNode } from 'preact';
import type { Moment } from '../../src/model/volumes/history-schema.ts';
import { firstEntryOf } from '../../src/model/volumes/moments.ts';
import { keyOf, type Restorable, restoresOf } from '../../src/views/apps/restore.ts';
import { asEntry, namesIn, versionText, whereOf } from '../../src/views/explain/history-text.ts';
import { refOf } from '../../src/views/model/refs.ts';
import { printable } from '../../src/views/text.ts';
import { timeText } from '../../src/views/time.ts';
import { mayDo } from '../actions/abilities.ts';
import { settle } from '../actions/settle.tsx';
import { store } from '../live/store.ts';
import { Icon } from '../ui/icon.tsx';
import { usePage } from '../ui/paging.tsx';
import { Ago } from '../ui/text.tsx';
import { filesPath, titleOf } from './places.ts';

const icons = { copy: 'server', backup: 'disk', kept: 'clock' } as const;

export function Timeline({
  data,
  moments,
}: {
  readonly data: Restorable;
  readonly moments: readonly Moment[];
}): VNode {
  const { rows, pager } = usePage(moments);
  const refs = data.volumes.map(refOf);
  const [mayRead, mayRestore] = [mayDo(refs, 'change'), mayDo(refs, 'place')];
  return (
    <>
      <ol class="list items moments">
        <li>
          <Icon name="pulse" tone="good" />
          <div>
            <p class="strong">Live data</p>
            <p class="dim small">What the services use now</p>
          </div>
          {mayRead && (
            <a class="button" href={filesPath(undefined)}>
              Browse
            </a>
          )}
        </li>
        {rows.map((moment) => {
          const lead = firstEntryOf(moment);
          return (
            <li key={keyOf(moment)}>
              <Icon name={icons[lead.kind]} tone={lead.kind === 'backup' ? 'accent' : 'dim'} />
              <div>
                <p>
                  <span class="strong">{printable(titleOf(moment))}</span>{' '}
                  <span class="dim">
                    · <Ago at={moment.time} />
                  </span>
                </p>
                <p class="dim small">
                  {timeText(moment.time)} · on {whereOf(lead)}
                  {Object.keys(moment.entries).length < data.volumes.length &&
                    ` · only of ${namesIn(moment)}`}
                </p>
                <p class="dim small">{printable(versionLine(moment))}</p>
              </div>
              {mayRead && (
                <div class="row">
                  {mayRestore &&
                    restoresOf(moment, { data, moments, world: store.world, nowMs: store.wallMs }).map(
                      ({ label, outcome }) => (
                        <button key={label} class="quiet" onClick={() => settle(outcome())}>
                          {label}
                        </button>
                      ),
                    )}
                  <a class="button" href={filesPath(moment)}>
                    Browse
                  </a>
                </div>
              )}
            </li>
          );
        })}
      </ol>
      {pager}
    </>
  );
}

function versionLine(moment: Moment): string {
  const entry = asEntry(moment);
  return entry.version === undefined ? 'Version unknown' : `Version ${versionText(entry)}`;
}
