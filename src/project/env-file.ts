// Parses .env files as dotenv, Compose and shells write them.
//
// V1. A line is accepted only if all of these programs read it the same way. Otherwise the error shows a
//     portable form.
// V2. Errors never contain a value: it may be a password, and the output may go to a public log.

import { OrionError } from '../lib/errors.ts';

const nameForm = /^[A-Za-z_][A-Za-z0-9_]*$/;
/** Escapes within double quotes. A backslash before any other character is kept. */
const escapes: Readonly<Record<string, string>> = {
  n: '\n',
  r: '\r',
  t: '\t',
  '"': '"',
  '\\': '\\',
  $: '$',
  '`': '`',
};

/** Throws `INVALID` with `FILE:LINE: what to write`. */
export function parseEnvFile(text: string, file: string): Readonly<Record<string, string>> {
  const lines = text.replaceAll(/\r\n?/g, '\n').split('\n');
  const variables = new Map<string, string>();
  for (let at = 0; at < lines.length; at += 1) {
    const start = at;
    const refuse = (why: string): OrionError => new OrionError('INVALID', `${file}:${start + 1}: ${why}`);
    const line = (lines[at] ?? '').trim();
    if (line === '' || line.startsWith('#')) continue;
    const [, key = '', written] = /^(?:export\s+(?!\s))?([^=]*)=(.*)$/s.exec(line) ?? [];
    const name = key.trimEnd();
    if (written === undefined) throw refuse('write it as NAME=value');
    if (!nameForm.test(name)) throw refuse('the name of a variable has letters, digits and _ alone');
    const quote = /^\s*(["'`])/.exec(written)?.[1];
    if (quote === undefined) {
      variables.set(name, filledIn(unquoted(written, name, refuse), variables));
      continue;
    }
    let quoted = written.trimStart().slice(1);
    let end = endOf(quoted, quote);
    while (end === -1) {
      at += 1;
      const next = lines[at];
      if (next === undefined) throw refuse(`the quote ${quote} of ${name} is never closed`);
      quoted += `\n${next}`;
      const inLine = endOf(next, quote);
      if (inLine !== -1) end = quoted.length - next.length + inLine;
    }
    if (!/^\s*(?:#.*)?$/s.test(quoted.slice(end + 1))) {
      throw refuse(`${name} continues after its closing ${quote}: put all of its value in quotes`);
    }
    const value = quoted.slice(0, end);
    variables.set(name, quote === '"' ? doubleQuoted(value, variables) : value);
  }
  return Object.fromEntries(variables);
}

/** The index of the closing quote, or -1. */
function endOf(text: string, quote: string): number {
  if (quote !== '"') return text.indexOf(quote);
  const [inside = ''] = /^(?:[^"\\]|\\[^])*/.exec(text) ?? [];
  return inside.length < text.length && text[inside.length] === '"' ? inside.length : -1;
}

/** A `#` after a space always starts a comment; without a space, programs disagree (V1). */
function unquoted(written: string, name: string, refuse: (why: string) => OrionError): string {
  const value = written.replace(/(?<!\s)\s+#.*$/s, '').trimStart();
  if (value.includes('#'))
    throw refuse(`programs read the # in ${name} differently: put its value in quotes, as in ${name}='…'`);
  return value;
}

const doubleQuoted = (value: string, known: ReadonlyMap<string, string>): string =>
  value.replaceAll(/\\([^])|\$\{([A-Za-z_]\w*)\}/g, (whole, escaped?: string, name?: string) =>
    escaped === undefined ? (known.get(name ?? '') ?? whole) : (escapes[escaped] ?? whole),
  );

/** Expands `${NAME}` to an earlier variable of this file; everything else is literal. */
const filledIn = (value: string, known: ReadonlyMap<string, string>): string =>
  value.replaceAll(/\$\{([A-Za-z_]\w*)\}/g, (whole, name: string) => known.get(name) ?? whole);
