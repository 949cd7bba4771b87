// Strict isolation in commands: the list of what the setting changes, and its part of `orion why`.

import type { OrionClient } from '../client/client.ts';
import { isRefusal, isStrictText } from '../model/network/segments.ts';
import type { Service } from '../model/objects.ts';
import type { Isolation, IsolationNotice } from '../protocol/api/isolation.ts';
import { printable } from '../views/text.ts';
import { confirm } from './confirm.ts';
import type { Context } from './context.ts';
import { isTerminal } from './is-terminal.ts';

type Kind = IsolationNotice['kind'];

interface Terminal {
  readonly context: Pick<Context, 'stdin' | 'stderr'>;
  readonly say: (text: string) => void;
}

const hasUser = ({ context }: Terminal): boolean => isTerminal(context.stdin) && isTerminal(context.stderr);

/** Returns whether there was anything to list. */
function listEffects({ isStrict, notices }: Isolation, willBeStrict: boolean, { say }: Terminal): boolean {
  const kinds = new Set<Kind>([
    ...(isStrict === willBeStrict ? [] : (['restart'] as const)),
    ...(willBeStrict ? (['open', 'unpublished', 'name', 'node'] as const) : []),
  ]);
  const lines = notices.filter(({ kind }) => kinds.has(kind)).map((one) => `  ${printable(one.message)}`);
  if (lines.length > 0) say([`${willBeStrict ? 'with' : 'without'} strict isolation:`, ...lines].join('\n'));
  return lines.length > 0;
}

/** Call it before the setting gets `text`. It asks only on a terminal. Throws `USAGE`. */
export async function reviewIsolation(
  client: OrionClient,
  text: string,
  terminal: Terminal & { readonly yes: boolean },
): Promise<void> {
  const willBeStrict = isStrictText(text);
  const isolation = await client.isolation();
  const hasEffects = listEffects(isolation, willBeStrict, terminal);
  const divides = willBeStrict && isolation.notices.some(({ kind }) => kind === 'open');
  if (hasEffects && (divides || isolation.isStrict !== willBeStrict) && !terminal.yes && hasUser(terminal))
    await confirm(terminal.context, `this turns strict isolation ${willBeStrict ? 'on' : 'off'}`);
}

const explaining: ReadonlySet<Kind> = new Set([
  'refusal',
  'name',
  'apart',
  'internal',
  'unpublished',
  'open',
]);

/** The notices about the services called `names`. A cluster without apps is not asked. */
export async function explainIsolation(
  client: OrionClient,
  names: readonly string[],
  services: readonly Service[],
): Promise<readonly string[]> {
  if (services.every(({ spec }) => spec.app === undefined)) return [];
  const isolation = await client.isolation();
  if (!isolation.isStrict) return [];
  return isolation.notices
    .filter((one) => explaining.has(one.kind) && one.services.some((name) => names.includes(name)))
    .map(({ message }) => message);
}

/** The notices replace an agent's own words for a refusal, which do not name the client. */
export const withIsolation = (notes: readonly string[], notices: readonly string[]): readonly string[] =>
  notices.length === 0 ? notes : [...notices, ...notes.filter((note) => !isRefusal(note))];
