// What `placement` of a service asks of nodes. Fields at their default are not stored.

import { type LabelTerm, parseLabelSelector } from './label-selector.ts';
import type { Placement } from './placement-schema.ts';

/** As it is stored: without what applies anyway. */
export function storedPlacement({ where, spreadBy, plugin, apart, gpus = 0, ...rest }: Placement): Placement {
  return {
    ...rest,
    ...(where !== undefined && { where }),
    ...(spreadBy !== undefined && { spreadBy }),
    ...(plugin !== undefined && { plugin }),
    ...(apart === true && { apart }),
    ...(gpus > 0 && { gpus }),
  };
}

type Labels = Readonly<Record<string, string>>;

/** Asked of every node for each service: {@link missingLabels} names those that are absent. */
export const hasAllLabels = (placement: Placement, labels: Labels): boolean =>
  Object.keys(placement.labels).every((key) => labels[key] === placement.labels[key]);

/** Labels of a node that `placement.labels` asks for and `labels` lacks, as `disk=ssd`. */
export const missingLabels = (placement: Placement, labels: Labels): readonly string[] =>
  Object.entries(placement.labels)
    .filter(([key, value]) => labels[key] !== value)
    .map(([key, value]) => `${key}=${value}`);

/** Parsed once for each stored object, because every node is judged. */
const parsed = new WeakMap<Placement, readonly LabelTerm[]>();

/** Terms of `placement.where` that do not hold for a node with `labels`. */
export function unmetTerms(placement: Placement, labels: Labels): readonly string[] {
  if (placement.where === undefined) return [];
  let terms = parsed.get(placement);
  if (terms === undefined) {
    terms = parseLabelSelector(placement.where, 'label selector');
    parsed.set(placement, terms);
  }
  return terms.filter((term) => !term.matches(labels)).map(({ text }) => text);
}

/** Its fields beside `labels`, for people: `spread by zone, apart, where disk=ssd`. */
export function placementText({ strategy, where, spreadBy, plugin, apart, gpus }: Placement): string {
  return [
    plugin === undefined ? '' : `plugin ${plugin}`,
    spreadBy === undefined ? strategy : `${strategy} by ${spreadBy}`,
    apart === true ? 'apart' : '',
    where === undefined ? '' : `where ${where}`,
    gpus === undefined ? '' : `${gpus} GPU(s) each`,
  ]
    .filter(Boolean)
    .join(', ');
}
