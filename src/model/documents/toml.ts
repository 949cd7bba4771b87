// Parses hand-written TOML, and reports the position and cause of a syntax error.

import { parse, TomlError } from 'smol-toml';
import { messageOf } from '../../lib/errors.ts';
import { oddCharacterIn } from '../../lib/odd-characters.ts';
import { fenceLine, fenceMessage } from './markdown-fence.ts';

export type ParsedToml =
  | { readonly kind: 'table'; readonly value: Readonly<Record<string, unknown>> }
  | { readonly kind: 'broken'; /** From 1. */ readonly line?: number; readonly why: string };

export function parseToml(text: string): ParsedToml {
  try {
    return { kind: 'table', value: parse(text) };
  } catch (error) {
    // The lines behind the first one repeat the text, which may hold a password.
    const message = messageOf(error).split('\n')[0] ?? '';
    if (!(error instanceof TomlError)) return { kind: 'broken', why: message };
    const { line, column } = error;
    const written = text.split('\n')[line - 1]?.replace(/\r$/, '') ?? '';
    if (fenceLine.test(written)) return { kind: 'broken', line, why: fenceMessage };
    const found = oddCharacterIn(written);
    const why =
      found === undefined
        ? `column ${column}: ${message}`
        : `column ${found.index + 1}: ${found.name} stands here: ${found.remedy}`;
    return { kind: 'broken', line, why };
  }
}
