// Selects the objects of a list or watch: `labelSelector` (src/model/scheduling/label-selector.ts) and `fieldSelector`.
//
//   fieldSelector=spec.node=pi-1,status.state!=running
//
// All terms must hold. `!=` holds for an object that has no such field, too.

import type { OrionObject } from '../../../model/objects.ts';
import {
  malformedTerm,
  parseLabelSelector,
  selectorTerms,
} from '../../../model/scheduling/label-selector.ts';

/** Whether an object is selected. */
export type Selector = (object: OrionObject) => boolean;

/** Throws MALFORMED for what is no selector. */
export function labelSelector(text: string): Selector {
  const terms = parseLabelSelector(text, 'labelSelector');
  return ({ metadata }) => terms.every((term) => term.matches(metadata.labels));
}

const fieldForm = /^(kind|(?:metadata|spec|status)(?:\.[A-Za-z0-9_-]+)+)\s*(==?|!=)\s*(.*)$/;

/** Throws MALFORMED for what is no selector. */
export function fieldSelector(text: string): Selector {
  const tests = selectorTerms(text, 'fieldSelector').map((term) => {
    const match = fieldForm.exec(term);
    if (match === null) throw malformedTerm('fieldSelector', term, 'spec.node=NAME or status.state!=STATE');
    const [, path = '', operator, wanted] = match;
    const keys = path.split('.');
    return (object: OrionObject): boolean => (textAt(object, keys) === wanted) === (operator !== '!=');
  });
  return (object) => tests.every((test) => test(object));
}

/** A text, number or truth value at that path; undefined for anything else. */
function textAt(object: OrionObject, keys: readonly string[]): string | undefined {
  let value: unknown = object;
  for (const key of keys) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) return undefined;
    value = (value as Readonly<Record<string, unknown>>)[key];
  }
  return ['string', 'number', 'boolean'].includes(typeof value)
    ? `${value as string | number | boolean}`
    : undefined;
}
