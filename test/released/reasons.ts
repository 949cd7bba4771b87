// The reasons of refusals that this checkout knows. A state stores them (src/model/refusals/reason.ts).

import { mergeParts } from '../../src/lib/merge-parts.ts';
import * as features from '../../src/model/features.ts';
import { coreRefusals } from '../../src/model/refusals/core.ts';
import type { Template } from '../../src/model/refusals/template.ts';

/** By name: the number of its arguments, without a list at the end. */
export function countArguments(): Readonly<Record<string, number>> {
  const templates = mergeParts({ ...features, core: { refusals: coreRefusals } }, 'refusals');
  return Object.fromEntries(Object.entries<Template>(templates).map(([name, { length }]) => [name, length]));
}
