// Removes the output of programs that statuses and events quote. Every release puts it after `lastLinesHeading`, or after the first
// line of a message.

import { lastLinesHeading } from './replica.ts';

export const withoutQuote = (message: string): string => message.replace(/(;? it wrote last:|\n)[^]*/, '');

/** Without it, a diagnosis would say that the program wrote nothing. */
const placeholder = '(see the log)';

/** Works on every text within `value`. */
export function withoutOutput<T>(value: T): T {
  const json = JSON.stringify(value, (key, inner: unknown) => {
    if (key === 'lastLines' && (inner as readonly string[]).length > 0) return [placeholder];
    if (typeof inner !== 'string') return inner;
    return withoutQuote(inner) + (inner.includes(lastLinesHeading) ? lastLinesHeading + placeholder : '');
  });
  return JSON.parse(json) as T;
}
