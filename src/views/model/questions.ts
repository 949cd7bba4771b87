// Building blocks of actions: a write, a confirmation, and the deletion of objects.

import type { OrionClient } from '../../client/client.ts';
import { collectionOf, type ObjectKind } from '../../model/kinds.ts';
import { toNoun } from '../../model/refusals/template.ts';
import type { KindAction } from '../kinds/kind-view.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';
import type { Text, Tone } from './cells.ts';
import type { Write } from './messages.ts';
import type { Option, Outcome } from './outcome.ts';
import { plural } from './wording.ts';
import type { World } from './world.ts';

/** `result` is shown after `what` when the request has succeeded. */
export const write = <T>(
  what: string,
  request: (client: OrionClient) => Promise<T>,
  result: (response: T) => string = () => 'accepted',
): Write => ({ what, send: (client) => request(client).then(result) });

/** Sends the writes without a confirmation. */
export const send = (writes: readonly Write[]): Outcome => ({
  kind: 'do',
  effects: writes.map((one) => ({ kind: 'write', write: one })),
});

export const line = (text: string, tone: Tone = 'plain'): Text => ({ text, tone });

/** The most lines of one list in a dialog. */
const listedMax = 8;

/** Counts the lines that are too many for a dialog. */
export function listed(lines: readonly Text[]): readonly Text[] {
  const more = lines.length - listedMax;
  return more > 1 ? [...lines.slice(0, listedMax), line(`  and ${more} more`, lines[0]?.tone)] : lines;
}

/** Sends the writes after the user has confirmed. `lines` name their targets and effects. */
export const ask = (title: string, lines: readonly Text[], writes: readonly Write[]): Outcome => ({
  kind: 'ask',
  question: { title, lines, writes },
});

/** Lets the user pick one of `options`. None is preselected. */
export const choose = (title: string, lines: readonly Text[], options: readonly Option[]): Outcome => ({
  kind: 'ask',
  question: { title, lines, writes: [], options },
});

/** Shows `text`, and offers no `y`, until `next` has made a dialog of the response. */
export const askAfter = <T>(
  title: string,
  text: string,
  request: (client: OrionClient, signal: AbortSignal) => Promise<T>,
  next: (response: T) => Outcome,
): Outcome => ({
  kind: 'ask',
  question: {
    title,
    lines: [line(text, 'dim')],
    writes: [],
    next: (client, signal) => request(client, signal).then(next),
  },
});

/** `test` resolves with its result, and rejects with the reason of a failure. */
export const testAction = (
  noun: string,
  description: string,
  test: (client: OrionClient, name: string) => Promise<string>,
): KindAction<unknown> => ({
  key: 'T',
  hint: 'test',
  description,
  role: 'admin',
  label: 'Test',
  run: (names) =>
    send(names.map((name) => write(`test the ${noun} ${name}`, (client) => test(client, name), String))),
});

export const deleteKey = 'ctrl-d';

/** `effect` describes the consequence for one object. */
export function deleteAction(
  kind: ObjectKind,
  effect: (name: string, world: World) => string,
  verb = 'Delete',
): KindAction<unknown> {
  const noun = kind.toLowerCase();
  const deletion = (name: string): Write =>
    write(
      `delete ${noun}/${name}`,
      (client) => client.delete(collectionOf(kind), name),
      () => 'done',
    );
  return {
    key: deleteKey,
    hint: 'delete',
    description: `${verb.toLowerCase()} the ${toNoun(kind)}`,
    role: 'developer',
    label: verb,
    run: (names, world) =>
      ask(
        `${verb} ${names.length === 1 ? `1 ${toNoun(kind)}` : plural(names.length, noun, collectionOf(kind))}`,
        names.map((name) => line(volumeNamesIn(world).inText(`${noun}/${name}: ${effect(name, world)}`))),
        names.map(deletion),
      ),
  };
}
