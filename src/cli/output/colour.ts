// Colours the output on a terminal. Piped output stays plain.

import type { Writable } from 'node:stream';
import { escaped } from '../../views/text.ts';
import { isTerminal } from '../is-terminal.ts';

export type Tone = 'good' | 'warning' | 'bad' | 'faint';

/** Colours `text`, or returns it unchanged without a tone. */
export type Paint = (text: string, tone: Tone | undefined) => string;

const codes: Readonly<Record<Tone, number>> = { good: 32, warning: 33, bad: 31, faint: 2 };

export const plain: Paint = (text) => text;

const ansi: Paint = (text, tone) => (tone === undefined ? text : `\u001b[${codes[tone]}m${text}\u001b[0m`);

const csi = String.raw`\u001b\[`;
const painted = new RegExp(`(${csi}(?:${Object.values(codes).join('|')})m\\P{Cc}*${csi}0m)`, 'u');
const anyColour = new RegExp(`${csi}[0-9;]*m`, 'g');

/** Escapes all control characters but those of a {@link Paint}: the last guard for data that a command did not make printable. */
export const escapedAroundPaint = (text: string): string =>
  text
    .split(painted)
    .map((part, at) => (at % 2 === 0 ? escaped(part) : part))
    .join('');

/** Applies `change` to the texts between the colours of a {@link Paint}. */
export const aroundPaint = (text: string, change: (text: string) => string): string =>
  text
    .split(new RegExp(`(${anyColour.source})`))
    .map((part, at) => (at % 2 === 0 ? change(part) : part))
    .join('');

/** For the output of other programs, whose colours would be noise as text. */
export const withoutColours = (text: string): string => text.replace(anyColour, '');

/** Colours for a terminal, unless the environment says NO_COLOR (https://no-color.org) or the terminal has none. */
export function paintFor(stream: Writable, env: Readonly<Record<string, string | undefined>>): Paint {
  const isWanted = (env['NO_COLOR'] ?? '') === '' && env['TERM'] !== 'dumb';
  return isTerminal(stream) && isWanted ? ansi : plain;
}
