// Parses hand-written TOML, and reports the position and cause of a syntax error.

import { parse, TomlError } from 'smol-toml';
import { messageOf } from '../../lib/errors.ts';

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
    return { kind: 'broken', line: error.line, why: `column ${error.column}: ${message}` };
  }
}
