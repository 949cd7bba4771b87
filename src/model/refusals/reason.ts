// Reasons: why apply refuses a command, as data. A reason is the name of a template (template.ts) followed by its arguments, such as
// `['not-found', 'Service', 'web']`. The state has reasons instead of sentences.

import { type Merged, mergeParts } from '../../lib/merge-parts.ts';
import * as features from '../features.ts';
import { coreRefusals } from './core.ts';
import type { Phrase, Template } from './template.ts';

type Templates = typeof coreRefusals & Merged<(typeof features)[keyof typeof features], 'refusals'>;

const templates: Templates = mergeParts({ ...features, core: { refusals: coreRefusals } }, 'refusals');

/** A reason in a row. Another release may have written it. */
export type StoredReason = readonly [name: string, ...args: (string | number | StoredReason)[]];

type Arguments<Params, Nested> = { [At in keyof Params]: Params[At] extends Phrase ? Nested : Params[At] };

type ReasonWith<Nested> = {
  [Name in keyof Templates]: readonly [Name, ...Arguments<Parameters<Templates[Name]>, Nested>];
}[keyof Templates];

/** A reason that this build knows. The compiler rejects the recursive form, so it checks a literal to a depth of two. */
export type Reason = ReasonWith<ReasonWith<StoredReason>>;

const templatesByName = new Map<string, Template>(Object.entries(templates));

/** An argument that a bug left undefined is null in a row. It must not make apply throw when a request is repeated. */
const isNested = (argument: StoredReason[number]): argument is StoredReason => Array.isArray(argument);

/** Returns the text of `reason`. A row from a later release may have a reason that has no template here. */
export function renderReason(reason: StoredReason | undefined): string {
  const text = reason && maybeRender(reason);
  return text ?? 'The request was refused for a reason that this version of orion does not know.';
}

function maybeRender([name, ...args]: StoredReason): string | undefined {
  const template = templatesByName.get(name);
  const params = args.map((one) => (isNested(one) ? maybeRender(one) : one));
  if (template === undefined || params.includes(undefined)) return undefined;
  // The type `Reason` has matched these arguments with the parameters.
  return template(...(params as never));
}

/**
 * Returns the form of `reason` for a row: without the text of a `detail`, and with at most `charsMax` characters of JSON. It shortens
 * long strings and lists until they fit, and returns undefined if they never do. The result is state, so these steps never change.
 */
export function toStoredReason(reason: Reason, charsMax: number): StoredReason | undefined {
  for (let most = charsMax; most >= 16; most /= 2) {
    const stored = shorten(reason, most);
    if (JSON.stringify(stored).length <= charsMax) return stored;
  }
  return undefined;
}

/** No template has more parameters before its list. */
const fixedParamsMax = 6;

function shorten([name, ...args]: StoredReason, most: number): StoredReason {
  if (name === 'detail') return ['detail-omitted'];
  const kept = args.slice(0, Math.max(fixedParamsMax, most / 8)).map((one) => {
    if (isNested(one)) return shorten(one, most);
    return typeof one === 'string' && one.length > most ? `${one.slice(0, most)}…` : one;
  });
  return [name, ...kept];
}
