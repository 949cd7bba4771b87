// Sorts many apps into a few groups, so that an overview states each state once.

import { groupBy } from '../../lib/group-by.ts';
import { listUpdates } from '../../model/services/updates.ts';
import { fateSpan, fatesOf } from '../explain/fates.ts';
import type { Cause } from '../model/causes.ts';
import { type Span, span, type Tone } from '../model/cells.ts';
import { stateSpan } from '../model/states.ts';
import type { World } from '../model/world.ts';
import type { App } from './apps.ts';

export interface AppGroup {
  readonly title: Span;
  readonly apps: readonly App[];
}

export const updateSpan = span('update available', 'accent');

const order: readonly Tone[] = ['bad', 'warn', 'accent', 'good', 'plain', 'dim'];

export const hasUpdate = ({ services }: App, world: World): boolean =>
  listUpdates(services.flatMap((name) => world.services.get(name) ?? [])).length > 0;

/** The state of an app, or what it waits for while its machine is down. */
export function situationsAfter(causes: readonly Cause[], world: World): (app: App) => Span {
  const fates = causes.flatMap((cause) => fatesOf(cause, world));
  return ({ name, state }) => {
    const fate = fates.find(({ apps }) => apps.includes(name));
    return (fate && fateSpan(fate)) ?? stateSpan(state);
  };
}

/** Those that need attention come first. An update counts only for an app that works. */
export function groupApps(apps: readonly App[], causes: readonly Cause[], world: World): readonly AppGroup[] {
  const situationOf = situationsAfter(causes, world);
  const titleOf = (app: App): Span =>
    app.state === 'ready' && hasUpdate(app, world) ? updateSpan : situationOf(app);
  return [...groupBy(apps, (app) => titleOf(app).text).values()]
    .flatMap((group) => (group[0] === undefined ? [] : { title: titleOf(group[0]), apps: group }))
    .sort(
      ({ title: a }, { title: b }) =>
        order.indexOf(a.tone) - order.indexOf(b.tone) || (a.text < b.text ? -1 : 1),
    );
}
