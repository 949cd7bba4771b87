// Renders facts as text within a token budget. All text for models passes through here.

import { withoutEscapes } from '../../lib/escapes.ts';
import { withoutUrlCredentials } from '../../lib/url-credentials.ts';
import { printable } from '../../views/text.ts';
import { assistantLimits } from './limits.ts';

export interface Section {
  readonly title: string;
  /** The most important first, except in a log. */
  readonly lines: readonly string[];
  /** Its end is kept, and its lines are marked as quotes. */
  readonly isLog?: true;
}

/** The model's tokenizer is unknown, so this aims high: one token for up to four letters, and one for every other byte. */
export const tokensIn = (text: string): number =>
  Buffer.byteLength(text.replaceAll(/ ?[A-Za-z][a-z]{0,3}/g, 't'));

const omission = (count: number): string => `(${count} more omitted)\n`;
/** Less than this leaves a section little more than its title. */
const sectionTokensMin = 100;

/** Sections share the budget equally, and short ones leave their rest to the others. If there are too many, the last are dropped. */
export function render(sections: readonly Section[], tokensMax: number): string {
  const parts = sections
    .filter(({ lines }) => lines.length > 0)
    .slice(0, Math.ceil(tokensMax / sectionTokensMin))
    .map((section) => ({ section, text: renderSection(section, tokensMax) }));
  let left = tokensMax;
  for (const [at, part] of parts.toSorted((a, b) => a.text.length - b.text.length).entries()) {
    part.text = renderSection(part.section, left / (parts.length - at));
    left -= tokensIn(part.text);
  }
  return parts.map(({ text }) => text).join('');
}

function renderSection({ title, lines, isLog }: Section, tokensMax: number): string {
  const heading = `## ${clean(title)}\n`;
  let left = Math.floor(tokensMax) - tokensIn(`${heading}${omission(lines.length)}\n`);
  const kept: string[] = [];
  for (const line of (isLog ? lines.toReversed() : lines).slice(0, assistantLimits.rowsMax)) {
    let text = `${isLog ? '| ' : ''}${clean(line)}\n`;
    // A part of the most important line is better than nothing.
    while (kept.length === 0 && text.length > 20 && tokensIn(text) > left)
      text = `${cut(text, text.length - 10)}\n`;
    left -= tokensIn(text);
    if (left < 0) break;
    kept.push(text);
  }
  if (kept.length === 0) return '';
  if (kept.length < lines.length) kept.push(omission(lines.length - kept.length));
  return `${heading}${(isLog ? kept.toReversed() : kept).join('')}\n`;
}

const clean = (line: string): string =>
  cut(withoutUrlCredentials(printable(withoutEscapes(line))), assistantLimits.lineCharsMax);

/** Leaves no half of a surrogate pair, which model servers and the Raft log reject. */
export const cut = (text: string, charsMax: number): string =>
  (text.length <= charsMax ? text : `${text.slice(0, charsMax - 3)}...`).replaceAll(/\p{Surrogate}/gu, '');
