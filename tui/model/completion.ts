// Completes command lines: views and verbs first, then their arguments.

import { appNamesOf } from '../../src/model/apps.ts';
import { isActive } from '../../src/model/jobs/jobs.ts';
import { appActions } from '../../src/views/apps/actions.ts';
import { objectNames, verbs } from '../../src/views/model/verbs.ts';
import type { View } from '../../src/views/model/view.ts';
import type { World } from '../../src/views/model/world.ts';
import { appViewKeys } from './apps/bindings.ts';

/** The completions of the last word, the shortest first. */
export function completions(
  text: string,
  world: World,
  options: { readonly views: readonly View[]; readonly columns: readonly string[] },
): readonly string[] {
  const words = text.trimStart().split(/\s+/u);
  const last = words.at(-1) ?? '';
  const candidates =
    words.length <= 1
      ? firstWords(options.views)
      : [...candidatesOf(words, world, options), ...appsFor(words, world)];
  const found = candidates.filter((one) => one.startsWith(last) && one !== last);
  return found.sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
}

const firstWords = (views: readonly View[]): readonly string[] => [
  ...views.map((view) => view.id),
  ...verbs.map((verb) => verb.name),
  ...appActions.map((action) => action.name),
];

function appsFor([name, ...args]: readonly string[], world: World): readonly string[] {
  const takesApp =
    name === 'data' ||
    appActions.some((one) => one.name === name) ||
    appViewKeys.some(({ view }) => view === name);
  const apps = takesApp && args.length === 1 ? appNamesOf([...world.services.values()]) : [];
  return apps.flatMap((app) => [app, `app/${app}`]);
}

function candidatesOf(
  words: readonly string[],
  world: World,
  { views, columns }: { readonly views: readonly View[]; readonly columns: readonly string[] },
): readonly string[] {
  const [name = ''] = words;
  const peers = (world.cluster?.peers ?? []).map((peer) => peer.id);
  const verb = verbs.find((one) => one.name === name || one.aliases.includes(name));
  const about = views.find((one) => one.id === name || one.aliases.includes(name))?.about;
  switch (verb?.words[words.length - 2] ?? (words.length === 2 ? about : undefined)) {
    case 'service':
      return [...world.services.keys()];
    case 'job':
      return [...world.objects.Job.keys()];
    case 'run':
      return [...world.objects.Run.values()].filter(isActive).map(({ metadata }) => metadata.name);
    case 'node':
      return [...world.nodes.keys()];
    case 'object':
      return objectNames(world).flatMap(({ short, long, ref }) =>
        ref.kind === 'Assignment' ? [short] : [long, short],
      );
    case 'peer':
      return peers;
    case 'promotable':
      return [...world.services.keys(), ...peers];
    case 'column':
      return columns.map((title) => title.replaceAll(' ', '_'));
    default:
      return [];
  }
}
