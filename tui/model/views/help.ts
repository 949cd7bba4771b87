// Help: all views, keys and commands, generated from the tables that implement them.

import { appActions } from '../../../src/views/apps/actions.ts';
import { kindActions } from '../../../src/views/kinds/action-list.ts';
import { kindNames, kindView } from '../../../src/views/kinds/list.ts';
import { commonActions, keyText } from '../../../src/views/model/actions.ts';
import { type Line, span } from '../../../src/views/model/cells.ts';
import { verbs } from '../../../src/views/model/verbs.ts';
import type { View } from '../../../src/views/model/view.ts';
import { appKeyAliases, appMenuKey, appViewKeys } from '../apps/bindings.ts';

const moving: readonly (readonly [string, string])[] = [
  ['up down j k', 'move one row; PageUp PageDown: one page; g G or Home End: first, last'],
  ['Enter', 'open or unfold the selected row'],
  ['Esc', 'clear the filter, then the marks, then go back'],
  [':', 'command; Tab completes, up and down browse the history'],
  ['/', 'filter: regular expression, !not, -l label=value'],
  ['< > o', 'sort by the column to the left or right; o reverses the order'],
  ['left right', 'collapse or expand a row; scroll text sideways'],
  ['space', 'mark a row; actions then apply to all marked rows'],
  ['mouse', 'click selects or sorts, a second click opens, the wheel scrolls'],
  ['?', 'this help'],
  ['Ctrl-L', 'redraw the screen'],
  ['q', 'go back, or exit from the first view'],
  ['Ctrl-C', 'exit, or cancel the open prompt or confirmation'],
];

export function helpView(views: () => readonly View[]): View {
  return {
    id: 'help',
    title: 'Help',
    digit: '9',
    aliases: ['h'],
    description: 'views, keys and commands',
    body: () => ({ kind: 'text', wrap: 16, lines: helpLines(views()) }),
  };
}

const entry = (key: string, text: string): Line => [span(` ${key.padEnd(14)} `, 'key'), span(text)];
const heading = (text: string): Line => [span(` ${text}`, 'accent')];

const keysOf = (key: string): string =>
  [keyText(key), ...Object.keys(appKeyAliases).filter((alias) => appKeyAliases[alias] === key)].join(' ');

function appLines(): readonly Line[] {
  return [
    heading('Apps (Esc leads back to them)'),
    entry(appMenuKey, 'list the actions that apply now'),
    ...[...appViewKeys, ...appActions].map(({ key, description }) => entry(keysOf(key), description)),
  ];
}

/** The actions of each kind that the terminal UI lists. */
const actionLines = (): readonly Line[] =>
  kindNames.flatMap((kind) => {
    const { page, role } = kindView(kind);
    const actions = kindActions(kind);
    if (role !== undefined || actions.length === 0) return [];
    const entries = actions.map(({ key, description }) => entry(keyText(key), description));
    return [[], heading(page.title)].concat(entries);
  });

function helpLines(views: readonly View[]): readonly Line[] {
  return [
    ...appLines(),
    [],
    heading('Views'),
    ...views.map((view) => entry(`${view.digit ?? ' '} :${view.id}`, view.description)),
    [],
    heading('Navigation'),
    ...moving.map(([key, text]) => entry(key, text)),
    [],
    heading('Any object'),
    ...commonActions.map(({ key, description }) => entry(key, description)),
    ...actionLines(),
    [],
    heading('Logs'),
    entry('f', 'pause or resume following'),
    entry('w', 'wrap or truncate long lines'),
    entry('n N', 'show all lines, and jump to the next or previous match'),
    [],
    heading('Commands'),
    entry(
      ':ACTION APP',
      `${appActions.map(({ name }) => name).join(', ')}; app/NAME if a service has the name, too`,
    ),
    ...verbs.map((verb) => entry(`:${verb.name}`, `${verb.usage} ${verb.description}`.trim())),
  ];
}
