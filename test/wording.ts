// Matches a message by its facts, so that a test survives a change of the words between them.

import { expect } from 'vitest';

/**
 * Matches a whole string. A `…` that is a word of its own stands for any words on that line, or none, and for a punctuation mark before them.
 * The rest must match exactly and in order: `port 80 … orion why web` matches neither port 8080 nor `orion why web2`.
 */
export function like(outline: string): unknown {
  const pattern = outline
    .replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')
    .replaceAll(/ …(?!\S)/g, '[,.:;]?(?: .*)?')
    .replaceAll(/^… /gm, '(?:.* )?');
  return expect.stringMatching(new RegExp(`^${pattern}$`));
}
