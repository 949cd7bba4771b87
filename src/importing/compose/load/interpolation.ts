// Compose's variables in a text: `$NAME`, `${NAME}`, `${NAME:-default}`, `${NAME:+other}`, `${NAME:?message}`, the last
// three also without the colon, and `$$` for `$`.

import { limits } from '../../../lib/limits.ts';
import { nestingMax } from '../../../model/documents/yaml-value.ts';

export type Variables = ReadonlyMap<string, string>;

export interface UnsetVariable {
  readonly name: string;
  /** The text that takes its place. */
  readonly standIn: string;
  /** It has no default, and no value is generated for it. */
  readonly isEmpty: boolean;
}

export interface Scope {
  readonly valueOf: (name: string) => string | undefined;
  /** The text for a variable that has neither a value nor a default. */
  readonly whenUnset: (name: string, valueOf: Scope['valueOf']) => string;
  readonly errorOf: (message: string) => Error;
  readonly onUnset?: (variable: UnsetVariable) => void;
  /** The variables that a value of `valueOf` lacks. A text that uses the value lacks them, too. */
  readonly unsetOf?: (name: string) => readonly UnsetVariable[] | undefined;
}

/** Per use of a value. Values that refer to each other can double the number at every step. */
export const inheritedMax = 16;

const reference = /\$(?:\$|([A-Za-z_]\w*)|\{(?:([A-Za-z_]\w*)(\}|:?[-+?]))?)/;

export function interpolate(template: string, scope: Scope, depth = 0): string {
  if (depth > nestingMax) throw scope.errorOf('its variables are nested too deeply');
  let text = '';
  let rest = template;
  for (let match = reference.exec(rest); match !== null; match = reference.exec(rest)) {
    const [whole, bare, name = bare, operator = '}'] = match;
    text += rest.slice(0, match.index);
    rest = rest.slice(match.index + whole.length);
    let value: string;
    if (whole === '$$') value = '$';
    else if (name === undefined) throw scope.errorOf(malformed);
    else if (operator === '}') value = scope.valueOf(name) ?? scope.whenUnset(name, scope.valueOf);
    else {
      const end = closingBraceIn(rest);
      if (end < 0) throw scope.errorOf(malformed);
      const word = rest.slice(0, end);
      value = chosen(name, operator, () => interpolate(word, scope, depth + 1), scope);
      rest = rest.slice(end + 1);
    }
    if (name !== undefined && scope.valueOf(name) === undefined)
      scope.onUnset?.({ name, standIn: value, isEmpty: operator === '}' && value === '' });
    else if (name !== undefined)
      for (const one of scope.unsetOf?.(name)?.slice(0, inheritedMax) ?? []) scope.onUnset?.(one);
    text += value;
    // Variables that refer to each other can double at every step.
    if (text.length > limits.settingBytesMax) throw scope.errorOf('with its variables, it is too long');
  }
  return text + rest;
}

const malformed =
  '"${" must begin a variable, such as ${NAME} or ${NAME:-default}; write $$ for a dollar sign';

function chosen(name: string, operator: string, word: () => string, scope: Scope): string {
  const value = scope.valueOf(name);
  const isSet = value !== undefined && (value !== '' || !operator.startsWith(':'));
  if (operator.endsWith('+')) return isSet ? word() : '';
  if (isSet) return value;
  if (operator.endsWith('-')) return word();
  const reason = word() === '' ? '' : ` (${word()})`;
  throw scope.errorOf(`the variable ${name} is required${reason}: set it in .env or in the environment`);
}

/** Compose skips the character after each `{`, and takes the last `}` if that leaves the braces unbalanced. */
function closingBraceIn(text: string): number {
  let open = 1;
  for (const { 0: brace, index } of text.matchAll(/\{.?|\}/gs)) {
    open += brace === '}' ? -1 : 1;
    if (open === 0) return index;
  }
  return text.lastIndexOf('}');
}
