// The keys and commands on apps: the views about one, and the actions that the dashboard has, too.

import { type AppAction, appActions, roleOf } from '../../../src/views/apps/actions.ts';
import type { AppSubject } from '../../../src/views/apps/subject.ts';
import { go, openLogs, type Option, type Outcome, say } from '../../../src/views/model/outcome.ts';
import { ask, choose, line } from '../../../src/views/model/questions.ts';
import type { Ref } from '../../../src/views/model/refs.ts';
import { valueOf } from '../../../src/views/model/response.ts';
import type { ViewId } from '../../../src/views/model/view-ids.ts';
import type { State } from '../state.ts';
import { appKeyAliases, appMenuKey, appViewKeys } from './bindings.ts';
import { forms, restore } from './forms.ts';
import { appIn } from './subjects.ts';

/** The actions that also apply to several marked apps. */
const bulk = new Set(['failover', 'restart', 'start', 'stop', 'backup', 'delete']);

/** `targets` has at least one app. Undefined if the key has no meaning for apps. */
export function appKey(state: State, pressed: string, targets: readonly Ref[]): Outcome | undefined {
  const key = appKeyAliases[pressed] ?? pressed;
  const [first] = targets;
  const view = appViewKeys.find((one) => one.key === key)?.view;
  const actions = appActions.filter((one) => one.key === key);
  if (first === undefined || (view === undefined && actions.length === 0 && key !== appMenuKey))
    return undefined;
  if (targets.some(({ kind }) => kind !== 'App')) return say('mark rows of one kind only');
  if (view !== undefined) return open(view, first.name);
  return key === appMenuKey ? menu(state, targets) : perform(state, actions, targets);
}

/** `:restart app/photos`. A name without `app/` is that of a service or job first, if the command takes one. */
export function appCommand(state: State, text: string, takesOthers: boolean): Outcome | undefined {
  const [command = '', word = '', ...rest] = text.trim().split(/\s+/u);
  const name = word.replace(/^app\//, '');
  const view =
    appViewKeys.find((one) => one.view === command || one.hint === command)?.view ??
    (command === 'data' ? command : undefined);
  const actions = appActions.filter((one) => one.name === command);
  if ((view === undefined && actions.length === 0) || rest.length > 0) return undefined;
  const { services, nodes, objects } = state.world;
  if (name === word && takesOthers) {
    const isOther = services.has(name) || nodes.has(name) || objects.Job.has(name);
    if (isOther || appIn(state, name) === undefined) return undefined;
  }
  if (name === '') return say('name an app');
  if (appIn(state, name) === undefined) return say(`there is no app ${name}`);
  return view === undefined ? perform(state, actions, [{ kind: 'App', name }]) : open(view, name);
}

/** Enter in the timeline of an app. */
export function restoreSelected(state: State, { name, moment = '' }: Ref): Outcome {
  const [subject, timeline] = [appIn(state, name), valueOf(state.place.past.response)?.timeline];
  if (subject === undefined || timeline === undefined) return say(`there is no app ${name}`);
  return state.refusal('restore', 'developer') ?? restore(subject, timeline, moment);
}

const isUrgent = ([, hint]: readonly [string, string]): boolean => hint === 'failover' || hint === 'start';

/** The keys for the line of hints, the most needed first. */
export function appHints(
  state: State,
  { name, revision, moment }: Ref,
): readonly (readonly [string, string])[] {
  const subject = appIn(state, name);
  if (subject === undefined) return [];
  const mayWrite = state.refusal('', 'developer') === undefined;
  if (moment !== undefined)
    return mayWrite
      ? [
          ['Enter', 'restore'],
          ['b', 'backup'],
        ]
      : [];
  if (revision !== undefined) return mayWrite ? [['U', 'go back to it']] : [];
  const actions = available(state, subject)
    .filter(hasKey)
    .map(({ key, name: hint }) => [key, hint] as const);
  return [
    [appMenuKey, 'actions'],
    ...actions.filter(isUrgent),
    ...appViewKeys.slice(0, 3).map(({ key, hint }) => [key, hint] as const),
    ...actions.filter((one) => !isUrgent(one)),
  ];
}

/** Of two actions that apply and share a key, the first has it. */
const hasKey = (action: AppAction, at: number, all: readonly AppAction[]): boolean =>
  all.findIndex(({ key }) => key === action.key) === at;

const open = (view: ViewId, name: string): Outcome =>
  view === 'logs' ? openLogs(`app/${name}`) : go(view, 'App', name);

const available = (state: State, subject: AppSubject): readonly AppAction[] =>
  appActions.filter(
    (one) =>
      one.obstacle(subject) === undefined && state.refusal(one.name, roleOf(one, subject)) === undefined,
  );

function menu(state: State, [row, ...others]: readonly Ref[]): Outcome {
  const subject = row && appIn(state, row.name);
  if (row === undefined || subject === undefined || others.length > 0) return say('mark only one app');
  const actions = available(state, subject).map((action, at, all): Option => {
    const option = { label: action.label, outcome: () => perform(state, [action], [row]) };
    return hasKey(action, at, all) ? Object.assign(option, { key: action.key }) : option;
  });
  const views = appViewKeys
    .filter(({ key }) => key !== 'y') // It confirms in every other dialog.
    .map(({ key, hint, view }) => ({
      key,
      label: hint.charAt(0).toUpperCase() + hint.slice(1),
      outcome: () => open(view, row.name),
    }));
  return choose(row.name, [], [...actions, ...views]);
}

/** Runs the first of `actions` that applies to all `rows`, or says why none does. */
function perform(state: State, actions: readonly AppAction[], rows: readonly Ref[]): Outcome {
  const names = [...new Set(rows.map(({ name }) => name))];
  const subjects = names.flatMap((name) => appIn(state, name) ?? []);
  const action =
    actions.find(({ obstacle }) => subjects.every((one) => obstacle(one) === undefined)) ?? actions[0];
  const [[subject], [row]] = [subjects, rows];
  if (action === undefined || subject === undefined || row === undefined)
    return say(`there is no app ${names[0]}`);
  if (rows.length > 1 && !bulk.has(action.name)) return say(`${action.name}: mark only one row`);
  for (const one of subjects) {
    const obstacle = action.obstacle(one);
    const refusal =
      state.refusal(action.name, roleOf(action, one)) ??
      (obstacle === undefined ? undefined : say(`${action.name} ${one.app.name}: ${obstacle}`));
    if (refusal !== undefined) return refusal;
  }
  const { run } = action;
  if (typeof run === 'string') return forms[run](subject, row);
  return subjects.length === 1
    ? run(subject)
    : merged(`${action.label}: ${names.length} apps`, subjects.map(run));
}

/** One confirmation for several apps. Writes that need none are sent at once. */
function merged(title: string, outcomes: readonly Outcome[]): Outcome {
  const refusal = outcomes.find(({ kind }) => kind === 'say');
  if (refusal !== undefined) return refusal;
  const questions = outcomes.flatMap((one) => (one.kind === 'ask' ? one.question : []));
  if (questions.length === 0)
    return { kind: 'do', effects: outcomes.flatMap((one) => (one.kind === 'do' ? one.effects : [])) };
  return ask(
    title,
    questions.flatMap((one) => [line(one.title, 'strong')].concat(one.lines)),
    questions.flatMap(({ writes }) => writes),
  );
}
