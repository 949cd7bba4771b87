// Corrections to the JSON Schemas that zod generates.

import { z } from 'zod';

export type JsonSchema = Readonly<Record<string, unknown>>;

/** `schema` without `$schema` and `$id`, for use inside another one. */
export function embeddable(schema: JsonSchema): JsonSchema {
  return Object.fromEntries(Object.entries(schema).filter(([key]) => key !== '$schema' && key !== '$id'));
}

/** An `override` that describes a pipe from `z.unknown()` by its second stage. */
export function showPiped({
  zodSchema,
  jsonSchema,
}: {
  zodSchema: z.core.$ZodTypes;
  jsonSchema: JsonSchema;
}): void {
  const { def } = zodSchema._zod;
  if (def.type !== 'pipe' || def.in._zod.def.type !== 'unknown') return;
  Object.assign(jsonSchema, embeddable(z.toJSONSchema(def.out, { io: 'input' })));
}
