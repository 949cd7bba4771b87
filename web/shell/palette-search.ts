// Finds the entries of the command palette: pages, objects and their commands by any words, and the command lines of the terminal UI,
// such as `scale web 3`.

import { appNamesOf } from '../../src/model/apps.ts';
import { objectKinds } from '../../src/model/kinds.ts';
import type { Ref } from '../../src/views/model/refs.ts';
import { objectNames, type Verb, verbs } from '../../src/views/model/verbs.ts';
import { mayDo, mayReadLogsOfApp } from '../actions/abilities.ts';
import { type Command, commandsFor, mayChange } from '../actions/commands.ts';
import { settle } from '../actions/settle.tsx';
import { store } from '../live/store.ts';
import { appPath, logsPath, pathOf } from '../paths.ts';
import { navigate } from '../router.ts';
import { volumeText } from '../ui/text.tsx';
import { commandsOfApp, typedAppCommand } from './palette-apps.ts';
import { commandsOf, mayOpen, sections } from './sections.ts';

export { loadVerdicts } from './palette-apps.ts';

const shownMax = 9;
/** Users find these through their service or job. */
const unlisted = new Set(['Assignment', 'Event', 'Run']);

export interface Entry extends Command {
  readonly hint: string;
}

const link = (label: string, hint: string, path: string): Entry => ({
  label,
  hint,
  run: () => navigate(path),
});

const nameOf = ({ kind, name }: Ref): string => (kind === 'Volume' ? volumeText(name) : name);

function allEntries(): readonly Entry[] {
  const { objects, cluster, services } = store.world;
  const refs: readonly Ref[] = [
    ...objectKinds
      .filter((kind) => !unlisted.has(kind))
      .flatMap((kind) => Array.from(objects[kind].keys(), (name) => ({ kind, name }))),
    ...(cluster?.peers ?? []).map(({ id }): Ref => ({ kind: 'Peer', name: id })),
  ];
  const apps = appNamesOf([...services.values(), ...objects.Job.values()]);
  return [
    ...sections.filter(mayOpen).map(({ id, title }) => link(title, 'Page', `/${id}`)),
    ...refs.map((ref) => link(nameOf(ref), ref.kind, pathOf(ref))),
    ...apps.map((name) => link(name, 'App', appPath(name))),
    ...[...services.keys()]
      .filter((name) => mayDo({ kind: 'Service', name }, 'logs'))
      .map((name) => link(`Logs ${name}`, 'Service', logsPath(name))),
    ...apps.filter(mayReadLogsOfApp).map((name) => link(`Logs ${name}`, 'App', appPath(name, 'logs'))),
    ...sections.flatMap(commandsOf).map(({ label, run }) => ({ label, run, hint: 'Command' })),
    ...refs.flatMap((ref) =>
      commandsFor(ref).map(({ label, run }) => ({ label: `${label} ${nameOf(ref)}`, run, hint: ref.kind })),
    ),
    ...apps.flatMap((name) =>
      commandsOfApp(name).map(({ label, run }) => ({ label: `${label} ${name}`, run, hint: 'App' })),
    ),
  ];
}

/** `delete` and `promote` take objects of several kinds. */
function targetOf({ words: [word] }: Verb, name = ''): Ref {
  if (word === 'node') return { kind: 'Node', name };
  if (word === 'peer') return { kind: 'Peer', name };
  const named = objectNames(store.world).find(({ short, long }) => name === short || name === long);
  return named?.ref ?? { kind: 'Service', name };
}

export function search(text: string): readonly Entry[] {
  const words = text.trim().split(/\s+/);
  const line = words.join(' ');
  const verb = verbs.find(({ name, writes }) => writes && name === words[0]);
  const isExact = ({ label }: Entry): number => Number(label.toLowerCase() === line.toLowerCase());
  const entries = allEntries();
  const found = entries
    .filter(({ label, hint }) =>
      words.every((word) => `${label} ${hint}`.toLowerCase().includes(word.toLowerCase())),
    )
    .sort((a, b) => isExact(b) - isExact(a))
    .slice(0, shownMax);
  // A name without `app/` is that of a service or job first, as in the terminal UI.
  const isOther =
    verb !== undefined &&
    objectNames(store.world).some(
      ({ short, ref }) => short === words[1] && ['Service', 'Job'].includes(ref.kind),
    );
  const ofApp =
    isOther || found.some((one) => isExact(one) && one.hint === 'App') ? undefined : typedAppCommand(words);
  if (ofApp !== undefined)
    return [{ ...ofApp, hint: 'App' }, ...found.filter(({ label }) => label !== ofApp.label)];
  // A complete command line comes first: `cordon pi-1` must never pick "Uncordon pi-1" or "Cordon pi-10".
  const isComplete = found.length === 0 || entries.some(({ label }) => label === words[1]);
  if (verb === undefined || !isComplete || found.some(isExact)) return found;
  if (!mayChange(targetOf(verb, words[1]))) return found;
  return [
    {
      label: line,
      hint: `${verb.name} ${verb.usage}`,
      run: () => settle(verb.run(words.slice(1), store.world)),
    },
    ...found,
  ];
}
