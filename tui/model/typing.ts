// Handles keys while the user types a line or a confirmation is open.

import { unreachable } from '../../src/lib/assert.ts';
import { keyedOptions } from '../../src/views/model/dialog.ts';
import { setFilter } from '../../src/views/model/filter.ts';
import { type Outcome, say } from '../../src/views/model/outcome.ts';
import { runCommand, verbs } from '../../src/views/model/verbs.ts';
import { appCommand } from './apps/keys.ts';
import { completions } from './completion.ts';
import { editorWith, typed } from './line-editor.ts';
import { browse, type Mode } from './mode.ts';
import type { State } from './state.ts';
import { views } from './views.ts';

type Of<K extends Mode['kind']> = Extract<Mode, { readonly kind: K }>;

export function typeKey(state: State, mode: Exclude<Mode, { readonly kind: 'browse' }>, key: string): void {
  switch (mode.kind) {
    case 'command':
      return inCommand(state, mode, key);
    case 'filter':
      return inFilter(state, mode, key);
    case 'prompt':
      return inPrompt(state, mode, key);
    case 'ask':
      return inQuestion(state, mode, key);
    default:
      return unreachable(mode);
  }
}

/** What Tab would add to the command. */
export function suggestionOf(state: State): string {
  const { mode } = state;
  if (mode.kind !== 'command' || mode.editor.text.trim() === '') return '';
  const last = mode.editor.text.split(/\s+/u).at(-1) ?? '';
  return bestOf(state, mode.editor.text)?.slice(last.length) ?? '';
}

function bestOf(state: State, text: string): string | undefined {
  const columns = state.layout?.kind === 'table' ? state.layout.table.columns.map((one) => one.title) : [];
  return completions(text, state.world, { views, columns })[0];
}

function inCommand(state: State, mode: Of<'command'>, key: string): void {
  switch (key) {
    case 'escape':
    case 'ctrl-c':
      state.mode = browse;
      return;
    case 'enter': {
      const { text } = mode.editor;
      state.mode = browse;
      state.addCommand(text);
      return state.settle(outcomeOf(state, text));
    }
    case 'tab': {
      const suggestion = suggestionOf(state);
      if (suggestion !== '') state.mode = { ...mode, editor: editorWith(`${mode.editor.text}${suggestion}`) };
      return;
    }
    case 'up':
      return recall(state, mode, mode.back + 1);
    case 'down':
      return recall(state, mode, mode.back - 1);
    default: {
      const editor = typed(mode.editor, key);
      state.mode =
        key === 'backspace' && mode.editor.text === '' ? browse : { kind: 'command', editor, back: 0 };
    }
  }
}

function outcomeOf(state: State, text: string): Outcome {
  const [name = ''] = text.trim().split(/\s+/u);
  const verb = verbs.find((one) => one.name === name || one.aliases.includes(name));
  const view = views.find((one) => one.id === name || one.aliases.includes(name));
  return (
    appCommand(state, text, verb !== undefined || (view !== undefined && view.about !== 'app')) ??
    (verb?.writes === true ? state.refusal(verb.name, 'developer') : undefined) ??
    runCommand(text, state.world, views)
  );
}

function recall(state: State, mode: Of<'command'>, back: number): void {
  if (back < 0 || back > state.commands.length) return;
  const text = back === 0 ? '' : (state.commands[state.commands.length - back] ?? '');
  state.mode = { ...mode, editor: editorWith(text), back };
}

/** The filter applies with every key. */
function inFilter(state: State, mode: Of<'filter'>, key: string): void {
  const { list, logs } = state.place;
  switch (key) {
    case 'escape':
    case 'ctrl-c':
      setFilter(list, mode.before);
      state.mode = browse;
      return;
    case 'enter':
      state.mode = browse;
      return;
    default: {
      const editor = typed(mode.editor, key);
      if (logs !== undefined) logs.searching = false;
      setFilter(list, editor.text);
      state.mode = key === 'backspace' && mode.editor.text === '' ? browse : { ...mode, editor };
    }
  }
}

function inPrompt(state: State, mode: Of<'prompt'>, key: string): void {
  if (key === 'escape' || key === 'ctrl-c') {
    state.mode = browse;
    return state.settle(say('cancelled', 'dim'));
  }
  if (key !== 'enter') {
    state.mode = { ...mode, editor: typed(mode.editor, key) };
    return;
  }
  state.mode = browse;
  state.settle(mode.onText(mode.editor.text));
}

const scrollSteps: Readonly<Record<string, number>> = {
  up: -1,
  k: -1,
  down: 1,
  j: 1,
  pageup: -5,
  pagedown: 5,
};

/** Only `y` confirms. Keys that the dialog does not list, which may have been meant for the previous screen, are ignored. */
function inQuestion(state: State, { question, scroll }: Of<'ask'>, key: string): void {
  scroll.top += scrollSteps[key] ?? 0;
  const option = keyedOptions(question).find((one) => one.key === key);
  if (option !== undefined) {
    state.mode = browse;
    state.settle(option.outcome());
  } else if (key === 'y' || key === 'Y') {
    const { writes } = question;
    if (writes.length === 0) return;
    state.mode = browse;
    for (const write of writes) state.effect({ kind: 'write', write });
    state.place.list.marks.clear();
  } else if (key === 'n' || key === 'N' || key === 'escape' || key === 'ctrl-c' || key === 'q') {
    state.mode = browse;
    state.settle(say('cancelled', 'dim'));
  }
}
