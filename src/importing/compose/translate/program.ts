// Translates a container's image, command and stop options.

import { serviceSpecSchema } from '../../../model/objects.ts';
import { shown } from '../../draft.ts';
import type { Field } from '../load/field.ts';
import { type App, type Member, withoutAbsent } from './app.ts';
import { setBuild } from './build.ts';
import { secondsOf } from './units.ts';

export function setProgram(member: Member, app: App): void {
  const { service, draft, build } = member;
  if (build === undefined) setImage(member);
  else setBuild(member, build, app);
  const directory = service.get('working_dir')?.text() || undefined;
  if (directory === '/')
    draft.say('Left out: working_dir: /. It starts in the working directory of its image.');
  else draft.set('path', directory);
  setCommand(member);
  setStop(member);
}

function setImage({ service, draft, container }: Member): void {
  const image = service.get('image')?.text() ?? '';
  draft.set('image', image);
  if (/^[/:]|[/:@]$|\/\/|\s/.test(image)) {
    draft.todo(`"${image}" is not the name of an image: check that its variables are set.`, 'image');
  }
  const pull = service.get('pull_policy')?.text() ?? 'missing';
  if (pull === 'always' || pull === 'never') container['pull'] = pull;
  else if (pull !== 'missing' && pull !== 'if_not_present') {
    draft.say(
      `Left out: pull_policy: ${pull}. To pull the image again: orion restart ${draft.name} --pull`,
      'image',
    );
  }
}

/** A manifest's `command` is the entrypoint, and `args` the command. In both, an entrypoint discards the image's command. */
function setCommand({ service, draft }: Member): void {
  const [entrypoint, command = []] = ['entrypoint', 'command'].map((key) => {
    const field = service.get(key);
    if (field === undefined) return undefined;
    const { words, discarded } = commandLineOf(field);
    if (discarded !== '') {
      draft.info(`As in Compose, no shell reads its ${key}, so it ends before "${shown(discarded.trim())}".`);
    }
    return words;
  });
  const given = command.length > 0 ? command : undefined;
  if (entrypoint?.length !== 0) {
    draft.set('command', entrypoint);
    draft.set('args', given);
  } else if (given !== undefined) draft.set('command', given);
  else
    draft.todo(
      "An empty entrypoint runs the image's command without its entrypoint: write that command as `command`.",
    );
}

const signalNumbers: Readonly<Record<string, string>> = {
  1: 'HUP',
  2: 'INT',
  3: 'QUIT',
  10: 'USR1',
  12: 'USR2',
  15: 'TERM',
};

function setStop({ service, draft }: Member): void {
  const { signal: signals, graceSeconds: graces } = serviceSpecSchema.shape.stop.shape;
  const written = service.get('stop_signal')?.text().toUpperCase().replace(/^SIG/, '');
  const signal = written && signals.safeParse(`SIG${signalNumbers[written] ?? written}`).data;
  if (signal === undefined && written !== undefined) {
    draft.say(
      `Left out: stop_signal: SIG${written}, which orion does not send. It gets the signal of its image.`,
    );
  }
  const period = service.get('stop_grace_period');
  const wanted = period && Math.ceil(secondsOf(period));
  const graceSeconds = wanted && Math.min(wanted, graces.maxValue ?? wanted);
  if (graceSeconds !== wanted)
    draft.say(`stop_grace_period is shortened to ${graceSeconds} seconds.`, 'stop');
  draft.set('stop', withoutAbsent({ signal: signal || undefined, graceSeconds }));
}

interface CommandLine {
  readonly words: readonly string[];
  /** The text from the first operator on, such as `&& other`. Compose discards it. */
  readonly discarded: string;
}

/** White space, an operator, or a piece of a word: quoted, a substitution that stays as it is, or one character. */
const piece =
  /([ \t\r\n]+)|([;&|<>])|'([^']*)'|"((?:[^"\\]|\\.)*)"|(`[^`]*`|\$\([^)]*\))|(\\.|[^\\'"`()])/gsy;

const unescaped = (text: string): string =>
  text.replaceAll(/\\(.)/gs, (_, next: string) => (next === 'n' ? '\n' : next === 't' ? '\t' : next));

/**
 * Splits a `command` or `entrypoint` that is written as one text. Compose uses no shell, and its rules differ from a shell's: a
 * backslash escapes any character outside single quotes, and the command ends at the first operator.
 */
export function commandLineOf(field: Field): CommandLine {
  if (Array.isArray(field.content)) return { words: field.texts(), discarded: '' };
  const text = field.text();
  const words: string[] = [];
  let word: string | undefined;
  let end = 0;
  for (const [whole, space, operator, single, double, kept, plain = ''] of text.matchAll(piece)) {
    if (operator !== undefined) {
      const isDescriptor = operator === '>' && /^\d/.test(word ?? '');
      if (word !== undefined && !isDescriptor) words.push(word);
      return { words, discarded: text.slice(end) };
    }
    end += whole.length;
    if (space === undefined) word = (word ?? '') + (single ?? kept ?? unescaped(double ?? plain));
    else if (word !== undefined) {
      words.push(word);
      word = undefined;
    }
  }
  if (end < text.length)
    throw field.error(`it has an unmatched ${text.charAt(end)}: write the command as a list`);
  return { words: word === undefined ? words : [...words, word], discarded: '' };
}
