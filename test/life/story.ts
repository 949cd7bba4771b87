// A life as data and as text, such as `2 numbered db: update damages trial + 3 edit variable; move next`.
// That is the setup and then the steps. `+ 3 edit variable` begins an edit 3 s after the cluster has accepted the update.

import { actions } from './actions.ts';
import { storages } from './app.ts';
import type { Setup } from './user.ts';

/** The name of an action, and its arguments. */
export type Words = readonly string[];

export interface Step {
  readonly words: Words;
  readonly meanwhile?: { readonly afterSeconds: number; readonly words: Words } | undefined;
}

export interface Story {
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

export const stepText = ({ words, meanwhile }: Step): string =>
  [...words, ...(meanwhile === undefined ? [] : ['+', meanwhile.afterSeconds, ...meanwhile.words])].join(' ');

export function storyText({
  setup: { machines, tags, format, storage, hasDatabase, hasBackups },
  steps,
}: Story): string {
  const setup = [
    machines,
    tags,
    format === 'manifest' && format,
    storage !== 'volume' && storage,
    hasDatabase && 'db',
    hasBackups && 'backups',
  ].filter(Boolean);
  return `${setup.join(' ')}: ${steps.map(stepText).join('; ')}`;
}

export function parseStory(text: string): Story {
  const [head = '', tail = ''] = text.split(':');
  const [machines = '', tags, ...extras] = wordsOf(head);
  if (!/^[123]$/.test(machines) || (tags !== 'numbered' && tags !== 'latest'))
    throw new Error('a story begins with 1, 2 or 3 machines, and `numbered` or `latest`');
  const [hasDatabase, hasBackups] = [extras.includes('db'), extras.includes('backups')];
  const format = extras.includes('manifest') ? 'manifest' : 'compose';
  const storage = storages.find((one) => extras.includes(one)) ?? 'volume';
  const steps = tail.split(';').filter((step) => step.trim() !== '');
  return {
    setup: { machines: Number(machines), tags, format, storage, hasDatabase, hasBackups },
    steps: steps.map(parseStep),
  };
}

function parseStep(text: string): Step {
  const [first = [], [seconds, ...second] = []] = text.split('+').map(wordsOf);
  const meanwhile =
    seconds === undefined ? undefined : { afterSeconds: Number(seconds), words: checked(second) };
  return { words: checked(first), meanwhile };
}

function checked(words: Words): Words {
  const [name = '', ...rest] = words;
  const choices = actions[name] && (actions[name].choices ?? []);
  if (choices?.length !== rest.length || choices.some((values, at) => !values.includes(rest[at] ?? '')))
    throw new Error(`"${words.join(' ')}" is no action of test/life/actions.ts`);
  return words;
}

const wordsOf = (text: string): Words => text.trim().split(/\s+/);
