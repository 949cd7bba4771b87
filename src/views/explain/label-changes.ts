// Parses the label changes that users type in the CLI and the UIs.

import { OrionError } from '../../lib/errors.ts';

/** `key=value` sets a label, `key-` removes it (null). Throws USAGE, also for a key given twice. */
export function parseLabelChanges(words: readonly string[]): Record<string, string | null> {
  const changes = new Map<string, string | null>();
  for (const word of words) {
    const [, key = '', value] = /^([^=]+?)(?:=(.*)|-)$/.exec(word) ?? [];
    if (key === '' || changes.has(key)) {
      throw new OrionError(
        'USAGE',
        `invalid label change "${word}": set with key=value, remove with key-, and give each key once`,
      );
    }
    changes.set(key, value ?? null);
  }
  return Object.fromEntries(changes);
}
