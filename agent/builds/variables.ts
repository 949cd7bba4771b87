// The variables of a Dockerfile, as far as the agent needs their values: in the names of images, and in WORKDIR.

import { wordsOf } from '../../src/platform/engine/dockerfile.ts';

export type Variables = ReadonlyMap<string, string>;

/** Variables that repeat each other would grow without bound. */
const wordCharsMax = 512;

export function expand(word: string, variables: Variables): string {
  const valueOf = (_: string, bare?: string, braced = '', operator?: string, other = ''): string => {
    const value = variables.get(bare ?? braced) ?? '';
    if (operator === undefined) return value;
    return (operator === '-') === (value === '') ? expand(other, variables) : value;
  };
  const variable = /\$(\w+)|\$\{(\w+)(?::?([-+])((?:[^{}]|\{\w+\})*))?\}/g;
  return word.replaceAll(/["']/g, '').replaceAll(variable, valueOf).slice(0, wordCharsMax);
}

/** Adds those in the `text` of an ARG or ENV. `given` takes precedence, and `outer` has the values of bare names. */
export function declare(
  variables: Map<string, string>,
  text: string,
  given?: Variables,
  outer?: Variables,
): void {
  for (const word of wordsOf(text)) {
    const [name = '', written] = word.split(/=(.*)/);
    const value = given?.get(name) ?? (written && expand(written, variables)) ?? outer?.get(name);
    if (value !== undefined) variables.set(name, value);
  }
}
