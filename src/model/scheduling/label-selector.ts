// Label selectors, as in Kubernetes. Lists and watches of the API use them, and `placement.where`.
//
//   app=web,tier!=test,zone in (a,b),zone notin (c),owned,!paused
//
// All terms must hold. `!=` and `notin` also hold for labels that are absent.

import { OrionError } from '../../lib/errors.ts';
import { modelLimits } from '../limits.ts';

type Labels = Readonly<Record<string, string>>;
type LabelTest = (value: string | undefined) => boolean;

export interface LabelTerm {
  /** As it was written. */
  readonly text: string;
  readonly matches: (labels: Labels) => boolean;
}

/** The key of a label that is being set rather than selected. */
export const labelKeyPattern = /^[A-Za-z0-9]([-A-Za-z0-9_./]{0,61}[A-Za-z0-9])?$/;

const labelKey = '[A-Za-z0-9][-A-Za-z0-9_./]*';
const labelValue = '[-A-Za-z0-9_.]*';
const labelForms: readonly [form: RegExp, test: (values: readonly string[]) => LabelTest][] = [
  [new RegExp(`^(${labelKey})$`), () => (value) => value !== undefined],
  [new RegExp(`^!(${labelKey})$`), () => (value) => value === undefined],
  [new RegExp(`^(${labelKey})\\s*==?\\s*(${labelValue})$`), (values) => (value) => value === values[0]],
  [new RegExp(`^(${labelKey})\\s*!=\\s*(${labelValue})$`), (values) => (value) => value !== values[0]],
  [
    new RegExp(`^(${labelKey})\\s+in\\s+\\(([-A-Za-z0-9_., ]*)\\)$`),
    (values) => (value) => value !== undefined && values.includes(value),
  ],
  [
    new RegExp(`^(${labelKey})\\s+notin\\s+\\(([-A-Za-z0-9_., ]*)\\)$`),
    (values) => (value) => value === undefined || !values.includes(value),
  ],
];

/** The terms of `text`. `name` is what an error calls it. Throws MALFORMED if `text` is not a selector. */
export function parseLabelSelector(text: string, name: string): readonly LabelTerm[] {
  return selectorTerms(text, name).map((term) => {
    for (const [form, testOf] of labelForms) {
      const match = form.exec(term);
      if (match === null) continue;
      const key = match[1] ?? '';
      const test = testOf((match[2] ?? '').split(',').map((value) => value.trim()));
      return { text: term, matches: (labels) => test(Object.hasOwn(labels, key) ? labels[key] : undefined) };
    }
    throw malformedTerm(name, term, 'a=b, a!=b, a in (b,c), a notin (b,c), a or !a');
  });
}

/** Parts of `text` between commas. Throws MALFORMED if there are too many. */
export function selectorTerms(text: string, name: string): readonly string[] {
  const terms = termsOf(text);
  if (terms.length <= modelLimits.selectorTermsMax) return terms;
  throw new OrionError(
    'MALFORMED',
    `A ${name} has at most ${modelLimits.selectorTermsMax} terms, and this one ${terms.length}.`,
  );
}

export const malformedTerm = (name: string, term: string, forms: string): OrionError =>
  new OrionError('MALFORMED', `"${term}" is no term of a ${name}: write ${forms}.`);

/**
 * Commas within parentheses separate values, not terms. A single pass from the end, because a selector may be
 * as long as an HTTP head.
 */
function termsOf(text: string): readonly string[] {
  const terms: string[] = [];
  let end = text.length;
  let nextParenthesis = '';
  for (let at = text.length - 1; at >= 0; at -= 1) {
    const char = text[at] ?? '';
    if (char === '(' || char === ')') nextParenthesis = char;
    if (char !== ',' || nextParenthesis === ')') continue;
    terms.push(text.slice(at + 1, end).trim());
    end = at;
  }
  terms.push(text.slice(0, end).trim());
  return terms.toReversed();
}
