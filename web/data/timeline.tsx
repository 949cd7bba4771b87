// The moments of some data, newest first: the live data, its copies, kept data and backups.

import type { VNode } from 'preact';
import type { OrionClient } from '../../src/client/client.ts';
import type { Volume } from '../../src/model/objects.ts';
import type { Moment } from '../../src/model/volumes/history-schema.ts';
import { hasReachableCopy, leadOf } from '../../src/model/volumes/moments.ts';
import { isExpendable } from '../../src/model/volumes/policy.ts';
import {
  asEntry,
  effectsOf,
  fateOf,
  hasOtherVersion,
  keptText,
  namesIn,
  versionChanges,
  versionText,
  versionWarnings,
  whereOf,
} from '../../src/views/explain/history-text.ts';
import { ask, line, write } from '../../src/views/model/questions.ts';
import { printable } from '../../src/views/text.ts';
import { timeText } from '../../src/views/time.ts';
import { settle } from '../actions/settle.tsx';
import { store } from '../live/store.ts';
import { may } from '../session/session.ts';
import { Icon } from '../ui/icon.tsx';
import { usePage } from '../ui/paging.tsx';
import { Ago } from '../ui/text.tsx';
import { filesPath, keyOf, titleOf } from './places.ts';

export interface Restorable {
  /** Of the app or the volume. */
  readonly name: string;
  readonly volumes: readonly Volume[];
  readonly restore: (client: OrionClient, moment: Moment, withVersion?: true) => Promise<unknown>;
}

type TimelineProps = Restorable & { readonly moments: readonly Moment[] };

const icons = { copy: 'server', backup: 'disk', kept: 'clock' } as const;

export function Timeline(props: TimelineProps): VNode {
  const { volumes, moments } = props;
  const { rows, pager } = usePage(moments);
  const mayRead = may('developer');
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
          const lead = leadOf(moment);
          const isWhole = moment.isComplete || moment.isPartial;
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
                  {Object.keys(moment.entries).length < volumes.length && ` · only of ${namesIn(moment)}`}
                </p>
                <p class="dim small">{printable(versionLine(moment))}</p>
              </div>
              {mayRead && (
                <div class="row">
                  {isWhole && (
                    <button class="quiet" onClick={() => confirmRestore(moment, props)}>
                      Restore all
                    </button>
                  )}
                  {isWhole && hasOtherVersion(asEntry(moment)) && (
                    <button class="quiet" onClick={() => confirmRestore(moment, props, true)}>
                      Restore with version
                    </button>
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

function confirmRestore(
  moment: Moment,
  { name, volumes, moments, restore }: TimelineProps,
  withVersion?: true,
): void {
  const entry = asEntry(moment);
  const omitted = volumes.filter(
    (one) => !Object.hasOwn(moment.entries, one.metadata.name) && !isExpendable(one),
  );
  const warnings = omitted.map((one) => {
    const volume = one.metadata.name;
    const hasCopy = hasReachableCopy(
      moments.flatMap(({ entries }) => entries[volume] ?? []),
      [...store.world.nodes.values()],
    );
    return `${volume} is not restored: ${fateOf(one, hasCopy, !moment.lacks.includes(volume))}.`;
  });
  const others = new Set(volumes.flatMap(({ status }) => status.groupedWith ?? []));
  for (const { metadata } of volumes) others.delete(metadata.name);
  if (others.size > 0)
    warnings.push(
      `These volumes are used with it, are not restored, and may no longer match: ${[...others].join(', ')}.`,
    );
  const lines = [
    ...effectsOf(moment, volumes).map((effect, at) => line(`${at === 0 ? 'This' : 'It'} ${effect}.`)),
    ...(withVersion ? versionChanges(entry) : []).map((change) =>
      line(`It restores the version: ${change}.`),
    ),
    ...versionWarnings(entry, withVersion === true).map((text) => line(`${text}.`, 'warn')),
    ...warnings.map((text) => line(text, 'warn')),
    line(keptText, 'dim'),
  ];
  settle(
    ask(`Restore ${name}`, lines, [
      write(
        `restore ${name}`,
        (client) => restore(client, moment, withVersion),
        () => 'done',
      ),
    ]),
  );
}
