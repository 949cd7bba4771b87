// Watchtower and its like, where they are one of several services of a project. An adoption takes the project without them.

import type { Findings } from '../../draft.ts';
import { shortNameOf } from '../../image-ports.ts';
import type { App, Member } from './app.ts';

/** By their image without its tag. */
export const updaters = /(?:^|\/)(?:watchtower|ouroboros|tugtainer|dockupdater)$/;

const isUpdater = ({ service }: Member): boolean =>
  updaters.test(shortNameOf(service.get('image')?.text() ?? '')) &&
  !/monitor.only(?!\W+false)/i.test(JSON.stringify(service));

/** `all` without the updaters. An app that runs without one stays so at later starts. */
export function withoutUpdaters(
  all: ReadonlyMap<string, Member>,
  { adapts, storage }: Pick<App, 'adapts' | 'storage'>,
  findings: Findings,
): ReadonlyMap<string, Member> {
  const isLeftOut = (member: Member): boolean =>
    (adapts || storage.services.length > 0) &&
    storage.serviceNamed(member.draft.name) === undefined &&
    isUpdater(member);
  const others = new Map([...all].filter(([, member]) => !isLeftOut(member)));
  if (others.size === 0) return all;
  for (const [title, { service }] of all) {
    if (others.has(title)) continue;
    service.accept();
    findings.say(
      `Left out: ${title}, because only orion may replace containers. For updates, set \`x-orion: { update: auto }\`.`,
    );
  }
  return others;
}
