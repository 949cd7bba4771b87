// The sections that features add to `spec` of a manifest (../feature.ts).

import type { z } from 'zod';
import { mergeParts } from '../../lib/merge-parts.ts';
import type { ManifestSection } from '../feature.ts';
import * as features from '../features.ts';

const declared = mergeParts(features, 'sections');

type Declared = typeof declared;

export type SectionName = keyof Declared;

/** The parsed sections of one manifest. */
export type Sections = { readonly [Name in SectionName]?: z.output<Declared[Name]['schema']> };

const entries = Object.entries(declared) as readonly [string, ManifestSection][];

export const sectionShape = Object.fromEntries(
  entries.map(([name, { schema }]) => [name, schema.optional()]),
) as { readonly [Name in SectionName]: z.ZodOptional<Declared[Name]['schema']> };

/** The kinds of objects that manifests create. */
export const manifestKinds = [
  'Service',
  'Route',
  'Job',
  ...entries.map(([, { kind }]) => kind as Declared[SectionName]['kind']),
] as const;

/** Undefined if `spec` has none. */
export function sectionsIn(spec: object): Sections | undefined {
  const found = Object.entries(spec).filter(([name]) => Object.hasOwn(declared, name));
  return found.length === 0 ? undefined : Object.fromEntries(found);
}
