// The JSON Schema of `x-orion`, for editors. It accepts every other key of a Compose file.

import { z } from 'zod';
import { embeddable, showPiped } from '../../model/json-schema.ts';
import type { FileSchema } from '../../model/manifest/file-schema.ts';
import { projectExtensionSchema, serviceExtensionSchema } from './extension.ts';

/** Draft 7, which every editor supports. */
export const composeSchema = (): FileSchema => ({
  $schema: 'http://json-schema.org/draft-07/schema#',
  title: 'x-orion in a Compose file',
  properties: {
    'x-orion': schemaOf(projectExtensionSchema, 'Settings of orion for this project and its volumes.'),
    services: {
      additionalProperties: {
        properties: { 'x-orion': schemaOf(serviceExtensionSchema, 'Settings of orion for this service.') },
      },
    },
  },
});

function schemaOf(schema: z.ZodType, description: string): FileSchema {
  const json = z.toJSONSchema(schema, { io: 'input', target: 'draft-7', override: showPiped });
  return widened({ ...embeddable(json), description });
}

/** Also accepts a string for any scalar, since it may be quoted or come from a variable, an item for its list, and null for any key. */
function widened({ format: _format, description, ...schema }: FileSchema): FileSchema {
  const { type, properties, additionalProperties: values, items, anyOf } = schema;
  const text = { type: 'string', pattern: textPatterns[String(type)] ?? String.raw`\$` };
  const fields = Object.entries(properties ?? {}).map(([key, field]) => [key, widened(field)]);
  const own = {
    ...schema,
    ...(properties && { properties: Object.fromEntries(fields) }),
    ...(typeof values === 'object' && { additionalProperties: widened(values) }),
    ...(items && { items: widened(items) }),
  };
  const others = type === 'array' ? [own.items ?? []].flat() : type === 'object' ? [] : [text];
  const forms = anyOf?.map(widened) ?? [own, ...others];
  return { ...(description !== undefined && { description }), anyOf: [...forms, { type: 'null' }] };
}

const textPatterns: Readonly<Record<string, string>> = {
  boolean: String.raw`\$|^(true|false|yes|no|on|off)$`,
  integer: String.raw`\$|^\d+$`,
  number: String.raw`\$|^[\d.]+$`,
};
