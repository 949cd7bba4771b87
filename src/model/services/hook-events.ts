// The event that reports each run of a hook, with its last lines of output.

import { eventLimits } from '../../lib/limits.ts';
import type { Event } from '../objects.ts';
import type { HookEnd, HookName } from './hooks.ts';

type Service = Pick<Event['spec']['regarding'], 'name' | 'uid'>;

/** `subject`: what the hook ran for, such as `revision 3` or `replica 0`. Undefined if nothing ran. */
export function hookEvent(
  { name, uid }: Service,
  { hook, subject, node }: { readonly hook: HookName; readonly subject: string; readonly node: string },
  end: HookEnd,
): Event['spec'] | undefined {
  if (end.kind === 'notStarted') return undefined;
  const about = { regarding: { kind: 'Service', name, uid }, source: 'agent' } as const;
  const what = `${hook} of ${subject} on ${node}`;
  if (end.kind === 'unknown') {
    const message = shortened(`${what} may have run in part: ${end.words}`, '');
    return { ...about, type: 'Warning', reason: 'HookUnknown', message };
  }
  const { hasPassed, words, output, seconds } = end;
  const how = `${hasPassed ? 'passed' : 'failed'} after ${seconds} s: ${words}`;
  return {
    ...about,
    type: hasPassed ? 'Normal' : 'Warning',
    reason: hasPassed ? 'HookPassed' : 'HookFailed',
    message: shortened(`${what} ${how}`, output),
  };
}

/** Keeps the end of the output. */
function shortened(sentence: string, output: string): string {
  const { messageChars } = eventLimits;
  const head = sentence.slice(0, messageChars / 2);
  if (output === '') return head;
  const start = `${head}; it wrote last:\n`;
  const room = messageChars - start.length;
  return output.length <= room ? `${start}${output}` : `${start}…${output.slice(1 - room)}`;
}
